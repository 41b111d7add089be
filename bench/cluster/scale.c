/* bench/cluster/scale.c: simulates clusters of up to thousands of nodes, and prints their
 * results. */
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "scenarios.h"
#include "util/err.h"

static const char usage_text[] =
    "usage: %s [--nodes N] [--scenario NAME,...] [--samples N] [--seed N] [--interval-ms N]\n"
    "          [--aims]\n"
    "\n"
    "Plays scenarios (all, unless some are named) in a simulated cluster and prints a line of\n"
    "JSON for each. Except in join, the nodes know each other from the start. Several named\n"
    "scenarios follow each other in one cluster, because it takes minutes to set up 10,000\n"
    "nodes. They need a plain network, and each meets the nodes as the last one left them.\n"
    "\n"
    "  --samples N      failures, or changes, of the scenarios that have them (100)\n"
    "  --interval-ms N  between the rounds of a node (1000)\n"
    "  --aims           fails if one of these is missed, and prints it on stderr:\n"
    "                     crash    99 %% of the dead nodes are suspected within 3 s, and all\n"
    "                              members know it within 10 s (up to 10 nodes: 3 s). From 1,000\n"
    "                              nodes on: 1.8 s, and 4.5 s (above 1,000 nodes: 5.5 s)\n"
    "                     tags     all members know a changed tag within 10 s\n"
    "                     steady   no node is suspected; the same in wan. In steady, membership\n"
    "                              takes at most 0.5 %% of a core, from 1,000 nodes on\n"
    "                     slow     all members know of a crash within 6 s, and a node begins at\n"
    "                              most 7.2 suspicions an hour (1,000 nodes: 2 a second); from\n"
    "                              100 nodes on\n"
    "                     restart  all know all again within 6 s (above 1,000 nodes: 12 s);\n"
    "                              from 1,000 nodes on, at most 30 %% of a core for 10 s\n"
    "                     others   no healthy node is called failed (except in restart), and\n"
    "                              in slow and jumps no slow one\n"
    "\n"
    "scenarios:";

struct options {
  uint32_t nodes, samples;
  uint64_t seed, interval_ns;
  const char *scenario;
  bool aims;
};

static struct swarm_config config(const struct options *o, double loss, uint32_t zones) {
  return (struct swarm_config){ .seed = o->seed,
                                .nodes = o->nodes,
                                .delay_min = SWARM_MS / 10,
                                .delay_max = 2 * SWARM_MS,
                                .zones = zones,
                                .far_min = 40 * SWARM_MS,
                                .far_max = 100 * SWARM_MS,
                                .loss = loss,
                                .metered = METERED,
                                .interval_ns = o->interval_ns };
}

/* ---- aims ---- */

static bool expect(const struct report *r, const char *what, double is, double at_most) {
  if (is <= at_most)
    return true;
  fprintf(stderr, "not ok %s, %u nodes, seed=%llu: %s is %.3f, and should be %.3f at most\n",
          r->scenario, r->nodes, (unsigned long long)r->seed, what, is, at_most);
  return false;
}

static bool is(const struct report *r, const char *scenario) {
  return strcmp(r->scenario, scenario) == 0;
}

static bool aims_met(struct report *r) {
  bool ok = true;
  if (is(r, "crash") || is(r, "crash10")) {
    ok &= expect(r, "first Suspect, p99, s", samples_quantile(&r->first, 0.99), 3);
    ok &= expect(r, "everyone knows, s", samples_quantile(&r->all, 1), r->nodes <= 10 ? 3 : 10);
  }
  if (is(r, "crash") && r->nodes >= 1000) {
    ok &= expect(r, "first Suspect, p99, s", samples_quantile(&r->first, 0.99), 1.8);
    ok &= expect(r, "everyone knows, p99, s", samples_quantile(&r->all, 0.99),
                 r->nodes == 1000 ? 4.5 : 5.5);
  }
  if ((is(r, "steady") || is(r, "restart")) && r->nodes >= 1000)
    ok &= expect(r, "a director's CPU, %", r->control.director_percent, is(r, "steady") ? 0.5 : 30);
  if (is(r, "restart"))
    ok &= expect(r, "all know all, s", samples_quantile(&r->settled, 1), r->nodes <= 1000 ? 6 : 12);
  if (is(r, "tags"))
    ok &= expect(r, "everyone has the tag, s", samples_quantile(&r->all, 1), 10);
  const double suspicions = (double)(r->wrong.suspected[0] + r->wrong.suspected[1]);
  if (is(r, "steady") || is(r, "wan"))
    ok &= expect(r, "suspicions", suspicions, 0);
  if (is(r, "slow") && r->nodes >= 100) {
    ok &= expect(r, "everyone knows, s", samples_quantile(&r->all, 0.99), 6);
    ok &= expect(r, "suspicions of a node in an hour", suspicions / r->node_hours, 7.2);
  }
  /* No healthy node may become Failed. "restart" is an exception: the verdict on a killed node may
   * come when the node runs again. */
  ok &= expect(r, "healthy nodes Failed", (double)r->wrong.failed[0],
               is(r, "restart") ? r->nodes : 0);
  /* Not checked in "one_way" and "overload": nodes that are cut off from some members, or stalled
   * most of the time, may become Failed. */
  if (is(r, "slow") || is(r, "jumps"))
    ok &= expect(r, "slow nodes Failed", (double)r->wrong.failed[1], 0);
  ok &= expect(r, "not noticed", r->first.missed + r->all.missed + r->settled.missed, 0);
  return ok;
}

