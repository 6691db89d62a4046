/* Products with sums in float32, whose right factor may be stored in bfloat16 (products.py). Their terms are float32, or
   `paired`: then both factors are rounded to bfloat16, and two neighbours along the depth are one word (pairs.h).

   A task is some rows and SPAN columns of the result. It copies its block of the right factor into panels, which stay in
   the second cache while the rows of the left factor pass by. Meanwhile the next block arrives from memory. One thread
   adds the terms of a result, always in the same order, so it does not matter which thread takes a task. */

#include <immintrin.h>
#include <omp.h>

enum {
#ifdef __AVX512F__
    TILE_ROWS = 12, /* the registers hold the sums of so many rows of a panel */
#else
    TILE_ROWS = BLOCK,
#endif
    ALWAYS_GATHERS = TILE_ROWS > 8,
    PANELS = 3,
    SPAN = PANELS * STEP,
    DEPTH = 576,     /* most rows of a block, in words */
    MOST_ROWS = 768, /* of a task, so that they stay in the last cache */
    OWN_ROWS = 144,  /* with so many, a thread gains more by keeping to its rows than it loses by packing all blocks */
};

/* c [rows, columns] = a [rows, depth] b + plus. b is [depth, columns], or if `turned` its transpose. `plus` may be c,
   or NULL. An element of b has `b_bytes`: 4 for float32, and 2 for bfloat16. */
struct factors {
    const float *a, *plus;
    const char *b;
    float *c;
    long rows, depth, columns, a_stride, b_stride, b_bytes, turned, paired;
};

/* What is still to be fetched of a block, in bytes: `left` of this row, and then whole rows. */
struct ahead {
    const char *row;
    long left, width, stride, rows;
};

INLINE long smaller(long a, long b) { return a < b ? a : b; }
INLINE long larger(long a, long b) { return a > b ? a : b; }
INLINE long divide_up(long a, long b) { return (a + b - 1) / b; }

/* Along the depth of a panel, and of a gathered row. */
INLINE long count_words(const struct factors *f) { return f->paired ? divide_up(f->depth, 2) : f->depth; }

/* Transposes 8 rows of 8 floats. */
INLINE void turn_square(const float *from, long from_stride, float *to, long to_stride)
{
    for (int half = 0; half < 8; half += 4, from += 4, to += 4 * to_stride) {
        __m256 rows[4];
        for (int i = 0; i < 4; i++)
            rows[i] = _mm256_insertf128_ps(_mm256_castps128_ps256(_mm_loadu_ps(from + i * from_stride)),
                                           _mm_loadu_ps(from + (i + 4) * from_stride), 1);
        const __m256 low[] = {_mm256_unpacklo_ps(rows[0], rows[1]), _mm256_unpacklo_ps(rows[2], rows[3])};
        const __m256 high[] = {_mm256_unpackhi_ps(rows[0], rows[1]), _mm256_unpackhi_ps(rows[2], rows[3])};
        _mm256_storeu_ps(to, _mm256_shuffle_ps(low[0], low[1], 0x44));
        _mm256_storeu_ps(to + to_stride, _mm256_shuffle_ps(low[0], low[1], 0xee));
        _mm256_storeu_ps(to + 2 * to_stride, _mm256_shuffle_ps(high[0], high[1], 0x44));
        _mm256_storeu_ps(to + 3 * to_stride, _mm256_shuffle_ps(high[0], high[1], 0xee));
    }
}

/* to [columns, rows] = the transpose of from [rows, columns]. There are at least 8 rows. */
void transpose(const float *from, float *to, long rows, long columns, long threads)
{
#pragma omp parallel for num_threads(threads)
    for (long column = 0; column < columns; column += LINE)
        for (long row = 0; row < rows; row += 8)
            for (long at = smaller(row, rows - 8), i = column; i < column + LINE; i += 8)
                turn_square(from + at * columns + i, columns, to + i * rows + at, rows);
}

INLINE const char *find_block(const struct factors *f, long column)
{
    return f->b + column * (f->turned ? f->b_stride : 1) * f->b_bytes;
}

/* `turn_square` for 8 rows of 16 bfloat16. Two neighbours are turned as one word, and widened afterwards. */
INLINE void turn_narrow_square(const uint16_t *from, long from_stride, float *to, long to_stride)
{
    __m256 pairs[8];
    turn_square((const float *)from, from_stride / 2, (float *)pairs, 8);
    for (int i = 0; i < 8; i++, to += 2 * to_stride) {
        const __m256i both = _mm256_castps_si256(pairs[i]);
        _mm256_storeu_ps(to, _mm256_castsi256_ps(_mm256_slli_epi32(both, 16)));
        _mm256_storeu_ps(to + to_stride, _mm256_castsi256_ps(_mm256_and_si256(both, _mm256_set1_epi32(0xffff0000u))));
    }
}

