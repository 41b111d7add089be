/* control/monitor/meters.c */
#include "control/monitor/meters.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <rpcnet/context.h>

#include "control/node/node.h"
#include "sys/clock.h"

/* ---- read ---- */

static bool has_table(const struct rn_node *n, enum rn_meter_table table) {
  return table == RN_METERS_OF_METHODS || n->cfg->director.enabled;
}

/* Lcores mostly have a name at the same place, so the search begins at a guess. */
static struct rn_meter_row *find(struct rn_meter_rows *rows, const struct rn_meter_label *label,
                                 uint32_t guess) {
  for (uint32_t i = 0; rows != NULL && i < rows->count; i++) {
    struct rn_meter_row *row = &rows->of[(guess + i) % rows->count];
    if (row->total.label.kind == label->kind &&
        (label->kind == RN_METER_REST || strcmp(row->total.label.name, label->name) == 0))
      return row;
  }
  return NULL;
}

static bool shares_name(const struct rn_meter_rows *rows, const struct rn_meter_label *label) {
  for (const struct rn_meter_row *r = rows->of; r < rows->of + rows->count; r++) {
    if (&r->total.label != label && strcmp(r->total.label.name, label->name) == 0)
      return true;
  }
  return false;
}

static void name_the_rest(struct rn_meter_rows *rows) {
  struct rn_meter_row *rest = find(rows, &(struct rn_meter_label){ .kind = RN_METER_REST }, 0);
  if (rest == NULL)
    return;
  struct rn_meter_label *label = &rest->total.label;
  for (size_t n = strlen(label->name); n + 1 < sizeof(label->name) && shares_name(rows, label); n++)
    memcpy(label->name + n, "+", 2);
}

struct rn_meter_rows *rn_meters_read(const struct rn_node *n, enum rn_meter_table table) {
  /* An lcore with few calls still has meters that the others have given to new names. */
  const uint32_t most = RN_METERS * (n->topo.lcore_count > 1 ? 4 : 1);
  struct rn_meter_rows *rows = malloc(sizeof(*rows) + most * sizeof(rows->of[0]));
  if (rows == NULL)
    return NULL;
  rows->count = 0;
  for (uint32_t l = 0; has_table(n, table) && n->state != RN_NODE_NONE && l < n->topo.lcore_count;
       l++) {
    const struct rn_stats_page *page = rn_topo_stats(&n->view, l);
    const struct rn_meter *meters =
        table == RN_METERS_OF_METHODS ? page->methods.of : page->workers.of;
    struct rn_meter_copy copy;
    for (uint32_t i = 0, seen = 0; i < RN_METERS; i++) {
      const bool used = rn_meter_read(&meters[i], &copy);
      /* Meters are taken in order, and a look at the rest would give them memory. A table has gaps
       * where a name has gone, and those meters have been written. */
      if (!used && meters[i].seq == 0 && (table == RN_METERS_OF_METHODS || i != RN_METER_OTHER))
        break;
      struct rn_meter_row *row = used ? find(rows, &copy.label, seen++) : NULL;
      if (row != NULL)
        rn_meter_merge(&row->total, &copy);
      else if (used && rows->count < most)
        rows->of[rows->count++] = (struct rn_meter_row){ .total = copy };
    }
  }
  name_the_rest(rows);
  return rows;
}

/* ---- rates ---- */

static double rate_of(uint64_t now, uint64_t before, double seconds) {
  return now > before ? (double)(now - before) / seconds : 0;
}

/* before: NULL if the row is new. */
static void compute_rates(struct rn_meter_row *row, const struct rn_meter_row *before,
                          double seconds) {
  const struct rn_meter_copy *now = &row->total;
  const bool goes_on = before != NULL && now->calls >= before->total.calls &&
                       now->errors >= before->total.errors &&
                       now->failures >= before->total.failures;
  struct rn_tally_copy recent = now->latency;
  if (goes_on)
    rn_tally_since(&recent, &before->total.latency);
  row->per_s = (double)(now->calls - (goes_on ? before->total.calls : 0)) / seconds;
  row->errors_per_s = (double)(now->errors - (goes_on ? before->total.errors : 0)) / seconds;
  row->failures_per_s = (double)(now->failures - (goes_on ? before->total.failures : 0)) / seconds;
  row->refused_per_s = rate_of(now->refused, goes_on ? before->total.refused : 0, seconds);
  row->waited_per_s = rate_of(now->waited, goes_on ? before->total.waited : 0, seconds);
  row->wait_s_per_s = rate_of(now->waited_ns, goes_on ? before->total.waited_ns : 0, seconds) / 1e9;
  row->p50_ns = rn_tally_quantile(&recent, 0.5);
  row->p99_ns = rn_tally_quantile(&recent, 0.99);
}

