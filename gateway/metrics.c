/* gateway/metrics.c */
#include "gateway/metrics.h"

#include <inttypes.h>
#include <stdio.h>

#include "sys/log.h"

struct line {
  const char *name, *labels, *type, *help;
};

static const struct line lines[] = {
#define RN_GW_METRIC(id, name, labels, type, help) { name, labels, type, help },
#include "schema/gateway_metrics.def"
};

static void put_line(const struct line *l, uint64_t value, struct rn_http_text *out) {
  char text[512];
  if (l->help[0] != '\0') {
    snprintf(text, sizeof(text), "# HELP rpcnet_gateway_%s %s\n# TYPE rpcnet_gateway_%s %s\n",
             l->name, l->help, l->name, l->type);
    rn_http_puts(out, text);
  }
  snprintf(text, sizeof(text), "rpcnet_gateway_%s%s %" PRIu64 "\n", l->name, l->labels, value);
  rn_http_puts(out, text);
}

void rn_gw_metrics_put(const struct rn_gw_metrics *all, size_t count, struct rn_http_text *out) {
  for (size_t which = 0; which < RN_GW_METRIC_COUNT; which++) {
    char labels[48];
    uint64_t sum = which == RN_GW_LOG_DROPPED ? rn_log_dropped() : 0;
    for (size_t i = 0; i < count; i++)
      sum += rn_gw_metric(&all[i], which);
    if (which < RN_GW_CODES) {
      put_line(&lines[which], sum, out);
      continue;
    }
    snprintf(labels, sizeof(labels), "{code=\"%s\"}", rpcnet_code_name((int)which - RN_GW_CODES));
    put_line(&(struct line){ "calls_total", labels, "counter",
                             which == RN_GW_CODES ? "Calls that have ended, by their code" : "" },
             sum, out);
  }
}
