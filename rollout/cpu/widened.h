/* Products with bfloat16 weights on a processor without instructions for them. Weights are used as they lie, and become
   float32 only in registers or in the first cache. The results are those of pairs.h, up to the order of the sums.

   Rows of the batch are multiplied as columns of their panels, by a block of weights that is widened once for all of
   them. That pays only for FULL rows at a time. Each lone row that is left over is laid out along the vectors, and
   multiplied with the weights as they arrive from memory. */

const int has_instructions = 0;

#ifdef __AVX512F__
enum { TILE_FEATURES = 12, DOT_FEATURES = 4, DOT_ROWS = 6 }; /* as many sums as the registers hold */
enum { FULL = LANES, MOST_LONE = 12 };                       /* more lone rows are cheaper if padded to FULL */
#else
enum { TILE_FEATURES = 6, DOT_FEATURES = 3, DOT_ROWS = 3 };
enum { FULL = TILE, MOST_LONE = 30 };
#endif
enum {
    GROUP = 8,          /* panels that share one reading of the weights */
    UNIT = 12,          /* features in a block of weights */
    SLICE = 256,        /* most inputs of a widened block */
    PAIRED = 2 * LANES, /* weights in one vector */
    RUN = 2 * LINE,     /* weights in one line of the cache */
#ifdef __AVX512F__
    CACHED = 1 << 17, /* floats of x that stay in the second cache, with room for the weights that pass through */
#else
    CACHED = 1 << 16,
#endif
};

INLINE long count_lone(long rows) { return rows % FULL <= MOST_LONE ? rows % FULL : 0; }

/* Lone rows are multiplied in parts of up to DOT_ROWS. A part's rows take turns, a vector each, so it is one stream. */
INLINE long count_parts(long lone) { return (lone + DOT_ROWS - 1) / DOT_ROWS; }
INLINE long place_in_part(long rows, long row, long input) { return (input / LANES * rows + row) * LANES + input % LANES; }

/* Copies the first `lone` columns of a panel [depth, TILE] into their parts. */
static void lay_out_parts(const float *panel, long lone, long depth, float *to)
{
    const long parts = count_parts(lone);
    for (long begin = 0; begin < depth; begin += SLICE)
        for (long part = 0; part < parts; part++) {
            const long first = lone * part / parts, rows = lone * (part + 1) / parts - first;
            for (long row = 0; row < rows; row++)
                for (long d = begin; d < least(begin + SLICE, depth); d++)
                    to[first * (depth + LINE) + place_in_part(rows, row, d)] = panel[d * TILE + first + row];
        }
}

/* A vector of weights widens into its even and its odd elements, one instruction each. So the inputs of each whole RUN
   get that order too. Like pairs.h, this rounds them to bfloat16. */
static void prepare(struct operand x, long depth)
{
    const long lone = count_lone(x.rows), first_lone = x.rows - lone;
    for (long first = 0; first < x.rows; first += TILE)
        for (long d = 0; d < depth; d += RUN) {
            float *inputs = x.panels + first / TILE * x.stride + d * TILE, sorted[RUN][TILE];
            const long count = least(RUN, depth - d);
            for (long i = 0; i < count; i++) {
                const long ordered = i / PAIRED * PAIRED + i % 2 * LANES + i % PAIRED / 2;
                for (long t = 0; t < TILE; t += LANES)
                    store(sorted[count < RUN ? i : ordered] + t, (vec)round_to_upper(load(inputs + i * TILE + t)));
            }
            memcpy(inputs, sorted, count * sizeof sorted[0]);
        }
    lay_out_parts(x.panels + first_lone / TILE * x.stride + first_lone % TILE, lone, depth, x.spare);
}

/* to [features, SLICE + LINE] = `count` weights of each row of w [features, depth], in the order of `prepare`. */
static void widen_block(const stored *w, long features, long depth, long count, float *to)
{
    for (; features; features--, w += depth, to += SLICE + LINE) {
        long d = 0;
        for (; d < count / RUN * RUN; d += PAIRED) {
            const uvec both = *(const loose_uvec *)(w + d);
            store(to + d, (vec)(both << 16));
            store(to + d + LANES, (vec)(both & 0xffff0000u));
        }
        for (; d < count; d++)
            to[d] = widen(w[d]);
    }
}

