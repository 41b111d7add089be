/* control/monitor/metrics.c */
#include "control/monitor/metrics.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <rpcnet/context.h>

#include "control/monitor/cards.h"
#include "control/monitor/health.h"
#include "control/members/membership.h"
#include "sys/clock.h"
#include "topo/old_metrics.h"

/* ---- text that grows ---- */

struct text {
  char *at; /* NULL: out of memory */
  size_t len, room;
};

static void grow(struct text *t) {
  char *more = realloc(t->at, t->room * 2);
  if (more == NULL) {
    free(t->at);
    t->len = t->room = 0;
  }
  t->room *= 2;
  t->at = more;
}

__attribute__((format(printf, 2, 3))) static void put(struct text *t, const char *format, ...) {
  for (;;) {
    va_list args;
    if (t->at == NULL)
      return;
    va_start(args, format);
    int n = vsnprintf(t->at + t->len, t->room - t->len, format, args);
    va_end(args);
    if (n >= 0 && (size_t)n < t->room - t->len) {
      t->len += (size_t)n;
      return;
    }
    grow(t);
  }
}

static void family(struct text *t, const char *name, const char *kind, const char *help) {
  put(t, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, kind);
}

static const char *kind_name(enum rn_metric_kind kind) {
  return kind == RN_METRIC_COUNTER ? "counter" : kind == RN_METRIC_GAUGE ? "gauge" : "histogram";
}

/* Prints ns as seconds, exactly: a double would round. */
static void put_seconds(struct text *t, uint64_t ns) {
  uint64_t whole_s = ns / RN_NS_PER_S, rest_ns = ns % RN_NS_PER_S;
  put(t, " %" PRIu64 ".%09" PRIu64 "\n", whole_s, rest_ns);
}

/* Prints v; in seconds if the metric's name says nanoseconds. */
static void put_value(struct text *t, const char *name, uint64_t v) {
  if (rn_metric_is_time(name))
    put_seconds(t, v);
  else
    put(t, " %" PRIu64 "\n", v);
}

/* ---- what users know a node by ---- */

