/* Vectors as wide as the machine's registers, and products of matrices by them. Vectors are GCC's, which Clang has as
   well; wider ones than the registers it takes apart, float by float. */

#include <math.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#ifdef __AVX512F__
enum { BYTES = 64, BLOCK = 8 };
#else
enum { BYTES = 32, BLOCK = 6 };
#endif
typedef float vec __attribute__((vector_size(BYTES), aligned(4), may_alias));
typedef int ivec __attribute__((vector_size(BYTES), aligned(4), may_alias));
typedef uint32_t uvec __attribute__((vector_size(BYTES), aligned(4), may_alias));
typedef uint32_t loose_uvec __attribute__((vector_size(BYTES), aligned(2), may_alias));

enum {
    LANES = BYTES / 4,
    TILE = 32,            /* columns of a product that are computed at a time */
    VECS = TILE / LANES,
    WIDE = 2,             /* the registers hold the sums of BLOCK rows and this many vectors */
    LINE = 16,            /* floats in a line of the cache */
};
static const float LOWEST = -3.0e38f;

#define INLINE static inline __attribute__((always_inline))

INLINE long least(long a, long b) { return a < b ? a : b; }

INLINE vec load(const float *from) { return *(const vec *)from; }
INLINE void store(float *to, vec value) { *(vec *)to = value; }

INLINE vec load_widened(const uint16_t *from)
{
    /* GCC makes one instruction of this list, and four of __builtin_convertvector. */
#define EIGHT(at) from[at], from[at + 1], from[at + 2], from[at + 3], from[at + 4], from[at + 5], from[at + 6], from[at + 7]
#ifdef __AVX512F__
    return (vec)((uvec){EIGHT(0), EIGHT(8)} << 16);
#else
    return (vec)((uvec){EIGHT(0)} << 16);
#endif
}

/* A row of a matrix in float32. Its elements have 4 `bytes`, or 2 as bfloat16: then they are widened into `spare`. */
INLINE const float *read_floats(const void *matrix, long bytes, long row, long width, float *spare)
{
    for (long i = 0; bytes == 2 && i < width; i += LANES)
        store(spare + i, load_widened((const uint16_t *)matrix + row * width + i));
    return bytes == 2 ? spare : (const float *)matrix + row * width;
}

/* Keeps GCC from loading a vector again for each product that reads it. */
#ifdef __AVX2__
#define IN_REGISTER(vector) __asm__("" : "+v"(vector))
#else
#define IN_REGISTER(vector)
#endif

INLINE float add_lanes(vec values)
{
    float sum = 0;
    for (int lane = 0; lane < LANES; lane++)
        sum += values[lane];
    return sum;
}

/* The sum of a vector's lanes, by halves. */
INLINE float sum_lanes(vec lanes)
{
    typedef float eight __attribute__((vector_size(32)));
    typedef float four __attribute__((vector_size(16)));
#ifdef __AVX512F__
    const union { vec whole; eight halves[2]; } wide = {lanes};
    const union { eight whole; four halves[2]; } narrow = {wide.halves[0] + wide.halves[1]};
#else
    const union { eight whole; four halves[2]; } narrow = {lanes};
#endif
    const four sums = narrow.halves[0] + narrow.halves[1];
    return (sums[0] + sums[2]) + (sums[1] + sums[3]);
}

/* `stored` is the type of weights, keys and values. Everything else is float32. */
#ifdef BFLOAT16
typedef uint16_t stored; /* the upper half of a float32 */
union word {
    uint32_t bits;
    float value;
};

/* Adds to the bits of a float32 what makes their upper half the nearest bfloat16, of two the even one. */
#define CARRIED(bits) ((bits) + 0x7fff + ((bits) >> 16 & 1))

INLINE float widen(stored value) { return (union word){.bits = (uint32_t)value << 16}.value; }
INLINE stored narrow(float value) { return value == value ? CARRIED((union word){.value = value}.bits) >> 16 : 0x7fc0; }

/* The nearest bfloat16, in the upper half of each word. What is not a number stays so. */
INLINE uvec round_to_upper(vec x)
{
    const uvec number = (uvec)(x == x);
    return (CARRIED((uvec)x) & number & 0xffff0000u) | (~number & 0x7fc00000u);
}

INLINE vec load_stored(const stored *from) { return load_widened(from); }
#else
typedef float stored;

INLINE float widen(stored value) { return value; }
INLINE stored narrow(float value) { return value; }
INLINE vec load_stored(const stored *from) { return load(from); }
#endif

/* Where `a` is not a number, neither is the result. */
INLINE vec maximum(vec a, vec b)
{
    const ivec of_b = b > a;
    return (vec)(((ivec)b & of_b) | ((ivec)a & ~of_b));
}

INLINE float find_top_lane(vec values)
{
    float tops[LANES];
    store(tops, values);
#pragma GCC unroll 4
    for (int half = LANES / 2; half; half /= 2)
        for (int lane = 0; lane < half; lane++)
            tops[lane] = tops[half + lane] > tops[lane] ? tops[half + lane] : tops[lane];
    return tops[0];
}