/* y [features, TILE] += block x [count, TILE], in `vecs` vectors of columns. Meanwhile it fetches as many rows of
   weights from `ahead` on, which are `apart`. */
INLINE void tile_product(const int features, const int vecs, const float *block, long count, const float *x, float *y,
                         const stored *ahead, long apart)
{
    vec sums[TILE_FEATURES][WIDE] = {0};
    for (int f = 0; f < features; f++)
        for (int v = 0; v < vecs; v++)
            __builtin_prefetch(y + f * TILE + v * LANES, 0, 2);
    const long next_line = apart ? 2 * LINE - (features - 1) * apart : 0;
    for (long row = 0; count > 0; count -= 2, block += 2, x += 2 * TILE) {
        __builtin_prefetch(ahead, 0, 2);
        row = row + 1 < features ? row + 1 : 0;
        ahead += row ? apart : next_line;
#pragma GCC unroll 2
        for (int i = 0; i < 2; i++) {
            vec inputs[WIDE];
            for (int v = 0; v < vecs; v++) {
                inputs[v] = load(x + i * TILE + v * LANES);
                if (v * LANES % LINE == 0)
                    __builtin_prefetch(x + (i + 8) * TILE + v * LANES, 0, 3);
            }
#pragma GCC unroll 12
            for (int f = 0; f < features; f++)
                for (int v = 0; v < vecs; v++)
                    sums[f][v] += block[f * (SLICE + LINE) + i] * inputs[v];
            __asm__("" ::: "memory"); /* or GCC loads for both inputs at once, and spills sums */
        }
    }
#pragma GCC unroll 12
    for (int f = 0; f < features; f++)
        for (int v = 0; v < vecs; v++)
            store(y + f * TILE + v * LANES, load(y + f * TILE + v * LANES) + sums[f][v]);
}

/* The same for any number of features, in the vectors of a panel's first `columns`. With `apart` 0 nothing new
   is fetched. */
static __attribute__((noinline)) void tile_products(long features, long columns, const float *block, long count,
                                                    const float *x, float *y, const stored *ahead, long apart)
{
    for (long c = 0; c < columns; c += WIDE * LANES, apart = 0) {
        long f = 0;
        for (; f + TILE_FEATURES <= features; f += TILE_FEATURES) {
            const float *rows = block + f * (SLICE + LINE);
            if (columns - c > LANES)
                tile_product(TILE_FEATURES, WIDE, rows, count, x + c, y + f * TILE + c, ahead + f * apart, apart);
            else
                tile_product(TILE_FEATURES, 1, rows, count, x + c, y + f * TILE + c, ahead + f * apart, apart);
        }
        for (; f < features; f++)
            for (long t = c; t < least(columns, c + WIDE * LANES); t += LANES)
                tile_product(1, 1, block + f * (SLICE + LINE), count, x + t, y + f * TILE + t, ahead, 0);
    }
}

/* y [features, TILE] += w x^T over `count` inputs, for a part of `rows` rows. Meanwhile it fetches `pace` bytes for each
   RUN and feature, from `ahead` on. */
