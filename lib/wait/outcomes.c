/* lib/wait/outcomes.c */
#include "wait/outcomes.h"

#include <assert.h>
#include <string.h>

#include "util/err.h"

#define BURST 64U

static_assert(sizeof(struct rn_outcome) == RN_OUTCOME_WORDS * sizeof(uint64_t), "copied by words");

void rn_outcomes_init(struct rn_outcomes *o, struct rn_outcome_log *log, uint32_t lcores,
                      uint32_t lcore_idx) {
  *o = (struct rn_outcomes){ .log = lcores > 1 ? log : NULL, .lcore = (uint8_t)lcore_idx };
  const int err = rn_bucket_init(&o->bucket, RN_OUTCOMES_PER_S, BURST);
  RN_ASSERT(err == RN_OK);
}

uint64_t rn_outcomes_seed(const struct rn_outcomes *o, uint64_t own) {
  uint64_t seed = 0;
  return o->log == NULL || atomic_compare_exchange_strong(&o->log->seed, &seed, own) ? own : seed;
}

void rn_outcomes_tell(struct rn_outcomes *o, struct rn_outcome outcome) {
  uint64_t words[RN_OUTCOME_WORDS];
  if (o->log == NULL || rn_bucket_take(&o->bucket, 1, outcome.end_ns) != RN_OK)
    return;
  const uint64_t at = atomic_fetch_add(&o->log->count, 1);
  outcome.lcore = o->lcore;
  memcpy(words, &outcome, sizeof(words));
  atomic_store(&o->log->of[at % RN_OUTCOMES].number, 0);
  for (uint32_t i = 0; i < RN_OUTCOME_WORDS; i++)
    atomic_store(&o->log->of[at % RN_OUTCOMES].words[i], words[i]);
  atomic_store(&o->log->of[at % RN_OUTCOMES].number, at + 1);
}

bool rn_outcomes_next(struct rn_outcomes *o, struct rn_outcome *out) {
  uint64_t words[RN_OUTCOME_WORDS];
  while (rn_outcomes_has_news(o)) {
    const uint64_t count = atomic_load(&o->log->count);
    if (count - o->read > RN_OUTCOMES)
      o->read = count - RN_OUTCOMES;
    const uint32_t at = o->read % RN_OUTCOMES;
    if (atomic_load(&o->log->of[at].number) <= o->read) /* its writer has not finished */
      return false;
    for (uint32_t i = 0; i < RN_OUTCOME_WORDS; i++)
      words[i] = atomic_load(&o->log->of[at].words[i]);
    if (atomic_load(&o->log->of[at].number) != ++o->read) /* it was overwritten meanwhile */
      continue;
    memcpy(out, words, sizeof(words));
    if (out->lcore != o->lcore)
      return true;
  }
  return false;
}
