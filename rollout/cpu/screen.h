/* The output layer in about half the time, for sampling and for training (screen.py). It needs AVX2 or AVX-512.

   Products of bytes estimate every logit, to about a tenth of a nat. The few tokens whose estimate comes near the best
   are then multiplied in float32. The others keep their estimates, so they count in the normaliser and can be drawn. A
   row's logits depend neither on the other rows nor on the threads. */

#include <immintrin.h>

enum {
    SCREEN_INPUTS = 64,        /* of a group, whose products are summed in 16 bits */
    SCREEN_TOKENS = 2 * LANES, /* of a tile */
    SCREEN_ROWS = LANES / 4 + 2,
    OFFSET = 64,     /* makes the weights positive. With 7 bits, the instruction's sum of two products cannot saturate */
    MOST_NORM = 177, /* of a group before rounding. After it, the product of two norms is below 2^15, and so is each sum */
};
static const float DEVIATIONS = 4.0f; /* an estimate may be too low by so many standard deviations */

typedef uint16_t wrapping __attribute__((vector_size(BYTES)));
typedef int32_t four_bytes __attribute__((may_alias));

struct screen {
    const void *weights; /* [tokens, width] */
    float *mean;         /* [width]: of the weights' rows. It would only take up their bits */
    uint8_t *bytes;      /* [tiles, width / 4, SCREEN_TOKENS, 4] */
    float *scales;       /* [tokens] */
    long tokens, width, weight_bytes;
    float largest_scale;
};

struct rounded_inputs {
    int8_t levels[SCREEN_INPUTS];
    uint16_t starts[2]; /* of the two sums of a token: they cancel OFFSET */
    float scale;
};

struct screening {
    const struct screen *screen;
    const float *hidden;           /* [rows, width] */
    const float *reaches;          /* [rows]: logits that may lie so near the best become exact */
    float *logits;                 /* [rows, stride] */
    struct rounded_inputs *inputs; /* room for [groups, rows] */
    float *shifts, *errors;        /* room for [rows]: the product with `mean`, and the estimates' standard deviation */
    uint8_t *is_flat;              /* [rows]: so many tokens are likely that the caller must multiply the row in full */
    long rows, stride;
};

#ifdef __AVX512F__
INLINE wrapping multiply_pairs(ivec w, ivec x) { return (wrapping)_mm512_maddubs_epi16((__m512i)w, (__m512i)x); }
INLINE ivec join_pairs(wrapping sums) { return (ivec)_mm512_madd_epi16((__m512i)sums, _mm512_set1_epi16(1)); }
INLINE unsigned mark_above(vec x, float floor) { return _mm512_cmp_ps_mask(x, _mm512_set1_ps(floor), _CMP_GE_OQ); }
INLINE vec add_product(vec sum, vec a, float b) { return _mm512_fmadd_ps(a, _mm512_set1_ps(b), sum); }
#else
INLINE wrapping multiply_pairs(ivec w, ivec x) { return (wrapping)_mm256_maddubs_epi16((__m256i)w, (__m256i)x); }
INLINE ivec join_pairs(wrapping sums) { return (ivec)_mm256_madd_epi16((__m256i)sums, _mm256_set1_epi16(1)); }
INLINE unsigned mark_above(vec x, float floor) { return _mm256_movemask_ps((__m256)(x >= floor)); }
INLINE vec add_product(vec sum, vec a, float b) { return _mm256_fmadd_ps(a, _mm256_set1_ps(b), sum); }
#endif

INLINE float dot(const float *a, const float *b, long count)
{
    vec sums[4] = {0};
    for (long i = 0; i < count; i += 4 * LANES)
        for (int v = 0; v < 4; v++)
            sums[v] += load(a + i + v * LANES) * load(b + i + v * LANES);
    return sum_lanes((sums[0] + sums[1]) + (sums[2] + sums[3]));
}

/* The smallest step with which a group keeps to MOST_NORM, and each of its values to `most`. */
INLINE float choose_scale(const float *values, int most)
{
    vec largest = {0};
    for (int i = 0; i < SCREEN_INPUTS; i += LANES)
        largest = maximum(largest, maximum(load(values + i), -load(values + i)));
    const float by_norm = sqrtf(dot(values, values, SCREEN_INPUTS)) / MOST_NORM;
    return fmaxf(fmaxf(by_norm, find_top_lane(largest) / most), 1e-15f);
}

