/* A layer in float32 (kernels.py). Each function here lies between its matrix products, and passes through its tensors
   once. All tensors are contiguous, and their widths are multiples of 32. */

#include "../../rollout/cpu/vectors.h"

static const float NEGLIGIBLE = -40.0f;

/* e^x for x <= 0, and 0 where a sum with 1 would round it away: its products would be subnormal, which is slow. */
INLINE vec decay(vec x) { return (vec)((ivec)exponential(x) & ~(x < NEGLIGIBLE)); }

#include "attention/tree.h"
#include "products.h"
#include "screened.h"

/* out = hidden weight scale, with scale [rows] = 1 / sqrt(mean(hidden^2) + epsilon). */
void normalise(const float *hidden, const float *weight, float *out, float *scale, long rows, long width, double epsilon,
               long threads)
{
#pragma omp parallel for num_threads(threads)
    for (long row = 0; row < rows; row++) {
        const float *x = hidden + row * width;
        vec squares = {0};
        for (long i = 0; i < width; i += LANES)
            squares += load(x + i) * load(x + i);
        const float factor = scale[row] = 1 / sqrtf(add_lanes(squares) / width + (float)epsilon);
        for (long i = 0; i < width; i += LANES)
            store(out + row * width + i, load(x + i) * factor * load(weight + i));
    }
}

/* Each thread adds to its own row of of_weight [threads, width], so that the order of the sum is always the same.
   `plus`, unless it is NULL, is added to of_hidden. */
void normalise_back(const float *upstream, const float *hidden, const float *weight, const float *scale, const float *plus,
                    float *of_hidden, float *of_weight, long rows, long width, long threads)
{
#pragma omp parallel for num_threads(threads)
    for (long part = 0; part < threads; part++)
        for (long row = rows * part / threads; row < rows * (part + 1) / threads; row++) {
            const float *x = hidden + row * width, *dy = upstream + row * width, factor = scale[row];
            float *sum = of_weight + part * width;
            vec lanes = {0};
            for (long i = 0; i < width; i += LANES) {
                const vec both = load(dy + i) * (load(x + i) * factor);
                store(sum + i, load(sum + i) + both);
                lanes += both * load(weight + i);
            }
            const float along = add_lanes(lanes) / width * factor;
            for (long i = 0; i < width; i += LANES) {
                vec own = (load(dy + i) * load(weight + i) - load(x + i) * along) * factor;
                if (plus)
                    own += load(plus + row * width + i);
                store(of_hidden + row * width + i, own);
            }
        }
}

INLINE vec sigmoid(vec x)
{
    const vec small = decay((vec)((uvec)x | 0x80000000u)), one = (vec){0} + 1.0f;
    const ivec negative = x < 0;
    return (vec)(((ivec)small & negative) | ((ivec)one & ~negative)) / (one + small);
}

/* out = silu(gate) up. */
void apply_gate(const float *gate, const float *up, float *out, long count, long threads)
{
#pragma omp parallel for num_threads(threads)
    for (long i = 0; i < count; i += LANES)
        store(out + i, load(gate + i) * sigmoid(load(gate + i)) * load(up + i));
}

void apply_gate_back(const float *upstream, const float *gate, const float *up, float *of_gate, float *of_up, long count,
                     long threads)
{
#pragma omp parallel for num_threads(threads)
    for (long i = 0; i < count; i += LANES) {
        const vec x = load(gate + i), open = sigmoid(x), passed = load(upstream + i) * open;
        store(of_gate + i, passed * load(up + i) * (1.0f + x * (1.0f - open)));
        store(of_up + i, passed * x);
    }
}
