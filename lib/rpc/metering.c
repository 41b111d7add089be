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

/* The place in learnt_at that has the name, or the free one where it belongs. A weak hash will do:
 * the table is small, and only workers can fill it. */
static size_t place_of(const struct rn_metering *m, const char *name, size_t len) {
  uint64_t head = 0, tail = 0;
  if (len >= sizeof(head)) {
    memcpy(&head, name, sizeof(head));
    memcpy(&tail, name + len - sizeof(tail), sizeof(tail));
  } else {
    memcpy(&head, name, len);
  }
  const uint64_t odd = UINT64_C(0x9e3779b97f4a7c15);
  for (size_t at = (size_t)(((head * odd + len) ^ tail) * odd >> 55);; at++) {
    const size_t place = at % sizeof(m->learnt_at), nth = m->learnt_at[place];
    if (nth == 0 ||
        (m->learnt[nth - 1].name_bytes == len && memcmp(m->learnt[nth - 1].name, name, len) == 0))
      return place;
  }
}

uint16_t rn_metering_forwarded(const struct rn_metering *m, const char *method, size_t len,
                               uint16_t route_idx) {
  const size_t nth = m->learnt_at[place_of(m, method, len)];
  return nth != 0 ? m->learnt[nth - 1].meter_idx : route_idx;
}

void rn_metering_learn(struct rn_metering *m, const char *method, size_t len) {
  if (m->learnt_count == RN_METERING_LEARNT || m->used == m->room || len > RN_METERING_NAME_BYTES)
    return;
  const size_t place = place_of(m, method, len);
  if (m->learnt_at[place] != 0)
    return;
  char name[RN_METERING_NAME_BYTES + 1] = "";
  memcpy(name, method, len);
  struct rn_learnt_method *l = &m->learnt[m->learnt_count++];
  l->meter_idx = rn_metering_find(m, RN_METER_FORWARDED, name);
  l->name_bytes = (uint8_t)len;
  memcpy(l->name, method, len);
  m->learnt_at[place] = (uint8_t)m->learnt_count;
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