#include "pairs.h"

/* `pack_block` for bfloat16. */
static void pack_narrow_block(const struct factors *f, const uint16_t *block, long width, float *panels)
{
    const long depth = f->depth, stride = f->b_stride;
    if (f->turned)
        for (long i = 0; i < width; i += 8)
            for (long d = 0; d < depth; d += 16)
                turn_narrow_square(block + i * stride + d, stride, panels + (i / STEP * depth + d) * STEP + i % STEP, STEP);
    else
        for (long d = 0; d < depth; d++)
            for (long i = 0; i < width; i += STEP)
                for (int v = 0; v < STEP; v += LANES)
                    store(panels + i * depth + d * STEP + v, load_widened(block + d * stride + i + v));
}

/* panels [width / STEP, words, STEP] = the columns [column, column + width) of the right factor. */
static void pack_block(const struct factors *f, long column, long width, float *panels)
{
    if (f->paired)
        return pack_pairs(f, find_block(f, column), width, panels);
    if (f->b_bytes == 2)
        return pack_narrow_block(f, (const uint16_t *)find_block(f, column), width, panels);
    const float *block = (const float *)find_block(f, column);
    const long depth = f->depth, stride = f->b_stride;
    if (f->turned)
        for (long i = 0; i < width; i += 8)
            for (long d = 0; d < depth; d += 8)
                turn_square(block + i * stride + d, stride, panels + (i / STEP * depth + d) * STEP + i % STEP, STEP);
    else
        for (long d = 0; d < depth; d++)
            for (long i = 0; i < width; i += STEP)
                for (int v = 0; v < STEP; v += LANES)
                    store(panels + i * depth + d * STEP + v, load(block + d * stride + i + v));
}

/* Adds to `sums` the products of one column of a with one row of a panel. */
INLINE void add_tile_products(const int paired, const float *a, long a_stride, const float *panel,
                              vec sums[TILE_ROWS][WIDE])
{
    vec row[WIDE];
    for (int v = 0; v < WIDE; v++) {
        row[v] = load(panel + v * LANES);
        if (LANES == LINE) /* vectors this wide outrun the processor's own fetching */
            __builtin_prefetch(panel + 8 * STEP + v * LANES, 0, 3);
    }
#pragma GCC unroll 12
    for (int r = 0; r < TILE_ROWS; r++)
        for (int v = 0; v < WIDE; v++)
            if (paired)
                sums[r][v] = add_pairs(sums[r][v], a + r * a_stride, row[v]);
            else
                sums[r][v] += a[r * a_stride] * row[v];
}

/* Multiplies TILE_ROWS rows of a by one panel, for the tile at c + place, and writes the rows from `first` on. It fetches
   its share of the next rows of a, from `soon` on. Unless the inner loop is unrolled in full, GCC keeps sums in memory. */
INLINE void multiply_words(const int paired, const struct factors *f, const float *a, const float *panel, long place,
                           long first, const float *soon, struct ahead *next)
{
    /* With a constant stride, twelve rows need no registers for their addresses. */
    const long depth = count_words(f), a_stride = ALWAYS_GATHERS ? DEPTH : f->a_stride, c_stride = f->columns;
    float *c = f->c + place;
    const float *plus = f->plus ? f->plus + place : NULL;
    vec sums[TILE_ROWS][WIDE] = {0};
    for (int r = 0; r < TILE_ROWS; r++)
        for (int i = 0; i < STEP; i += LINE)
            __builtin_prefetch((plus ? plus : c) + r * c_stride + i, 0, 2);
    long d = 0;
    for (; d + LINE <= depth; d += LINE) {
        if (next->rows) {
            __builtin_prefetch(next->row + next->width - next->left, 0, 2);
            if ((next->left -= LINE * sizeof(float)) <= 0)
                next->row += next->stride, next->left = next->width, next->rows--;
        }
        for (int r = 0; r < divide_up(TILE_ROWS, PANELS); r++)
            __builtin_prefetch(soon + r * a_stride + d, 0, 2);
#pragma GCC unroll 16
        for (int i = 0; i < LINE; i++)
            add_tile_products(paired, a + d + i, a_stride, panel + (d + i) * STEP, sums);
    }
    for (; d < depth; d++)
        add_tile_products(paired, a + d, a_stride, panel + d * STEP, sums);
#pragma GCC unroll 12
    for (int r = 0; r < TILE_ROWS; r++)
        for (int v = 0; r >= first && v < WIDE; v++) {
            if (plus)
                sums[r][v] += load(plus + r * c_stride + v * LANES);
            store(c + r * c_stride + v * LANES, sums[r][v]);
        }
}