/* Added to a small float, it leaves the nearest integer in the lowest bits. */
static const float ROUNDER = 12582912.0f;

INLINE int16_t round_small(float value)
{
    int32_t bits;
    value += ROUNDER;
    memcpy(&bits, &value, sizeof bits);
    return (int16_t)bits;
}

/* e^x for x <= 0: 2^n e^r with the polynomial of Cephes' expf (Moshier). */
INLINE vec exponential(vec x)
{
    x = maximum(x, (vec){0} - 87.0f);
    const vec scaled = x * 1.44269504f - 0.5f;
    const ivec n = __builtin_convertvector(scaled, ivec); /* towards zero: rounds x log2(e) */
    const vec r = x - __builtin_convertvector(n, vec) * 0.693147181f;
    vec p = r * 1.9875691500e-4f + 1.3981999507e-3f;
    p = p * r + 8.3334519073e-3f;
    p = p * r + 4.1665795894e-2f;
    p = p * r + 1.6666665459e-1f;
    p = p * r + 5.0000001201e-1f;
    p = p * r * r + r + 1.0f;
    return p * (vec)((n + 127) << 23);
}

INLINE vec silu(vec x)
{
    const ivec negative = x < 0;
    const vec small = exponential((vec)((uvec)x | 0x80000000u)); /* of -|x| */
    return x * (vec)(((ivec)small & negative) | ((ivec)((vec){0} + 1) & ~negative)) / (1 + small);
}

/* Rotates `count` pairs by their angles. The second halves of x, and the sines, follow the first `count` floats. */
INLINE void rotate_pairs(float *x, long count, const float *angles)
{
    for (long i = 0; i < count; i += LANES) {
        const vec a = load(x + i), b = load(x + count + i), cosine = load(angles + i), sine = load(angles + count + i);
        store(x + i, a * cosine - b * sine);
        store(x + count + i, b * cosine + a * sine);
    }
}

/* How a product treats b and c. Without FLOATS, the elements of b are `stored`. */
enum { SETS = 0, ADDS = 1, FLOATS = 2 };

/* Adds to `sums` the products of one column of a with the row of b that begins with its element `at`. */
INLINE void add_products(const int rows, const int vecs, const float *a, long a_stride, const void *b, long at,
                         vec sums[BLOCK][VECS], const int form)
{
    vec row[VECS];
    for (int v = 0; v < vecs; v++, at += LANES)
        row[v] = form & FLOATS ? load((const float *)b + at) : load_stored((const stored *)b + at);
    for (int r = 0; r < rows; r++)
        for (int v = 0; v < vecs; v++)
            sums[r][v] += a[r * a_stride] * row[v];
}

/* c [rows, vecs * LANES] = a [rows, depth] b [depth, vecs * LANES], or that added to c, from the column `first` on. */
INLINE void product(const int rows, const int vecs, long first, const float *a, long a_stride, const void *b,
                    long b_stride, long depth, float *c, long c_stride, const int form)
{
    vec sums[BLOCK][VECS];
    for (int r = 0; r < rows; r++)
        for (int v = 0; v < vecs; v++)
            sums[r][v] = form & ADDS ? load(c + first + r * c_stride + v * LANES) : (vec){0};
    long d = 0;
    for (; rows == BLOCK && d + 8 <= depth; d += 8) {
        for (int line = 0; line < 8 * rows; line += LINE) /* the next rows, where they follow each other */
            __builtin_prefetch(a + rows * a_stride + d * rows + line, 0, 2);
#pragma GCC unroll 8
        for (int i = 0; i < 8; i++)
            add_products(rows, vecs, a + d + i, a_stride, b, first + (d + i) * b_stride, sums, form);
    }
    for (; d < depth; d++)
        add_products(rows, vecs, a + d, a_stride, b, first + d * b_stride, sums, form);
    for (int r = 0; r < rows; r++)
        for (int v = 0; v < vecs; v++)
            store(c + first + r * c_stride + v * LANES, sums[r][v]);
}

/* The same for any number of rows. */
INLINE void products(long rows, const int vecs, const float *a, long a_stride, const void *b, long b_stride, long depth,
                     float *c, long c_stride, const int form)
{
    for (; rows >= BLOCK; rows -= BLOCK, a += BLOCK * a_stride, c += BLOCK * c_stride) {
        int v = 0;
        for (; v + WIDE <= vecs; v += WIDE)
            product(BLOCK, WIDE, v * LANES, a, a_stride, b, b_stride, depth, c, c_stride, form);
        if (v < vecs)
            product(BLOCK, 1, v * LANES, a, a_stride, b, b_stride, depth, c, c_stride, form);
    }
    for (; rows >= 3; rows -= 3, a += 3 * a_stride, c += 3 * c_stride)
        product(3, vecs, 0, a, a_stride, b, b_stride, depth, c, c_stride, form);
    for (; rows >= 2; rows -= 2, a += 2 * a_stride, c += 2 * c_stride)
        product(2, vecs, 0, a, a_stride, b, b_stride, depth, c, c_stride, form);
    if (rows)
        product(1, vecs, 0, a, a_stride, b, b_stride, depth, c, c_stride, form);
}
