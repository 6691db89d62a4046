/* The forward pass over weights that are rounded to integers (integers.h). These take half the bytes of float32, so a
   pass of few rows waits half as long for memory. Each row lies by itself, and no work is done for rows that a pass does
   not have. The model's widths are multiples of GROUP. */

#include "integers.h"
#include "pool.h"
#include "screen.h"

enum { MOST_ROWS = 24 * TOGETHER }; /* of one product, whose inputs then stay in the second cache */

const long tile_outputs = COLUMNS, group_bytes = sizeof(struct group);

struct rounding {
    const struct matrix *matrix;
    const void *weights;
    long bytes, first, count, gates;
};

static void round_tile(const void *step, long tile, int thread)
{
    const struct rounding *r = step;
    const long depth = r->matrix->depth;
    float spare[depth * GROUP];
    for (long column = 0, output = tile * COLUMNS; column < COLUMNS; column++, output++) {
        const long row = (r->gates ? column / LANES * r->gates + tile * LANES + column % LANES : output) - r->first;
        if (row >= 0 && row < r->count)
            if (!quantise_output(r->matrix, output, read_floats(r->weights, r->bytes, row, depth * GROUP, spare)))
                r->matrix->groups[tile * depth].scales[column] = 0x7fc0; /* no number, and so is this output */
    }
}

/* Fills `count` outputs from `first` on from weights [count, inputs]. The first `gates` outputs gate the others. */
void round_matrix(struct pool *pool, const struct matrix *matrix, const void *weights, long bytes, long first, long count,
                  long gates)
{
    run_tasks(pool, round_tile, &(struct rounding){matrix, weights, bytes, first, count, gates}, matrix->tiles);
}

/* The rows that a matrix multiplies. With `norm`, their RMS norm with these weights takes their place. */
struct operand {
    const float *values;
    long stride;
    const stored *norm;
    float epsilon;
};

struct preparation {
    struct operand from;
    const struct multiplication *product;
};

static void prepare_row(const void *step, long row, int thread)
{
    const struct preparation *p = step;
    const long depth = p->product->matrix->depth, width = depth * GROUP;
    const float *values = p->from.values + row * p->from.stride;
    float normed[width], spare[width];
    if (p->from.norm)
        normalise(values, read_floats(p->from.norm, sizeof(stored), 0, width, spare), width, p->from.epsilon, normed);
    quantise_row(&p->product->inputs, row, p->from.norm ? normed : values, depth);
}

static void linear(struct pool *pool, struct operand from, struct multiplication product)
{
    run_tasks(pool, prepare_row, &(struct preparation){from, &product}, product.inputs.rows);
    run_tasks(pool, multiply_tile, &product, product.matrix->tiles);
}

/* Room for MOST_ROWS of this width. `levels` is what must be freed, and NULL without memory. */
static struct inputs allocate_inputs(long width)
{
    const long count = MOST_ROWS * width;
    level *levels = aligned_alloc(64, count * sizeof(level) + count / GROUP * sizeof(float));
    return (struct inputs){levels, levels ? (float *)(levels + count) : NULL};
}

/* The rows of the next product. Parts are equal, because a last one of few rows would wait for memory. */
INLINE long count_next_rows(long left)
{
    const long parts = (left + MOST_ROWS - 1) / MOST_ROWS;
    return (left + parts - 1) / parts;
}

struct pass {
    const struct model *model;
    const struct step *step;
    const struct layer *layer;
    struct inputs inputs;
    float *qkv, *gated, *scratch; /* [rows, projected], [MOST_ROWS, intermediate], that of each thread's attention */
};

static void rotate_row(const void *step, long row, int thread)
{
    const struct pass *p = step;
    const struct heads heads = p->model->heads;
    const float *angles = p->model->angles + p->step->positions[row] * heads.width;
    float *x = p->qkv + row * count_projected(p->model);
    for (long head = 0; head < heads.queries + heads.keys; head++)
        rotate_pairs(x + head * heads.width, heads.width / 2, angles);
}

static void write_slot(const void *step, long write, int thread)
{
    const struct pass *p = step;
    const struct model *m = p->model;
    const float *keys = p->qkv + p->step->sources[write] * count_projected(m) + m->heads.queries * m->heads.width;
    /* A key's features lie in as many lines, which stores alone would fetch one after the other. */
    const long slot = p->step->slots[write], size = m->size, width = m->heads.width;
    const stored *block = p->layer->cache + slot / size * m->block_stride;
    for (long head = 0; head < m->heads.keys; head++)
        for (long f = 0; f < width; f++)
            __builtin_prefetch(block + (2 * head * width + f) * size + slot % size, 0, 2);
    store_token(m, keys, 1, slot, p->layer->cache);
}

