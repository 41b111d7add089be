/* tools/bench/crew.h: a thread for each core, each with its own client and share of the
 * connections. They begin a run together; their results are added. */
#pragma once
#include "bench.h"

struct bench_crew;

struct bench_run {
  double warmup_s, duration_s;
  uint64_t cue_ns;        /* when the measured time begins; 0: after warmup_s */
  double rate_per_s;      /* over all threads; 0: closed loop */
  uint32_t payload_bytes; /* at most that of the options */
  bool every_call;        /* as in struct bench_part */
};

/* Starts o->cores threads; o must outlive them. Returns when each thread has opened the load:
 * RN_OK, or an error with why. */
int bench_crew_open(struct bench_options *o, const struct bench_load *load, struct bench_crew **out,
                    char *why, size_t why_bytes);
/* Runs the load in all threads. Overwrites *r with the sum of their results. */
void bench_crew_run(struct bench_crew *c, const struct bench_run *run, struct bench_result *r);
/* Reads the counters of both ends. Returns NULL, or why the server has not told its own. */
const char *bench_crew_count(struct bench_crew *c);
void bench_crew_close(struct bench_crew *c); /* NULL is fine */

/* Adds the counts and histograms of `from` to `to`. */
void bench_result_merge(struct bench_result *to, const struct bench_result *from);
