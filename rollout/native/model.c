/* One pass of a Llama-like model over rows that hang in a tree of tokens. model.py owns the memory, mirrors the
   structures and checks all sizes. */

#include "../cpu/vectors.h"

#include "../cpu/integers.h"
#include "../cpu/pool.h"
#include "attention.h"
#include "output.h"
#include "weights.h"

const long lanes = LANES, group_inputs = GROUP, group_bytes = sizeof(struct group), value_padding = SPAN * LANES;
#if !defined(AVX)
const long has_screen = 0, free_rows = 2;
#elif defined(__AVX512VNNI__) || defined(__AVXVNNI__)
const long has_screen = 1, free_rows = TOGETHER;
#else
const long has_screen = 1, free_rows = 4;
#endif

struct layer {
    struct matrix qkv, out, gate_up, down;
    const float *attention_norm, *mlp_norm; /* [hidden] */
    const float *query_norm, *key_norm;     /* [head_size], or NULL */
    long rotates;                           /* whether queries and keys are turned by their position */
};

struct model {
    struct pool *pool;
    const struct layer *layers;
    long layer_count, hidden, heads, key_heads, head_size;
    double epsilon;
    struct matrix embedding;
    const struct output *output;
    const float *embedding_shift, *final_norm; /* [hidden] */
    const float *frequencies;                  /* [head_size / 2] */
};

struct cache {
    float *keys, *values;               /* [layers, key_heads] of what `struct head` has */
    const int32_t *parents, *positions; /* [slots] */
    long slots;                         /* a multiple of LANES */
};

/* Floats for each row, padded with zeros to whole groups. */
struct rows {
    float *values;
    long stride;
};

struct pass {
    const struct model *model;
    const struct cache *cache;
    const int32_t *tokens, *slots;
    long layer;
    long first; /* the rows before it are left out */
    struct rows stream, normed, qkv, mixed, gated, turns;
    struct inputs inputs;
    struct path *paths;
    float *scratch; /* [threads, scratch_stride] */
    long scratch_stride;
};

INLINE long round_up(long count, long unit) { return (count + unit - 1) / unit * unit; }
INLINE float *find_row(struct rows rows, long row) { return rows.values + row * rows.stride; }

static struct head find_head(const struct pass *pass, long key_head)
{
    const long size = pass->model->head_size, padded = round_up(size, SPAN * LANES);
    const long before = (pass->layer * pass->model->key_heads + key_head) * pass->cache->slots;
    return (struct head){pass->cache->keys + before * size, pass->cache->values + before * padded, size, padded};
}

/* A task: a row's embedding, the cosines and sines of its position, and its path. */
static void start_row(const void *step, long row, int thread)
{
    const struct pass *pass = step;
    const struct model *model = pass->model;
    float *stream = find_row(pass->stream, row), *turns = find_row(pass->turns, row);
    restore_output(&model->embedding, pass->tokens[row], stream);
    for (long i = 0; i < model->hidden; i++)
        stream[i] += model->embedding_shift[i];
    for (long i = 0, half = model->head_size / 2; i < half; i++) {
        const float angle = pass->cache->positions[pass->slots[row]] * model->frequencies[i];
        turns[i] = cosf(angle), turns[half + i] = sinf(angle);
    }
    trace_path(&pass->paths[row], pass->cache->parents, pass->slots[row]);
}

