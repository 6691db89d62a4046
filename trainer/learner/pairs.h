/* The factors of a paired product (products.h). AVX512-BF16 adds both products of two pairs of bfloat16 in the time of one
   product of float32. Without these instructions, no caller asks for pairs. */

#ifdef __AVX512BF16__
const int multiplies_pairs = 1;

INLINE vec add_pairs(vec sum, const float *word, vec pairs)
{
    return _mm512_dpbf16_ps(sum, (__m512bh)pairs, (__m512bh)_mm512_set1_ps(*word));
}

/* to [count / 2, rounded up] = the pairs of a row. A last single number is paired with zero. */
INLINE void pair_row(const float *from, long count, float *to)
{
    for (long i = 0; i < count; i += LANES) {
        const __mmask16 present = count - i < LANES ? (1 << (count - i)) - 1 : 0xffff;
        _mm256_storeu_ps(to + i / 2, (__m256)_mm512_cvtneps_pbh(_mm512_maskz_loadu_ps(present, from + i)));
    }
}

/* LANES numbers of the right factor as bfloat16, each in the lower half of a word. */
INLINE uvec load_halves(const char *from, long bytes)
{
    const __m256i halves = bytes == 2 ? _mm256_loadu_si256((const __m256i *)from)
                                      : (__m256i)_mm512_cvtneps_pbh(load((const float *)from));
    return (uvec)_mm512_cvtepu16_epi32(halves);
}

/* `pack_block` for a turned factor, whose pairs lie side by side. */
static void pack_turned_pairs(const struct factors *f, const char *block, long width, float *panels)
{
    const long words = count_words(f), row_bytes = f->b_stride * f->b_bytes, is_narrow = f->b_bytes == 2;
    float rounded[8 * DEPTH];
    for (long i = 0; i < width; i += 8, block += 8 * row_bytes) {
        for (int r = 0; !is_narrow && r < 8; r++)
            pair_row((const float *)(block + r * row_bytes), f->depth, rounded + r * DEPTH);
        const float *pairs = is_narrow ? (const float *)block : rounded;
        for (long d = 0; d < words; d += 8)
            turn_square(pairs + d, is_narrow ? f->b_stride / 2 : DEPTH, panels + (i / STEP * words + d) * STEP + i % STEP, STEP);
    }
}

static void pack_pairs(const struct factors *f, const char *block, long width, float *panels)
{
    if (f->turned)
        return pack_turned_pairs(f, block, width, panels);
    const long words = count_words(f), bytes = f->b_bytes, row_bytes = f->b_stride * bytes;
    for (long d = 0; d < words; d++, block += 2 * row_bytes)
        for (long i = 0; i < width; i += LANES) {
            const uvec even = load_halves(block + i * bytes, bytes);
            const uvec odd = 2 * d + 1 < f->depth ? load_halves(block + row_bytes + i * bytes, bytes) : (uvec){0};
            store(panels + (i / STEP * words + d) * STEP + i % STEP, (vec)(even | odd << 16));
        }
}
#else
const int multiplies_pairs = 0;

INLINE vec add_pairs(vec sum, const float *word, vec pairs) { abort(); }
INLINE void pair_row(const float *from, long count, float *to) { abort(); }
static void pack_pairs(const struct factors *f, const char *block, long width, float *panels) { abort(); }
#endif
