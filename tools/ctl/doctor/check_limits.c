/* tools/ctl/doctor/check_limits.c: counters that grow when a limit is reached. */
#include "tools/ctl/doctor/check.h"

#include <string.h>

#define COUNTERS_MAX 4

/* Broken: calls or clients are refused. Slow: they wait. Note: the limit holds off a flood. The
 * first row whose counters grow is named, so the worst come first. */
static const struct limit {
  const char *key; /* of a fixed limit: words, with blanks */
  enum rn_verdict verdict;
  const char *counters[COUNTERS_MAX];
} all_limits[] = {
  /* clang-format off */
  { "limits.connections", RN_CHECK_BROKEN, { "quic.drop_conn_limit", "quic.ended_in_use" } },
  { "limits.streams", RN_CHECK_BROKEN, { "quic.stream_limit", "quic.ended_streams" } },
  { "limits.calls", RN_CHECK_BROKEN,
    { "rpc.call_limit", "rpc.ended_calls", "forward.call_limit", "forward.ended_calls" } },
  { "limits.connection_heap", RN_CHECK_BROKEN,
    { "quic.heap_limit", "quic.ended_heap", "quic.drop_packed" } },
  { "limits.request_buffer", RN_CHECK_BROKEN,
    { "rpc.body_limit", "rpc.displaced", "rpc.ended_bodies", "apps.no_memory" } },
  { "limits.signing_queue", RN_CHECK_BROKEN, { "quic.sign_limit" } },
  { "director.routes[].max_in_flight", RN_CHECK_BROKEN,
    { "forward.errors_route", "forward.ended_route", "call_all.errors_route" } },
  { "apps.waiting", RN_CHECK_BROKEN, { "apps.refused", "apps.ended" } },
  { "director.waiting", RN_CHECK_BROKEN, { "queue.full" } }, /* unless the row above has them */
  { "plugins.memory", RN_CHECK_BROKEN, { "plugins.no_memory", "plugins.ended" } },
  { "cluster.members", RN_CHECK_BROKEN, { "control.gossip_refused" } },
  { "the memory for forwarded bytes", RN_CHECK_BROKEN,
    { "forward.buffer_limit", "forward.ended_buffers" } },
  { "the number of calls to every worker", RN_CHECK_BROKEN,
    { "call_all.call_limit", "call_all.ask_limit", "call_all.ended" } },
  { "the number of connections to workers", RN_CHECK_BROKEN,
    { "pool.conn_limit", "pool.peer_limit", "pool.waiter_limit" } },
  { "the number of threads of applications", RN_CHECK_BROKEN, { "control.apps_limit" } },
  { "limits.connections", RN_CHECK_SLOW,
    { "quic.ended_idle", "quic.key_limit", "quic.initial_limit" } },
  { "limits.half_open", RN_CHECK_SLOW, { "quic.drop_half_open", "quic.ended_half_open" } },
  { "limits.send_segments", RN_CHECK_SLOW, { "quic.seg_exhausted", "quic.ended_segs" } },
  { "the queue of handshakes and bulk", RN_CHECK_SLOW, { "quic.drop_heavy" } },
  { "the queue of new clients", RN_CHECK_SLOW, { "quic.drop_admit_queue" } },
  { "limits.bulk_segments", RN_CHECK_NOTE, { "quic.bulk_limit" } },
  { "limits.handshakes_per_prefix", RN_CHECK_NOTE,
    { "quic.drop_prefix_rate", "net.drop_prefix_rate" } },
  { "limits.stateless_answers", RN_CHECK_NOTE, { "quic.drop_answer_rate" } },
  { "http.connections", RN_CHECK_NOTE, { "control.http_limit", "control.http_ended" } },
  /* clang-format on */
};

/* Whether a higher limit would only let more calls wait. */
static bool admits_calls(const struct limit *l) {
  return strstr(l->key, ".waiting") != NULL || strstr(l->key, ".max_in_flight") != NULL ||
         strcmp(l->key, "limits.calls") == 0;
}

static void name_limit(const struct rn_span *s, struct rn_finding *f, const struct limit *l,
                       const char *counter) {
  const char *value = rn_span_config(s, l->key);
  rn_found(f, l->verdict, "a limit is reached, %s%s%s: %s grew by %.0f in %.0f s", l->key,
           value[0] != '\0' ? " = " : "", value, counter, rn_span_growth(s, counter), s->seconds);
  if (admits_calls(l) && rn_span_is_overloaded(s)) {
    rn_wanted(f, "more workers, or fewer calls: a higher limit helps only with a short burst");
    rn_command(f, "rpcnetctl doctor queue");
  } else if (strchr(l->key, ' ') == NULL) {
    rn_span_advise_twice(s, f, l->key);
  } else {
    rn_wanted(
        f,
        "more lcores or nodes, unless a single client uses it up: this limit is not configurable");
    rn_command(f, "rpcnetctl connections");
  }
}

void rn_doctor_limits(const struct rn_span *s, struct rn_finding *f) {
  for (size_t i = 0; i < sizeof(all_limits) / sizeof(all_limits[0]); i++) {
    const struct limit *l = &all_limits[i];
    for (size_t k = 0; k < COUNTERS_MAX && l->counters[k] != NULL; k++) {
      if (rn_span_growth(s, l->counters[k]) > 0) {
        name_limit(s, f, l, l->counters[k]);
        return;
      }
    }
  }
  rn_found(f, RN_CHECK_FINE, "no limit was reached");
}