static void put_family(struct text *t, const char *name) {
#define RN_EXPOSED_FAMILY(declared, kind, help)                                                    \
  if (strcmp(name, #declared) == 0)                                                                \
    family(t, name, kind_name(RN_METRIC_##kind), help);
#include "schema/metrics/exposed.def"
}

/* offset: in struct rn_lcore_stats. */
static uint64_t sum_of(const struct rn_node *n, size_t offset) {
  uint64_t sum = 0, v;
  for (uint32_t i = 0; i < n->topo.lcore_count; i++) {
    memcpy(&v, (const uint8_t *)&n->lcores[i].stats + offset, sizeof(v));
    sum += v;
  }
  return sum;
}

static void put_calls(struct text *t, const struct rn_node *n) {
  put_family(t, "rpc_requests_total");
  put(t, "rpc_requests_total %" PRIu64 "\n", rn_rates_calls(n));
  put_family(t, "rpc_errors_total");
#define RN_EXPOSED_ERROR(type, group, counter)                                                     \
  put(t, "rpc_errors_total{type=\"%s\"} %" PRIu64 "\n", #type,                                     \
      sum_of(n, offsetof(struct rn_lcore_stats, group.counter)));
#include "schema/metrics/exposed.def"
}

static void put_gauges(struct text *t, const struct rn_rates *r) {
#define RN_EXPOSED(group, name, help)                                                              \
  family(t, #group "_" #name, "gauge", help " (over the last second)");                            \
  put(t, #group "_" #name " %.6g\n", r->name);
#include "schema/metrics/exposed.def"
}

/* ---- histograms ---- */

/* Each bucket is a series, so Prometheus gets only some of a tally's bounds: `count` of them, from
 * first_ns on, each 2^shift times the previous. All have the bound 10.49 ms, which is the tally's
 * nearest one above the 10 ms of the alert. */
static const struct buckets {
  const char *exposed; /* NULL: all others */
  uint64_t first_ns;
  uint32_t shift, count;
} buckets[] = {
  { "rpc_latency_seconds", 2560, 1, 21 },         /* to 2.7 s */
  { "rpcnet_forward_seconds", 40960, 2, 8 },      /* to 671 ms */
  { "rpcnet_method_seconds", 2560, 2, 14 },       /* to 172 s */
  { "rpcnet_queue_wait_seconds", 655360, 2, 11 }, /* to 687 s */
  { "rpcnet_turn_seconds", 2560, 2, 7 },          /* to 10 ms */
  { NULL, 320, 3, 6 },                            /* to 10 ms */
};

static const struct buckets *buckets_of(const char *exposed) {
  const struct buckets *b = buckets;
  while (b->exposed != NULL && strcmp(b->exposed, exposed) != 0)
    b++;
  return b;
}

static void put_histogram(struct text *t, const char *name, const char *labels,
                          const struct rn_tally_copy *h) {
  const char *comma = labels[0] != '\0' ? "," : "", *open = labels[0] != '\0' ? "{" : "";
  const char *close = labels[0] != '\0' ? "}" : "";
  const struct buckets *b = buckets_of(name);
  uint64_t seen = 0;
  for (uint32_t i = 0, cell = 0; i < b->count; i++) {
    const uint64_t bound_ns = b->first_ns << (i * b->shift);
    while (rn_tally_bound(cell) <= bound_ns)
      seen += h->cells[cell++];
    put(t, "%s_bucket{%s%sle=\"%.12g\"} %" PRIu64 "\n", name, labels, comma,
        (double)bound_ns / (double)RN_NS_PER_S, seen);
  }
  put(t, "%s_bucket{%s%sle=\"+Inf\"} %" PRIu64 "\n", name, labels, comma, h->count);
  put(t, "%s_sum%s%s%s", name, open, labels, close);
  put_seconds(t, h->sum_ns);
  put(t, "%s_count%s%s%s %" PRIu64 "\n", name, open, labels, close, h->count);
}

static void put_histograms(struct text *t, const struct rn_node *n) {
  struct rn_tally_copy h;
  char labels[64];
  for (uint32_t i = 0; i < RN_HIST_COUNT; i++) {
    const struct rn_hist_desc *d = &rn_hist_descs[i];
    if (i == 0 || strcmp(d->exposed, rn_hist_descs[i - 1].exposed) != 0)
      family(t, d->exposed, "histogram", d->help);
    rn_rates_hist(n, i, &h);
    snprintf(labels, sizeof(labels), d->stage[0] != '\0' ? "stage=\"%s\"" : "%s", d->stage);
    put_histogram(t, d->exposed, labels, &h);
  }
}

/* ---- methods and workers ---- */

#define LABELS_BYTES (2 * RN_METER_NAME_BYTES + 32)

/* A unary and a streaming method, and a route, may have the same name. So kind is a label too. */
static const char *labels_of(const struct rn_meter_label *label, enum rn_meter_table table,
                             char out[LABELS_BYTES]) {
  char *at = stpcpy(out, table == RN_METERS_OF_METHODS ? "method=\"" : "worker=\"");
  for (const char *c = label->name; *c != '\0'; *at++ = *c++)
    if (*c == '"' || *c == '\\')
      *at++ = '\\';
  at = stpcpy(at, "\"");
  if (table == RN_METERS_OF_METHODS)
    stpcpy(stpcpy(stpcpy(at, ",kind=\""), rn_meter_kind_name(label->kind)), "\"");
  return out;
}

static uint64_t calls_of(const struct rn_meter_copy *m) { return m->calls; }
static uint64_t errors_of(const struct rn_meter_copy *m) { return m->errors; }
static uint64_t failures_of(const struct rn_meter_copy *m) { return m->failures; }
static uint64_t in_flight_of(const struct rn_meter_copy *m) { return m->in_flight; }
static uint64_t refused_of(const struct rn_meter_copy *m) { return m->refused; }
static uint64_t waiting_of(const struct rn_meter_copy *m) { return m->waiting; }
static uint64_t waited_of(const struct rn_meter_copy *m) { return m->waited; }
static uint64_t wait_time_of(const struct rn_meter_copy *m) { return m->waited_ns; }
static uint64_t time_of(const struct rn_meter_copy *m) { return m->latency.sum_ns; }
static uint64_t ejections_of(const struct rn_meter_copy *m) { return m->label.ejections; }
static uint64_t ejected_of(const struct rn_meter_copy *m) { return m->label.ejected != 0; }

static const struct meter_family {
  enum rn_meter_table table;
  const char *name;
  uint64_t (*value)(const struct rn_meter_copy *m); /* NULL: the histogram */
} meter_families[] = {
  { RN_METERS_OF_METHODS, "rpcnet_method_calls_total", calls_of },
  { RN_METERS_OF_METHODS, "rpcnet_method_errors_total", errors_of },
  { RN_METERS_OF_METHODS, "rpcnet_method_failures_total", failures_of },
  { RN_METERS_OF_METHODS, "rpcnet_method_in_flight", in_flight_of },
  { RN_METERS_OF_METHODS, "rpcnet_method_waiting", waiting_of },
  { RN_METERS_OF_METHODS, "rpcnet_method_waited_total", waited_of },
  { RN_METERS_OF_METHODS, "rpcnet_method_wait_seconds_total", wait_time_of },
  { RN_METERS_OF_METHODS, "rpcnet_method_refused_total", refused_of },
  { RN_METERS_OF_METHODS, "rpcnet_method_seconds", NULL },
  { RN_METERS_OF_WORKERS, "rpcnet_worker_calls_total", calls_of },
  { RN_METERS_OF_WORKERS, "rpcnet_worker_errors_total", errors_of },
  { RN_METERS_OF_WORKERS, "rpcnet_worker_failures_total", failures_of },
  { RN_METERS_OF_WORKERS, "rpcnet_worker_seconds_total", time_of },
  { RN_METERS_OF_WORKERS, "rpcnet_worker_ejections_total", ejections_of },
  { RN_METERS_OF_WORKERS, "rpcnet_worker_in_flight", in_flight_of },
  { RN_METERS_OF_WORKERS, "rpcnet_worker_ejected", ejected_of },
};

/* Most methods are never called, and most of the others never wait. */
static bool has_series(const struct meter_family *f, const struct rn_meter_copy *m) {
  if (f->value == waiting_of || f->value == waited_of || f->value == wait_time_of ||
      f->value == refused_of)
    return (m->waiting | m->waited | m->refused) != 0;
  return m->calls > 0 || m->label.kind == RN_METER_WORKER;
}

static void put_meter(struct text *t, const struct meter_family *f, const struct rn_meter_copy *m) {
  char labels[LABELS_BYTES];
  if (!has_series(f, m))
    return;
  labels_of(&m->label, f->table, labels);
  if (f->value == NULL) {
    put_histogram(t, f->name, labels, &m->latency);
    return;
  }
  put(t, "%s{%s}", f->name, labels);
  put_value(t, f->value == time_of || f->value == wait_time_of ? "time_ns" : "count", f->value(m));
}

static void put_codes(struct text *t, const struct rn_meter_rows *rows) {
  char labels[LABELS_BYTES];
  put_family(t, "rpcnet_method_codes_total");
  for (const struct rn_meter_row *r = rows->of; r < rows->of + rows->count; r++) {
    labels_of(&r->total.label, RN_METERS_OF_METHODS, labels);
    for (uint32_t code = 0; code < RN_CODES; code++) {
      if (r->total.codes[code] > 0)
        put(t, "rpcnet_method_codes_total{%s,code=\"%s\"} %" PRIu64 "\n", labels,
            rpcnet_code_name((int)code), r->total.codes[code]);
    }
  }
}

static void put_meters(struct text *t, const struct rn_node *n, enum rn_meter_table table) {
  struct rn_meter_rows *rows = rn_meters_read(n, table);
  for (size_t i = 0; rows != NULL && i < sizeof(meter_families) / sizeof(meter_families[0]); i++) {
    if (meter_families[i].table != table)
      continue;
    put_family(t, meter_families[i].name);
    for (uint32_t r = 0; r < rows->count; r++)
      put_meter(t, &meter_families[i], &rows->of[r].total);
  }
  if (rows != NULL && table == RN_METERS_OF_METHODS)
    put_codes(t, rows);
  free(rows);
}

/* ---- every counter ---- */

static bool is_per_lcore(const struct rn_metric_desc *d) {
#define RN_EXPOSED_PER_LCORE(of)                                                                   \
  if (strcmp(d->group, #of) == 0)                                                                  \
    return true;
#include "schema/metrics/exposed.def"
  return false;
}

/* The value of metric i for the whole node. */
static uint64_t of_all_lcores(const struct rn_node *n, size_t i) {
  uint64_t sum = 0, largest = 0;
  for (uint32_t l = 0; l < n->topo.lcore_count; l++) {
    const uint64_t v = rn_stats_value(&n->lcores[l].stats, i);
    sum += v;
    largest = v > largest ? v : largest;
  }
#define RN_EXPOSED_LARGEST(group, gauge)                                                           \
  if (i * sizeof(uint64_t) == offsetof(struct rn_lcore_stats, group.gauge))                        \
    return largest;
#include "schema/metrics/exposed.def"
  return sum;
}

static void put_lcores(struct text *t, const struct rn_node *n) {
  char name[RN_METRIC_EXPOSED_BYTES];
  for (size_t i = 0; i < RN_STATS_VALUES; i++) {
    const struct rn_metric_desc *d = &rn_metric_descs[i];
    if (!rn_node_has_metric(n, i))
      continue;
    rn_metric_exposed(d->group, d->name, d->kind, name);
    family(t, name, kind_name(d->kind), d->help);
    if (!is_per_lcore(d)) {
      put(t, "%s", name);
      put_value(t, d->name, of_all_lcores(n, i));
      continue;
    }
    for (uint32_t l = 0; l < n->topo.lcore_count; l++) {
      put(t, "%s{lcore=\"%u\"}", name, l);
      put_value(t, d->name, rn_stats_value(&n->lcores[l].stats, i));
    }
  }
}

static void put_waits(struct text *t, const struct rn_node *n) {
  put_family(t, "rpcnet_lcore_wait_seconds_total");
  for (uint32_t l = 0; l < n->topo.lcore_count; l++) {
    put(t, "rpcnet_lcore_wait_seconds_total{lcore=\"%u\"}", l);
    put_seconds(t, n->lcores[l].wait_ns);
  }
}

static void put_control_metric(struct text *t, const char *name, enum rn_metric_kind kind,
                               const char *help, uint64_t value) {
  char exposed[RN_METRIC_EXPOSED_BYTES];
  rn_metric_exposed("control", name, kind, exposed);
  family(t, exposed, kind_name(kind), help);
  put(t, "%s", exposed);
  put_value(t, name, value);
}

static void put_control(struct text *t, const struct rn_node *n) {
#define RN_METRIC(name, kind, unit, help)                                                          \
  put_control_metric(t, #name, RN_METRIC_##kind, help, n->stats.name);
#include "schema/metrics/control.def"
#undef RN_METRIC
}

/* ---- cards ---- */

static void put_cards(struct text *t, const struct rn_node *n) {
  struct rn_xstats_card cards[RN_CONFIG_MEMBERS_MAX];
  const struct rn_xstats_card *const end = cards + rn_cards_of(n, cards);
  char name[RN_XSTATS_NAME_BYTES];
  put_family(t, "rpcnet_card_xstats_total");
  for (const struct rn_xstats_card *c = cards; c < end; c++) {
    for (uint32_t i = 0; i < c->count; i++) {
      const uint64_t value = rn_xstats_get(c, i, name);
      put(t, "rpcnet_card_xstats_total{card=\"%s\",name=\"%s\"} %" PRIu64 "\n", c->name, name,
          value);
    }
  }
  put_family(t, "rpcnet_card_xstats_omitted");
  for (const struct rn_xstats_card *c = cards; c < end; c++)
    put(t, "rpcnet_card_xstats_omitted{card=\"%s\"} %" PRIu32 "\n", c->name, c->omitted);
  put_family(t, "rpcnet_card_xstats_age_seconds");
  for (const struct rn_xstats_card *c = cards; c < end; c++) {
    if (c->interface[0] != '\0')
      continue;
    put(t, "rpcnet_card_xstats_age_seconds{card=\"%s\"}", c->name);
    put_seconds(t, c->age_ns);
  }
}

/* ---- deprecated names ---- */

static uint64_t control_value(const struct rn_node *n, const char *wanted) {
#define RN_METRIC(name, ...)                                                                       \
  if (strcmp(wanted, #name) == 0)                                                                  \
    return n->stats.name;
#include "schema/metrics/control.def"
#undef RN_METRIC
  return 0;
}

struct old_names {
  struct text *t;
  const struct rn_node *n;
};

static void put_old(void *ctx, const struct rn_old_metric *m) {
  const struct old_names *o = ctx;
  const struct rn_metric_desc *d = &m->desc;
  const bool is_zero = m->idx == RN_OLD_METRIC_ZERO;
  char name[RN_METRIC_EXPOSED_BYTES];
  if (m->of_control != NULL) {
    put_control_metric(o->t, d->name, d->kind, d->help, control_value(o->n, m->of_control));
    return;
  }
  if (o->n->state == RN_NODE_NONE || (!is_zero && !rn_node_has_metric(o->n, m->idx)))
    return;
  family(o->t, rn_metric_exposed(d->group, d->name, d->kind, name), kind_name(d->kind), d->help);
  for (uint32_t l = 0; l < o->n->topo.lcore_count; l++) {
    put(o->t, "%s{lcore=\"%u\"}", name, l);
    put_value(o->t, d->name, is_zero ? 0 : rn_stats_value(&o->n->lcores[l].stats, m->idx));
  }
}

/* ---- the node ---- */

static void put_node(struct text *t, struct rn_node *n) {
  char why[128];
  bool ready = rn_health_ready(n, rn_sys_now_ns(), why, sizeof(why));
  put_family(t, "rpcnet_build_info");
  put(t, "rpcnet_build_info{version=\"%s\",node=\"%s\"} 1\n", RN_VERSION, n->cfg->node.name);
  put_family(t, "rpcnet_ready");
  put(t, "rpcnet_ready %d\n", ready);
  if (n->certs.keys == NULL) /* tests */
    return;
  put_family(t, "rpcnet_certificate_expires_seconds");
  put(t, "rpcnet_certificate_expires_seconds %" PRId64 "\n",
      rn_certs_verdict(&n->certs, n->cfg, (int64_t)(rn_sys_wall_ns() / RN_NS_PER_S))->ends_s);
}

static void put_cluster(struct text *t, struct rn_node *n) {
  const struct rn_cluster *c = rn_membership_cluster(n->gossip);
  const struct rn_partition p = c != NULL ? *rn_cluster_partition(c) : (struct rn_partition){ 0 };
  const bool partitioned = p.state == RN_PARTITION_PARTITIONED;
  put_family(t, "rpcnet_cluster_members_alive");
  put(t, "rpcnet_cluster_members_alive %" PRIu64 "\n",
      c != NULL ? rn_members_stats(rn_cluster_members(c))->alive : 0);
  put_family(t, "rpcnet_cluster_partitioned");
  put(t, "rpcnet_cluster_partitioned %d\n", partitioned);
  put_family(t, "rpcnet_cluster_minority");
  put(t, "rpcnet_cluster_minority %d\n", partitioned && p.minority);
}

char *rn_metrics_text(struct rn_node *n, size_t *len) {
  struct text t = { .at = malloc(65536), .room = 65536 };
  rn_node_sample(n, false);
  put_node(&t, n);
  put_cluster(&t, n);
  put_gauges(&t, &n->rates);
  put_control(&t, n);
  if (n->state != RN_NODE_NONE) {
    put_calls(&t, n);
    put_histograms(&t, n);
    put_meters(&t, n, RN_METERS_OF_METHODS);
    put_meters(&t, n, RN_METERS_OF_WORKERS);
    put_lcores(&t, n);
    put_waits(&t, n);
    put_cards(&t, n);
  }
  rn_old_metrics(put_old, &(struct old_names){ &t, n });
  *len = t.len;
  return t.at;
}
