/* tools/docgen/metrics.c: docs/reference/metrics.md from lib/schema/metrics and
 * lib/schema/errors.def. */
#include <stdbool.h>
#include <string.h>

#include "tools/docgen/gen.h"
#include "topo/old_metrics.h"
#include "topo/stats.h"

static const char intro[] =
    "# Metrics\n"
    "\n"
    "<!-- Made from lib/schema/metrics and lib/schema/errors.def by tools/gen-docs: do not edit. "
    "-->\n"
    "\n"
    "`rpcnetctl stats` shows these metrics, also as JSON with `--json`. "
    "[Prometheus](../operations/operate.md) "
    "scrapes them under the names in the column \"for Prometheus\". A counter resets when its "
    "process restarts.\n\nAn lcore is a thread of the data plane, and a turn is one iteration of "
    "its loop. A quota is the part of a limit that one client may use. A try is one attempt to "
    "forward a call to a worker. A place is a slot for one running call.\n";

/* tests/system/metrics.sh checks that a node has each name in the page's tables. */
static const char watched[] =
    "\n## Twenty to watch\n\n"
    "Start a dashboard with these. The [alerts](alerts.md) cover most of them, and the rest of "
    "this page is for diagnosis.\n\n"
    "| for Prometheus | look closer when |\n|---|---|\n"
    "| `rpcnet_ready` | It is 0: the node cannot serve |\n"
    "| `rpcnet_method_calls_total` | Its rate departs from the usual load |\n"
    "| `rpcnet_method_failures_total` | It grows by more than 1 % of the calls |\n"
    "| `rpcnet_method_seconds` | Its p99 nears your callers' deadlines |\n"
    "| `rpc_errors_total` | It grows: the label `type` gives the reason |\n"
    "| `rpcnet_queue_waiting` | It keeps rising: add workers |\n"
    "| `rpcnet_queue_wait_seconds` | Calls spend much of their deadline in the queue |\n"
    "| `rpcnet_method_refused_total` | It grows: the node sheds load |\n"
    "| `rpcnet_queue_expired_total` | It grows: calls time out before they run |\n"
    "| `rpcnet_apps_places_used` | It stays near the number of declared slots |\n"
    "| `rpcnet_apps_abandoned` | It stays above 0: hung handlers hold slots |\n"
    "| `cluster_healthy_workers` | A director has fewer workers than you run |\n"
    "| `rpcnet_worker_ejected` | It is 1: the director avoids that worker |\n"
    "| `rpcnet_cluster_partitioned` | It is 1: the network has probably split |\n"
    "| `rpcnet_lcore_busy_seconds_total` | Its rate exceeds 0.8: add lcores or nodes |\n"
    "| `rpcnet_lcore_wait_seconds_total` | Its rate exceeds 0.05: dedicate cores |\n"
    "| `rpcnet_port_rx_missed_total` | It grows: the receive queue overflows |\n"
    "| `rpcnet_quic_conns` | It nears `limits.connections` times the lcores |\n"
    "| `rpcnet_control_dataplane_starts` | It rises: the data plane has restarted |\n"
    "| `rpcnet_certificate_expires_seconds` | That time is less than three weeks away |\n";

static const char exposed[] =
    "\n## For users of the node\n\nThese metrics cover the whole node.\n\n"
    "| for Prometheus | rpcnetctl stats | kind | what it says |\n|---|---|---|---|\n";

static const char histograms[] =
    "\n## Histograms\n\nEach lcore records durations from 64 ns to 73 min, in eight buckets for "
    "each "
    "power of two. Prometheus gets the sum of all lcores, in fewer buckets.\n\n| name | for "
    "Prometheus | what it counts |\n|---|---|---|\n";

static const struct {
  const char *name;
  const char *help;
} groups[] = {
#define RN_GROUP(name, owner, help) { #name, help },
#include "schema/metrics/groups.def"
};

static void write_head(FILE *out, const char *name, const char *help) {
  fprintf(out,
          "\n## %s\n\n%s.\n\n| name | for Prometheus | kind | unit | what it counts |\n"
          "|---|---|---|---|---|\n",
          name, help);
}

static const char *kind_name(enum rn_metric_kind kind) {
  static const char *const names[] = { [RN_METRIC_COUNTER] = "counter",
                                       [RN_METRIC_GAUGE] = "gauge",
                                       [RN_METRIC_HISTOGRAM] = "histogram" };
  return names[kind];
}

static void write_metric(FILE *out, const char *group, const char *name, enum rn_metric_kind kind,
                         const char *unit, const char *help) {
  char prometheus[RN_METRIC_EXPOSED_BYTES];
  fprintf(out, "| `%s` | `%s` | %s | %s | %s |\n", name,
          rn_metric_exposed(group, name, kind, prometheus), kind_name(kind), unit, help);
}

