/* Reads a tensor from its file into a matrix of integers, a few rows at a time, so its floats never fill memory. */

#include <errno.h>
#include <unistd.h>

enum format { FLOAT32, BFLOAT16_FORMAT, FLOAT16 };
enum outcome { DONE, NO_MEMORY, UNREADABLE, NOT_FINITE };
enum { READ_ROWS = 32 }; /* whole tiles, because two rows of a screen's tile share their bytes */

/* Row r of the tensor becomes output first + r / LANES * spread * LANES + r % LANES of the matrix. */
struct source {
    long file, offset, format, rows, width, first, spread;
    const float *shift;          /* [width], subtracted from each row */
    const struct output *output; /* whose screen gets the rows too, or NULL */
};

struct reading {
    const struct source *source;
    const struct matrix *matrix;
    char *buffers; /* one of `bytes` for each thread */
    long bytes;
    atomic_int *outcome;
};

INLINE float widen_float16(uint16_t half)
{
    const uint32_t sign = (uint32_t)(half & 0x8000) << 16, rest = (uint32_t)(half & 0x7fff) << 13;
    return from_bits(sign | rest | (rest >= 0x7c00 << 13 ? 0x7f800000 : 0)) * 0x1p112f;
}

static void widen_row(const struct source *source, const void *from, float *restrict to)
{
    const uint16_t *halves = from;
    const long width = source->width;
    if (source->format == FLOAT32)
        memcpy(to, from, width * sizeof(float));
    else if (source->format == FLOAT16)
        for (long i = 0; i < width; i++)
            to[i] = widen_float16(halves[i]);
    else
        for (long i = 0; i < width; i++)
            to[i] = from_bits((uint32_t)halves[i] << 16);
    for (long i = 0; i < width; i++)
        to[i] -= source->shift[i];
}

static int read_exactly(int file, char *to, long bytes, long offset)
{
    while (bytes) {
        const long read = pread(file, to, bytes, offset);
        if (read > 0)
            to += read, offset += read, bytes -= read;
        else if (read == 0 || errno != EINTR)
            return 0;
    }
    return 1;
}

static void read_rows(const void *step, long index, int thread)
{
    const struct reading *reading = step;
    const struct source *source = reading->source;
    const long first = index * READ_ROWS, rows = source->rows - first < READ_ROWS ? source->rows - first : READ_ROWS;
    const long row_bytes = source->width * (source->format == FLOAT32 ? 4 : 2);
    float *weights = (float *)(reading->buffers + thread * reading->bytes); /* zeros follow its `width` values */
    char *raw = (char *)(weights + reading->matrix->depth * GROUP);
    if (!read_exactly(source->file, raw, rows * row_bytes, source->offset + first * row_bytes)) {
        *reading->outcome = UNREADABLE;
        return;
    }
    for (long r = first; r < first + rows; r++, raw += row_bytes) {
        widen_row(source, raw, weights);
        if (!quantise_output(reading->matrix, source->first + r / LANES * source->spread * LANES + r % LANES, weights))
            *reading->outcome = NOT_FINITE;
        else if (source->output)
            screen_output(source->output, r, weights);
    }
}

int read_matrix(struct pool *pool, const struct matrix *matrix, const struct source *source)
{
    atomic_int outcome = DONE;
    const long bytes = (READ_ROWS + 1) * matrix->depth * GROUP * sizeof(float);
    const struct reading reading = {source, matrix, calloc(pool->threads, bytes), bytes, &outcome};
    if (!reading.buffers)
        return NO_MEMORY;
    run_tasks(pool, read_rows, &reading, (source->rows + READ_ROWS - 1) / READ_ROWS);
    free(reading.buffers);
    return outcome;
}

/* The weights of one output as floats [depth * GROUP]. */
static void restore_output(const struct matrix *matrix, long output, float *weights)
{
    const struct group *group = matrix->groups + output / COLUMNS * matrix->depth;
    for (long g = 0; g < matrix->depth; g++, group++) {
        const float scale = from_bits((uint32_t)group->scales[output % COLUMNS] << 16);
        for (int i = 0; i < GROUP; i++)
            *weights++ = group->weights[i / 2][output % COLUMNS][i % 2] * scale;
    }
}
