/* cluster/balance/track.h: one peer's track record in one method, beside that of its peers. A peer
 * is a worker of a route, or a thread of a node's services.
 *
 * The owner keeps the sums of all peers, `all`. errors.h compares the counts, and outlier.h has the
 * states of an ejection. */
#pragma once
#include "cluster/balance/errors.h"
#include "cluster/balance/outlier.h"

struct rn_track {
  /* Since the comparison began: the peer's own counts, and what `all` was then. */
  struct rn_answers answers, all_then;
  uint64_t picked_ns, picked_results; /* when it last got a call, and `all.results` then */
  uint64_t error_ns; /* how long its last error took; 0: it had none, or gave no response */
  uint64_t row_ns, row_results; /* the first error in a row: its call's begin, and `all.results` */
  struct rn_outlier outlier;
  double by_chance; /* PROBING: how likely the last errors in a row are for a peer that is well */
  uint8_t errors_in_row; /* saturates */
  bool suspect;
  bool probe_may_last; /* it passes by running until outlier.until_ns */
};

enum rn_track_change { RN_TRACK_SAME, RN_TRACK_EJECT, RN_TRACK_READMIT };

/* The settings for one method: its ejections stay short, because a probe costs only one call. */
struct rn_outlier_config rn_track_config(struct rn_outlier_config cfg);

/* Begins a new comparison. */
void rn_track_renew(struct rn_track *t, struct rn_answers all);
/* Adds to the peer's counts, and to *all. Returns whether the counts were halved, to let old
 * answers fade. */
bool rn_track_count(struct rn_track *t, struct rn_answers *all, struct rn_answers more);
/* The peer has got a call at that time. */
void rn_track_picked(struct rn_track *t, struct rn_answers all, uint64_t at_ns);
/* A response continues or ends the errors in a row, unless it is the result of an earlier job. */
void rn_track_row(struct rn_track *t, struct rn_answers all, bool error, uint64_t begin_ns,
                  uint64_t end_ns);

/* After an answer of a peer that is not ejected. Sets t->suspect. */
enum rn_errors_verdict rn_track_judge(struct rn_track *t, struct rn_answers all, bool error);
/* As rn_outlier_probe. At outlier.until_ns the probe has passed, or else the next may begin. */
bool rn_track_probe(struct rn_track *t, uint64_t now_ns);
/* The probe shows life. It passes once it has run for twice as long as the last error took. */
void rn_track_probe_runs(struct rn_track *t, uint64_t now_ns);
/* After the answer to a probe. The owner carries out the change. */
enum rn_track_change rn_track_probed(struct rn_track *t, struct rn_answers all,
                                     const struct rn_outlier_config *cfg, bool error,
                                     uint64_t now_ns);
/* Half of the peers stay, so that they are not overloaded. But a peer that gives no result at all
 * takes no load from the others. out: how many of `peers` are ejected already. */
static inline bool rn_track_may_eject(const struct rn_track *t, uint32_t out, uint32_t peers) {
  return t->answers.results == 0 || 2 * (out + 1) <= peers;
}

/* A peer that fails at once is always free, and would get all calls. So a suspect with errors in a
 * row gets its next call only at this time; 0: at once. Errors alone may be due to the inputs, so
 * the pause doubles only with a further error and a peer's result. Enough of these results end it.
 * is_peers_turn: the last call was the suspect's too, and none waits. The result is then
 * UINT64_MAX, or rare calls would never reach a peer. */
uint64_t rn_track_paused_until_ns(const struct rn_track *t, struct rn_answers all,
                                  bool is_peers_turn);