/* Fills the rest from the weights. `mean` and `largest_scale` are zero before. */
void fill_screen(struct screen *s)
{
    float centred[s->width];
    for (long token = 0; token < s->tokens; token++) {
        const float *weights = read_floats(s->weights, s->weight_bytes, token, s->width, centred);
        for (long i = 0; i < s->width; i++)
            s->mean[i] += weights[i] * (1.0f / s->tokens);
    }
    for (long token = 0; token < s->tokens; token++) {
        const float *weights = read_floats(s->weights, s->weight_bytes, token, s->width, centred);
        float scale = 0;
        uint8_t rounded[s->width];
        for (long i = 0; i < s->width; i++)
            centred[i] = weights[i] - s->mean[i];
        for (long i = 0; i < s->width; i += SCREEN_INPUTS)
            scale = fmaxf(scale, choose_scale(centred + i, OFFSET - 1));
        for (long i = 0; i < s->width; i++)
            rounded[i] = round_small(centred[i] * (1 / scale)) + OFFSET;
        uint8_t *to = s->bytes + token / SCREEN_TOKENS * SCREEN_TOKENS * s->width + token % SCREEN_TOKENS * 4;
        for (long i = 0; i < s->width; i += 4)
            memcpy(to + i * SCREEN_TOKENS, rounded + i, 4);
        s->scales[token] = scale;
        s->largest_scale = fmaxf(s->largest_scale, scale);
    }
}

/* The first task, for each row. An input or a weight that is not finite reaches all logits through the shift. */
static void round_hidden(const void *step, long row, int thread)
{
    const struct screening *s = step;
    const long width = s->screen->width;
    const float *values = s->hidden + row * width;
    float squares = dot(values, values, width);
    s->shifts[row] = dot(values, s->screen->mean, width);
    for (long group = 0; group < width / SCREEN_INPUTS; group++, values += SCREEN_INPUTS) {
        struct rounded_inputs rounded = {.scale = choose_scale(values, INT8_MAX)};
        for (int i = 0; i < SCREEN_INPUTS; i++) {
            rounded.levels[i] = round_small(values[i] / rounded.scale);
            rounded.starts[i / 2 % 2] -= OFFSET * rounded.levels[i];
        }
        s->inputs[group * s->rows + row] = rounded;
        squares += (rounded.scale * MOST_NORM) * (rounded.scale * MOST_NORM);
    }
    s->errors[row] = s->screen->largest_scale * sqrtf(squares / 12);
}

/* The estimates of one tile for some rows. Meanwhile it fetches from `ahead`, `pace` bytes for every four inputs. */
INLINE void estimate_rows(const int rows, const struct screening *s, long tile, long row, const uint8_t *ahead, long pace)
{
    const long width = s->screen->width, token = tile * SCREEN_TOKENS;
    const ivec *weights = (const ivec *)(s->screen->bytes + token * width);
    const struct rounded_inputs *inputs = s->inputs + row;
    float *logits = s->logits + row * s->stride + token;
    vec totals[SCREEN_ROWS][2];
    for (int r = 0; r < rows; r++)
        for (int half = 0; half < 2; half++) {
            totals[r][half] = (vec){0};
            __builtin_prefetch(logits + r * s->stride + half * LANES, 0, 2);
        }
    for (long first = 0; first < width; first += SCREEN_INPUTS, inputs += s->rows) {
        wrapping sums[SCREEN_ROWS][2];
        for (int r = 0; r < rows; r++)
            sums[r][0] = sums[r][1] = (wrapping)((ivec){0} + *(const four_bytes *)inputs[r].starts);
#pragma GCC unroll 16
        for (int i = 0; i < SCREEN_INPUTS; i += 4, weights += 2, ahead += pace) {
            for (int line = 0; line < 2 * BYTES; line += 64)
                __builtin_prefetch(ahead + line, 0, 2);
#pragma GCC unroll 6
            for (int r = 0; r < rows; r++) {
                const ivec four = (ivec){0} + *(const four_bytes *)(inputs[r].levels + i);
                wrapping left = sums[r][0] + multiply_pairs(weights[0], four);
                wrapping right = sums[r][1] + multiply_pairs(weights[1], four);
                __asm__ volatile("" : "+v"(left), "+v"(right)); /* or GCC reorders the sums, and spills them */
                sums[r][0] = left, sums[r][1] = right;
            }
        }
#pragma GCC unroll 6
        for (int r = 0; r < rows; r++)
            for (int half = 0; half < 2; half++) {
                const vec sum = __builtin_convertvector(join_pairs(sums[r][half]), vec);
                totals[r][half] = add_product(totals[r][half], sum, inputs[r].scale);
            }
    }
#pragma GCC unroll 6
    for (int r = 0; r < rows; r++)
        for (int half = 0; half < 2; half++) {
            const vec scales = load(s->screen->scales + token + half * LANES);
            store(logits + r * s->stride + half * LANES, totals[r][half] * scales + s->shifts[row + r]);
        }
}

