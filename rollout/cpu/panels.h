/* The forward pass over vLLM's own weights. The batch is held in panels of TILE of its rows, [features, TILE]: norms,
   rotations and products run over rows of the batch, weights are used as they lie, and what a panel needs stays in the
   cache. Compiled with OpenMP, threads share the products and the heads of keys. */

#include "linear.h"

/* to = x w / sqrt(mean(x^2) + epsilon), of each column of a panel [features, TILE]. */
static void rms_norm(const float *x, const stored *w, long features, float epsilon, float *to)
{
    for (long t = 0; t < TILE; t += LANES) {
        vec sum = {0}, scale = {0};
        for (long f = 0; f < features; f++) {
            const vec value = load(x + f * TILE + t);
            sum += value * value;
        }
        for (int lane = 0; lane < LANES; lane++)
            scale[lane] = 1.0f / sqrtf(sum[lane] / features + epsilon);
        for (long f = 0; f < features; f++)
            store(to + f * TILE + t, load(x + f * TILE + t) * scale * widen(w[f]));
    }
}

/* What a pass keeps for all panels, and for the GROUP that is being computed. */
struct buffers {
    float *stream, *qkv, *angles; /* all: [hidden, TILE], [projected, TILE], [width, TILE] */
    float *normed, *gate, *spare; /* a group: [hidden, TILE], [2 intermediate, TILE]; that of an operand */
};

/* The norm of the `rows` of the stream that begin with panel `first`. */
static struct operand norm_rows(const struct model *m, const stored *w, const struct buffers *b, long first, long rows)
{
    const long panel = m->hidden * TILE;
    for (long p = 0; p * TILE < rows; p++)
        rms_norm(b->stream + (first + p) * panel, w, m->hidden, m->epsilon, b->normed + p * panel);
    return (struct operand){b->normed, panel, rows, b->spare};
}

/* Their queries, keys and values. */
static void project_heads(const struct model *m, const struct layer *layer, const struct buffers *b, long first, long rows)
{
    const long projected = count_projected(m), width = m->heads.width;
    float *qkv = b->qkv + first * projected * TILE;
    for (long p = 0; p * TILE < rows; p++)
        for (long f = 0; f < projected; f++)
            for (long r = 0; r < TILE; r++)
                qkv[(p * projected + f) * TILE + r] = widen(layer->qkv_bias[f]);
    linear(layer->qkv, projected, m->hidden, norm_rows(m, layer->input_norm, b, first, rows), qkv, m->threads);
    for (long p = 0; layer->rotates && p * TILE < rows; p++)
        for (long head = 0; head < m->heads.queries + m->heads.keys; head++)
            rotate_pairs(qkv + (p * projected + head * width) * TILE, width / 2 * TILE, b->angles + (first + p) * width * TILE);
}

/* Adds to their stream what they have attended to, and then the MLP. */
static void finish_layer(const struct model *m, const struct layer *layer, const struct buffers *b, long first, long rows)
{
    const long hidden = m->hidden, intermediate = m->intermediate, projected = count_projected(m);
    const long panels = (rows + TILE - 1) / TILE, both = 2 * intermediate * TILE;
    float *stream = b->stream + first * hidden * TILE;
    const struct operand attended = {b->qkv + first * projected * TILE, projected * TILE, rows, b->spare};
    linear(layer->out, hidden, m->heads.queries * m->heads.width, attended, stream, m->threads);
#pragma omp parallel for num_threads(m->threads)
    for (long half = 0; half < 2 * panels; half++)
        memset(b->gate + half * intermediate * TILE, 0, intermediate * TILE * sizeof(float));
    linear(layer->gate_up, 2 * intermediate, hidden, norm_rows(m, layer->post_norm, b, first, rows), b->gate, m->threads);
#pragma omp parallel for num_threads(m->threads) collapse(2)
    for (long p = 0; p < panels; p++)
        for (long i = 0; i < intermediate * TILE; i += LANES) {
            float *gate = b->gate + p * both + i;
            store(gate, silu(load(gate)) * load(gate + intermediate * TILE));
        }
    linear(layer->down, hidden, intermediate, (struct operand){b->gate, both, rows, b->spare}, stream, m->threads);
}

/* Returns 0, or 1 without memory. */
int decode(const struct model *m, const struct step *s)
{
    const long hidden = m->hidden, width = m->heads.width, projected = count_projected(m);
    const long panels = (s->count + TILE - 1) / TILE, group = least(panels, GROUP);
    const long kept = panels * (hidden + projected + width) * TILE, passing = group * (hidden + 2 * m->intermediate) * TILE;
    const long spare = TILE * (hidden + projected + m->intermediate + LINE);
    const long floats = kept + passing + spare + m->threads * attention_scratch(m->heads, &s->rows);
    struct buffers b = {aligned_alloc(sizeof(vec), (floats / LANES + 1) * sizeof(vec))};
    if (!b.stream)
        return 1;
    b.qkv = b.stream + panels * hidden * TILE, b.angles = b.qkv + panels * projected * TILE;
    b.normed = b.stream + kept, b.gate = b.normed + group * hidden * TILE, b.spare = b.normed + passing;
    for (long c = 0; c < panels * TILE; c++) {
        const long row = c < s->count ? c : 0; /* columns of no row have the first one's inputs */
        for (long f = 0; f < hidden; f++)
            b.stream[place(c, hidden) + f * TILE] = s->hidden[row * hidden + f];
        for (long f = 0; f < width; f++)
            b.angles[place(c, width) + f * TILE] = m->angles[s->positions[row] * width + f];
    }
    for (const struct layer *layer = m->layers; layer < m->layers + m->count; layer++) {
        for (long p = 0; p < panels; p += GROUP)
            project_heads(m, layer, &b, p, least(GROUP * TILE, s->count - p * TILE));
        const float *keys = b.qkv + m->heads.queries * width * TILE;
        for (long w = 0; w < s->writes; w++)
            store_token(m, keys + place(s->sources[w], projected), TILE, s->slots[w], layer->cache);
        const struct cache cache = {layer->cache, m->block_stride, m->size, width};
#pragma omp parallel for num_threads(m->threads)
        for (long thread = 0; thread < m->threads; thread++) {
            float *scratch = b.spare + spare + thread * attention_scratch(m->heads, &s->rows);
            for (long pair = thread; pair < s->rows.groups * m->heads.keys; pair += m->threads)
                attend_group(m->heads, &s->rows, pair, b.qkv, projected, cache, scratch);
        }
        for (long p = 0; p < panels; p += GROUP)
            finish_layer(m, layer, &b, p, least(GROUP * TILE, s->count - p * TILE));
    }
    for (long p = 0; p < panels; p++)
        rms_norm(b.stream + p * hidden * TILE, m->norm, hidden, m->epsilon, b.stream + p * hidden * TILE);
    for (long r = 0; r < s->count; r++)
        for (long f = 0; f < hidden; f++)
            s->hidden[r * hidden + f] = b.stream[place(r, hidden) + f * TILE];
    free(b.stream);
    return 0;
}
