/* tests/sim/harm/workload.h: what the search for harm draws: a cluster, unlike users, and at most
 * one trouble. Times count from the moment at which the cluster is ready.
 *
 * Each setting has a few values, the simplest first. As text, a workload lists the others:
 *
 *   workers=2 slots=2 0.calls=40 0.job_ms=2000 1.calls=100 1.gap_ms=150 1.job_ms=20 1.method=1 */
#pragma once
#include <stdbool.h>
#include <stdint.h>
#include <sys/param.h>

#include "../harmless/plan.h"
#include "util/rng.h"

#define HARM_USERS      4U
#define HARM_PROCESSES  9U    /* of all workers */
#define HARM_CALLS      1200U /* of all users */
#define HARM_RESTART_MS 1000U /* from the end of a process to its successor */
#define HARM_LAST_MS    400000U
#define HARM_TICK_MS    50U
#define HARM_TICKS      (HARM_LAST_MS / HARM_TICK_MS)
#define HARM_NEVER      UINT32_MAX

enum harm_patience { HARM_NAMED, HARM_HANGS_UP };
enum harm_jobs { HARM_EQUAL, HARM_UNIFORM, HARM_TENTH_LONG, HARM_TENTH_QUICK };
enum harm_trouble {
  HARM_NONE,
  HARM_FAILS,       /* each call at once, until it heals */
  HARM_BAD_VERSION, /* the same, until an orderly restart rolls it back */
  HARM_CRASHES,     /* at each call */
  HARM_HANGS,
  HARM_REDEPLOY /* SIGTERM, and a successor after the drain */
};

/* All members are settings. */
struct harm_user {
  uint32_t calls, at_ms;
  uint32_t gap_ms; /* on average; 0: a batch */
  uint32_t path;   /* enum plan_path. Behind a gateway, each call has a connection of its own */
  uint32_t method, streams;
  uint32_t job_ms, jobs;          /* enum harm_jobs */
  uint32_t patience_ms, patience; /* enum harm_patience */
  uint32_t quit_percent, quit_ms;
  uint32_t quit_varies;          /* between nothing and twice that time */
  uint32_t bad_first, bad_calls; /* their inputs make the handler fail at once */
  uint32_t bytes, link_bytes_s;
  uint32_t pause_ms; /* of its link, a second after its first call */
};

/* The same. */
struct workload {
  uint32_t seed;
  uint32_t directors, director_lcores, workers, worker_lcores, processes, slots;
  uint32_t own_slots;   /* each method has its own */
  uint32_t hides_slots; /* the service declares none, and has a queue of its own */
  uint32_t drain_ms;
  uint32_t trouble, trouble_at_ms, trouble_ms; /* enum harm_trouble */
  uint32_t strikes_worker; /* all processes of the last worker; else its first one */
  struct harm_user users[HARM_USERS];
};

struct harm_call {
  uint32_t user, at_ms, job_ms;
  uint32_t ready_ms; /* when a link without other traffic has carried its request */
  uint32_t gives_up_ms;
  uint32_t plain_ms; /* when it ends in the yardstick, at the latest */
  bool is_bad, quits;
};

struct harm_calls {
  uint32_t count;
  struct harm_call of[HARM_CALLS]; /* user by user */
};

/* The outcome of a call. A time is HARM_NEVER if that has not happened. */
struct harm_fate {
  uint32_t begun_ms, freed_ms, ended_ms; /* the first two by its handler */
  uint32_t process;
  uint32_t peer; /* the machine from which that handler got it: a director, or the caller */
  bool succeeded, was_struck, was_cut;
  char text[120]; /* of its error */
};

/* The outcome of a workload. */
struct harm_record {
  struct harm_fate of[HARM_CALLS];
  /* Whether a process has drained or been down, at any time of each tick. */
  bool was_away[HARM_PROCESSES][HARM_TICKS];
};

void workload_simplest(struct workload *w);
void workload_draw(struct workload *w, struct rn_rng *rng);
void workload_mutate(struct workload *w, struct rn_rng *rng);
/* Makes the change with this number, from 0, that makes w simpler. False: there are no more. */
bool workload_shrink(struct workload *w, uint32_t number);
/* Whether they differ only in users that make no calls. */
bool workload_are_alike(const struct workload *a, const struct workload *b);
/* False: the text has an unknown name or no number. */
bool workload_read(struct workload *w, const char *text);
void workload_print(const struct workload *w);

void workload_calls(const struct workload *w, struct harm_calls *out);

static inline uint32_t harm_overlap_ms(uint32_t from_ms, uint32_t to_ms, uint32_t begin_ms,
                                       uint32_t end_ms) {
  return MIN(to_ms, end_ms) > MAX(from_ms, begin_ms) ? MIN(to_ms, end_ms) - MAX(from_ms, begin_ms)
                                                     : 0;
}

static inline bool harm_is_good(const struct harm_call *c) { return !c->is_bad && !c->quits; }

/* Processes are numbered worker by worker. */
static inline bool workload_strikes(const struct workload *w, uint32_t process) {
  const uint32_t first = (w->workers - 1) * w->processes;
  return w->trouble != HARM_NONE &&
         (process == first || (w->strikes_worker != 0 && process > first));
}

static inline bool workload_is_broken(const struct workload *w, uint32_t process, uint32_t at_ms) {
  return w->trouble != HARM_REDEPLOY && workload_strikes(w, process) && at_ms >= w->trouble_at_ms &&
         at_ms < w->trouble_at_ms + w->trouble_ms;
}

/* A direct caller calls the first worker. */
static inline bool workload_reaches(const struct workload *w, uint32_t user, uint32_t process) {
  return w->users[user].path != PATH_DIRECT || process < w->processes;
}

/* Which slots of a process the user's calls take: 0 or 1. */
static inline uint32_t workload_pool(const struct workload *w, uint32_t user) {
  return w->own_slots != 0 ? w->users[user].method : 0;
}
