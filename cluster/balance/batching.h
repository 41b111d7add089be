/* cluster/balance/batching.h: rule 7 of balance.h, for balance.c. Inline, because each call passes
 * through it. */
#pragma once
#include "cluster/balance/balance_priv.h"

/* The place for a method at a worker. One method never has the same place for two workers, unless
 * their slots are PAIRS apart. */
static inline struct pair *pair_at(struct rn_bal *b, uint64_t method, uint32_t slot) {
  return &b->pairs[(method + slot) % PAIRS];
}

static inline uint64_t pair_tag(const struct item *it, uint64_t method) {
  return method ^ it->life;
}

/* The calls that a batch of the method may have at that worker; 0: it may be slow there. */
static inline uint32_t batch_most(struct rn_bal *b, uint32_t idx, uint64_t method,
                                  uint64_t now_ns) {
  const struct pair *p = pair_at(b, method, b->slots[idx]);
  return p->tag == pair_tag(&b->items[idx], method) ? rn_batch_most(&p->batch, now_ns) : 0;
}

/* Whether a call that may be batched follows the last one. */
static inline bool batch_goes_on(struct rn_bal *b, const struct rn_bal_set *set, uint64_t method,
                                 uint64_t now_ns) {
  const uint32_t idx = b->batch_idx;
  return b->batch_ns == now_ns && b->batch_count - 1 < b->cfg.batch - 1U && set_has(set, idx) &&
         b->batch_count < batch_most(b, idx, method, now_ns) &&
         !rn_load_recent(b->load, b->slots[idx], b->epoch).has_slow;
}

/* The strategy has chosen this worker for a quick call. A worker that has stopped answering is
 * held up by a call that looked quick. */
static inline void batch_begin(struct rn_bal *b, uint32_t idx, uint64_t now_ns) {
  const struct item *it = &b->items[idx];
  b->batch_ns = now_ns;
  b->batch_idx = idx;
  b->batch_count = it->open_count == 0 || now_ns < it->moved_ns + RN_BATCH_SLOW_NS;
}

/* A pair that is in use keeps its place. */
static inline void batch_answered(struct rn_bal *b, const struct item *it,
                                  const struct rn_bal_ticket *t, uint64_t took_ns,
                                  uint64_t now_ns) {
  struct pair *p = pair_at(b, t->method, t->slot);
  if (p->tag != pair_tag(it, t->method)) {
    if (rn_batch_most(&p->batch, now_ns) > 1)
      return;
    p->tag = pair_tag(it, t->method);
    rn_batch_forget(&p->batch, now_ns);
  }
  rn_batch_answered(&p->batch, took_ns, t->among, 1, now_ns);
}

/* The call has failed, was turned back, or was given up before its answer. */
static inline void batch_unanswered(struct rn_bal *b, const struct item *it,
                                    const struct rn_bal_ticket *t, uint64_t now_ns) {
  struct pair *p = pair_at(b, t->method, t->slot);
  if (p->tag == pair_tag(it, t->method))
    rn_batch_forget(&p->batch, now_ns);
}