/* A task: turns a row's queries and keys by its position, and stores its keys and values. */
static void store_row(const void *step, long row, int thread)
{
    const struct pass *pass = step;
    const struct model *model = pass->model;
    const struct layer *layer = &model->layers[pass->layer];
    const long size = model->head_size, half = size / 2, slot = pass->slots[row];
    const float *restrict turns = find_row(pass->turns, row);
    float *restrict vector = find_row(pass->qkv, row);
    for (long h = 0; h < model->heads + model->key_heads; h++, vector += size) {
        const float *norm = h < model->heads ? layer->query_norm : layer->key_norm;
        const float scale = h < model->heads ? 1 / sqrtf(size) : 1;
        if (norm)
            normalise(vector, norm, size, model->epsilon, vector);
        for (long i = 0; i < half; i++) {
            const float x = vector[i] * scale, y = vector[half + i] * scale;
            vector[i] = layer->rotates ? x * turns[i] - y * turns[half + i] : x;
            vector[half + i] = layer->rotates ? y * turns[i] + x * turns[half + i] : y;
        }
        if (h >= model->heads) {
            const struct head head = find_head(pass, h - model->heads);
            for (long i = 0; i < size; i++)
                head.keys[(slot / LANES * size + i) * LANES + slot % LANES] = vector[i];
            memcpy(head.values + slot * head.padded, vector + model->key_heads * size, size * sizeof(float));
        }
    }
}

/* A task: one row with one key head. */
static void attend_row(const void *step, long index, int thread)
{
    const struct pass *pass = step;
    const long key_head = index / pass->inputs.rows, row = pass->first + index % pass->inputs.rows;
    const long heads = pass->model->heads / pass->model->key_heads, start = key_head * heads * pass->model->head_size;
    const struct head head = find_head(pass, key_head);
    attend(heads, &head, &pass->paths[row], find_row(pass->qkv, row) + start,
           pass->scratch + thread * pass->scratch_stride, find_row(pass->mixed, row) + start);
}

struct preparation {
    const struct pass *pass;
    struct rows from;
    const float *norm; /* or NULL */
};

static void prepare_row(const void *step, long index, int thread)
{
    const struct preparation *preparation = step;
    const struct pass *pass = preparation->pass;
    const float *values = find_row(preparation->from, pass->first + index);
    if (preparation->norm) {
        float *normed = find_row(pass->normed, thread);
        normalise(values, preparation->norm, pass->model->hidden, pass->model->epsilon, normed);
        values = normed;
    }
    quantise_row(&pass->inputs, index, values, preparation->from.stride / GROUP);
}

static void prepare_inputs(const struct pass *pass, struct rows from, const float *norm)
{
    run_tasks(pass->model->pool, prepare_row, &(struct preparation){pass, from, norm}, pass->inputs.rows);
}

static void multiply(const struct pass *pass, const struct matrix *matrix, struct rows to, enum ending ending)
{
    const struct multiplication step = {matrix, pass->inputs, find_row(to, pass->first), to.stride, ending};
    run_tasks(pass->model->pool, multiply_tile, &step, matrix->tiles);
}

/* Of the last layer, the rows without logits need only their keys and values. */
static void run_layer(struct pass *pass, long wanted)
{
    const struct model *model = pass->model;
    const struct layer *layer = &model->layers[pass->layer];
    prepare_inputs(pass, pass->stream, layer->attention_norm);
    multiply(pass, &layer->qkv, pass->qkv, STORED);
    run_tasks(model->pool, store_row, pass, pass->inputs.rows);
    if (pass->layer == model->layer_count - 1)
        pass->first = pass->inputs.rows - wanted, pass->inputs.rows = wanted;
    if (!pass->inputs.rows)
        return;
    run_tasks(model->pool, attend_row, pass, pass->inputs.rows * model->key_heads);
    prepare_inputs(pass, pass->mixed, NULL);
    multiply(pass, &layer->out, pass->stream, ADDED);
    prepare_inputs(pass, pass->stream, layer->mlp_norm);
    multiply(pass, &layer->gate_up, pass->gated, GATED);
    prepare_inputs(pass, pass->gated, NULL);
    multiply(pass, &layer->down, pass->stream, ADDED);
}

