/* The forward pass of a Qwen2, a Llama or a SmolLM3 for the new tokens of a batch, a row each, over vLLM's paged cache.

   By default it multiplies vLLM's own weights in float32 (panels.h). Compiled with BFLOAT16, weights, keys, values and
   the inputs of linear layers are bfloat16. Compiled with ROUNDED, it multiplies a copy of the weights as integers
   (rounded.h). Sums, the residual stream, norms, softmax and logits are always float32. */

#include "attention.h"
#include "draw.h"

const int stored_bytes = sizeof(stored), rounds_weights = PANEL_ROWS == 1;

struct layer {
    const stored *input_norm, *qkv_bias, *post_norm;
    stored *cache; /* [blocks, key heads, (keys, values)] */
    long rotates;  /* 0: it has no rotary embedding */
    const struct matrix *qkv, *out, *gate_up, *down;
};

struct model {
    const struct layer *layers;
    const stored *norm;  /* the last one */
    const float *angles; /* [positions, width]: cosines, then sines, of half a head's features */
    struct pool *pool;   /* the threads of rounded.h */
    long count, hidden, intermediate, block_stride, size, threads;
    struct heads heads;
    float epsilon;
};

struct step {
    struct rows rows;
    long count, writes;     /* of rows, and of tokens that are stored */
    const long *positions;  /* [count] */
    const long *slots;      /* [writes]: where in the cache the new tokens belong, in tokens */
    const long *sources;    /* [writes]: the row that computes each */
    float *hidden;          /* [count, hidden]: embeddings, and then the result */
};

/* Puts a token's keys, and the values that follow them, into a slot of the cache. Their features are `apart`. */
INLINE void store_token(const struct model *m, const float *key, const long apart, long slot, stored *cache)
{
    const long width = m->heads.width, size = m->size, token = slot % size;
    const float *value = key + m->heads.keys * width * apart;
    stored *head = cache + slot / size * m->block_stride;
    for (long h = 0; h < m->heads.keys; h++, head += 2 * size * width)
        for (long f = 0; f < width; f++, key += apart, value += apart) {
            head[f * size + token] = narrow(*key);
            head[(size + token) * width + f] = narrow(*value);
        }
}

INLINE long count_projected(const struct model *m) { return (m->heads.queries + 2 * m->heads.keys) * m->heads.width; }

#ifdef ROUNDED
#include "rounded.h"
#else
#include "panels.h"
#endif
