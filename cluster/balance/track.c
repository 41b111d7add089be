/* cluster/balance/track.c */
#include "cluster/balance/track.h"

#include "util/minmax.h"

#define EJECT_MAX_NS UINT64_C(30000000000)
/* A probe fails when its errors in a row are less likely than this for a peer that is well. */
#define BY_CHANCE_LEAST 0.05
#define PAUSE_FIRST_NS  UINT64_C(500000000)
#define PAUSE_DOUBLINGS 4U
#define PAUSE_RESULTS   8U /* two such pauses bring the results that an ejection needs */
#define PROBE_LEAST_NS  UINT64_C(1000000000)
#define PROBE_MOST_NS   UINT64_C(30000000000) /* one without a deadline may hang for ever */

struct rn_outlier_config rn_track_config(struct rn_outlier_config cfg) {
  if (cfg.eject_max_ns > EJECT_MAX_NS && cfg.eject_ns <= EJECT_MAX_NS)
    cfg.eject_max_ns = EJECT_MAX_NS;
  return cfg;
}

/* A stream that fails takes its result back, so results can fall. */
static struct rn_answers others_of(const struct rn_track *t, struct rn_answers all) {
  const uint64_t not_theirs = t->all_then.results + t->answers.results;
  return (struct rn_answers){ all.results > not_theirs ? all.results - not_theirs : 0,
                              all.errors - t->all_then.errors - t->answers.errors };
}

void rn_track_renew(struct rn_track *t, struct rn_answers all) {
  t->answers = (struct rn_answers){ 0, 0 };
  t->all_then = all;
  t->by_chance = 1;
  t->suspect = false;
}

bool rn_track_count(struct rn_track *t, struct rn_answers *all, struct rn_answers more) {
  all->results += more.results;
  all->errors += more.errors;
  t->answers.results += more.results;
  t->answers.errors += more.errors;
  if (rn_answers_count(t->answers) < RN_ERRORS_ANSWERS_MAX)
    return false;
  const struct rn_answers others = others_of(t, *all);
  t->answers = (struct rn_answers){ t->answers.results / 2, t->answers.errors / 2 };
  t->all_then = (struct rn_answers){ all->results - t->answers.results - others.results / 2,
                                     all->errors - t->answers.errors - others.errors / 2 };
  return true;
}

void rn_track_picked(struct rn_track *t, struct rn_answers all, uint64_t at_ns) {
  t->picked_results = at_ns > t->picked_ns ? all.results : t->picked_results;
  t->picked_ns = at_ns > t->picked_ns ? at_ns : t->picked_ns;
}

void rn_track_row(struct rn_track *t, struct rn_answers all, bool error, uint64_t begin_ns,
                  uint64_t end_ns) {
  if (t->errors_in_row == 0) {
    t->row_results = all.results;
    t->row_ns = begin_ns;
  }
  t->row_results += !error; /* its own results do not show that a peer does better */
  if (error || begin_ns >= t->row_ns)
    t->errors_in_row = error ? (uint8_t)rn_least(t->errors_in_row + 1U, UINT8_MAX) : 0;
  t->error_ns = error ? end_ns - rn_least(begin_ns, end_ns) + 1 : t->error_ns;
}

/* Whether the errors in a row stand out. The results of earlier jobs say nothing about them. */
static bool row_stands_out(const struct rn_track *t, struct rn_answers all) {
  const struct rn_answers row = { .errors = t->errors_in_row };
  return rn_errors_judge(row, others_of(t, all), 1) >= RN_ERRORS_SUSPECT;
}

enum rn_errors_verdict rn_track_judge(struct rn_track *t, struct rn_answers all, bool error) {
  const enum rn_errors_verdict verdict =
      rn_errors_judge(t->answers, others_of(t, all), all.errors + !error);
  t->suspect = verdict >= RN_ERRORS_SUSPECT || (t->suspect && row_stands_out(t, all));
  return verdict;
}

void rn_track_probe_runs(struct rn_track *t, uint64_t now_ns) {
  t->probe_may_last = true;
  t->outlier.until_ns = now_ns + rn_most(2 * t->error_ns, PROBE_LEAST_NS);
}

bool rn_track_probe(struct rn_track *t, uint64_t now_ns) {
  if (!rn_outlier_probe(&t->outlier))
    return false;
  t->probe_may_last = false;
  t->outlier.until_ns = now_ns + PROBE_MOST_NS;
  if (t->error_ns != 0)
    rn_track_probe_runs(t, now_ns);
  return true;
}

enum rn_track_change rn_track_probed(struct rn_track *t, struct rn_answers all,
                                     const struct rn_outlier_config *cfg, bool error,
                                     uint64_t now_ns) {
  t->by_chance = error ? t->by_chance * rn_answers_error_rate(others_of(t, all)) : 1;
  if (t->by_chance < BY_CHANCE_LEAST)
    return RN_TRACK_EJECT;
  if (!error && t->outlier.probed + 1U >= cfg->probes)
    return RN_TRACK_READMIT;
  if (error)
    rn_outlier_probe_lost(&t->outlier);
  else
    (void)rn_outlier_result(&t->outlier, cfg, true, true, true, now_ns);
  return RN_TRACK_SAME;
}

uint64_t rn_track_paused_until_ns(const struct rn_track *t, struct rn_answers all,
                                  bool is_peers_turn) {
  if (!t->suspect || all.results >= t->picked_results + PAUSE_RESULTS || !row_stands_out(t, all))
    return 0;
  if (is_peers_turn)
    return UINT64_MAX;
  const uint64_t better = all.results > t->row_results ? all.results - t->row_results : 0;
  const uint64_t repeats = rn_least(t->errors_in_row - RN_ERRORS_LEAST, PAUSE_DOUBLINGS);
  return t->picked_ns + (PAUSE_FIRST_NS << rn_least(better, repeats));
}
