/* tools/bench/verdict.c: judges a trial, and names the side that was the limit. */
#include "line_rate.h"

#include <inttypes.h>
#include <math.h>

/* Congestion control turns most overload into waiting calls, and not into loss. So a trial also
 * fails if its backlog grows by more than this share of its calls, or if as many were never
 * sent. */
#define BEHIND_SHARE  0.005
#define BEHIND_CALLS  2 /* for rounding */
#define LINK_FULL_PCT 95

const char *const line_fault_names[] = { [LINE_NO_FAULT] = "none",
                                         [LINE_FAILED_CALLS] = "calls failed",
                                         [LINE_UNCOUNTED] = "no counters from the node",
                                         [LINE_BEHIND] = "responses fell behind",
                                         [LINE_SLOW] = "p99 too high" };

enum line_fault line_fault_of(const struct bench_options *o, const struct bench_result *r,
                              double per_s) {
  const double due = per_s * r->seconds, allowed = BEHIND_SHARE * due + BEHIND_CALLS * o->cores;
  if (r->errors > 0)
    return LINE_FAILED_CALLS;
  if (!r->traffic.counted)
    return LINE_UNCOUNTED;
  if ((double)r->backlog_growth > allowed || due - (double)r->calls > allowed)
    return LINE_BEHIND;
  return o->p99_ns != 0 && rn_hist_quantile(&r->latency, 0.99) > o->p99_ns ? LINE_SLOW
                                                                           : LINE_NO_FAULT;
}

#define BLAME(who, ...)                                                                            \
  (limit.side = (who), snprintf(limit.evidence, sizeof(limit.evidence), __VA_ARGS__))

/* Drops go before busy time: a loop that polls is busy long before it is full, with smaller
 * bursts. */
struct line_limit line_limit_of(const struct bench_options *o, const struct line_trial *lower,
                                const struct line_trial *upper) {
  const struct bench_traffic *t = &upper->traffic;
  const uint64_t tx_lost = t->way[BENCH_TX].lost, rx_lost = t->way[BENCH_RX].lost,
                 lost = tx_lost + rx_lost;
  const double link_pct = fmax(traffic_peak(o, t, upper->seconds).link_pct,
                               traffic_peak(o, &lower->traffic, lower->seconds).link_pct);
  const double node_pct = traffic_busiest_lcore_pct(t), client_pct = upper->client_busy_pct;
  const bool ports_drop = lost > 0 && 2 * (t->node_dropped + t->client_dropped) >= lost;
  /* Nothing counts the drops of the client's sockets, or of a node that does not show its load. */
  const bool ends_are_clear = t->lcore_count > 0 && (o->port != NULL || rx_lost == 0);
  struct line_limit limit;
  if (upper->offered_per_s == 0)
    BLAME("unknown", "no load has failed");
  else if (link_pct >= LINK_FULL_PCT && !traffic_exceeds_link(o, &lower->traffic, lower->seconds))
    BLAME("link", "it was %.1f %% full", link_pct);
  else if (upper->refused > 0)
    BLAME("node", "it answered %" PRIu64 " calls with an error", upper->refused);
  else if (ports_drop && t->node_dropped >= t->client_dropped)
    BLAME("node", "its port dropped %" PRIu64 " frames", t->node_dropped);
  else if (ports_drop)
    BLAME("client", "its port dropped %" PRIu64 " frames", t->client_dropped);
  else if (upper->fault == LINE_NO_FAULT)
    BLAME(ends_are_clear ? "network" : "unknown",
          "lost packets: %" PRIu64 " to the node, %" PRIu64 " from it", tx_lost, rx_lost);
  else {
    const bool node_full = node_pct >= BENCH_FULL_PCT, client_full = client_pct >= BENCH_FULL_PCT;
    const char *side = lost > 0 && ends_are_clear ? "network" : "unknown";
    if (node_full || client_full)
      side = client_full && (!node_full || upper->client_delays) ? "client" : "node";
    BLAME(side,
          "%s; busiest lcore %.0f %%, busiest client thread %.0f %%%s, %" PRIu64 " packets lost",
          line_fault_names[upper->fault], node_pct, client_pct,
          upper->client_waits ? " (mostly waiting for a core)" : "", lost);
  }
  return limit;
}
