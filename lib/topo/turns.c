/* lib/topo/turns.c */
#include "topo/turns.h"

#include <assert.h>

#include "util/record.h"

static_assert(sizeof(struct rn_turn) % sizeof(uint64_t) == 0, "read and written as words");

void rn_turn_put(struct rn_turn_page *page, uint32_t i, const struct rn_turn *t) {
  struct rn_turn_slot *s = &page->slots[i];
  rn_record_write(&s->seq, s->words, t, RN_TURN_WORDS);
}

bool rn_turn_get(const struct rn_turn_page *page, uint32_t i, struct rn_turn *out) {
  const struct rn_turn_slot *s = &page->slots[i];
  struct rn_turn t;
  if (!rn_record_read(&s->seq, s->words, &t, RN_TURN_WORDS) || t.at_ns == 0)
    return false;
  t.module[RN_TURN_MODULE_BYTES - 1] = '\0';
  *out = t;
  return true;
}

const char *rn_turn_part_name(enum rn_turn_part part) {
  static const char *const names[RN_TURN_PART_COUNT] = { "core",      "rx",      "quic",
                                                         "handshake", "control", "modules",
                                                         "timers",    "tx",      "stats" };
  return names[part];
}
