/* Attention over a prefix tree in depth-first order, with the rotation of queries and keys (tree.py).

   The tokens above a token are, for each smaller position, the last token before it that has this position. So a walk
   along the row keeps keys and values by their positions, and each token attends to the first ones of that path. Nothing
   is computed for other branches. The backward pass computes the weights again. */

enum { STEP = WIDE * LANES, RUN = 2 * BLOCK /* most tokens that attend together */ };

struct tree {
    const float *query, *key, *value; /* [tokens, heads or shared, width] */
    const float *cos, *sin;           /* [tokens, width] */
    const int64_t *positions;
    const float *upstream;            /* NULL in the forward pass */
    float *out;                       /* the output, or the gradient of the queries */
    float *of_key, *of_value;         /* [parts, tokens, shared, width], zero at first */
    long tokens, heads, shared, width, longest, parts;
    float scale;
};

/* The path of one head of keys, and the rows of one run. `room` is the length of whatever has a column a position. */
struct walk {
    long head, part, room, held, *path;
    float *keys, *values, *of_keys, *of_values; /* [room, width] */
    float *key_columns, *value_columns;         /* [width, room] */
    float *queries, *upstream, *results;        /* [rows, width] */
    float *weights, *of_scores;                 /* [rows, room] */
};

INLINE void multiply_block(const int rows, const float *a, long down, long across, const float *b, long b_stride,
                           long depth, float *c, long c_stride, int add)
{
    vec sums[BLOCK][VECS];
    for (int r = 0; r < rows; r++)
        for (int v = 0; v < WIDE; v++)
            sums[r][v] = add ? load(c + r * c_stride + v * LANES) : (vec){0};
    for (long d = 0; d < depth; d++)
        add_products(rows, WIDE, a + d * across, down, b, d * b_stride, sums, FLOATS);
    for (int r = 0; r < rows; r++)
        for (int v = 0; v < WIDE; v++)
            store(c + r * c_stride + v * LANES, sums[r][v]);
}

/* c [rows, columns] = a b, or that added to c. The rows of a are `down` apart, and its columns `across`. */
static void multiply(long rows, long depth, long columns, const float *a, long down, long across, const float *b,
                     long b_stride, float *c, long c_stride, int add)
{
#define ROWS(count) \
    for (; row + count <= rows; row += count) \
        multiply_block(count, a + row * down, down, across, b + column, b_stride, depth, c + row * c_stride + column, \
                       c_stride, add)
    for (long column = 0, row = 0; column < columns; column += STEP, row = 0) {
        ROWS(BLOCK);
        ROWS(3);
        ROWS(1);
    }
}

/* Turns a vector by the angles of a token, or back by them with sign -1, and multiplies it by `factor`. */
static void rotate(const struct tree *t, long token, float sign, float factor, const float *from, float *to)
{
    const long half = t->width / 2;
    for (long i = 0; i < half; i += LANES) {
        const vec c = load(t->cos + token * t->width + i) * factor, s = load(t->sin + token * t->width + i) * factor * sign;
        const vec first = load(from + i), second = load(from + half + i);
        store(to + i, first * c - second * s);
        store(to + half + i, second * c + first * s);
    }
}

/* The rows of one head are too far apart for the processor to fetch them ahead. A token's run needs them soon. */
INLINE void fetch_rows(const struct tree *t, const struct walk *w, long token)
{
    const long width = t->width, own = t->heads / t->shared * width, place = token * t->shared + w->head;
    for (long i = place * own; i < (place + 1) * own; i += LINE) {
        __builtin_prefetch(t->query + i, 0, 2);
        __builtin_prefetch(t->out + i, 0, 2);
        if (t->upstream)
            __builtin_prefetch(t->upstream + i, 0, 2);
    }
    for (long i = 0, later = (place + 2 * t->shared) * width; i < width; i += LINE) {
        __builtin_prefetch(t->key + later + i);
        __builtin_prefetch(t->value + later + i);
    }
}

static void extend_path(const struct tree *t, struct walk *w, long token)
{
    const long width = t->width, at = w->held++, place = (token * t->shared + w->head) * width;
    w->path[at] = token;
    fetch_rows(t, w, token);
    rotate(t, token, 1, 1, t->key + place, w->keys + at * width);
    memcpy(w->values + at * width, t->value + place, width * sizeof(float));
    for (long i = 0; i < width; i++)
        w->key_columns[i * w->room + at] = w->keys[at * width + i];
    for (long i = 0; t->upstream && i < width; i++)
        w->value_columns[i * w->room + at] = t->value[place + i];
}

/* No later token sees those that leave the path, so their gradients are complete. */
static void shorten_path(const struct tree *t, struct walk *w, long length)
{
    const long width = t->width, bytes = width * sizeof(float);
    for (long at = length; t->upstream && at < w->held; at++) {
        const long place = ((w->part * t->tokens + w->path[at]) * t->shared + w->head) * width;
        rotate(t, w->path[at], -1, 1, w->of_keys + at * width, t->of_key + place);
        memcpy(t->of_value + place, w->of_values + at * width, bytes);
        memset(w->of_keys + at * width, 0, bytes);
        memset(w->of_values + at * width, 0, bytes);
    }
    w->held = length;
}