INLINE void dot_product(const int features, const int rows, const stored *w, long depth, long count, const float *x,
                        float *y, const char *ahead, long pace)
{
    vec sums[DOT_FEATURES][DOT_ROWS] = {0};
    const long whole = count / RUN * RUN;
    for (long d = 0; d < whole; d += RUN, x += rows * RUN, ahead += pace) {
        for (int f = 0; f < features; f++) {
            __builtin_prefetch(ahead + f * depth * sizeof(stored), 0, 2);
            __builtin_prefetch(w + f * depth + d + 4 * RUN, 0, 3); /* in a file, most vectors lie across two lines */
        }
#pragma GCC unroll 4
        for (int half = 0; half < RUN / LANES; half++) {
            vec weights[DOT_FEATURES];
            for (int f = 0; f < features; f++) {
                const uvec both = *(const loose_uvec *)(w + f * depth + d + half / 2 * PAIRED);
                weights[f] = half % 2 ? (vec)(both & 0xffff0000u) : (vec)(both << 16);
            }
#pragma GCC unroll 6
            for (int r = 0; r < rows; r++) {
                vec inputs = load(x + place_in_part(rows, r, half * LANES));
                IN_REGISTER(inputs);
                for (int f = 0; f < features; f++)
                    sums[f][r] += weights[f] * inputs;
            }
            __asm__("" ::: "memory"); /* or GCC keeps the weights of both halves, and spills sums */
        }
    }
#pragma GCC unroll 4
    for (int f = 0; f < features; f++)
#pragma GCC unroll 6
        for (int r = 0; r < rows; r++)
            y[f * TILE + r] += sum_lanes(sums[f][r]);
    for (long d = whole; d < count; d++)
        for (int f = 0; f < features; f++)
            for (int r = 0; r < rows; r++)
                y[f * TILE + r] += widen(w[f * depth + d]) * x[place_in_part(rows, r, d - whole)];
}

/* The same for all parts, over the inputs from `begin` on. With `fetches`, each part fetches its share of the next
   features, so that memory is never idle. */
INLINE void dot_parts(const int features, long lone, const stored *w, long depth, long begin, long count, const float *x,
                      float *y, int fetches)
{
    const long parts = count_parts(lone), pace = fetches ? (RUN * sizeof(stored) + parts - 1) / parts : 0;
    for (long part = 0; part < parts; part++) {
        const long first = lone * part / parts, rows = lone * (part + 1) / parts - first;
        const float *inputs = x + first * (depth + LINE) + rows * begin;
        const char *ahead = (const char *)(w + begin + features * depth) + part * pace * (count / RUN);
        switch (rows) { /* each with code of its own, so that the sums stay in registers */
#define TAKING(taken) \
    case taken: \
        dot_product(features, taken <= DOT_ROWS ? taken : 0, w + begin, depth, count, inputs, y + first, ahead, pace); \
        break;
            TAKING(1) TAKING(2) TAKING(3) TAKING(4) TAKING(5) TAKING(6)
        }
    }
}

/* The same for any number of features. */
static __attribute__((noinline)) void dot_products(long features, long lone, const stored *w, long depth, long begin,
                                                   long count, const float *x, float *y, int fetches)
{
    for (; features >= DOT_FEATURES; features -= DOT_FEATURES, w += DOT_FEATURES * depth, y += DOT_FEATURES * TILE)
        dot_parts(DOT_FEATURES, lone, w, depth, begin, count, x, y, fetches);
    for (; features; features--, w += depth, y += TILE)
        dot_parts(1, lone, w, depth, begin, count, x, y, 0);
}

/* y += w x, of a prepared x and panels y [features, TILE] that are `y_stride` apart. */
static void multiply(struct matrix matrix, long features, long depth, struct operand x, float *y, long y_stride)
{
    const long lone = count_lone(x.rows), columns = x.rows - lone;
    const long held = columns ? (x.rows + TILE - 1) / TILE * TILE : lone;
    const long each = CACHED / held / SLICE * SLICE; /* inputs that all features are multiplied with before the next ones */
    float block[UNIT * (SLICE + LINE)] __attribute__((aligned(64)));
    for (long begin = 0; begin < depth; begin += each)
        for (long f = 0; f < features; f += UNIT) {
            const long end = least(begin + each, depth), taken = least(UNIT, features - f);
            const stored *w = matrix.plain + f * depth;
            for (long d = begin; columns && d < end; d += SLICE) {
                const long count = least(SLICE, end - d);
                const stored *ahead = d + SLICE < end ? w + d + SLICE : w + UNIT * depth + begin;
                widen_block(w + d, taken, depth, count, block);
                for (long p = 0; p * TILE < columns; p++)
                    tile_products(taken, least(TILE, columns - p * TILE), block, count, x.panels + p * x.stride + d * TILE,
                                  y + p * y_stride + f * TILE, ahead, p ? 0 : depth);
            }
            if (lone)
                dot_products(taken, lone, w, depth, begin, end - begin, x.spare,
                             y + columns / TILE * y_stride + f * TILE + columns % TILE, !columns);
        }
}
