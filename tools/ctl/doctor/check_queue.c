/* tools/ctl/doctor/check_queue.c: calls that wait for a place, and why they do. */
#include "tools/ctl/doctor/check.h"

#define SLOW_WAIT_MS 10
#define WAIT_SHARE   0.01 /* more than this decides the 99th percentile */

/* The method with the most calls that wait, have waited or were refused; NULL: there is none. */
static yyjson_val *longest_queue(const struct rn_span *s) {
  yyjson_val *methods = rn_span_status(s, "/methods"), *m = NULL, *longest = NULL;
  double most = 0;
  size_t i = 0, count = 0;
  yyjson_arr_foreach(methods, i, count, m) {
    const char *name = rn_json_text(m, "name");
    const double calls = rn_json_number(m, "waiting") +
                         rn_span_row_growth(s, "methods", name, "waited") +
                         rn_span_row_growth(s, "methods", name, "refused");
    longest = calls > most ? m : longest;
    most = calls > most ? calls : most;
  }
  return longest;
}

static size_t ejected_workers(const struct rn_span *s) {
  yyjson_val *workers = rn_span_status(s, "/workers"), *w = NULL;
  size_t i = 0, count = 0, ejected = 0;
  yyjson_arr_foreach(workers, i, count, w) ejected += yyjson_get_bool(yyjson_obj_get(w, "ejected"));
  return ejected;
}

static double calls_at_workers(const struct rn_span *s) {
  yyjson_val *workers = rn_span_status(s, "/workers"), *w = NULL;
  size_t i = 0, count = 0;
  double calls = 0;
  yyjson_arr_foreach(workers, i, count, w) {
    calls += rn_json_number(w, "in_flight") +
             rn_span_row_growth(s, "workers", rn_json_text(w, "name"), "seconds");
  }
  return calls;
}

static void explain_workers(const struct rn_span *s, struct rn_finding *f, const char *name) {
  rn_command(f, "rpcnetctl workers");
  if (ejected_workers(s) > 0) {
    rn_found_more(f, "no worker has a place for %s, and workers are ejected: %zu", name,
                  ejected_workers(s));
    rn_wanted(f, "healthy workers: the command says why each one is ejected");
  } else if (calls_at_workers(s) == 0) {
    rn_found_more(f, "no worker takes calls of %s from this director", name);
    rn_wanted(f, "a running service on the workers: rpcnetctl apps on one of them shows it. If "
                 "it runs, other callers hold all its places, so more workers");
  } else {
    rn_found_more(f, "the workers have no free place for %s", name);
    rn_wanted(f, "more workers, a faster method, or fewer calls. If workers idle, raise the "
                 "concurrency of their service, or max_per_worker of the route");
  }
}

static void explain_apps(const struct rn_span *s, struct rn_finding *f, const char *name) {
  const double places = rn_span_usual(s, "/calls/places");
  const double ended = rn_span_growth(s, "apps.answered") + rn_span_growth(s, "apps.errors");
  rn_command(f, "rpcnetctl apps");
  if (rn_doctor_metric(s->last, "apps.attached") == 0) {
    rn_found_more(f, "no application is attached for %s", name);
    rn_wanted(f, "a running service: the command says why the last one ended");
    return;
  }
  if (places > 0)
    rn_found_more(f, "%s has no free place, and %.0f of the node's %.0f places are in use", name,
                  rn_span_usual(s, "/calls/places_used"), places);
  else
    rn_found_more(f, "the application takes no more calls of %s", name);
  if (ended == 0)
    rn_found_more(f, "; no call has ended, so its jobs are long, or they hang");
  rn_wanted(f, "more workers, a faster method, or fewer calls. If this machine has room, raise "
               "the service's concurrency or its threads");
}

void rn_doctor_queue(const struct rn_span *s, struct rn_finding *f) {
  const double waiting = rn_span_usual(s, "/calls/waiting");
  const double waited = rn_span_status_growth(s, "/calls/waited");
  const double mean_ms =
      waited > 0 ? 1e3 * rn_span_status_growth(s, "/calls/wait_seconds") / waited : 0;
  const double refused = rn_span_status_growth(s, "/calls/refused");
  const double expired = rn_span_growth(s, "queue.expired");
  /* Little's law also gives the time of those that still wait. */
  const bool stands = 1e3 * waiting * s->seconds > SLOW_WAIT_MS * waited;
  const bool delays = mean_ms > SLOW_WAIT_MS && waited > WAIT_SHARE * rn_span_calls(s);
  if (refused + expired == 0 && !stands && !delays) {
    rn_found(f, RN_CHECK_FINE, "%.0f calls waited for a place, %.1f ms on average", waited,
             mean_ms);
    return;
  }
  if (refused + expired > 0)
    rn_found(
        f, RN_CHECK_BROKEN,
        "overload: in %.0f s, %.0f calls were refused and %.0f expired in the queue; %.0f wait",
        s->seconds, refused, expired, waiting);
  else
    rn_found(f, RN_CHECK_SLOW, "%.0f calls wait", waiting);
  if (waited > 0)
    rn_found_more(f, ", and a wait takes %.0f ms on average", mean_ms);
  rn_found_more(f, ": ");
  yyjson_val *method = longest_queue(s);
  const char *name = method != NULL ? rn_json_text(method, "name") : "their method";
  if (rn_json_is(method, "kind", "forwarded"))
    explain_workers(s, f, name);
  else
    explain_apps(s, f, name);
}
