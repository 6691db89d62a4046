/* Products of weights and activations as integers of 16 bits.

   AVX2 multiplies 16 bits as fast as 8, and weights in 8 bits would change one answer in ten of a small model that is
   unsure. Each group of inputs has its own scales, which keeps small activations beside the huge ones of some models.

   A row's result never depends on the other rows: each number of rows takes the same steps in the same order. */

#if defined(PORTABLE)
#elif defined(__AVX512BW__) || (defined(__AVX2__) && defined(__FMA__) && !defined(__AVX512F__))
#define AVX
#include <immintrin.h>
#elif defined(__aarch64__)
#define NEON
#include <arm_neon.h>
#endif

enum {
    GROUP = 64,          /* inputs that share a scale, as do their weights */
    MOST_LEVEL = 8191,   /* of an activation */
    MOST_WEIGHT = 4064,  /* a multiple of INT8_MAX, so that weights of 8 bits stay exact */
    COLUMNS = 2 * LANES, /* outputs of a tile */
    TOGETHER = 6,        /* rows whose sums fit into the registers */
};

_Static_assert(1LL * GROUP * MOST_WEIGHT * MOST_LEVEL <= INT32_MAX, "the products of a group must sum within 32 bits");

/* A tile is a run of these, one for each GROUP inputs. */
struct group {
    int16_t weights[GROUP / 2][COLUMNS][2]; /* two neighbouring inputs of each output */
    uint16_t scales[COLUMNS];               /* bfloat16 */
};

struct matrix {
    struct group *groups; /* [tiles, depth] */
    float *bias;          /* [tiles * COLUMNS] */
    long tiles, depth;
};

typedef int16_t level; /* a quantised activation */
typedef int32_t wvec __attribute__((vector_size(BYTES), aligned(2), may_alias));
typedef int32_t word_of_levels __attribute__((may_alias));

/* `pairs` are two weights of LANES outputs, and `total` their sums. */
#ifdef AVX
typedef ivec pairs, total;

INLINE pairs load_pairs(const int16_t *from) { return *(const wvec *)from; }

INLINE total add_pairs(total sum, pairs weights, const level *levels)
{
    const ivec both = (ivec){0} + *(const word_of_levels *)levels;
#if defined(__AVX512VNNI__)
    sum = (ivec)_mm512_dpwssd_epi32((__m512i)sum, (__m512i)weights, (__m512i)both);
#elif defined(__AVX512F__)
    sum += (ivec)_mm512_madd_epi16((__m512i)weights, (__m512i)both);
#elif defined(__AVXVNNI__)
    sum = (ivec)_mm256_dpwssd_avx_epi32((__m256i)sum, (__m256i)weights, (__m256i)both);
#else
    sum += (ivec)_mm256_madd_epi16((__m256i)weights, (__m256i)both);
#endif
    __asm__("" : "+v"(sum)); /* or the compiler reorders the additions, and runs out of registers */
    return sum;
}

/* Fused explicitly: the compiler would choose anew for each number of rows. */
INLINE void add_scaled(vec *to, total sum, vec scale)
{
#ifdef __AVX512F__
    *to = (vec)_mm512_fmadd_ps((__m512)__builtin_convertvector(sum, vec), (__m512)scale, (__m512)*to);
#else
    *to = (vec)_mm256_fmadd_ps((__m256)__builtin_convertvector(sum, vec), (__m256)scale, (__m256)*to);
#endif
}
#elif defined(NEON)
typedef struct {
    int32x4_t low, high;
} total;
typedef struct {
    int16x8_t first, second;
} pairs;

INLINE pairs load_pairs(const int16_t *from)
{
    const int16x8x2_t both = vld2q_s16(from);
    return (pairs){both.val[0], both.val[1]};
}

INLINE total add_pairs(total sum, pairs weights, const level *levels)
{
    const int16x4_t both = vreinterpret_s16_s32(vdup_n_s32(*(const word_of_levels *)levels));
    sum.low = vmlal_lane_s16(sum.low, vget_low_s16(weights.first), both, 0);
    sum.high = vmlal_high_lane_s16(sum.high, weights.first, both, 0);
    sum.low = vmlal_lane_s16(sum.low, vget_low_s16(weights.second), both, 1);
    sum.high = vmlal_high_lane_s16(sum.high, weights.second, both, 1);
    return sum;
}

