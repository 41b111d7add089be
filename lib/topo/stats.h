/* lib/topo/stats.h: the counters of an lcore, and the page in the region where it publishes them.
 *
 * The lcore adds to its own private counters and copies them to its page in housekeeping, about
 * every 100 us. Readers copy the page. They keep the copy if the page's sequence was even, and the
 * same before and after. Histograms are too large to be copied so often: the lcore counts in the
 * page itself, and a reader sees each cell whole.
 *
 * After `rpcnetctl upgrade`, reader and writer may be builds with different metrics. So the page
 * has a fixed size, and says which metric each value is. */
#pragma once
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "topo/trace.h"
#include "topo/turns.h"
#include "util/meter.h"
#include "util/tally.h"

struct rn_lcore_stats {
  /* clang-format off */
#define RN_GROUP(name, owner, help) struct rn_stats_##name {
#define RN_METRIC(name, kind, unit, help) uint64_t name;
#define RN_GROUP_END(name) } name;
#include "schema/metrics/groups.def"
  /* clang-format on */
};

/* QUIC needs datagrams of 1,200 bytes (RFC 9000, 14); IPv4 and UDP add 28. */
#define RN_PORT_MTU_MIN 1228u

/* Values of port.state. */
enum rn_port_state { RN_PORT_STATE_NONE, RN_PORT_UP, RN_PORT_DOWN, RN_PORT_WAITING, RN_PORT_LOST };

/* Values of port.member_0 to port.member_3. */
enum rn_bond_member_state {
  RN_BOND_MEMBER_NONE,
  RN_BOND_MEMBER_ACTIVE,
  RN_BOND_MEMBER_STANDBY,
  RN_BOND_MEMBER_NEGOTIATING,
  RN_BOND_MEMBER_DOWN,
  RN_BOND_MEMBER_LOST,
};

/* "active" and so on; "not open" for RN_BOND_MEMBER_NONE and for any other number. */
static inline const char *rn_bond_member_word(uint64_t state) {
  static const char *const words[] = { "not open",    "active", "standby",
                                       "negotiating", "down",   "lost" };
  return words[state <= RN_BOND_MEMBER_LOST ? state : 0];
}

#define RN_STATS_VALUES (sizeof(struct rn_lcore_stats) / sizeof(uint64_t))

#define RN_STATS_VALUES_MAX 1024u /* room in a page */

/* RN_HIST_call_ns and so on. */
enum rn_hist_id {
#define RN_HISTOGRAM(name, exposed, stage, help) RN_HIST_##name,
#include "schema/metrics/hist.def"
#undef RN_HISTOGRAM
  RN_HIST_COUNT
};

struct rn_stats_page {
  _Atomic uint64_t seq;          /* odd while the lcore writes */
  _Atomic uint64_t published_ns; /* monotonic clock; 0: never */
  _Atomic uint64_t tid;          /* of the lcore's thread; 0: it has not started */
  uint8_t pad[40];
  _Atomic uint64_t values[RN_STATS_VALUES_MAX];
  /* For each value, a hash of its metric's group, name, kind and unit; 0: no metric. */
  _Atomic uint64_t ids[RN_STATS_VALUES_MAX];
  struct rn_tally hists[RN_HIST_COUNT]; /* written in place, not protected by seq */
  struct rn_trace_page traces;          /* the same */
  struct rn_turn_page turns;            /* the same */
  struct rn_meters methods, workers;    /* the same */
};

enum rn_metric_kind { RN_METRIC_COUNTER, RN_METRIC_GAUGE, RN_METRIC_HISTOGRAM };

/* One metric of rn_lcore_stats, in the order of its members. */
struct rn_metric_desc {
  const char *group; /* of lib/schema/metrics/groups.def */
  const char *name;
  enum rn_metric_kind kind;
  const char *unit;
  const char *help;
};
extern const struct rn_metric_desc rn_metric_descs[RN_STATS_VALUES];

#define RN_METRIC_EXPOSED_BYTES 96

/* Writes the name under which Prometheus knows a metric into out[RN_METRIC_EXPOSED_BYTES] and
 * returns out: rpcnet_<group>_<name>, followed by _total if it is a counter. If the name ends in
 * _ns, the metric is exposed in seconds, with _seconds in place of _ns. */
const char *rn_metric_exposed(const char *group, const char *name, enum rn_metric_kind kind,
                              char *out);
/* True when the name ends in _ns. */
bool rn_metric_is_time(const char *name);

/* One histogram of the page, by enum rn_hist_id. */
struct rn_hist_desc {
  const char *name;
  const char *exposed; /* to Prometheus, in seconds */
  const char *stage;   /* its label; "": none */
  const char *help;
};
extern const struct rn_hist_desc rn_hist_descs[RN_HIST_COUNT];

/* A hash over the names of the histograms, in their order. */
uint64_t rn_hist_schema(void);

/* The i-th value of s, as rn_metric_descs[i] describes it; i < RN_STATS_VALUES. */
uint64_t rn_stats_value(const struct rn_lcore_stats *s, size_t i);

/* Sets the groups that belong to modules to zero. */
void rn_stats_clear_modules(struct rn_lcore_stats *s);

/* Called by the page's one writer. */
void rn_stats_publish(struct rn_stats_page *page, const struct rn_lcore_stats *s, uint64_t now_ns);

/* False if the page's writer is a build that does not have the metric rn_metric_descs[i]. */
bool rn_stats_has(const struct rn_stats_page *page, size_t i);

/* Copies the counters that were last published; a metric that the writer does not have is 0.
 * published_ns may be NULL. RN_OK, or RN_ERR_AGAIN with *out unchanged: the writer was busy at each
 * of 100 tries. The writer then died while writing, or is hostile. */
int rn_stats_read(const struct rn_stats_page *page, struct rn_lcore_stats *out,
                  uint64_t *published_ns);

/* Counts `count` events that took ns each; count may be 0. Called by the page's one writer: a few
 * plain loads and stores. */
static inline void rn_stats_hist_add(struct rn_stats_page *page, enum rn_hist_id which, uint64_t ns,
                                     uint64_t count) {
  rn_tally_add(&page->hists[which], ns, count);
}

/* Copies a histogram; any bytes in the page are safe. */
void rn_stats_hist_read(const struct rn_stats_page *page, enum rn_hist_id which,
                        struct rn_tally_copy *out);
