/* A linear layer over panels of the batch, with its low-rank adapters, divided among threads. Each number format has a
   file with `prepare`, which gives the inputs the form in which they are read, and `multiply`. These take up to GROUP
   panels at once, and features from any multiple of UNIT on. */

enum {
    MOST_ADAPTERS = 3, /* of a matrix: those of queries, keys and values */
    TASKS = 4,         /* for each thread: the cores of a shared host are seldom equally fast */
};

/* Adds left right to the features from `first` on. */
struct adapter {
    const float *left, *right; /* [features, rank], [rank, in] */
    long first, features, rank;
};

struct matrix {
    const stored *plain; /* [out, in] */
    long adapted;        /* the number of its adapters */
    struct adapter adapters[MOST_ADAPTERS];
};

/* The inputs of a product: `rows` of the batch, in panels [depth, TILE] that are `stride` apart. */
struct operand {
    float *panels;
    long stride, rows;
    float *spare; /* [TILE, depth + LINE], for `prepare` */
};

#ifndef BFLOAT16
#include "floats.h"
#elif defined(__AVX512BF16__) && !defined(PORTABLE)
#include "pairs.h"
#else
#include "widened.h"
#endif

/* y += left (right x), of one panel each. */
static void add_adapter(const struct adapter *adapter, long depth, const float *x, float *y)
{
    enum { RANKS = 48 };
    for (long first = 0; first < adapter->rank; first += RANKS) {
        const long ranks = least(RANKS, adapter->rank - first);
        float inner[RANKS * TILE], *to = y + adapter->first * TILE;
        products(ranks, VECS, adapter->right + first * depth, depth, x, TILE, depth, inner, TILE, SETS | FLOATS);
        products(adapter->features, VECS, adapter->left + first, adapter->rank, inner, TILE, ranks, to, TILE, ADDS | FLOATS);
    }
}

/* The rows of a matrix from `first` on, without adapters. */
INLINE struct matrix skip_features(const struct matrix *w, long first, long depth)
{
    return (struct matrix){w->plain + first * depth};
}

/* y += w x, of up to GROUP panels. Those of y [features, TILE] follow each other. It may overwrite x. One thread adds
   all terms of a result, so the number of threads does not change it. */
static void linear(const struct matrix *w, long features, long depth, struct operand x, float *y, long threads)
{
    const long adapters = (x.rows + TILE - 1) / TILE * w->adapted;
#pragma omp parallel for num_threads(threads) if (adapters > 1)
    for (long task = 0; task < adapters; task++) {
        const long panel = task / w->adapted;
        add_adapter(w->adapters + task % w->adapted, depth, x.panels + panel * x.stride, y + panel * features * TILE);
    }
    prepare(x, depth);
    const long units = (features + UNIT - 1) / UNIT, tasks = threads > 1 ? least(units, TASKS * threads) : 1;
#pragma omp parallel for num_threads(threads) schedule(dynamic)
    for (long task = 0; task < tasks; task++) {
        const long first = units * task / tasks * UNIT, end = least(units * (task + 1) / tasks * UNIT, features);
        multiply(skip_features(w, first, depth), end - first, depth, x, y + first * TILE, features * TILE);
    }
}

/* The output layer: y [count, features] = (w x)^T, for the first `count` columns of panels x [depth, TILE]. It may
   overwrite x. `spare` is that of an operand. */
void project(const struct matrix *w, long features, long depth, long count, float *x, float *spare, float *y, long threads)
{
    enum { ROWS = 96 }; /* of w, which stay in the cache for all panels */
    const long panels = (count + TILE - 1) / TILE;
#define PANEL(p) ((struct operand){x + (p) * TILE * depth, TILE * depth, least(TILE, count - (p) * TILE), spare})
    for (long p = 0; p < panels; p++)
        prepare(PANEL(p), depth); /* only the last one can need `spare` */
#pragma omp parallel for num_threads(threads) schedule(dynamic, 16)
    for (long first = 0; first < features; first += ROWS)
        for (long p = 0; p < panels; p++) {
            const long taken = least(ROWS, features - first);
            float part[ROWS * TILE] __attribute__((aligned(64))) = {0};
            multiply(skip_features(w, first, depth), taken, depth, PANEL(p), part, 0);
            for (long r = 0; r < PANEL(p).rows; r++)
                for (long f = 0; f < taken; f++)
                    y[(p * TILE + r) * features + first + f] = part[f * TILE + r];
        }
}