static void rn_meters_sample(struct rn_node *n, uint64_t now_ns) {
  struct rn_meter_samples *s = &n->meters;
  const bool same_plane = s->generation == n->generation;
  for (enum rn_meter_table t = 0; t < RN_METER_TABLES; t++) {
    struct rn_meter_rows *rows = rn_meters_read(n, t), *before = s->tables[t];
    for (uint32_t i = 0; rows != NULL && before != NULL && now_ns > s->at_ns && i < rows->count;
         i++) {
      struct rn_meter_row *row = &rows->of[i];
      const struct rn_meter_row *earlier = same_plane ? find(before, &row->total.label, i) : NULL;
      /* A worker that comes back brings its old counts along. They are not of this second. */
      if (earlier != NULL || !same_plane || t == RN_METERS_OF_METHODS)
        compute_rates(row, earlier, (double)(now_ns - s->at_ns) / (double)RN_NS_PER_S);
      if (row->errors_per_s > 0)
        rn_debug("%s %s: %.0f errors a second in %.0f calls",
                 t == RN_METERS_OF_METHODS ? "method" : "worker", row->total.label.name,
                 row->errors_per_s, row->per_s);
    }
    free(before);
    s->tables[t] = rows;
  }
  s->at_ns = now_ns;
  s->wall_ns = rn_sys_wall_ns();
  s->generation = n->generation;
}

static void rn_meters_fini(struct rn_node *n) {
  for (enum rn_meter_table t = 0; t < RN_METER_TABLES; t++)
    free(n->meters.tables[t]);
}

/* ---- JSON ---- */

/* Adds how the errors divide into failures and declined calls, and into codes. */
static void add_errors(yyjson_mut_doc *doc, yyjson_mut_val *o, const struct rn_meter_row *row) {
  const double declined_per_s = row->errors_per_s - row->failures_per_s;
  yyjson_mut_obj_add_uint(doc, o, "failures", row->total.failures);
  yyjson_mut_obj_add_real(doc, o, "failures_per_s", row->failures_per_s);
  yyjson_mut_obj_add_real(doc, o, "declined_per_s", declined_per_s > 0 ? declined_per_s : 0);
  yyjson_mut_val *codes = yyjson_mut_obj_add_obj(doc, o, "codes");
  for (uint32_t code = 0; code < RN_CODES; code++) {
    if (row->total.codes[code] > 0)
      yyjson_mut_obj_add_uint(doc, codes, rpcnet_code_name((int)code), row->total.codes[code]);
  }
}

static void add_waits(yyjson_mut_doc *doc, yyjson_mut_val *o, const struct rn_meter_row *row) {
  yyjson_mut_obj_add_uint(doc, o, "waiting", row->total.waiting);
  yyjson_mut_obj_add_uint(doc, o, "waited", row->total.waited);
  yyjson_mut_obj_add_real(doc, o, "wait_seconds", (double)row->total.waited_ns / 1e9);
  yyjson_mut_obj_add_real(doc, o, "wait_us",
                          row->waited_per_s > 0 ? 1e6 * row->wait_s_per_s / row->waited_per_s : 0);
  yyjson_mut_obj_add_uint(doc, o, "refused", row->total.refused);
  yyjson_mut_obj_add_real(doc, o, "refused_per_s", row->refused_per_s);
}

static void add_places(const struct rn_node *n, yyjson_mut_doc *doc, yyjson_mut_val *o) {
  uint64_t places = 0, used = 0;
  for (uint32_t l = 0; n->state != RN_NODE_NONE && l < n->topo.lcore_count; l++) {
    places += n->lcores[l].stats.apps.places;
    used += n->lcores[l].stats.apps.places_used;
  }
  yyjson_mut_obj_add_uint(doc, o, "places", places);
  yyjson_mut_obj_add_uint(doc, o, "places_used", used);
}

static void add_counts(yyjson_mut_doc *doc, yyjson_mut_val *o, const struct rn_meter_row *row) {
  yyjson_mut_obj_add_uint(doc, o, "calls", row->total.calls);
  yyjson_mut_obj_add_uint(doc, o, "errors", row->total.errors);
  yyjson_mut_obj_add_real(doc, o, "seconds", (double)row->total.latency.sum_ns / 1e9);
  yyjson_mut_obj_add_uint(doc, o, "in_flight", row->total.in_flight);
  yyjson_mut_obj_add_real(doc, o, "per_s", row->per_s);
  yyjson_mut_obj_add_real(doc, o, "errors_per_s", row->errors_per_s);
  yyjson_mut_obj_add_real(doc, o, "p50_us", (double)row->p50_ns / 1e3);
  yyjson_mut_obj_add_real(doc, o, "p99_us", (double)row->p99_ns / 1e3);
  add_errors(doc, o, row);
}

