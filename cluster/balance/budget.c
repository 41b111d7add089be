/* cluster/balance/budget.c */
#include "cluster/balance/budget.h"

#include <stdbool.h>
#include <string.h>

#include "util/err.h"

struct rn_budget_config rn_budget_defaults(void) {
  return (struct rn_budget_config){ .percent = 10, .reserve = 10, .window_ns = 10000000000u };
}

int rn_budget_init(struct rn_budget *b, const struct rn_budget_config *cfg) {
  if (cfg->percent > 1000 || cfg->reserve > 1000000 || cfg->window_ns < RN_BUDGET_SLICES)
    return RN_ERR_INVAL;
  *b = (struct rn_budget){ .cfg = *cfg };
  return RN_OK;
}

static uint32_t budget_turn(struct rn_budget *b, uint64_t now_ns) {
  uint64_t slice = now_ns / (b->cfg.window_ns / RN_BUDGET_SLICES);
  if (slice >= b->slice + RN_BUDGET_SLICES) {
    memset(b->first, 0, sizeof(b->first));
    memset(b->extra, 0, sizeof(b->extra));
    b->firsts = b->extras = b->untold = 0;
    b->slice = slice;
  }
  while (b->slice < slice) {
    uint32_t i = (uint32_t)(++b->slice % RN_BUDGET_SLICES);
    b->firsts -= b->first[i];
    b->extras -= b->extra[i];
    b->first[i] = b->extra[i] = 0;
  }
  return (uint32_t)(b->slice % RN_BUDGET_SLICES);
}

/* Another lcore's clock may be in the next slice already. */
static bool is_recent(uint64_t word, uint64_t slice) {
  return (uint32_t)(slice + 1 - (word >> 32)) <= RN_BUDGET_SLICES;
}

static void shared_add(_Atomic uint64_t *words, uint64_t slice, uint32_t count) {
  _Atomic uint64_t *word = &words[slice % RN_BUDGET_SLICES];
  uint64_t was = atomic_load(word);
  while (!atomic_compare_exchange_weak(word, &was,
                                       (was >> 32 == (uint32_t)slice ? was : slice << 32) + count))
    ;
}

static uint64_t shared_sum(const _Atomic uint64_t *words, uint64_t slice) {
  uint64_t sum = 0;
  for (uint32_t i = 0; i < RN_BUDGET_SLICES; i++) {
    const uint64_t word = atomic_load(&words[i]);
    sum += is_recent(word, slice) ? (uint32_t)word : 0;
  }
  return sum;
}

static __attribute__((noinline)) void tell_firsts(struct rn_budget *b) {
  shared_add(b->shared->first, b->slice, b->untold);
  b->untold = 0;
}

void rn_budget_first(struct rn_budget *b, uint64_t now_ns) {
  uint32_t i = budget_turn(b, now_ns);
  if (b->first[i] == UINT32_MAX)
    return;
  b->first[i]++;
  b->firsts++;
  /* Each addition takes a cache line from another core, so a busy lcore makes few. */
  if (b->shared != NULL && ++b->untold > b->first[i] / 8)
    tell_firsts(b);
}

int rn_budget_take(struct rn_budget *b, uint64_t now_ns) {
  uint32_t i = budget_turn(b, now_ns);
  const bool is_shared = b->shared != NULL;
  if (b->untold > 0)
    tell_firsts(b);
  const uint64_t firsts = is_shared ? shared_sum(b->shared->first, b->slice) : b->firsts;
  const uint64_t extras = is_shared ? shared_sum(b->shared->extra, b->slice) : b->extras;
  if (extras >= b->cfg.reserve + firsts * b->cfg.percent / 100) {
    b->refused++;
    return RN_ERR_AGAIN;
  }
  if (is_shared)
    shared_add(b->shared->extra, b->slice, 1);
  b->extra[i]++;
  b->extras++;
  return RN_OK;
}

int rn_budget_check(const struct rn_budget *b) {
  uint64_t firsts = 0, extras = 0;
  for (uint32_t i = 0; i < RN_BUDGET_SLICES; i++) {
    firsts += b->first[i];
    extras += b->extra[i];
  }
  return firsts == b->firsts && extras == b->extras ? RN_OK : RN_ERR_STATE;
}
