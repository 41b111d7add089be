/* lib/topo/trace.c */
#include "topo/trace.h"

#include <assert.h>

#include "util/record.h"
#include "util/err.h"

static_assert(sizeof(struct rn_trace) % sizeof(uint64_t) == 0, "read and written as words");

void rn_trace_put(struct rn_trace_page *page, struct rn_trace *t) {
  const uint64_t number = atomic_load_explicit(&page->written, memory_order_relaxed) + 1;
  struct rn_trace_slot *s = &page->slots[number % RN_TRACE_SLOTS];
  t->number = number;
  rn_record_write(&s->seq, s->words, t, RN_TRACE_WORDS);
  atomic_store_explicit(&page->written, number, memory_order_release);
}

int rn_trace_get(const struct rn_trace_page *page, uint64_t number, struct rn_trace *out) {
  const struct rn_trace_slot *s = &page->slots[number % RN_TRACE_SLOTS];
  struct rn_trace t;
  if (!rn_record_read(&s->seq, s->words, &t, RN_TRACE_WORDS) || number == 0 || t.number != number)
    return RN_ERR_NOENT;
  if (t.method_bytes > RN_TRACE_METHOD_BYTES)
    t.method_bytes = RN_TRACE_METHOD_BYTES;
  if (t.outcome >= RN_TRACE_OUTCOME_COUNT)
    t.outcome = RN_TRACE_UNANSWERED;
  *out = t;
  return RN_OK;
}

const char *rn_trace_stage_name(enum rn_trace_stage stage) {
  static const char *const names[RN_TRACE_STAGE_COUNT] = { "rx",      "quic",    "classify",
                                                           "select",  "connect", "worker",
                                                           "handler", "tx" };
  return names[stage];
}

const char *rn_trace_outcome_name(enum rn_trace_outcome outcome) {
  static const char *const names[RN_TRACE_OUTCOME_COUNT] = { "result", "error", "unanswered",
                                                             "cancelled" };
  return names[outcome];
}
