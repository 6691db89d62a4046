/* Draws tokens from rows of logits by inverse transform sampling (Devroye 1986, section III.2). A row's probabilities
   are computed once for all that draw from it. A draw first finds a range of tokens, and then a token in that range. The
   running sums of both are in double precision, so that rare tokens keep their probabilities. */

enum { RANGE = 256 };

struct draws {
    const float *logits;        /* [rows, stride]; a token that must not come has -infinity */
    const double *temperatures; /* [rows]; 0: the likeliest token, with its log-probability at temperature 1 */
    const long *places;         /* [rows]: tokens of the completion before the drawn one */
    const long *starts;         /* [rows + 1]: where the draws from each begin */
    const uint64_t *seeds;      /* [draws], row by row: each completion has its own */
    long *tokens;               /* [draws]: results */
    float *logprobs;            /* [draws]: results; not a number if a logit is none */
    long rows, stride, vocabulary;
};

/* The number in [0, 1) at this place of a SplitMix64 stream (Steele et al. 2014). */
static double uniform(uint64_t seed, long place)
{
    uint64_t z = seed + (place + 1) * 0x9e3779b97f4a7c15u;
    z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9u;
    z = (z ^ z >> 27) * 0x94d049bb133111ebu;
    return ((z ^ z >> 31) >> 11) * 0x1p-53;
}

/* The logits from `first` on. Lanes after the last one have -infinity. */
INLINE vec load_logits(const float *logits, long first, long count)
{
    if (first + LANES <= count)
        return load(logits + first);
    vec rest = (vec){0} - INFINITY;
    for (long lane = 0; first + lane < count; lane++)
        rest[lane] = logits[first + lane];
    return rest;
}

static float find_highest(const float *logits, long count)
{
    vec lanes = (vec){0} - INFINITY;
    for (long first = 0; first < count; first += LANES)
        lanes = maximum(lanes, load_logits(logits, first, count));
    return find_top_lane(lanes);
}

struct distribution {
    const float *logits;
    long count;
    float highest, scale;
};

/* e^((logit - highest) scale) of the tokens from `first` on. */
INLINE vec weigh_tokens(struct distribution row, long first)
{
    const vec x = (load_logits(row.logits, first, row.count) - row.highest) * row.scale;
    return (vec)((ivec)exponential(x) & ~(x < -87.0f)); /* `exponential` never gives 0 */
}

/* Writes the running sums of the ranges' weights, and returns the last. */
static double accumulate(struct distribution row, double *cumulative)
{
    double sum = 0;
    for (long first = 0; first < row.count; first += RANGE) {
        vec weights = {0};
        for (long token = first; token < least(first + RANGE, row.count); token += LANES)
            weights += weigh_tokens(row, token);
        cumulative[first / RANGE] = sum += sum_lanes(weights);
    }
    return sum;
}

/* The first place whose running sum is above `point`. A point that was rounded up to the total counts as below it. */
static long search_sums(const double *cumulative, long count, double point)
{
    long low = 0, high = count - 1;
    while (low < high) {
        const long middle = (low + high) / 2;
        if (cumulative[middle] > point || cumulative[middle] == cumulative[count - 1])
            high = middle;
        else
            low = middle + 1;
    }
    return low;
}

static long search_token(struct distribution row, const double *cumulative, double point)
{
    const long range = search_sums(cumulative, (row.count + RANGE - 1) / RANGE, point);
    const long first = range * RANGE, count = least(RANGE, row.count - first);
    double within[RANGE], sum = 0;
    for (long token = 0; token < count; token += LANES) {
        const vec weights = weigh_tokens(row, first + token);
        for (int lane = 0; lane < LANES; lane++)
            within[token + lane] = sum += weights[lane];
    }
    const double before = range ? cumulative[range - 1] : 0;
    return first + search_sums(within, count, (point - before) / (cumulative[range] - before) * sum);
}

static void draw_row(const void *step, long row, int thread)
{
    const struct draws *d = step;
    const float *logits = d->logits + row * d->stride;
    const int greedy = d->temperatures[row] == 0;
    const float scale = greedy ? 1 : 1 / d->temperatures[row], highest = find_highest(logits, d->vocabulary);
    const struct distribution distribution = {logits, d->vocabulary, highest, scale};
    double cumulative[d->vocabulary / RANGE + 1];
    const double total = accumulate(distribution, cumulative), normaliser = log(total);
    long best = 0;
    while (greedy && best < d->vocabulary - 1 && logits[best] != highest)
        best++;
    for (long at = d->starts[row]; at < d->starts[row + 1]; at++) {
        const double point = uniform(d->seeds[at], d->places[row]) * total;
        d->tokens[at] = greedy ? best : search_token(distribution, cumulative, point);
        d->logprobs[at] = (logits[d->tokens[at]] - highest) * scale - normaliser;
    }
}

void draw(const struct draws *d)
{
    for (long row = 0; row < d->rows; row++)
        draw_row(d, row, 0);
}