INLINE void add_scaled(vec *to, total sum, vec scale)
{
    float *low = (float *)to, *high = low + 4;
    vst1q_f32(low, vfmaq_f32(vld1q_f32(low), vcvtq_f32_s32(sum.low), vld1q_f32((float *)&scale)));
    vst1q_f32(high, vfmaq_f32(vld1q_f32(high), vcvtq_f32_s32(sum.high), vld1q_f32((float *)&scale + 4)));
}
#else
typedef ivec total;
typedef struct {
    ivec first, second;
} pairs;

INLINE pairs load_pairs(const int16_t *from)
{
    const ivec both = *(const wvec *)from;
    return (pairs){(ivec)((uvec)both << 16) >> 16, both >> 16};
}

INLINE total add_pairs(total sum, pairs weights, const level *levels)
{
    sum += weights.first * levels[0];
    return sum + weights.second * levels[1];
}

INLINE void add_scaled(vec *to, total sum, vec scale)
{
    volatile vec product = __builtin_convertvector(sum, vec) * scale; /* never fused */
    *to += product;
}
#endif

/* The rows that are multiplied by a matrix. */
struct inputs {
    level *levels; /* [depth, rows, GROUP] */
    float *scales; /* [depth, rows] */
    long rows;
};

INLINE float from_bits(uint32_t bits) { return (union { uint32_t bits; float value; }){bits}.value; }

/* The largest magnitude; not finite if one of the values is not. Bits order as magnitudes do, with NaN on top. */
INLINE float find_largest(const float *values, long count)
{
    int32_t top = 0;
    for (long i = 0; i < count; i++) {
        int32_t bits;
        memcpy(&bits, values + i, sizeof bits);
        top = (bits & INT32_MAX) > top ? bits & INT32_MAX : top;
    }
    return from_bits(top);
}

/* The RMS norm of one row, times `weights`. */
static void normalise(const float *from, const float *weights, long count, float epsilon, float *to)
{
    vec squares = {0};
    long i = 0;
    for (; i + LANES <= count; i += LANES)
        squares += load(from + i) * load(from + i);
    float sum = add_lanes(squares);
    for (; i < count; i++)
        sum += from[i] * from[i];
    const float scale = 1 / sqrtf(sum / count + epsilon);
    for (i = 0; i < count; i++)
        to[i] = from[i] * scale * weights[i];
}

/* A value that is not finite goes into its group's scale, and from there into all results of the row. */
static void quantise_row(const struct inputs *inputs, long row, const float *restrict values, long depth)
{
    for (long g = 0; g < depth; g++) {
        const float largest = find_largest(values + g * GROUP, GROUP);
        const float inverse = largest > 1e-30f ? MOST_LEVEL / largest : 0;
        level *restrict levels = inputs->levels + (g * inputs->rows + row) * GROUP;
        inputs->scales[g * inputs->rows + row] = largest / MOST_LEVEL;
        for (int i = 0; i < GROUP; i++)
            levels[i] = round_small(values[g * GROUP + i] * inverse);
    }
}

/* Returns whether all weights are finite. */
static int quantise_output(const struct matrix *matrix, long output, const float *weights)
{
    struct group *group = matrix->groups + output / COLUMNS * matrix->depth;
    for (long g = 0; g < matrix->depth; g++, group++, weights += GROUP) {
        const float largest = find_largest(weights, GROUP), exact = largest / MOST_WEIGHT;
        if (!isfinite(largest))
            return 0;
        uint32_t bits;
        memcpy(&bits, &exact, sizeof bits);
        const uint16_t scale = (bits + 0xffff) >> 16; /* rounded up, so that the largest weight still fits */
        const float inverse = largest > 1e-30f ? 1 / from_bits((uint32_t)scale << 16) : 0;
        int16_t rounded[GROUP];
        for (int i = 0; i < GROUP; i++)
            rounded[i] = round_small(weights[i] * inverse);
        for (int pair = 0; pair < GROUP / 2; pair++)
            memcpy(group->weights[pair][output % COLUMNS], rounded + 2 * pair, 2 * sizeof *rounded);
        group->scales[output % COLUMNS] = scale;
    }
    return 1;
}

