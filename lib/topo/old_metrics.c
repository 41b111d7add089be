/* lib/topo/old_metrics.c */
#include "topo/old_metrics.h"

#include <stdio.h>
#include <string.h>

struct visitor {
  void (*visit)(void *ctx, const struct rn_old_metric *m);
  void *ctx;
};

static void visit_renamed(const struct visitor *v, struct rn_old_metric m, const char *group,
                          const char *name) {
  char exposed[RN_METRIC_EXPOSED_BYTES], help[RN_METRIC_EXPOSED_BYTES + 32];
  snprintf(help, sizeof(help), "Deprecated: use %s",
           rn_metric_exposed(group, name, m.desc.kind, exposed));
  m.desc.help = help;
  v->visit(v->ctx, &m);
}

static void visit_group(const struct visitor *v, const char *old, const char *group) {
  for (size_t i = 0; i < RN_STATS_VALUES; i++) {
    struct rn_old_metric m = { .desc = rn_metric_descs[i], .idx = i };
    if (strcmp(m.desc.group, group) != 0)
      continue;
    m.desc.group = old;
    visit_renamed(v, m, group, m.desc.name);
  }
}

static struct rn_old_metric counter(const char *group, const char *name, const char *of_control,
                                    const char *help) {
  return (struct rn_old_metric){
    .desc = { .group = group, .name = name, .kind = RN_METRIC_COUNTER, .unit = "", .help = help },
    .of_control = of_control,
    .idx = RN_OLD_METRIC_ZERO,
  };
}

void rn_old_metrics(void (*visit)(void *ctx, const struct rn_old_metric *m), void *ctx) {
  const struct visitor v = { visit, ctx };
  struct rn_old_metric retired;
#define RN_RENAMED_GROUP(old, group) visit_group(&v, #old, #group);
#define RN_RENAMED_CONTROL(old, name)                                                              \
  visit_renamed(&v, counter("control", #old, #name, NULL), "control", #name);
#define RN_RETIRED_COUNTER(group, name, why)                                                       \
  retired = counter(#group, #name, NULL, "Deprecated: always 0, because " why);                    \
  visit(ctx, &retired);
#include "schema/metrics/deprecated.def"
}