static void attend_pair(const void *step, long index, int thread)
{
    const struct pass *p = step;
    const struct model *m = p->model;
    const struct cache cache = {p->layer->cache, m->block_stride, m->size, m->heads.width};
    float *scratch = p->scratch + thread * attention_scratch(m->heads, &p->step->rows);
    /* A thread keeps to one head, because the groups of a prompt read many of the same blocks. */
    const long groups = p->step->rows.groups, pair = index % groups * m->heads.keys + index / groups;
    attend_group(m->heads, &p->step->rows, pair, p->qkv, count_projected(m), cache, scratch);
}

static void run_layer(const struct pass *p)
{
    const struct model *m = p->model;
    const struct step *s = p->step;
    const struct layer *layer = p->layer;
    const long hidden = m->hidden, projected = count_projected(m);
    struct inputs inputs = p->inputs;
    for (long first = 0; first < s->count; first += inputs.rows) {
        inputs.rows = count_next_rows(s->count - first);
        linear(m->pool, (struct operand){s->hidden + first * hidden, hidden, layer->input_norm, m->epsilon},
               (struct multiplication){layer->qkv, inputs, p->qkv + first * projected, projected, STORED});
    }
    if (layer->rotates)
        run_tasks(m->pool, rotate_row, p, s->count);
    run_tasks(m->pool, write_slot, p, s->writes);
    run_tasks(m->pool, attend_pair, p, s->rows.groups * m->heads.keys);
    for (long first = 0; first < s->count; first += inputs.rows) {
        inputs.rows = count_next_rows(s->count - first);
        float *stream = s->hidden + first * hidden;
        linear(m->pool, (struct operand){p->qkv + first * projected, projected},
               (struct multiplication){layer->out, inputs, stream, hidden, ADDED});
        linear(m->pool, (struct operand){stream, hidden, layer->post_norm, m->epsilon},
               (struct multiplication){layer->gate_up, inputs, p->gated, m->intermediate, GATED});
        linear(m->pool, (struct operand){p->gated, m->intermediate},
               (struct multiplication){layer->down, inputs, stream, hidden, ADDED});
    }
}

/* Returns 0, or 1 without memory. */
int decode(const struct model *m, const struct step *s)
{
    const long projected = s->count * count_projected(m), gated = MOST_ROWS * m->intermediate;
    const long floats = projected + gated + m->pool->threads * attention_scratch(m->heads, &s->rows);
    struct pass p = {m, s, m->layers, allocate_inputs(m->hidden + m->heads.queries * m->heads.width + m->intermediate),
                     aligned_alloc(64, floats * sizeof(float))};
    const int failed = !p.inputs.levels || !p.qkv;
    if (!failed) {
        p.gated = p.qkv + projected, p.scratch = p.gated + gated;
        for (; p.layer < m->layers + m->count; p.layer++)
            run_layer(&p);
        float spare[m->hidden];
        const float *norm = read_floats(m->norm, sizeof(stored), 0, m->hidden, spare);
        for (float *row = s->hidden; row < s->hidden + s->count * m->hidden; row += m->hidden)
            normalise(row, norm, m->hidden, m->epsilon, row);
    }
    free(p.inputs.levels);
    free(p.qkv);
    return failed;
}

/* The output layer: logits [count, tiles * COLUMNS] of hidden [count, inputs]. Returns 0, or 1 without memory. */
int project(struct pool *pool, const struct matrix *w, const float *hidden, long count, float *logits)
{
    const long width = w->depth * GROUP, stride = w->tiles * COLUMNS;
    struct inputs inputs = allocate_inputs(width);
    if (!inputs.levels)
        return 1;
    for (long first = 0; first < count; first += inputs.rows) {
        inputs.rows = count_next_rows(count - first);
        linear(pool, (struct operand){hidden + first * width, width},
               (struct multiplication){w, inputs, logits + first * stride, stride, STORED});
    }
    free(inputs.levels);
    return 0;
}

/* The output layer where only the likely tokens need exact logits. */
void screen_logits(struct pool *pool, const struct screening *s)
{
    run_tasks(pool, round_hidden, s, s->rows);
    run_tasks(pool, estimate_tile, s, s->screen->tokens / SCREEN_TOKENS);
    run_tasks(pool, refine_row, s, s->rows);
}

void draw_in_threads(struct pool *pool, const struct draws *d) { run_tasks(pool, draw_row, d, d->rows); }
