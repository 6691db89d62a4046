/* Log-probabilities and their gradients below a frozen output layer (screened.py). */

#include "../../rollout/cpu/screen.h"

enum { KEPT_WEIGHTS = 1 << 16 };         /* so many stay in the second cache while all rows use them */
enum { FEW_ROWS = 8 };                   /* a full product does not pay for so few flat ones */
static const float LEAST_WEIGHT = 2e-9f; /* of a token in the gradient, where the likeliest has 1 */

/* Replaces the logits of a row by e^((logit - best) scale), and returns their sum. */
static float weigh_row(const struct screening *s, long row, long target, float scale, float *logp, float *entropy)
{
    enum { SUMMED = 256 }; /* in float32, before the sum goes on in double precision */
    const long tokens = s->screen->tokens;
    float *logits = s->logits + row * s->stride;
    refine_logit(s, row, target);
    const float best = find_best_logit(logits, tokens), chosen = (logits[target] - best) * scale;
    double total = 0, moment = 0;
    for (long first = 0; first < tokens; first += SUMMED) {
        vec weights = {0}, moments = {0};
        for (long token = first; token < least(first + SUMMED, tokens); token += LANES) {
            const vec shifted = (load(logits + token) - best) * scale, weight = decay(shifted);
            store(logits + token, weight);
            weights += weight, moments += weight * shifted;
        }
        total += sum_lanes(weights), moment += sum_lanes(moments);
    }
    *logp = chosen - log(total);
    *entropy = log(total) - moment / total;
    logits[target] = 0; /* it has no part in the gradient, and would only add rounding */
    return total;
}

INLINE vec load_weights(const struct screen *screen, long token, long input)
{
    const long at = token * screen->width + input;
    return screen->weight_bytes == 2 ? load_widened((const uint16_t *)screen->weights + at)
                                     : load((const float *)screen->weights + at);
}

/* Adds weight (the target's row of the output layer - the token's row) to `gradient`, for `count` tokens. */
static void add_differences(const struct screen *screen, const float *weights, const int *tokens, long count, long target,
                            float *gradient)
{
    enum { VECTORS = SCREEN_INPUTS / LANES };
    float total = 0;
    for (long k = 0; k < count; k++)
        total += weights[tokens[k]];
    for (long i = 0; i < screen->width; i += SCREEN_INPUTS) {
        vec sums[VECTORS];
        for (int v = 0; v < VECTORS; v++)
            sums[v] = total * load_weights(screen, target, i + v * LANES);
        for (long k = 0; k < count; k++)
            for (int v = 0; v < VECTORS; v++)
                sums[v] -= weights[tokens[k]] * load_weights(screen, tokens[k], i + v * LANES);
        for (int v = 0; v < VECTORS; v++)
            store(gradient + i + v * LANES, load(gradient + i + v * LANES) + sums[v]);
    }
}

/* The same for all tokens that count, in the rows [start, end). */
static void add_gradients(const struct screening *s, const int64_t *targets, long start, long end, float *gradients)
{
    const long width = s->screen->width, range = divide_up(KEPT_WEIGHTS, width * SCREEN_TOKENS) * SCREEN_TOKENS;
    int tokens[range];
    for (long first = 0; first < s->screen->tokens; first += range)
        for (long row = start; row < end; row++) {
            if (s->is_flat[row])
                continue;
            const float *weights = s->logits + row * s->stride;
            long count = 0;
            for (long token = first; token < least(first + range, s->screen->tokens); token += LANES) {
                __builtin_prefetch(weights + 2 * s->stride + token, 0, 2);
                for (unsigned marks = mark_above(load(weights + token), LEAST_WEIGHT); marks; marks &= marks - 1)
                    tokens[count++] = token + __builtin_ctz(marks);
            }
            if (count)
                add_differences(s->screen, weights, tokens, count, targets[row], gradients + row * width);
        }
}

/* For each row: the log-probability of its target and the entropy, where logits are multiplied by `scale`. `gradients`
   [rows, width] is NULL or zero, and gets the gradient of the log-probability for the row's hidden state. The
   results of a flat row must not be used. */
void score_screened(const struct screening *s, const int64_t *targets, double scale, float *logp, float *entropy,
                    float *gradients, long threads)
{
    const long tokens = s->screen->tokens, width = s->screen->width;
    float totals[s->rows];
    long flat_rows = 0;
#pragma omp parallel num_threads(threads)
    {
#pragma omp for
        for (long row = 0; row < s->rows; row++)
            round_hidden(s, row, 0);
#pragma omp for schedule(dynamic, 16)
        for (long tile = 0; tile < tokens / SCREEN_TOKENS; tile++)
            estimate_tile(s, tile, 0);
#pragma omp for schedule(dynamic) reduction(+ : flat_rows)
        for (long row = 0; row < s->rows; row++) {
            refine_row(s, row, 0);
            flat_rows += s->is_flat[row];
            totals[row] = s->is_flat[row] ? 1 : weigh_row(s, row, targets[row], scale, logp + row, entropy + row);
        }
#pragma omp for schedule(dynamic)
        for (long row = 0; row < s->rows; row++)
            if (s->is_flat[row] && flat_rows <= FEW_ROWS) {
                refine_likely(s, row, tokens);
                totals[row] = weigh_row(s, row, targets[row], scale, logp + row, entropy + row);
            }
#pragma omp for
        for (long part = 0; part < (gradients ? threads : 0); part++)
            add_gradients(s, targets, s->rows * part / threads, s->rows * (part + 1) / threads, gradients);
    }
    for (long row = 0; gradients && row < s->rows; row++)
        for (long i = 0; i < width; i++)
            gradients[row * width + i] *= (float)scale / totals[row];
}