static __attribute__((noinline)) void multiply_tile(const struct factors *f, const float *a, const float *panel, long place,
                                                    long first, const float *soon, struct ahead *next)
{
    if (multiplies_pairs && f->paired)
        multiply_words(1, f, a, panel, place, first, soon, next);
    else
        multiply_words(0, f, a, panel, place, first, soon, next);
}

/* Computes the rows [start, end) of the SPAN columns from `column` on. */
static void multiply_task(const struct factors *f, long start, long end, long column)
{
    float panels[DEPTH * SPAN] __attribute__((aligned(64)));
    const long width = smaller(SPAN, f->columns - column), later = smaller(SPAN, f->columns - column - width);
    pack_block(f, column, width, panels);
    const long bytes = (f->turned ? f->depth : later) * f->b_bytes, down = f->turned ? later : f->depth;
    struct ahead next = {find_block(f, column + width), bytes, bytes, f->b_stride * f->b_bytes, later ? down : 0};
    for (long row = start; row < end; row += TILE_ROWS) {
        const long at = smaller(row, f->rows - TILE_ROWS); /* the last tile reaches back into the one before */
        const float *a = f->a + at * f->a_stride;
        for (long i = 0; i < width; i += STEP)
            multiply_tile(f, a, panels + i * count_words(f), at * f->columns + column + i, row - at,
                          a + (TILE_ROWS + i / STEP * divide_up(TILE_ROWS, PANELS)) * f->a_stride, &next);
    }
}

/* A thread begins with its own range of tasks, whose blocks follow each other. Then it helps the others: the cores of a
   shared host are seldom equally fast. */
static void share_tasks(const struct factors *f, long threads)
{
    const long blocks = divide_up(f->columns, SPAN), busy = divide_up(2 * threads, blocks);
    const long parts = larger(larger(busy, smaller(threads, f->rows / OWN_ROWS)), divide_up(f->rows, MOST_ROWS));
    const long rows = divide_up(f->rows, parts * TILE_ROWS) * TILE_ROWS, tasks = divide_up(f->rows, rows) * blocks;
    long next[threads];
    for (long owner = 0; owner < threads; owner++)
        next[owner] = tasks * owner / threads;
#pragma omp parallel num_threads(threads)
    for (long turn = 0; turn < threads; turn++) {
        const long owner = (omp_get_thread_num() + turn) % threads, end = tasks * (owner + 1) / threads;
        for (long task; (task = __atomic_fetch_add(next + owner, 1, __ATOMIC_RELAXED)) < end;) {
            const long start = task / blocks * rows;
            multiply_task(f, start, smaller(start + rows, f->rows), task % blocks * SPAN);
        }
    }
}

/* Rows that are a multiple of 4 KiB apart compete for a few sets of the caches, so they are copied side by side. */
static void gather_rows(struct factors *f, float *to, long threads)
{
#pragma omp parallel for num_threads(threads)
    for (long row = 0; row < f->rows; row++)
        if (f->paired)
            pair_row(f->a + row * f->a_stride, f->depth, to + row * DEPTH);
        else
            memcpy(to + row * DEPTH, f->a + row * f->a_stride, f->depth * sizeof(float));
    f->a = to, f->a_stride = DEPTH;
}

/* There are at least TILE_ROWS rows. The columns are a multiple of STEP, and if `turned` the depth is one of 16. Returns
   0, or 1 without memory. */
int multiply_matrices(const float *a, const char *b, const float *plus, float *c, long rows, long depth, long columns,
                      long b_bytes, long turned, long paired, long threads)
{
    const long in_word = paired ? 2 : 1, unit = in_word * LINE;
    const long each = divide_up(depth, divide_up(depth, in_word * DEPTH) * unit) * unit;
    const int gathers = ALWAYS_GATHERS || depth % 1024 == 0;
    float *gathered = gathers ? aligned_alloc(64, rows * DEPTH * sizeof(float)) : NULL;
    if (gathers && !gathered)
        return 1;
    for (long d = 0; d < depth; d += each) {
        struct factors part = {.a = a + d, .b = b + d * (turned ? 1 : columns) * b_bytes, .plus = d ? c : plus, .c = c,
                               .rows = rows, .depth = smaller(each, depth - d), .columns = columns, .a_stride = depth,
                               .b_stride = turned ? depth : columns, .b_bytes = b_bytes, .turned = turned,
                               .paired = paired};
        if (gathered)
            gather_rows(&part, gathered, threads);
        share_tasks(&part, threads);
    }
    free(gathered);
    return 0;
}
