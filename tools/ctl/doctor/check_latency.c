/* tools/ctl/doctor/check_latency.c: the symptom "the 99th percentile is above 10 ms". */
#include "tools/ctl/doctor/check.h"

#define SLOW_MS       10
#define CALLS_LEAST   20
#define LOSS_SHARE    0.02
#define PACKETS_LEAST 1000

static double p99_ms_of(const struct rn_span *s, yyjson_val *method) {
  return rn_span_row_usual(s, "methods", rn_json_text(method, "name"), "p99_us") / 1e3;
}

/* Of the slow methods, the one whose calls took the most time. A stream may take any time. */
static yyjson_val *slowest_method(const struct rn_span *s) {
  yyjson_val *methods = rn_span_status(s, "/methods"), *m, *slowest = NULL;
  double most_s = 0;
  size_t i, count;
  yyjson_arr_foreach(methods, i, count, m) {
    const double seconds = rn_span_row_growth(s, "methods", rn_json_text(m, "name"), "seconds");
    if (!rn_json_is(m, "kind", "stream") && seconds > most_s && p99_ms_of(s, m) > SLOW_MS) {
      slowest = m;
      most_s = seconds;
    }
  }
  return slowest;
}

/* The part of the method's traced time that was in this stage; -1 without a trace. */
static double stage_share(const struct rn_span *s, const char *method, const char *stage) {
  yyjson_val *calls = yyjson_obj_get(rn_doctor_result(s->last, RN_DOCTOR_TRACES), "calls"), *c;
  double stage_ns = 0, total_ns = 0;
  size_t i, count;
  yyjson_arr_foreach(calls, i, count, c) {
    if (rn_json_is(c, "method", method)) {
      stage_ns += rn_json_number(yyjson_obj_get(c, "stage_ns"), stage);
      total_ns += rn_json_number(c, "total_ns");
    }
  }
  return total_ns > 0 ? stage_ns / total_ns : -1;
}

/* Whether waits in the queue are a large part of the slowest calls, even if most calls do not wait.
 * The longest waits are taken to be three times their mean. */
static bool explain_waits(const struct rn_span *s, struct rn_finding *f, const char *name,
                          double unexplained_ms) {
  const double waited = rn_span_row_growth(s, "methods", name, "waited");
  const double calls = rn_span_row_growth(s, "methods", name, "calls");
  const double wait_ms = 1e3 * rn_span_row_growth(s, "methods", name, "wait_seconds");
  if (waited <= calls / 100 || 3 * wait_ms < waited * unexplained_ms / 2)
    return false;
  rn_found_more(f, ", and %.0f of its %.0f calls waited in the queue, for %.1f ms on average",
                waited, calls, wait_ms / waited);
  rn_wanted(f, "more workers or a higher concurrency for %s, or smaller bursts of calls", name);
  rn_command(f, "rpcnetctl doctor queue");
  return true;
}

static void explain_own(const struct rn_span *s, struct rn_finding *f, const char *name,
                        double p99_ms) {
  const double handler = stage_share(s, name, "handler");
  if (handler >= 0.5) {
    rn_found_more(f, ", and %.0f %% of that in its handler", 100 * handler);
    rn_wanted(f, "a faster handler for %s, or more threads that serve it", name);
    rn_command(f, "rpcnetctl trace");
  } else if (rn_span_found(s, RN_DOCTOR_pinning)) {
    rn_span_blame(s, f, RN_DOCTOR_pinning);
  } else if (rn_span_peak(s, "busy_share").value > RN_DOCTOR_FULL) {
    rn_found_more(f, ", and an lcore is saturated");
    rn_wanted(f, "more lcores (lcores.count), or more nodes");
    rn_command(f, "rpcnetctl doctor throughput");
  } else if (!explain_waits(s, f, name, p99_ms)) {
    rn_found_more(f, "%s", handler < 0 ? "" : ", mostly outside its handler");
    rn_command(f, handler < 0 ? "rpcnetctl trace" : "rpcnetctl turns");
  }
}