static void write_exposed(FILE *out) {
  fputs(exposed, out);
#define RN_EXPOSED_FAMILY(name, kind, help)                                                        \
  fprintf(out, "| `%s` | | %s | %s |\n", #name, kind_name(RN_METRIC_##kind), help);
#define RN_EXPOSED(group, name, help)                                                              \
  fprintf(out, "| `%s_%s` | `%s.%s` | gauge | %s |\n", #group, #name, #group, #name, help);
#include "schema/metrics/exposed.def"
  fputs("\nThe gauges of rates, latencies and CPU use cover the last second. `rpc_errors_total` "
        "has these values of the label `type`:\n\n| type | counter |\n|---|---|\n",
        out);
#define RN_EXPOSED_ERROR(type, group, counter)                                                     \
  fprintf(out, "| `%s` | `%s.%s` |\n", #type, #group, #counter);
#include "schema/metrics/exposed.def"
}

static void write_lcore_labels(FILE *out) {
  fputs(
      "\n## Lcores and series\n\n`rpcnetctl stats --json` has each value of each lcore. Prometheus "
      "gets the sum of all lcores, except for these:\n\n",
      out);
#define RN_EXPOSED_PER_LCORE(group)                                                                \
  fprintf(out, "- the group `%s`: each lcore's value, with the label `lcore`\n", #group);
#define RN_EXPOSED_LARGEST(group, gauge)                                                           \
  fprintf(out, "- `%s.%s`: the largest value\n", #group, #gauge);
#include "schema/metrics/exposed.def"
}

static void write_old(void *out, const struct rn_old_metric *m) {
  const struct rn_metric_desc *d = &m->desc;
  char prometheus[RN_METRIC_EXPOSED_BYTES];
  fprintf(out, "| `%s.%s` | `%s` | %s |\n", d->group, d->name,
          rn_metric_exposed(d->group, d->name, d->kind, prometheus), d->help);
}

static void write_gateway(FILE *out) {
  static const struct {
    const char *name, *labels, *kind, *help;
  } lines[] = {
    { "calls_total", "{code=...}", "counter", "Calls that have ended, by their code" },
#define RN_GW_METRIC(id, name, labels, kind, help) { name, labels, kind, help },
#include "schema/gateway_metrics.def"
  };
  fputs("\n## The gateway\n\n`rpcnet-gateway --http` serves these metrics. [Its "
        "limits](gateway.md#limits) explain the label `limit`.\n\n"
        "| for Prometheus | kind | what it counts |\n|---|---|---|\n",
        out);
  for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++)
    fprintf(out, "| `rpcnet_gateway_%s%s` | %s | %s |\n", lines[i].name, lines[i].labels,
            lines[i].kind, lines[i].help[0] != '\0' ? lines[i].help : "The same");
}

void gen_metrics(FILE *out) {
  fputs(intro, out);
  fputs(watched, out);
  write_exposed(out);
  write_lcore_labels(out);
  for (size_t g = 0; g < sizeof(groups) / sizeof(groups[0]); g++) {
    write_head(out, groups[g].name, groups[g].help);
    for (size_t i = 0; i < RN_STATS_VALUES; i++) {
      const struct rn_metric_desc *d = &rn_metric_descs[i];
      if (strcmp(d->group, groups[g].name) == 0)
        write_metric(out, d->group, d->name, d->kind, d->unit, d->help);
    }
  }
  write_head(out, "control", "Metrics of rpcnet-control, the process that holds the private key");
#define RN_METRIC(name, kind, unit, help)                                                          \
  write_metric(out, "control", #name, RN_METRIC_##kind, unit, help);
#include "schema/metrics/control.def"
#undef RN_METRIC
  fputs(histograms, out);
  for (size_t i = 0; i < RN_HIST_COUNT; i++) {
    const struct rn_hist_desc *d = &rn_hist_descs[i];
    bool stage = d->stage[0] != '\0';
    fprintf(out, "| `%s` | `%s%s%s%s` | %s |\n", d->name, d->exposed, stage ? "{stage=\"" : "",
            d->stage, stage ? "\"}" : "", d->help);
  }
  fputs(
      "\n## Deprecated names\n\nThey keep working. Those of the lcores have the label `lcore`.\n\n"
      "| rpcnetctl stats --json | for Prometheus | what it says |\n|---|---|---|\n",
      out);
  rn_old_metrics(write_old, out);
  write_gateway(out);
  fprintf(out, "\n## Errors\n\nThese error codes are returned by functions and appear in "
               "logs.\n\n| name | value | meaning |\n|---|---|---|\n");
#define RN_ERR(name, value, text) fprintf(out, "| `RN_ERR_%s` | %d | %s |\n", #name, value, text);
#include "schema/errors.def"
#undef RN_ERR
}
