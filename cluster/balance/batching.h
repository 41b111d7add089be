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

static inline bool has_pair(struct rn_bal *b, uint32_t idx, uint64_t method) {
  return pair_at(b, method, b->slots[idx])->tag == pair_tag(&b->items[idx], method);
}

/* A method that is rarely slow at one worker is likely to be slow at the others too. So it pauses
 * at all of them, and they share the answers of the pause. */
__attribute__((noinline)) static void batch_slow(struct rn_bal *b, struct pair *p, uint64_t method,
                                                 uint64_t took_ns, uint64_t now_ns) {
  const uint32_t blocks = rn_batch_slow(&p->batch, took_ns, now_ns);
  uint32_t workers = 0;
  for (uint32_t i = 0; blocks > 0 && i < b->snapshot->count; i++)
    workers += has_pair(b, i, method);
  if (workers == 0 || blocks < workers)
    return;
  for (uint32_t i = 0; i < b->snapshot->count; i++)
    if (has_pair(b, i, method))
      rn_batch_pause(&pair_at(b, method, b->slots[i])->batch, (uint8_t)(blocks / workers), now_ns);
}

/* A pair that is in use keeps its place. A pause stays with the place, so that a call of another
 * method does not end it. */
static inline void batch_answered(struct rn_bal *b, const struct item *it,
                                  const struct rn_bal_ticket *t, uint64_t took_ns,
                                  uint64_t now_ns) {
  struct pair *p = pair_at(b, t->method, t->slot);
  if (p->tag != pair_tag(it, t->method)) {
    if (rn_batch_most(&p->batch, now_ns) > 1)
      return;
    p->tag = pair_tag(it, t->method);
    p->batch = (struct rn_batch){ .began_ns = now_ns, .pause = p->batch.pause };
  }
  if (rn_batch_is_slow(took_ns, t->among))
    batch_slow(b, p, t->method, took_ns, now_ns);
  else
    rn_batch_answered(&p->batch, took_ns, t->among, 1, now_ns);
}

/* The call has failed, was turned back, or was given up before its answer. */
static inline void batch_unanswered(struct rn_bal *b, const struct item *it,
                                    const struct rn_bal_ticket *t, uint64_t now_ns) {
  struct pair *p = pair_at(b, t->method, t->slot);
  if (p->tag != pair_tag(it, t->method))
    return;
  if (now_ns > t->begin_ns + RN_BATCH_SLOW_NS)
    batch_slow(b, p, t->method, now_ns - t->begin_ns, now_ns);
  else
    rn_batch_forget(&p->batch, now_ns);
}
