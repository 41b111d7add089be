/* No rule does worse than a plain queue. This program searches for workloads in which the product's
 * nodes and libraries lose good calls that harm/yardstick.h serves. Like a fuzzer, it mutates the
 * workloads that come closest, and shrinks what it finds. */
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>

#include "harm/findings.h"
#include "harm/judge.h"
#include "harm/play.h"
#include "harm/yardstick.h"
#include "harmless/run.h"

#define POOL      24U  /* workloads that are worth mutating */
#define MUTATIONS 160U /* plays without progress, after which the pool is forgotten */
#define PROGRESS  1.25 /* times the best score */

static const char usage[] =
    "usage: test_harm [--scenario NAME | --workload TEXT]\n"
    "                 [--search SECONDS [--seed N] [--law N]]\n"
    "Without options, it plays the findings of earlier searches. A single workload prints each\n"
    "call's steps, and the nodes' logs. A search takes that much processor time, and prints each\n"
    "finding as TEXT, and at last the largest harm of each known fault. With --workload, it\n"
    "begins there instead of at random. With --law, it follows only the breaches of that law.\n"
    "example: test_harm --search 600 --seed 7\n";

static struct harm_calls calls;
static struct harm_record *record; /* shared with the process that plays */
static uint32_t played;

static bool play(const void *w, uint64_t seed, const struct pki *pki, const char *dir) {
  (void)seed;
  harm_play(&(struct harm_stage){ .w = w, .calls = &calls, .record = record }, pki, dir);
  return true;
}

/* False: the workload does not count. A crash loses all calls. */
static bool measure(const struct workload *w, struct harm *out) {
  workload_calls(w, &calls);
  const uint32_t plain_losses = yardstick_losses(w, &calls);
  if (plain_losses == HARM_NEVER)
    return false;
  played++;
  *out = run_one(play, w, w->seed) ? harm_judge(w, &calls, record, plain_losses)
                                   : (struct harm){ .calls = HARM_CALLS, .text = "it has crashed" };
  return true;
}

static void print(const char *name, const struct workload *w, const struct harm *h) {
  printf("%s %s: law %d, harm %u of %u calls, a slot idles for %u ms: %s\n ",
         harm_is_breach(h) ? "not ok" : "ok", name, h->law + 1, h->calls, calls.count, h->idle_ms,
         h->text);
  workload_print(w);
  for (enum known k = KNOWN_ERRORS; k < KNOWN_COUNT; k++) {
    if (h->known[k] > 0)
      printf("  %u calls are lost to known fault %d\n", h->known[k], k + 1);
  }
}

/* ---- the search ---- */

static double seconds_used(void) {
  struct rusage own = { 0 }, children = { 0 };
  must(getrusage(RUSAGE_SELF, &own) != 0 || getrusage(RUSAGE_CHILDREN, &children) != 0, "the time");
  return (double)(own.ru_utime.tv_sec + own.ru_stime.tv_sec + children.ru_utime.tv_sec +
                  children.ru_stime.tv_sec);
}

static void shrink(struct workload *w, enum law law) {
  struct workload simpler = *w;
  struct harm h;
  for (uint32_t i = 0; workload_shrink(&simpler, i); i++, simpler = *w) {
    if (workload_are_alike(w, &simpler) ||
        (measure(&simpler, &h) && harm_is_breach(&h) && h.law == law))
      *w = simpler;
  }
  if (measure(w, &h))
    print("finding", w, &h);
}

struct candidate {
  struct workload w;
  double score;
};

/* The workload in which each known fault has cost the largest part of the calls. */
static struct {
  struct workload w;
  uint32_t lost, calls;
} largest[KNOWN_COUNT];

static void note_known(const struct workload *w, const struct harm *h) {
  for (enum known k = KNOWN_ERRORS; k < KNOWN_COUNT; k++) {
    if (h->known[k] <= h->allowed || h->known[k] * largest[k].calls < largest[k].lost * calls.count)
      continue;
    largest[k].w = *w;
    largest[k].lost = h->known[k];
    largest[k].calls = calls.count;
  }
}

static void print_known(void) {
  for (enum known k = KNOWN_ERRORS; k < KNOWN_COUNT; k++) {
    if (largest[k].lost == 0)
      continue;
    printf("known fault %d: harm %u of %u calls\n ", k + 1, largest[k].lost, largest[k].calls);
    workload_print(&largest[k].w);
  }
}