/* sums [rows, 2] = some rows times one tile. Meanwhile it fetches from `ahead`, `pace` bytes for each group. */
INLINE void multiply_rows(const int rows, const struct group *group, long depth, const struct inputs *inputs, long row,
                          vec *restrict sums, const char *ahead, long pace)
{
    enum { UNROLLED = 2, STEPS = GROUP / 2 / UNROLLED };
    const long all = inputs->rows;
    const level *levels = inputs->levels + row * GROUP;
    const float *scales = inputs->scales + row;
    for (int i = 0; i < 2 * rows; i++)
        sums[i] = (vec){0};
    for (const struct group *end = group + depth; group < end; group++, levels += all * GROUP, scales += all) {
        total totals[TOGETHER][2];
        for (int r = 0; r < rows; r++)
            totals[r][0] = totals[r][1] = (total){0};
        const char *fetched = ahead;
        ahead += pace;
#pragma GCC unroll 1
        for (int step = 0; step < STEPS; step++, fetched += pace / STEPS) {
            for (int line = 0; line < UNROLLED * (int)sizeof group->weights[0]; line += 64)
                __builtin_prefetch(fetched + line, 0, 2);
#pragma GCC unroll 2
            for (int i = 0; i < UNROLLED; i++) {
                const long pair = step * UNROLLED + i;
                const pairs left = load_pairs(group->weights[pair][0]), right = load_pairs(group->weights[pair][LANES]);
#pragma GCC unroll 6
                for (int r = 0; r < rows; r++) {
                    totals[r][0] = add_pairs(totals[r][0], left, levels + r * GROUP + 2 * pair);
                    totals[r][1] = add_pairs(totals[r][1], right, levels + r * GROUP + 2 * pair);
                }
            }
        }
#pragma GCC unroll 2
        for (int half = 0; half < 2; half++) {
            const vec scale = load_widened(group->scales + half * LANES);
#pragma GCC unroll 6
            for (int r = 0; r < rows; r++)
                add_scaled(sums + 2 * r + half, totals[r][half], scale * scales[r]);
        }
    }
}

static __attribute__((noinline)) void multiply_block(int rows, const struct group *tile, long depth,
                                                     const struct inputs *inputs, long row, vec *sums,
                                                     const char *ahead, long pace)
{
#define CASE(rows) case rows: multiply_rows(rows, tile, depth, inputs, row, sums, ahead, pace); break;
    switch (rows) { CASE(1) CASE(2) CASE(3) CASE(4) CASE(5) CASE(6) }
#undef CASE
}

/* GATED: a tile holds LANES outputs of the gate, and then the LANES that these multiply. */
enum ending { STORED, ADDED, GATED };

struct multiplication {
    const struct matrix *matrix;
    struct inputs inputs;
    float *outputs; /* [rows, stride] */
    long stride;
    enum ending ending;
};

/* All rows times one tile. The tile `next` arrives from memory evenly over that time. */
static void multiply_before(const struct multiplication *m, long index, long next)
{
    const long depth = m->matrix->depth, rows = m->inputs.rows, blocks = (rows + TOGETHER - 1) / TOGETHER;
    const long pace = sizeof(struct group) / blocks;
    const struct group *tile = m->matrix->groups + index * depth;
    const float *bias = m->matrix->bias + index * COLUMNS;
    for (long block = 0, row = 0; block < blocks; block++) {
        const int count = (rows - row) / (blocks - block);
        vec sums[2 * TOGETHER];
        multiply_block(count, tile, depth, &m->inputs, row, sums,
                       (const char *)(m->matrix->groups + next * depth) + block * depth * pace, pace);
        for (int r = 0; r < count; r++, row++) {
            const vec left = sums[2 * r] + load(bias);
            const vec right = sums[2 * r + 1] + load(bias + LANES);
            float *to = m->outputs + row * m->stride + index * (m->ending == GATED ? LANES : COLUMNS);
            if (m->ending == GATED) {
                store(to, silu(left) * right);
            } else if (m->ending == ADDED) {
                store(to, load(to) + left);
                store(to + LANES, load(to + LANES) + right);
            } else {
                store(to, left);
                store(to + LANES, right);
            }
        }
    }
}

static void multiply_tile(const void *step, long index, int thread) { multiply_before(step, index, index + 1); }
