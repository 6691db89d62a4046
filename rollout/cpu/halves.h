/* Products with weights that are stored in half their bytes. A decoding step with few rows takes as long as memory needs
   to deliver the weights. Models are published in bfloat16, which is the upper half of a float32, so weights that
   training has not changed lose nothing in this form. Products and sums stay float32. */

enum {
    STRIP = 2 * LANES,           /* features whose weights for one input lie in one vector */
    COLUMNS = 5 * LANES / 8,     /* of a panel, whose sums for a strip the registers hold */
};

/* Writes w [features, depth] as strips [features / STRIP, depth, LANES]: a word has a feature of the strip's first half
   below, and one of its second half above. Returns 0 if that would lose a bit or leave a part of a strip. */
int halve(const uint32_t *w, long features, long depth, uint32_t *to)
{
    if (features % STRIP)
        return 0;
    for (; features; features -= STRIP, w += STRIP * depth, to += LANES * depth) {
        uint32_t all = 0;
        for (long i = 0; i < STRIP * depth; i++)
            all |= w[i];
        if (all & 0xffff)
            return 0;
        for (long d = 0; d < depth; d++)
            for (int lane = 0; lane < LANES; lane++)
                to[d * LANES + lane] = w[lane * depth + d] >> 16 | w[(LANES + lane) * depth + d];
    }
    return 1;
}

/* y [STRIP, TILE] += a strip times x [depth, TILE], in the first `count` columns. Meanwhile it fetches `pace` bytes for
   each input, from `ahead` on. */
INLINE void strip_product(const int count, const uint32_t *strip, long depth, const float *x, float *y, const char *ahead,
                          long pace)
{
    vec sums[COLUMNS][2];
    for (int c = 0; c < count; c++)
        sums[c][0] = sums[c][1] = (vec){0};
    for (long d = 0; d < depth; d++, strip += LANES, x += TILE, ahead += pace) {
        const uvec both = *(const uvec *)strip;
        const vec below = (vec)(both << 16), above = (vec)(both & 0xffff0000u);
        __builtin_prefetch(ahead, 0, 2);
        for (int c = 0; c < count; c++) {
            sums[c][0] += x[c] * below;
            sums[c][1] += x[c] * above;
        }
    }
    float found[COLUMNS][STRIP];
    for (int c = 0; c < count; c++) {
        store(found[c], sums[c][0]);
        store(found[c] + LANES, sums[c][1]);
    }
    for (int f = 0; f < STRIP; f++)
        for (int c = 0; c < count; c++)
            y[f * TILE + c] += found[c][f];
}

/* y [features, TILE] += w x, in the first `held` columns. `strips` are those of `halve`. */
static void halved_products(const uint32_t *strips, long features, long depth, long held, const float *x, float *y)
{
    const long parts = (held + COLUMNS - 1) / COLUMNS, pace = (BYTES + parts - 1) / parts;
    for (; features; features -= STRIP, strips += LANES * depth, y += STRIP * TILE)
        for (long part = 0; part < parts; part++) {
            const long first = held * part / parts, taken = held * (part + 1) / parts - first;
            const char *ahead = (const char *)(strips + LANES * depth) + part * pace * depth; /* the next strip */
            switch (taken) { /* each with code of its own, so that the sums stay in registers */
#define TAKING(count) \
    case count: \
        strip_product(count <= COLUMNS ? count : 0, strips, depth, x + first, y + first, ahead, pace); \
        break;
                TAKING(1) TAKING(2) TAKING(3) TAKING(4) TAKING(5)
                TAKING(6) TAKING(7) TAKING(8) TAKING(9) TAKING(10)
            }
        }
}

enum {
    GROUP = BYTES / 16, /* panels that share one reading of the weights: their inputs must fit into the second cache */
    UNIT = 96,          /* a multiple of STRIP and of BLOCK */
    KEPT = 24,          /* rows of weights that stay in the cache for all panels: a multiple of BLOCK */
};

/* Panels in float32 are multiplied as they are. */
static void prepare(struct operand x, long depth) {}

/* `products` is faster than `halved_products` only where its vectors are nearly full. */
INLINE int gains_from_strips(long held) { return 8 * held < 7 * ((held + WIDE * LANES - 1) / (WIDE * LANES) * WIDE * LANES); }

/* y [features, TILE] += w x, of one panel. Only in the vectors of the columns that hold a row. */
static __attribute__((noinline)) void panel_products(const float *w, long features, long depth, long held, const float *x,
                                                     float *y)
{
#pragma GCC unroll 4
    for (int vecs = 1; vecs <= VECS; vecs++) /* each with code of its own */
        if (vecs == (held + LANES - 1) / LANES)
            products(features, vecs, w, depth, x, TILE, depth, y, TILE, 1);
}

/* y += w x, of panels y [features, TILE] that are `y_stride` apart. */
static void multiply(struct matrix w, long features, long depth, struct operand x, float *y, long y_stride)
{
    const long last = (x.rows - 1) / TILE, held = x.rows - last * TILE;
    const int halved = w.strips && gains_from_strips(held);
    for (long f = 0; f < features; f += KEPT)
        for (long p = 0; p <= last - halved; p++)
            panel_products(w.plain + f * depth, least(KEPT, features - f), depth, p < last ? TILE : held,
                           x.panels + p * x.stride, y + p * y_stride + f * TILE);
    if (halved)
        halved_products(w.strips, features, depth, held, x.panels + last * x.stride, y + last * y_stride);
}
