/* tools/bench/search.h: finds the highest load that a server sustains, on a machine where other
 * work disturbs the trials.
 *
 * A disturbance makes trials worse, never better, and may last for seconds. It often comes from the
 * host of a virtual machine, where no counter shows it: a core is much slower while another machine
 * uses its other hyperthread. So the search climbs: the result is the highest load that two good
 * trials reached or exceeded. No bad trial lowers it. A bad trial makes the next step shorter.
 * After a bad trial one step above the result, a check follows four steps below the result. If the
 * check is bad too, the machine was disturbed, and neither trial counts. The search ends when
 * enough bad trials above the result have counted.
 *
 * Like MLRsearch (RFC 9971) it uses many short trials, and searches for several goals at once.
 * Loads are steps of 2 % on a fixed scale.
 *
 * No clock and no I/O: the caller runs the trials, and may stop at any time. A plain struct; one
 * thread uses it. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#define SEARCH_LOWEST_PER_S 10.0

/* The search finds a load for each goal. A trial that is bad for the first goal is bad for the
 * second too. */
enum search_goal { SEARCH_NO_FAILURE, SEARCH_LATENCY, SEARCH_GOAL_COUNT };

struct search_trial {
  bool bad[SEARCH_GOAL_COUNT];
  bool client; /* this program took more than half of the calls' time; the trial may be good */
};

/* The search for one goal. A load is given as its step on the scale. */
struct search_climb {
  int best[2]; /* highest loads of good trials, the higher first; -1: none. best[1] is the result */
  int from;    /* while there is no result: the load to try */
  int stride;  /* steps to the next load: up from the result, or down from `from` */
  bool check;  /* the next trial is a check */
  bool client; /* search_trial.client of the last trial that was not a check */
  uint32_t tops;        /* bad trials above the result that count */
  uint32_t client_tops; /* those that the client caused */
};

struct search {
  struct search_climb climbs[SEARCH_GOAL_COUNT];
  enum search_goal goal; /* the next trial is for this goal */
  int lowest;
  uint32_t trials, disturbed; /* disturbed: checks that were bad */
};

enum search_end {
  SEARCH_FOUND,
  SEARCH_UNSURE,       /* the server may do more: more trials are needed */
  SEARCH_CLIENT,       /* the client was the limit: the server may do more */
  SEARCH_BELOW_LOWEST, /* not even the lowest load is sustained */
  SEARCH_ABOVE_HIGHEST,
};

struct search_result {
  enum search_end end;
  double per_s; /* highest load that is sustained; 0: none */
};

/* first_per_s: a guess, any value; a good one saves trials. lowest_per_s: do not try less. */
void search_init(struct search *s, double first_per_s, double lowest_per_s);
/* Load of the next trial in calls per second; 0: the search is over. */
double search_next(const struct search *s);
/* The result of a trial at search_next(), which must not be 0. */
void search_add(struct search *s, const struct search_trial *t);
/* The result so far. */
struct search_result search_result(const struct search *s, enum search_goal goal);
