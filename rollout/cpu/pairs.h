/* Products in bfloat16 with sums in float32. Two neighbours in a row of weights are one word, and AVX512-BF16 adds
   their products with two inputs in one instruction. So weights are used as they lie, and only a panel's features are
   paired. */

#include <immintrin.h>

typedef uint32_t pair __attribute__((may_alias)); /* the even feature below, the odd one above */

const int has_instructions = 1;

enum { GROUP = 1, UNIT = BLOCK };

INLINE vec add_pairs(vec sum, uvec a, uvec b) { return (vec)_mm512_dpbf16_ps((__m512)sum, (__m512bh)a, (__m512bh)b); }

/* Turns a panel [depth, TILE] into pairs [depth / 2, TILE] at its beginning. `depth` is even. */
static void prepare(struct operand x, long depth)
{
    for (long d = 0; d < depth; d += 2)
        for (long t = 0; t < TILE; t += LANES) {
            const vec even = load(x.panels + d * TILE + t), odd = load(x.panels + (d + 1) * TILE + t);
            *(uvec *)(x.panels + d / 2 * TILE + t) = round_to_upper(even) >> 16 | round_to_upper(odd);
        }
}

/* y [rows, TILE] += w [rows, pairs] x [pairs, TILE], in the first `vecs` vectors of columns. */
INLINE void pair_product(const int rows, const int vecs, const pair *w, long pairs, const pair *x, float *y)
{
    vec sums[BLOCK][WIDE];
    for (int r = 0; r < rows; r++)
        for (int v = 0; v < vecs; v++)
            sums[r][v] = load(y + r * TILE + v * LANES);
    for (long d = 0; d < pairs; d++) {
        __builtin_prefetch(w + rows * (pairs + d), 0, 2); /* the next rows */
#pragma GCC unroll 8
        for (int r = 0; r < rows; r++)
#pragma GCC unroll 2
            for (int v = 0; v < vecs; v++)
                sums[r][v] = add_pairs(sums[r][v], (uvec){0} + w[r * pairs + d], *(const uvec *)(x + d * TILE + v * LANES));
    }
    for (int r = 0; r < rows; r++)
        for (int v = 0; v < vecs; v++)
            store(y + r * TILE + v * LANES, sums[r][v]);
}

/* The same in the vectors of the first `held` columns. */
INLINE void pair_rows(const int rows, const pair *w, long pairs, long held, const pair *x, float *y)
{
    long c = 0;
    for (; held - c > LANES; c += WIDE * LANES)
        pair_product(rows, WIDE, w, pairs, x + c, y + c);
    if (c < held)
        pair_product(rows, 1, w, pairs, x + c, y + c);
}

/* y [features, TILE] += w x, of one prepared panel. */
static void multiply(struct matrix matrix, long features, long depth, struct operand x, float *y, long y_stride)
{
    const pair *w = (const pair *)matrix.plain;
    const long pairs = depth / 2;
    for (; features >= BLOCK; features -= BLOCK, w += BLOCK * pairs, y += BLOCK * TILE)
        pair_rows(BLOCK, w, pairs, x.rows, (const pair *)x.panels, y);
    for (; features; features--, w += pairs, y += TILE)
        pair_rows(1, w, pairs, x.rows, (const pair *)x.panels, y);
}