/* The softmax of the first `seen` of `columns` scores, and 0 for the others. */
static void soften(float *scores, long seen, long columns)
{
    for (long i = seen; i < columns; i++)
        scores[i] = LOWEST;
    vec highest = load(scores), total = {0};
    for (long i = LANES; i < columns; i += LANES)
        highest = maximum(highest, load(scores + i));
    const float top = find_top_lane(highest);
    for (long i = 0; i < columns; i += LANES) {
        store(scores + i, decay(load(scores + i) - top));
        total += load(scores + i);
    }
    const float share = 1 / sum_lanes(total);
    for (long i = 0; i < columns; i += LANES)
        store(scores + i, load(scores + i) * share);
}

/* From the gradient of the weights to that of the scores, in place. */
static void soften_back(const float *weights, float *gradient, long columns)
{
    vec lanes = {0};
    for (long i = 0; i < columns; i += LANES)
        lanes += load(weights + i) * load(gradient + i);
    const float mean = sum_lanes(lanes);
    for (long i = 0; i < columns; i += LANES)
        store(gradient + i, load(weights + i) * (load(gradient + i) - mean));
}

/* The tokens [start, end) are the end of the path. Each has a row for every head of queries that shares its key. */
static void attend_run(const struct tree *t, struct walk *w, long start, long end)
{
    const long width = t->width, group = t->heads / t->shared, rows = (end - start) * group, room = w->room;
    const long seen = w->held, columns = (seen + STEP - 1) / STEP * STEP;
#define PLACE(row) (((start + row / group) * t->heads + w->head * group + row % group) * width)
    for (long row = 0; row < rows; row++)
        rotate(t, start + row / group, 1, t->scale, t->query + PLACE(row), w->queries + row * width);
    multiply(rows, width, columns, w->queries, width, 1, w->key_columns, room, w->weights, room, 0);
    for (long row = 0; row < rows; row++)
        soften(w->weights + row * room, t->positions[start + row / group] + 1, columns);
    if (!t->upstream) {
        multiply(rows, seen, width, w->weights, room, 1, w->values, width, w->results, width, 0);
        for (long row = 0; row < rows; row++)
            memcpy(t->out + PLACE(row), w->results + row * width, width * sizeof(float));
        return;
    }
    for (long row = 0; row < rows; row++)
        memcpy(w->upstream + row * width, t->upstream + PLACE(row), width * sizeof(float));
    multiply(rows, width, columns, w->upstream, width, 1, w->value_columns, room, w->of_scores, room, 0);
    for (long row = 0; row < rows; row++)
        soften_back(w->weights + row * room, w->of_scores + row * room, columns);
    multiply(seen, rows, width, w->weights, 1, room, w->upstream, width, w->of_values, width, 1);
    multiply(seen, rows, width, w->of_scores, 1, room, w->queries, width, w->of_keys, width, 1);
    multiply(rows, seen, width, w->of_scores, room, 1, w->keys, width, w->results, width, 0);
    for (long row = 0; row < rows; row++)
        rotate(t, start + row / group, -1, t->scale, w->results + row * width, t->out + PLACE(row));
}

/* Walks along the tokens [start, end) for one head of keys. Returns 1 if there is no memory for it. */
static int walk_tokens(const struct tree *t, long head, long part, long start, long end)
{
    /* An odd number of lines, so that the rows of a matrix lie in different sets of the cache. */
    const long room = (t->longest + TILE - 1) / TILE * TILE + LINE, rows = RUN * t->heads / t->shared;
    const long kept = room * t->width, own = rows * t->width;
    const long bytes = (6 * kept + 3 * own + 2 * rows * room) * sizeof(float) + room * sizeof(long);
    float *memory = aligned_alloc(LINE * sizeof(float), bytes), *of_run = memory + 6 * kept;
    if (!memory)
        return 1;
    memset(memory, 0, 6 * kept * sizeof(float));
    struct walk w = {head, part, room, 0, (long *)(of_run + 3 * own + 2 * rows * room),
                     memory, memory + kept, memory + 2 * kept, memory + 3 * kept, memory + 4 * kept, memory + 5 * kept,
                     of_run, of_run + own, of_run + 2 * own, of_run + 3 * own, of_run + 3 * own + rows * room};
    for (long token = start - 1, missing = t->positions[start]; missing; token--)
        if (t->positions[token] == missing - 1)
            w.path[--missing] = token;
    while (w.held < t->positions[start])
        extend_path(t, &w, w.path[w.held]);
    for (long token = start; token < end; start = token) {
        shorten_path(t, &w, t->positions[start]);
        while (token < end && token < start + RUN && t->positions[token] == w.held)
            extend_path(t, &w, token++);
        attend_run(t, &w, start, token);
    }
    shorten_path(t, &w, 0);
    free(memory);
    return 0;
}

/* The tokens of a part are [bounds[part], bounds[part + 1]). Returns 1 if memory ran out. */
int attend(const float *query, const float *key, const float *value, const float *cos, const float *sin,
           const int64_t *positions, const int64_t *bounds, const float *upstream, float *out, float *of_key,
           float *of_value, long tokens, long heads, long shared, long width, long longest, long parts, double scale,
           long threads)
{
    const struct tree t = {query, key, value, cos, sin, positions, upstream, out, of_key, of_value,
                           tokens, heads, shared, width, longest, parts, scale};
    int failed = 0;
#pragma omp parallel for num_threads(threads) schedule(dynamic) reduction(| : failed)
    for (long task = 0; task < parts * shared; task++) {
        const long part = task / shared;
        if (bounds[part] < bounds[part + 1])
            failed |= walk_tokens(&t, task % shared, part, bounds[part], bounds[part + 1]);
    }
    return failed;
}