/* The second task, for each tile. */
static void estimate_tile(const void *step, long tile, int thread)
{
    const struct screening *s = step;
    const long width = s->screen->width, blocks = (s->rows + SCREEN_ROWS - 1) / SCREEN_ROWS;
    const uint8_t *next = s->screen->bytes + (tile + 1) * SCREEN_TOKENS * width;
    for (long block = 0, row = 0; block < blocks; block++) {
        const long count = (s->rows - row) / (blocks - block), pace = (2 * BYTES + blocks - 1) / blocks;
        const uint8_t *ahead = next + block * pace * width / 4;
#define CASE(rows) case rows: estimate_rows(rows <= SCREEN_ROWS ? rows : 0, s, tile, row, ahead, pace); break;
        switch (count) { CASE(1) CASE(2) CASE(3) CASE(4) CASE(5) CASE(6) }
#undef CASE
        row += count;
    }
}

INLINE float find_best_logit(const float *logits, long tokens)
{
    vec left = load(logits), right = load(logits + LANES);
    for (long token = SCREEN_TOKENS; token < tokens; token += SCREEN_TOKENS)
        left = maximum(left, load(logits + token)), right = maximum(right, load(logits + token + LANES));
    return find_top_lane(maximum(left, right));
}

INLINE void refine_logit(const struct screening *s, long row, long token)
{
    const long width = s->screen->width;
    float spare[width];
    const float *weights = read_floats(s->screen->weights, s->screen->weight_bytes, token, width, spare);
    s->logits[row * s->stride + token] = dot(s->hidden + row * width, weights, width);
}

/* Makes the likely logits of a row exact, or marks it as flat if there are more than `most`. */
static void refine_likely(const struct screening *s, long row, long most)
{
    const long tokens = s->screen->tokens, row_bytes = s->screen->width * s->screen->weight_bytes;
    const float *logits = s->logits + row * s->stride;
    const float floor = find_best_logit(logits, tokens) - s->reaches[row] - DEVIATIONS * s->errors[row];
    long likely = 0;
    for (long first = 0; first < tokens; first += LANES)
        likely += __builtin_popcount(mark_above(load(logits + first), floor));
    s->is_flat[row] = likely > most;
    if (s->is_flat[row])
        return;
    long waiting = -1; /* a token whose weights are on their way from memory */
    for (long first = 0; first < tokens; first += LANES)
        for (unsigned marks = mark_above(load(logits + first), floor); marks; marks &= marks - 1) {
            const long token = first + __builtin_ctz(marks);
            for (long i = 0; i < row_bytes; i += 64)
                __builtin_prefetch((const char *)s->screen->weights + token * row_bytes + i, 0, 2);
            if (waiting >= 0)
                refine_logit(s, row, waiting);
            waiting = token;
        }
    if (waiting >= 0)
        refine_logit(s, row, waiting);
}

/* The third task, for each row. */
static void refine_row(const void *step, long row, int thread)
{
    const struct screening *s = step;
    refine_likely(s, row, s->screen->tokens / 8);
}
