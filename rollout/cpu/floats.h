/* Products with weights in float32, which are used as they lie. */

enum {
    GROUP = BYTES / 16, /* panels that share one reading of the weights: their inputs must fit into the second cache */
    UNIT = 96,          /* a multiple of KEPT */
    KEPT = 24,          /* rows of weights that stay in the cache for all panels: a multiple of BLOCK */
};

/* Panels in float32 are multiplied as they are. */
static void prepare(struct operand x, long depth) {}

/* y [features, TILE] += w x, of one panel. Only in the vectors of the columns that hold a row. */
static __attribute__((noinline)) void panel_products(const float *w, long features, long depth, long held, const float *x,
                                                     float *y)
{
#pragma GCC unroll 4
    for (int vecs = 1; vecs <= VECS; vecs++) /* each with code of its own */
        if (vecs == (held + LANES - 1) / LANES)
            products(features, vecs, w, depth, x, TILE, depth, y, TILE, ADDS);
}

/* y += w x, of panels y [features, TILE] that are `y_stride` apart. */
static void multiply(struct matrix w, long features, long depth, struct operand x, float *y, long y_stride)
{
    for (long f = 0; f < features; f += KEPT)
        for (long p = 0; p * TILE < x.rows; p++)
            panel_products(w.plain + f * depth, least(KEPT, features - f), depth, least(TILE, x.rows - p * TILE),
                           x.panels + p * x.stride, y + p * y_stride + f * TILE);
}
