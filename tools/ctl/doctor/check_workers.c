/* tools/ctl/doctor/check_workers.c: a worker that is ejected, lacks a method, or is slower than the
 * others. Only workers of the same routes are compared: another route may have slower methods. */
#include "tools/ctl/doctor/check.h"

#include <string.h>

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
  rn_wanted(f, "a diagnosis of the worker at %s: run the command there", rn_json_text(row, "addr"));
  rn_command(f, "rpcnetctl doctor");
}

static bool is_ejected(yyjson_val *row) { return yyjson_get_bool(yyjson_obj_get(row, "ejected")); }

/* Finds a worker that gets no calls, or none of a method. False: there is none. */
static bool found_left_out(const struct rn_span *s, struct rn_finding *f) {
  yyjson_val *rows = rn_span_status(s, "/workers"), *row, *worst = NULL;
  size_t i, row_count, count = 0;
  char more[64] = "";
  yyjson_arr_foreach(rows, i, row_count, row) {
    if (!is_ejected(row) && rn_json_number(row, "methods_lacked") == 0)
      continue;
    count++;
    if (worst == NULL || (is_ejected(row) && !is_ejected(worst)))
      worst = row;
  }
  if (worst == NULL)
    return false;
  const char *name = rn_json_text(worst, "name"), *why = rn_json_text(worst, "why");
  if (count > 1)
    snprintf(more, sizeof(more), "; other workers that are left out: %zu", count - 1);
  if (is_ejected(worst)) {
    rn_found(
        f, RN_CHECK_SLOW, "the worker %s is ejected: %.0f of its %.0f calls have failed%s%s%s",
        name,
        rn_json_number(worst, yyjson_obj_get(worst, "failures") != NULL ? "failures" : "errors"),
        rn_json_number(worst, "calls"), why[0] != '\0' ? "; it " : "", why, more);
    advise_worker(s, f, name);
  } else {
    rn_found(f, RN_CHECK_SLOW, "the worker %s %s%s", name, why, more);
    rn_wanted(f, "the service on the worker at %s, or a route whose tags leave that worker out",
              rn_json_text(worst, "addr"));
    rn_command(f, "rpcnetctl apps");
  }
  return true;
}

/* A node loses its apps.tags when its service ends, and then is in no route. Directors are in none
 * either, so only a node without any role counts. */
static bool found_without_role(const struct rn_span *s, struct rn_finding *f) {
  yyjson_val *routes = yyjson_obj_get(rn_doctor_result(s->last, RN_DOCTOR_ROUTES), "routes"), *m;
  yyjson_val *members = rn_span_status(s, "/cluster/members");
  size_t i, count;
  yyjson_arr_foreach(members, i, count, m) {
    const char *id = rn_json_text(m, "id");
    if (yyjson_arr_size(routes) == 0 || strcmp(rn_json_text(m, "state"), "alive") != 0 ||
        yyjson_equals_str(rn_span_status(s, "/cluster/self"), id) ||
        yyjson_obj_get(yyjson_obj_get(m, "tags"), "role") != NULL || routes_of(s, id) != 0)
      continue;
    rn_found(f, RN_CHECK_NOTE, "the member %s is in no route, and has no role tag", id);
    rn_wanted(f, "its service running at %s, if it is a worker with apps.tags",
              rn_json_text(m, "addr"));
    rn_command(f, "rpcnetctl apps");
    return true;
  }
  return false;
}

void rn_doctor_workers(const struct rn_span *s, struct rn_finding *f) {
  struct compared all[WORKERS_MAX];
  const struct compared *worst = NULL;
  yyjson_val *rows = rn_span_status(s, "/workers"), *row;
  size_t i, row_count, count = 0;
  if (found_left_out(s, f))
    return;
  yyjson_arr_foreach(rows, i, row_count, row) {
    const char *name = rn_json_text(row, "name");
    const struct compared w = { name, routes_of(s, name), usual_mean_ms(s, name) };
    if (w.routes != 0 && w.mean_ms > 0 && count < WORKERS_MAX)
      all[count++] = w;
  }
  for (const struct compared *w = all; w < all + count; w++) {
    const double others = others_ms(all, count, w);
    if (others > 0 && w->mean_ms > TIMES * others && w->mean_ms > others + LEAST_MS &&
        (worst == NULL || w->mean_ms > worst->mean_ms))
      worst = w;
  }
  if (worst == NULL && found_without_role(s, f))
    return;
  if (worst == NULL) {
    rn_found(f, RN_CHECK_FINE, "%zu workers had calls, and none is much slower than the others",
             count);
    return;
  }
  rn_found(f, RN_CHECK_SLOW, "the worker %s takes %.1f ms for a call, the others %.2f ms",
           worst->name, worst->mean_ms, others_ms(all, count, worst));
  advise_worker(s, f, worst->name);
}
