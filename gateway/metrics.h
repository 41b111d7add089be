/* gateway/metrics.h: the counters of a thread. Only that thread writes them. */
#pragma once
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#include "http/text.h"
#include "wire/context.h"

enum rn_gw_metric {
#define RN_GW_METRIC(id, name, labels, type, help) RN_GW_##id,
#include "schema/gateway_metrics.def"
  RN_GW_CODES, /* and one for each further code */
  RN_GW_METRIC_COUNT = RN_GW_CODES + RN_CODE_COUNT
};

struct rn_gw_metrics {
  _Alignas(64) _Atomic uint64_t of[RN_GW_METRIC_COUNT];
};

static inline uint64_t rn_gw_metric(const struct rn_gw_metrics *m, size_t which) {
  return atomic_load_explicit(&m->of[which], memory_order_relaxed);
}

static inline void rn_gw_metric_set(struct rn_gw_metrics *m, size_t which, uint64_t value) {
  atomic_store_explicit(&m->of[which], value, memory_order_relaxed);
}

static inline void rn_gw_metric_add(struct rn_gw_metrics *m, size_t which, uint64_t n) {
  rn_gw_metric_set(m, which, rn_gw_metric(m, which) + n);
}

/* Writes the sums of all[0..count) as Prometheus reads them. */
void rn_gw_metrics_put(const struct rn_gw_metrics *all, size_t count, struct rn_http_text *out);