static double slowest_worker_ms(const struct rn_span *s) {
  yyjson_val *workers = rn_span_status(s, "/workers"), *w;
  double most_us = 0;
  size_t i, count;
  yyjson_arr_foreach(workers, i, count, w) {
    const double us = rn_span_row_usual(s, "workers", rn_json_text(w, "name"), "p99_us");
    most_us = us > most_us ? us : most_us;
  }
  return most_us / 1e3;
}

static void explain_forwarded(const struct rn_span *s, struct rn_finding *f, const char *name,
                              double p99_ms) {
  static const enum rn_doctor_check causes[] = { RN_DOCTOR_pool, RN_DOCTOR_pinning,
                                                 RN_DOCTOR_workers, RN_DOCTOR_frames };
  for (size_t i = 0; i < sizeof(causes) / sizeof(causes[0]); i++) {
    if (rn_span_found(s, causes[i])) {
      rn_span_blame(s, f, causes[i]);
      return;
    }
  }
  const double worker_ms = slowest_worker_ms(s);
  if (2 * worker_ms >= p99_ms) {
    rn_found_more(f, ", and all its workers are that slow");
    rn_wanted(f, "a faster method, or more workers: run the command on a worker");
    rn_command(f, "rpcnetctl doctor");
  } else if (!explain_waits(s, f, name, p99_ms - worker_ms)) {
    rn_found_more(f, ", but p99 of the workers is %.1f ms: clients send or read slowly", worker_ms);
    rn_command(f, "rpcnetctl connections");
  }
}

/* The node is fast. What clients wait longer is on the path. */
static void explain_path(const struct rn_span *s, struct rn_finding *f) {
  yyjson_val *list =
      yyjson_obj_get(rn_doctor_result(s->last, RN_DOCTOR_CONNECTIONS), "connections");
  yyjson_val *c, *busiest = NULL;
  size_t i, count;
  yyjson_arr_foreach(list, i, count, c) {
    if (rn_json_is(c, "role", "server") &&
        rn_json_number(c, "tx_packets") > rn_json_number(busiest, "tx_packets"))
      busiest = c;
  }
  const double sent = rn_json_number(busiest, "tx_packets");
  if (sent < PACKETS_LEAST)
    return;
  const double loss = rn_json_number(busiest, "lost_packets") / sent;
  rn_found_more(f,
                "; the path to the busiest client adds %.2f ms, and loses %.1f %% of the packets",
                rn_json_number(busiest, "rtt_ms"), 100 * loss);
  if (loss > LOSS_SHARE) {
    f->verdict = RN_CHECK_NOTE;
    rn_command(f, "rpcnetctl qlog %s", rn_json_text(busiest, "connection"));
  }
}

void rn_doctor_latency(const struct rn_span *s, struct rn_finding *f) {
  const double p99_ms = rn_span_usual(s, "/calls/p99_us") / 1e3;
  yyjson_val *method = p99_ms > SLOW_MS ? slowest_method(s) : NULL;
  if (rn_span_calls(s) < CALLS_LEAST) {
    rn_found(f, RN_CHECK_UNKNOWN, "only %.0f calls came in %.0f s", rn_span_calls(s), s->seconds);
    return;
  }
  if (method == NULL) {
    rn_found(f, RN_CHECK_FINE, "p99 is %.2f ms in the node", p99_ms);
    explain_path(s, f);
    return;
  }
  const char *name = rn_json_text(method, "name");
  rn_found(f, RN_CHECK_SLOW, "p99 is %.1f ms: the method %s takes %.1f ms on average", p99_ms, name,
           rn_span_row_mean_ms(s, "methods", name));
  if (rn_span_found(s, RN_DOCTOR_queue) &&
      2 * rn_span_row_growth(s, "methods", name, "wait_seconds") >
          rn_span_row_growth(s, "methods", name, "seconds"))
    rn_span_blame(s, f, RN_DOCTOR_queue);
  else if (rn_json_is(method, "kind", "forwarded"))
    explain_forwarded(s, f, name, p99_ms_of(s, method));
  else
    explain_own(s, f, name, p99_ms_of(s, method));
}
