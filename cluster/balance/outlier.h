/* cluster/balance/outlier.h: a worker that fails gets no calls for a while. There is one struct
 * rn_outlier per worker, lcore and route; time is an argument.
 *
 *            too many failures, and the caller allows it
 *      IN ------------------------------------------------> OUT <---+
 *       ^                                                    |      |
 *       |                                       time is over |      | a probe failed:
 *       |  enough good probes in a row                       v      | longer than before
 *       +------------------------------------------------ PROBING --+
 *
 * In PROBING the worker gets one call at a time. Calls that began earlier do not count there. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

struct rn_outlier_config {
  uint32_t row;          /* this many failures in a row eject the worker; 0: off */
  uint32_t rate_percent; /* this share of failures in the window ejects, 1..100; 0: off */
  uint32_t rate_calls;   /* with fewer calls in the window, its rate does not count */
  uint32_t probes;       /* this many good probes in a row end the ejection; at least 1 */
  uint64_t window_ns;    /* kept in two halves: at least half of it counts, at most all */
  uint64_t eject_ns;     /* length of the first ejection; the n-th is n times as long */
  uint64_t eject_max_ns; /* longest ejection. After this time without trouble, n is one less */
};

enum rn_outlier_state { RN_OUTLIER_IN, RN_OUTLIER_OUT, RN_OUTLIER_PROBING, RN_OUTLIER_STATE_COUNT };

/* All zeros: no history. */
struct rn_outlier {
  uint64_t until_ns; /* OUT: when the ejection ends; IN: since when */
  uint64_t half_ns;  /* when the current half of the window began */
  uint32_t good[2];  /* in this half, in the previous one */
  uint32_t bad[2];
  uint32_t row;
  uint32_t times;
  uint16_t probed; /* good probes in a row */
  uint8_t state;   /* enum rn_outlier_state */
  bool probe_out;
};

/* What a result has changed. */
enum rn_outlier_change {
  RN_OUTLIER_NOTHING,
  RN_OUTLIER_EJECTED,
  RN_OUTLIER_SPARED, /* would have been ejected, but the caller did not allow it */
  RN_OUTLIER_PROBED, /* can have another probe */
  RN_OUTLIER_READMITTED
};

/* Defaults: ejects after 5 failures in a row, or when half of at least 20 calls within 10 s failed.
 * An ejection lasts 5 s, at most 5 min, and ends after 3 good probes. */
struct rn_outlier_config rn_outlier_defaults(void);
/* Checks the settings. RN_OK, or RN_ERR_INVAL: a rate above 100 or without a window, no probes, or
 * eject_ns 0 or above eject_max_ns. */
int rn_outlier_config_check(const struct rn_outlier_config *cfg);

/* A call ended. probe: it was a probe (rn_outlier_probe). allowed: whether the worker may be
 * ejected, should this be one failure too many. */
enum rn_outlier_change rn_outlier_result(struct rn_outlier *o, const struct rn_outlier_config *cfg,
                                         bool good, bool probe, bool allowed, uint64_t now_ns);
/* For a caller with a rule of its own: the worker goes OUT, or comes IN, from any state. */
void rn_outlier_eject(struct rn_outlier *o, const struct rn_outlier_config *cfg, uint64_t now_ns);
void rn_outlier_readmit(struct rn_outlier *o, uint64_t now_ns);
/* A probe ended without a result: the caller gave it up. */
void rn_outlier_probe_lost(struct rn_outlier *o);

/* Begins PROBING when the ejection is over. Returns true when it has just begun. */
bool rn_outlier_due(struct rn_outlier *o, uint64_t now_ns);

/* Whether a call may go to the worker. */
static inline bool rn_outlier_lets_in(const struct rn_outlier *o) {
  return o->state == RN_OUTLIER_IN || (o->state == RN_OUTLIER_PROBING && !o->probe_out);
}

/* A call goes to the worker. True: it is a probe, and no other call may go there until it has
 * ended. */
static inline bool rn_outlier_probe(struct rn_outlier *o) {
  if (o->state != RN_OUTLIER_PROBING || o->probe_out)
    return false;
  o->probe_out = true;
  return true;
}

/* Checks that the fields fit the state. RN_OK or RN_ERR_STATE. */
int rn_outlier_check(const struct rn_outlier *o);