/* How close a workload comes to a breach of this law, or of any if that is 0. */
static double score_of(const struct harm *h, uint64_t law) {
  double most = 0;
  for (enum law l = LAW_IDLE; l < LAW_COUNT; l++) {
    const double idle = l == LAW_IDLE ? (double)h->idle_ms / HARM_IDLE_MS : 0;
    const double score = h->strain[l] + (idle * idle);
    most = (law == 0 || law == l + 1) && score > most ? score : most;
  }
  return most;
}

static uint32_t search(double seconds, uint64_t seed, const char *start, uint64_t law) {
  static struct candidate pool[POOL];
  struct rn_rng rng;
  uint32_t found = 0, age = 0;
  double best = 0;
  rn_rng_init(&rng, seed);
  while (seconds_used() < seconds) {
    const struct candidate *a = &pool[rn_rng_below(&rng, POOL)],
                           *b = &pool[rn_rng_below(&rng, POOL)];
    struct candidate next = *(a->score > b->score ? a : b);
    struct harm h;
    must(age < POOL && start != NULL && !workload_read(&next.w, start), "the text of the workload");
    if (age < POOL && start == NULL)
      workload_draw(&next.w, &rng);
    else
      workload_mutate(&next.w, &rng);
    if ((age >= POOL &&
         (workload_are_alike(&next.w, &a->w) || workload_are_alike(&next.w, &b->w))) ||
        !measure(&next.w, &h))
      continue;
    note_known(&next.w, &h);
    next.score = score_of(&h, law);
    if (age == 0 || next.score > PROGRESS * best) {
      best = next.score;
      age = age < POOL ? age : POOL;
    }
    struct candidate *worst = &pool[age < POOL ? age : 0];
    for (struct candidate *c = pool; c < pool + POOL && age >= POOL; c++)
      worst = c->score < worst->score ? c : worst;
    *worst = next;
    age = (age + 1) % (POOL + MUTATIONS);
    if (harm_is_breach(&h) && (law == 0 || law == h.law + 1)) {
      shrink(&next.w, h.law);
      found++;
      age = 0;
    }
  }
  print_known();
  printf("%u findings in %u workloads\n", found, played);
  return found;
}

/* ---- single workloads ---- */

static bool passes(const char *name, const char *text) {
  struct workload w;
  struct harm h;
  if (!workload_read(&w, text) || !measure(&w, &h)) {
    printf("not ok %s: the text is wrong, or the yardstick does not serve it\n", name);
    return false;
  }
  for (enum known k = KNOWN_ERRORS; k < KNOWN_COUNT; k++) /* or one could hide a relapse */
    h.calls += h.known[k];
  print(name, &w, &h);
  return !harm_is_breach(&h);
}

static uint32_t replay(const char *scenario) {
  uint32_t failed = 0;
  for (size_t i = 0; i < sizeof(findings) / sizeof(findings[0]); i++) {
    if (scenario == NULL || strcmp(scenario, findings[i].name) == 0)
      failed += !passes(findings[i].name, findings[i].workload);
  }
  return failed + (played == 0);
}

int main(int argc, char **argv) {
  static const struct option longs[] = {
    { "scenario", required_argument, NULL, 0 }, { "workload", required_argument, NULL, 0 },
    { "search", required_argument, NULL, 0 },   { "seed", required_argument, NULL, 0 },
    { "law", required_argument, NULL, 0 },      { 0 }
  };
  enum { SCENARIO, WORKLOAD, SEARCH, SEED, LAW };
  const char *given[] = { NULL, NULL, NULL, "1", "0" };
  for (int idx = 0, c = 0; (c = getopt_long(argc, argv, "", longs, &idx)) != -1;) {
    if (c != 0) {
      (void)fputs(usage, stderr);
      return 2;
    }
    given[idx] = optarg;
  }
  record = mmap(NULL, sizeof(*record), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  must(record == MAP_FAILED, "shared memory");
  run_begin(given[SEARCH] == NULL && (given[SCENARIO] != NULL || given[WORKLOAD] != NULL));
  const uint32_t failed = given[SEARCH] != NULL
                              ? search(strtod(given[SEARCH], NULL), strtoull(given[SEED], NULL, 10),
                                       given[WORKLOAD], strtoull(given[LAW], NULL, 10))
                          : given[WORKLOAD] != NULL ? !passes("workload", given[WORKLOAD])
                                                    : replay(given[SCENARIO]);
  run_end();
  return failed == 0 ? 0 : 1;
}