/* Adds why the worker gets no calls, or none of some methods. */
static void add_why(yyjson_mut_doc *doc, yyjson_mut_val *o, const struct rn_meter_label *label) {
  const uint32_t count = label->methods_failed > 0 ? label->methods_failed : label->methods_lacked;
  char more[40] = "", why[200];
  if (count > 1)
    snprintf(more, sizeof(more), " and %" PRIu32 " more", count - 1);
  if (label->methods_failed > 0)
    snprintf(why, sizeof(why), "answers %s%s with far more errors than the other workers",
             label->method, more);
  else if (label->ejected != 0)
    snprintf(why, sizeof(why), "was not reached, lost calls, or answered too late");
  else
    snprintf(why, sizeof(why), "lacks the method %s%s", label->method, more);
  if (count > 0 || label->ejected != 0)
    yyjson_mut_obj_add_strcpy(doc, o, "why", why);
  yyjson_mut_obj_add_uint(doc, o, "methods_failed", label->methods_failed);
  yyjson_mut_obj_add_uint(doc, o, "methods_lacked", label->methods_lacked);
}

static void add_worker_counts(yyjson_mut_doc *doc, yyjson_mut_val *o,
                              const struct rn_meter_row *row) {
  yyjson_mut_obj_add_bool(doc, o, "ejected", row->total.label.ejected != 0);
  yyjson_mut_obj_add_uint(doc, o, "ejections", row->total.label.ejections);
  yyjson_mut_obj_add_uint(doc, o, "connections", row->total.label.connections);
  add_why(doc, o, &row->total.label);
  add_counts(doc, o, row);
}

static void add_row(yyjson_mut_doc *doc, yyjson_mut_val *o, const struct rn_meter_row *row,
                    enum rn_meter_table table) {
  const struct rn_meter_label *label = &row->total.label;
  const bool has_addr = label->addr.family == 4 || label->addr.family == 6;
  char addr[RN_ADDR_TEXT_BYTES];
  yyjson_mut_obj_add_strcpy(doc, o, "name", label->name);
  if (table == RN_METERS_OF_METHODS) {
    yyjson_mut_obj_add_str(doc, o, "kind", rn_meter_kind_name(label->kind));
    add_counts(doc, o, row);
    add_waits(doc, o, row);
  } else {
    yyjson_mut_obj_add_strcpy(doc, o, "addr", has_addr ? rn_addr_text(&label->addr, addr) : "");
    add_worker_counts(doc, o, row);
  }
}

void rn_meters_worker_json(const struct rn_node *n, const char *id, size_t len, yyjson_mut_doc *doc,
                           yyjson_mut_val *o) {
  const struct rn_meter_label label = rn_meter_label(RN_METER_WORKER, id, len);
  const struct rn_meter_row *row = find(n->meters.tables[RN_METERS_OF_WORKERS], &label, 0);
  if (row != NULL)
    add_worker_counts(doc, o, row);
}

/* The quantiles are those of unary calls: the length of a stream is no latency. */
static void add_sums(const struct rn_node *n, yyjson_mut_doc *doc, yyjson_mut_val *o) {
  const struct rn_meter_rows *rows = n->meters.tables[RN_METERS_OF_METHODS];
  struct rn_meter_row sum = { 0 };
  for (uint32_t i = 0; rows != NULL && i < rows->count; i++) {
    sum.per_s += rows->of[i].per_s;
    sum.errors_per_s += rows->of[i].errors_per_s;
    sum.failures_per_s += rows->of[i].failures_per_s;
    sum.refused_per_s += rows->of[i].refused_per_s;
    sum.waited_per_s += rows->of[i].waited_per_s;
    sum.wait_s_per_s += rows->of[i].wait_s_per_s;
    rn_meter_merge(&sum.total, &rows->of[i].total);
  }
  yyjson_mut_obj_add_real(doc, o, "per_s", sum.per_s);
  yyjson_mut_obj_add_real(doc, o, "errors_per_s", sum.errors_per_s);
  yyjson_mut_obj_add_real(doc, o, "p50_us", n->rates.latency_p50_us);
  yyjson_mut_obj_add_real(doc, o, "p99_us", n->rates.latency_p99_us);
  yyjson_mut_obj_add_real(doc, o, "p999_us", n->rates.latency_p999_us);
  yyjson_mut_obj_add_uint(doc, o, "in_flight", sum.total.in_flight);
  add_errors(doc, o, &sum);
  add_waits(doc, o, &sum);
  add_places(n, doc, o);
}

void rn_meters_json(const struct rn_node *n, yyjson_mut_doc *doc, yyjson_mut_val *result) {
  yyjson_mut_obj_add_uint(doc, result, "sampled_unix_ms", n->meters.wall_ns / RN_NS_PER_MS);
  add_sums(n, doc, yyjson_mut_obj_add_obj(doc, result, "calls"));
  for (enum rn_meter_table t = 0; t < RN_METER_TABLES; t++) {
    const struct rn_meter_rows *rows = n->meters.tables[t];
    if (!has_table(n, t))
      continue;
    yyjson_mut_val *list =
        yyjson_mut_obj_add_arr(doc, result, t == RN_METERS_OF_METHODS ? "methods" : "workers");
    for (uint32_t i = 0; rows != NULL && i < rows->count; i++)
      add_row(doc, yyjson_mut_arr_add_obj(doc, list), &rows->of[i], t);
  }
}

const struct rn_feature rn_feature_meters = { .fini = rn_meters_fini, .tick = rn_meters_sample };