/* Leaves the features of the pass's last rows for `rank_tokens`, and their logits or estimates of these. */
static void score_rows(const struct pass *pass, struct rows features, float *logits)
{
    const struct model *model = pass->model;
    const struct output *output = model->output;
    const long rows = pass->inputs.rows;
    float sums[rows];
    const struct screening screening = {output, (int8_t *)pass->inputs.levels, pass->inputs.scales, sums, logits, rows};
    for (long row = 0; row < rows; row++) {
        float *values = find_row(features, row);
        normalise(find_row(pass->stream, pass->first + row), model->final_norm, model->hidden, model->epsilon, values);
        if (output->screen.weights)
            round_row(&screening, row, values);
        else
            quantise_row(&pass->inputs, row, values, output->matrix.depth);
    }
    const long stride = output->matrix.tiles * COLUMNS;
    const struct multiplication product = {&output->matrix, pass->inputs, logits, stride, STORED};
    if (!output->screen.weights)
        run_tasks(model->pool, multiply_tile, &product, output->matrix.tiles);
#ifdef AVX
    else
        run_tasks(model->pool, screen_tile, &screening, output->matrix.tiles);
#endif
}

/* Hands out the next part of `memory`, in whole lines of the cache. Without memory it only counts. */
static void *take(char *memory, long *used, long bytes)
{
    void *part = memory ? memory + *used : NULL;
    *used += round_up(bytes, 64);
    return part;
}

static struct rows take_rows(char *memory, long *used, long rows, long width)
{
    const long stride = round_up(width, GROUP);
    const struct rows taken = {take(memory, used, rows * stride * sizeof(float)), stride};
    if (memory)
        memset(taken.values, 0, rows * stride * sizeof(float));
    return taken;
}

/* Divides `memory` among the buffers of a pass. Returns the bytes that they need. */
static long lay_out(struct pass *pass, char *memory)
{
    const struct model *model = pass->model;
    const struct layer *layer = model->layers;
    const long rows = pass->inputs.rows;
    long used = 0, longest = 0;
    pass->stream = take_rows(memory, &used, rows, model->hidden);
    pass->normed = take_rows(memory, &used, model->pool->threads, model->hidden);
    pass->qkv = take_rows(memory, &used, rows, layer->qkv.tiles * COLUMNS);
    pass->mixed = take_rows(memory, &used, rows, model->heads * model->head_size);
    pass->gated = take_rows(memory, &used, rows, layer->down.depth * GROUP);
    pass->turns = take_rows(memory, &used, rows, model->head_size);
    const long widths = pass->stream.stride + pass->mixed.stride + pass->gated.stride;
    pass->inputs.levels = take(memory, &used, rows * widths * sizeof(level));
    pass->inputs.scales = take(memory, &used, rows * widths / GROUP * sizeof(float));
    pass->paths = take(memory, &used, rows * sizeof(struct path));
    for (long row = 0; row < rows; row++) {
        const long length = pass->cache->positions[pass->slots[row]] + 1;
        int32_t *lists = take(memory, &used, (3 * length + SPAN) * sizeof(int32_t));
        if (memory)
            pass->paths[row] = (struct path){lists, lists + 2 * length, lists + length, length, 0};
        longest = length > longest ? length : longest;
    }
    pass->scratch_stride = round_up(count_scratch(longest), GROUP);
    pass->scratch = take(memory, &used, model->pool->threads * pass->scratch_stride * sizeof(float));
    return used;
}

/* Stores the keys and values of `rows` tokens in their slots, and scores the last `wanted` ones. */
int run_pass(const struct model *model, const struct cache *cache, const int32_t *tokens, const int32_t *slots,
             long rows, long wanted, float *features, float *logits)
{
    struct pass pass = {.model = model, .cache = cache, .tokens = tokens, .slots = slots, .inputs.rows = rows};
    char *memory = aligned_alloc(64, lay_out(&pass, NULL));
    if (!memory)
        return NO_MEMORY;
    lay_out(&pass, memory);
    run_tasks(model->pool, start_row, &pass, rows);
    for (; pass.layer < model->layer_count; pass.layer++)
        run_layer(&pass, wanted);
    if (wanted)
        score_rows(&pass, (struct rows){features, pass.stream.stride}, logits);
    free(memory);
    return DONE;
}
