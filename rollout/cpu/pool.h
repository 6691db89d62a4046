/* Threads that share the tasks of one step. Each starts on its own range of tasks, and then takes from the end of the
   others'. So a thread that sleeps or has no core delays nobody, unless it is inside of a task. */

#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <time.h>

enum {
    MOST_THREADS = 16,
    SPINS = 100,          /* looks before a waiting thread offers its core to others */
    PATIENCE_NS = 500000, /* then it sleeps; longer than Python takes between two passes */
};

typedef void task(const void *step, long index, int thread);

struct member {
    _Alignas(128) _Atomic uint64_t range; /* the next task in the upper half, the end in the lower */
    struct pool *pool;
    pthread_t thread;
};

/* A number for whose change threads wait. */
struct event {
    _Alignas(128) atomic_long value;
    atomic_int sleepers;
    pthread_mutex_t lock;
    pthread_cond_t changed;
};

struct pool {
    struct member members[MOST_THREADS]; /* the first is the caller */
    struct event started, finished;      /* steps so far; tasks of this step */
    task *run;
    const void *step;
    int threads;
    atomic_int closing;
};

static long read_clock(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000000000L + now.tv_nsec;
}

/* Returns the new value, once it differs from `seen`. */
static long await_change(struct event *event, long seen)
{
    for (int spin = 0; spin < SPINS && event->value == seen; spin++) {
#if defined(__x86_64__)
        __builtin_ia32_pause();
#elif defined(__aarch64__)
        __asm__ volatile("isb");
#endif
    }
    if (event->value == seen)
        for (const long limit = read_clock() + PATIENCE_NS; event->value == seen && read_clock() < limit;)
            sched_yield();
    if (event->value == seen) {
        pthread_mutex_lock(&event->lock);
        event->sleepers++;
        while (event->value == seen)
            pthread_cond_wait(&event->changed, &event->lock);
        event->sleepers--;
        pthread_mutex_unlock(&event->lock);
    }
    return event->value;
}

static void announce(struct event *event, long more)
{
    event->value += more;
    if (event->sleepers) {
        pthread_mutex_lock(&event->lock); /* a sleeper is now either waiting or has seen the value */
        pthread_mutex_unlock(&event->lock);
        pthread_cond_broadcast(&event->changed);
    }
}

/* The first or the last task of a range; -1 if it is empty. */
static long claim_task(struct member *member, int first)
{
    uint64_t range = member->range;
    while (range >> 32 < (uint32_t)range)
        if (atomic_compare_exchange_weak(&member->range, &range, first ? range + (1ULL << 32) : range - 1))
            return first ? range >> 32 : (uint32_t)range - 1;
    return -1;
}

/* A step cannot end while one of its tasks is claimed, so `run` and `step` are read only after a claim. */
static void work(struct pool *pool, int thread)
{
    long done = 0;
    for (int other = 0; other < pool->threads; other++)
        for (long index; (index = claim_task(&pool->members[(thread + other) % pool->threads], !other)) >= 0; done++)
            pool->run(pool->step, index, thread);
    if (done)
        announce(&pool->finished, done);
}

static void *serve(void *argument)
{
    struct member *member = argument;
    struct pool *pool = member->pool;
    for (long seen = 0; seen = await_change(&pool->started, seen), !pool->closing;)
        work(pool, member - pool->members);
    return NULL;
}

/* Runs the tasks 0 to count - 1, and returns when all are done. */
static void run_tasks(struct pool *pool, task *run, const void *step, long count)
{
    if (pool->threads == 1 || count < 3) {
        for (long index = 0; index < count; index++)
            run(step, index, 0);
        return;
    }
    pool->run = run, pool->step = step, pool->finished.value = 0;
    for (uint64_t thread = 0, all = pool->threads; thread < all; thread++)
        pool->members[thread].range = count * thread / all << 32 | count * (thread + 1) / all;
    announce(&pool->started, 1);
    work(pool, 0);
    for (long done = pool->finished.value; done < count;)
        done = await_change(&pool->finished, done);
}

/* Has fewer threads if the system refuses more. NULL without memory. */
struct pool *open_pool(long threads)
{
    struct pool *pool = aligned_alloc(_Alignof(struct pool), sizeof *pool);
    if (!pool)
        return NULL;
    *pool = (struct pool){
        .started = {.lock = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER},
        .finished = {.lock = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER},
        .threads = 1,
    };
    sigset_t all, before; /* signals are for Python's threads */
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    for (; pool->threads < threads && pool->threads < MOST_THREADS; pool->threads++) {
        struct member *member = &pool->members[pool->threads];
        member->pool = pool;
        if (pthread_create(&member->thread, NULL, serve, member))
            break;
    }
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return pool;
}

void close_pool(struct pool *pool)
{
    pool->closing = 1;
    announce(&pool->started, 1);
    for (int thread = 1; thread < pool->threads; thread++)
        pthread_join(pool->members[thread].thread, NULL);
    free(pool);
}