/* ---- playing ---- */

static bool play(const struct options *o, const struct scenario *sc, struct world *w) {
  static struct report r;
  const struct rn_cluster_config cfg = { RN_CLUSTER_DEFAULTS(o->interval_ns) };
  r = (struct report){ .variant = SCALE_VARIANT,
                       .scenario = sc->name,
                       .nodes = o->nodes,
                       .seed = o->seed,
                       .loss = sc->loss,
                       .node_bytes = rn_cluster_footprint(&cfg) };
  sc->play(w, &r, o->samples);
  report_print(&r);
  return !o->aims || aims_met(&r);
}

/* Plays the scenario in a child process, on a copy of the prepared cluster. The original stays
 * unchanged for the next scenario. */
static bool play_apart(const struct options *o, const struct scenario *sc, struct world *w) {
  int status;
  fflush(stdout);
  const pid_t child = fork();
  RN_ASSERT(child >= 0);
  if (child == 0)
    _exit(play(o, sc, w) ? 0 : 1);
  return waitpid(child, &status, 0) == child && status == 0;
}

static struct world *world_for(const struct options *o, const struct scenario *sc) {
  const struct swarm_config cfg = config(o, sc->loss, sc->zones);
  struct world *w = world_new(&cfg, sc->empty);
  if (!sc->empty)
    world_run(w, 5 * SWARM_S);
  return w;
}

static bool play_anew(const struct options *o, const struct scenario *sc) {
  struct world *w = world_for(o, sc);
  const bool ok = play(o, sc, w);
  world_free(w);
  return ok;
}

static bool is_plain(const struct scenario *sc) {
  return !sc->empty && sc->loss == 0 && sc->zones == 0;
}

/* The scenario whose name stands first in a list. Moves *names behind it. NULL: no such name. */
static const struct scenario *next_named(const char **names) {
  const char *name = *names;
  const size_t len = strcspn(name, ",");
  *names += len + (name[len] == ',');
  for (uint32_t i = 0; i < scenario_count; i++)
    if (strlen(scenarios[i].name) == len && memcmp(scenarios[i].name, name, len) == 0)
      return &scenarios[i];
  return NULL;
}

static bool names_ok(const char *names) {
  const bool several = strchr(names, ',') != NULL;
  do {
    const struct scenario *sc = next_named(&names);
    if (sc == NULL || (several && !is_plain(sc)))
      return false;
  } while (*names != '\0');
  return true;
}

static bool play_named(const struct options *o) {
  const char *names = o->scenario;
  const struct scenario *first = next_named(&names);
  struct world *w = world_for(o, first);
  bool ok = play(o, first, w);
  while (*names != '\0')
    ok &= play(o, next_named(&names), w);
  world_free(w);
  return ok;
}

static bool play_all(const struct options *o) {
  struct world *w = NULL;
  bool ok = true;
  for (uint32_t i = 0; i < scenario_count; i++) {
    const struct scenario *sc = &scenarios[i];
    if (!is_plain(sc)) {
      ok &= play_anew(o, sc);
      continue;
    }
    if (w == NULL)
      w = world_for(o, sc);
    ok &= play_apart(o, sc, w);
  }
  if (w != NULL)
    world_free(w);
  return ok;
}

static void usage(const char *name, FILE *to) {
  fprintf(to, usage_text, name);
  for (uint32_t i = 0; i < scenario_count; i++)
    fprintf(to, " %s", scenarios[i].name);
  fprintf(to, "\n\nexample: %s --nodes 100 --scenario crash\n", name);
}

int main(int argc, char **argv) {
  static const struct option options[] = { { "nodes", required_argument, NULL, 'n' },
                                           { "scenario", required_argument, NULL, 's' },
                                           { "samples", required_argument, NULL, 'k' },
                                           { "seed", required_argument, NULL, 'r' },
                                           { "interval-ms", required_argument, NULL, 'i' },
                                           { "aims", no_argument, NULL, 'a' },
                                           { "help", no_argument, NULL, 'h' },
                                           { NULL, 0, NULL, 0 } };
  struct options o = { .nodes = 100, .samples = 100, .seed = 1, .interval_ns = SWARM_S };
  for (int opt; (opt = getopt_long(argc, argv, "h", options, NULL)) != -1;) {
    if (opt == 'n')
      o.nodes = (uint32_t)strtoul(optarg, NULL, 10);
    else if (opt == 'k')
      o.samples = (uint32_t)strtoul(optarg, NULL, 10);
    else if (opt == 'r')
      o.seed = strtoull(optarg, NULL, 10);
    else if (opt == 'i')
      o.interval_ns = strtoull(optarg, NULL, 10) * SWARM_MS;
    else if (opt == 's')
      o.scenario = optarg;
    else if (opt == 'a')
      o.aims = true;
    else {
      usage(argv[0], opt == 'h' ? stdout : stderr);
      return opt == 'h' ? 0 : 2;
    }
  }
  if (o.nodes < 3 || o.nodes > SWARM_NODES_MAX || o.interval_ns < 10 * SWARM_MS ||
      (o.scenario != NULL && !names_ok(o.scenario))) {
    usage(argv[0], stderr);
    return 2;
  }
  return (o.scenario != NULL ? play_named(&o) : play_all(&o)) ? 0 : 1;
}
