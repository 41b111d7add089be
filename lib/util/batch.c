/* lib/util/batch.c */
#include "util/batch.h"

static uint64_t fewer(uint64_t a, uint64_t b) { return a < b ? a : b; }

void rn_batch_judge(struct rn_batch *b, uint32_t receivers, uint64_t now_ns) {
  const uint64_t block_ns = now_ns > b->began_ns ? now_ns - b->began_ns : 1;
  const uint64_t by_rate = RN_BATCH_BLOCK * RN_BATCH_RATE_NS / block_ns / receivers;
  const uint64_t by_wait = 1 + RN_BATCH_WAIT_NS / (b->each_ns + UINT64_C(1));
  const uint64_t most = fewer(fewer(by_rate > 0 ? by_rate : 1, by_wait), RN_BATCH_MOST);
  *b = (struct rn_batch){ .began_ns = now_ns, .most = b->saw_quick ? (uint8_t)most : 0 };
}
