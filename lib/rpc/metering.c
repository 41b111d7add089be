/* lib/rpc/metering.c */
#include "rpc/metering.h"

#include <string.h>

#include "util/hash.h"

void rn_metering_init(struct rn_metering *m, struct rn_meter *of, uint32_t room) {
  *m = (struct rn_metering){ .of = of, .room = room };
  rn_metering_find(m, RN_METER_REST, "other");
}

uint16_t rn_metering_find(struct rn_metering *m, enum rn_meter_kind kind, const char *name) {
  static const uint8_t no_secret[16]; /* clients do not choose these names */
  const struct rn_meter_label label = rn_meter_label(kind, name, strlen(name));
  const uint64_t key = rn_siphash(no_secret, &label, sizeof(label));
  for (uint32_t i = 0; i < m->used; i++)
    if (m->keys[i] == key)
      return (uint16_t)i;
  if (m->used == m->room) {
    m->refused++;
    return RN_METER_OTHER;
  }
  m->keys[m->used] = key;
  rn_meter_set(&m->of[m->used], &label);
  return (uint16_t)m->used++;
}

uint32_t rn_metering_sent(struct rn_metering *m, uint64_t ns) {
  uint32_t calls = 0;
  while (m->waiting_count > 0) {
    const uint16_t idx = m->waiting[--m->waiting_count];
    rn_meter_answered(&m->of[idx], ns, m->at_once[idx]);
    calls += m->at_once[idx];
    m->at_once[idx] = 0;
  }
  return calls;
}
