/* tests/sim/wait/world.h: callers, directors and workers around the real lib/wait and
 * cluster/balance. Each message takes a random time, so streams overtake each other. A run that
 * breaks one of these rules ends the program:
 *
 *   - every call ends, and every place, claim and share is given back;
 *   - no service runs more jobs than it has declared, and no worker gets more than `most`;
 *   - no call runs twice unless it is idempotent, and no refused call has run. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "cluster/balance/balance.h"

#define US     UINT64_C(1000)
#define MS     UINT64_C(1000000)
#define SECOND UINT64_C(1000000000)

#define WORKERS_MAX   512u
#define DIRECTORS_MAX 4u
#define LCORES_MAX    64u
#define PLACES_MAX    64u
#define CLIENTS_MAX   1024u
#define PHASES        4u

enum service {
  SERVICE_GROUP,      /* two threads share a declared concurrency */
  SERVICE_THREADS,    /* a thread for each place, with `calls` 1 */
  SERVICE_BOTH,       /* a declared concurrency, over threads with `calls` 1 */
  SERVICE_UNDECLARED, /* calls wait inside the application */
  SERVICE_PLAIN,      /* the same, on a worker that knows no claims */
  SERVICE_MIXED,      /* any of these */
};

enum jobs {
  JOBS_FIXED,
  JOBS_UNIFORM, /* half to one and a half of the mean */
  JOBS_EXPONENTIAL,
  JOBS_TENTH_LONG, /* a tenth take eleven times as long as the others */
  JOBS_FEW_LONG,   /* 15 % take 5 times as long as most, and 5 % take 25 times as long */
  JOBS_THIRD_LONG, /* a third take twelve times as long as the others */
};

struct phase {
  uint64_t lasts_ns;
  double load;    /* random arrivals, as a multiple of the capacity */
  uint32_t batch; /* calls of one client at its start */
  uint64_t
      batch_deadline_ns; /* not 0: the batch has this deadline, and its outcome does not count */
  double slower;         /* jobs that begin in it take this many times longer, in addition */
  uint64_t stall_ns;     /* and this much longer */
};

struct plan {
  const char *name;
  uint64_t seed;
  uint32_t directors, director_lcores; /* no directors: callers call the only worker */
  uint32_t workers, worker_lcores, places;
  enum service service;
  const struct rn_bal_strategy *strategy;
  uint32_t most;  /* max_per_worker */
  uint32_t queue; /* calls that may wait on an lcore */
  uint64_t rtt_ns, job_ns;
  enum jobs jobs;
  double hits; /* further calls for each job, which are quick and pass the application's queue */
  uint32_t clients;
  bool two_methods;     /* which share the places */
  uint64_t deadline_ns; /* 0: none */
  bool is_silent;       /* callers do not send their deadline */
  uint32_t retries;     /* at once, after any failure */
  double cancelled;     /* share of the calls */
  uint32_t troubles;    /* drains and crashes */
  bool has_modest;      /* one more client makes one call at a time */
  bool is_checked;      /* walks all invariants every few steps */
  struct phase phases[PHASES];
};

struct outcome {
  struct {
    uint32_t offered, succeeded; /* of the calls that were first made in this phase */
    double goodput; /* work that was answered in time during it, as a share of the capacity */
  } of[PHASES];
  uint32_t refused, unserved, late, lost, repeated;
  uint64_t refusal_ns;           /* mean time until a refusal */
  uint64_t p99_ns, ideal_p99_ns; /* of waiting; ideal: one queue without a network */
  uint64_t took_ns;              /* until the last answer */
  uint32_t overtaken; /* most calls that got a place while one of the modest client waited */
  double mean_overtaken;
  uint64_t idle_ns; /* longest time in which a worker had no job while calls waited for any */
  uint64_t streams;
  uint64_t worker_wakes, director_wakes; /* of one lcore by another lcore */
};

struct outcome world_run(const struct plan *p);
