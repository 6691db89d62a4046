/* Attention of one row over the slots of its ancestors in a tree of tokens.

   All sums run in the order of the positions, so a result does not depend on the slots in which the keys lie. */

enum {
    HEADS = 3, /* query heads of one key head that are computed at a time */
    SPAN = 4,  /* and vectors for each of them */
};

/* What one row attends to. Keys lie in blocks of LANES slots. */
struct path {
    int32_t *slots;  /* [length], by position */
    int32_t *blocks; /* [block_count], a multiple of SPAN: the blocks in which these lie */
    int32_t *places; /* [length]: where each position is among the slots of these blocks */
    long length, block_count;
};

/* One key head in one layer. */
struct head {
    float *keys;   /* [blocks, size, LANES] */
    float *values; /* [slots, padded] */
    long size, padded;
};

/* `path` has its length and room for its lists. */
static void trace_path(struct path *path, const int32_t *parents, int32_t slot)
{
    for (long position = path->length - 1; position >= 0; position--, slot = parents[slot])
        path->slots[position] = slot;
    long count = 0;
    for (long position = 0; position < path->length; position++) {
        const int32_t block = path->slots[position] / LANES;
        if (!count || path->blocks[count - 1] != block)
            path->blocks[count++] = block;
        path->places[position] = (count - 1) * LANES + path->slots[position] % LANES;
    }
    for (; count % SPAN; count++)
        path->blocks[count] = path->blocks[0];
    path->block_count = count;
}

/* scores [heads, block_count * LANES] */
INLINE void score_keys(const int heads, const struct head *head, const struct path *path, const float *queries,
                       float *scores)
{
    const long size = head->size;
    for (long first = 0; first < path->block_count; first += SPAN) {
        vec sums[HEADS][SPAN] = {0};
        const float *keys[SPAN];
        for (int b = 0; b < SPAN; b++)
            keys[b] = head->keys + path->blocks[first + b] * size * LANES;
        for (long d = 0; d < size; d++)
            for (int b = 0; b < SPAN; b++) {
                const vec key = load(keys[b] + d * LANES);
                for (int h = 0; h < heads; h++)
                    sums[h][b] += key * queries[h * size + d];
            }
        for (int h = 0; h < heads; h++)
            for (int b = 0; b < SPAN; b++)
                store(scores + (h * path->block_count + first + b) * LANES, sums[h][b]);
    }
}

/* The softmax of one head's scores, by position and not yet divided. Returns the divisor. */
static __attribute__((noinline)) float weigh_positions(const struct path *path, const float *restrict scores,
                                                       float *restrict weights)
{
    const long length = path->length;
    for (long position = 0; position < length; position++)
        weights[position] = scores[path->places[position]];
    store(weights + length, (vec){0} + LOWEST);
    vec top = load(weights), sum = {0};
    for (long position = LANES; position < length; position += LANES)
        top = maximum(top, load(weights + position));
    const float highest = find_top_lane(top);
    for (long position = 0; position < length; position += LANES) {
        const vec weight = exponential(load(weights + position) - highest);
        store(weights + position, weight);
        sum += weight;
    }
    return add_lanes(sum);
}

INLINE void attend_heads(const int heads, const struct head *head, const struct path *path, const float *queries,
                         float *scratch, float *outputs)
{
    const long stride = path->length + LANES;
    float *weights = scratch, *scores = scratch + HEADS * stride, divisors[HEADS];
    score_keys(heads, head, path, queries, scores);
    for (int h = 0; h < heads; h++)
        divisors[h] = weigh_positions(path, scores + h * path->block_count * LANES, weights + h * stride);
    for (long first = 0; first < head->size; first += SPAN * LANES) {
        vec sums[HEADS][SPAN] = {0};
        for (long position = 0; position < path->length; position++) {
            const float *values = head->values + path->slots[position] * head->padded + first;
            for (int v = 0; v < SPAN; v++) {
                const vec value = load(values + v * LANES);
                for (int h = 0; h < heads; h++)
                    sums[h][v] += value * weights[h * stride + position];
            }
        }
        const long count = head->size - first < SPAN * LANES ? head->size - first : SPAN * LANES;
        for (int h = 0; h < heads; h++) {
            float mixed[SPAN * LANES];
            for (int v = 0; v < SPAN; v++)
                store(mixed + v * LANES, sums[h][v] * (1 / divisors[h]));
            memcpy(outputs + h * head->size + first, mixed, count * sizeof(float));
        }
    }
}

/* Floats of `scratch` for paths of up to this length. */
static long count_scratch(long length) { return HEADS * (length + LANES + (length + SPAN) * LANES); }

/* queries, outputs [heads, size]. The queries are already divided by the root of the size. */
static void attend(long heads, const struct head *head, const struct path *path, const float *queries, float *scratch,
                   float *outputs)
{
    for (; heads >= HEADS && heads != 4; heads -= HEADS, queries += HEADS * head->size, outputs += HEADS * head->size)
        attend_heads(HEADS, head, path, queries, scratch, outputs);
    for (; heads >= 2; heads -= 2, queries += 2 * head->size, outputs += 2 * head->size)
        attend_heads(2, head, path, queries, scratch, outputs);
    if (heads)
        attend_heads(1, head, path, queries, scratch, outputs);
}
