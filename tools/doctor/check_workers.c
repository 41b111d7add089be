/* tools/doctor/check_workers.c: one worker that is slower than the others. Only workers of
 * the same routes are compared: another route may have slower methods. */
#include "tools/doctor/check.h"

#define WORKERS_MAX 256u
#define TIMES       2 /* as slow as the others */
#define LEAST_MS    2 /* and slower by this much */

struct compared {
  const char *name;
  uint64_t routes; /* a hash of the routes that it serves */
  double mean_ms;
};

static bool has_tags(yyjson_val *tags, yyjson_val *wanted) {
  yyjson_obj_iter iter = yyjson_obj_iter_with(wanted);
  for (yyjson_val *key; (key = yyjson_obj_iter_next(&iter)) != NULL;) {
    if (!yyjson_equals(yyjson_obj_get(tags, yyjson_get_str(key)), yyjson_obj_iter_get_val(key)))
      return false;
  }
  return true;
}

/* 0: none, or not known. */
static uint64_t routes_of(const struct rn_span *s, const char *name) {
  yyjson_val *routes = yyjson_obj_get(rn_doctor_result(s->last, RN_DOCTOR_ROUTES), "routes"), *r;
  yyjson_val *member = rn_json_find(rn_span_status(s, "/cluster/members"), "id", name);
  uint64_t hash = 0;
  size_t i, count;
  yyjson_arr_foreach(routes, i, count, r) {
    if (member != NULL && has_tags(yyjson_obj_get(member, "tags"), yyjson_obj_get(r, "tags")))
      hash = hash * 1000003 + i + 1;
  }
  return hash;
}

/* The median over the steps from sample to sample, so that one pause of a worker does not count. */
static double usual_mean_ms(const struct rn_span *s, const char *name) {
  double means[RN_DOCTOR_SAMPLES_MAX];
  size_t count = 0;
  for (const struct rn_doctor_sample *at = s->first; at < s->last; at++) {
    means[count] =
        rn_span_row_mean_ms(&(struct rn_span){ .first = at, .last = at + 1 }, "workers", name);
    count += means[count] > 0;
  }
  return rn_doctor_median(means, count);
}

/* 0: there is no other worker of the same routes. */
static double others_ms(const struct compared *all, size_t count, const struct compared *w) {
  double means[WORKERS_MAX];
  size_t others = 0;
  for (const struct compared *o = all; o < all + count; o++) {
    if (o != w && o->routes == w->routes)
      means[others++] = o->mean_ms;
  }
  return rn_doctor_median(means, others);
}

static void advise_worker(const struct rn_span *s, struct rn_finding *f, const char *name) {
  yyjson_val *row = rn_json_find(rn_span_status(s, "/workers"), "name", name);
  rn_wanted(f, "the cause on the worker at %s: run the command there", rn_json_text(row, "addr"));
  rn_command(f, "rpcnetctl doctor");
}

void rn_doctor_workers(const struct rn_span *s, struct rn_finding *f) {
  struct compared all[WORKERS_MAX];
  const struct compared *worst = NULL;
  yyjson_val *rows = rn_span_status(s, "/workers"), *row;
  size_t i, row_count, count = 0;
  yyjson_arr_foreach(rows, i, row_count, row) {
    const char *name = rn_json_text(row, "name");
    const struct compared w = { name, routes_of(s, name), usual_mean_ms(s, name) };
    if (yyjson_get_bool(yyjson_obj_get(row, "ejected"))) {
      rn_found(f, RN_CHECK_SLOW, "the worker %s is ejected: %.0f of its %.0f calls have failed",
               name, rn_json_number(row, "errors"), rn_json_number(row, "calls"));
      advise_worker(s, f, name);
      return;
    }
    if (w.routes != 0 && w.mean_ms > 0 && count < WORKERS_MAX)
      all[count++] = w;
  }
  for (const struct compared *w = all; w < all + count; w++) {
    const double others = others_ms(all, count, w);
    if (others > 0 && w->mean_ms > TIMES * others && w->mean_ms > others + LEAST_MS &&
        (worst == NULL || w->mean_ms > worst->mean_ms))
      worst = w;
  }
  if (worst == NULL) {
    rn_found(f, RN_CHECK_FINE, "%zu workers had calls, and none is much slower than the others",
             count);
    return;
  }
  rn_found(f, RN_CHECK_SLOW, "the worker %s takes %.1f ms for a call, the others %.2f ms",
           worst->name, worst->mean_ms, others_ms(all, count, worst));
  advise_worker(s, f, worst->name);
}
