/* lib/rpc/metering.c */
#include "rpc/metering.h"

#include <string.h>

#include "util/hash.h"

void rn_metering_init(struct rn_metering *m, struct rn_meter *of, uint32_t room) {
  *m = (struct rn_metering){ .of = of, .room = room, .most_learnt = RN_METERING_LEARNT };
  rn_metering_find(m, RN_METER_REST, "other");
}

static uint64_t key_of(const struct rn_meter_label *label) {
  static const uint8_t no_secret[16]; /* clients do not choose these names */
  return rn_siphash(no_secret, label, sizeof(*label));
}

/* m->used: there is none. */
static uint32_t idx_of(const struct rn_metering *m, const struct rn_meter_label *label) {
  const uint64_t key = key_of(label);
  uint32_t i = 0;
  while (i < m->used && m->keys[i] != key)
    i++;
  return i;
}

/* The meter that was given up first, and has no call. m->room: there is none. */
static uint32_t find_free(const struct rn_metering *m) {
  uint32_t found = m->room;
  for (uint32_t i = 0; i < m->used; i++) {
    const struct rn_meter_use *u = &m->uses[i];
    if (!u->is_served && !u->is_learnt && rn_meter_is_idle(&m->of[i]) &&
        (found == m->room || u->freed < m->uses[found].freed))
      found = i;
  }
  return found;
}

bool rn_metering_has_room(const struct rn_metering *m) {
  return m->used < m->room || find_free(m) < m->room;
}

/* m->room: all meters are in use. */
static uint32_t take(struct rn_metering *m, enum rn_meter_kind kind, const char *name) {
  const struct rn_meter_label label = rn_meter_label(kind, name, strlen(name));
  uint32_t idx = idx_of(m, &label);
  if (idx < m->used)
    return idx;
  if (m->used < m->room)
    m->used++;
  else if ((idx = find_free(m)) < m->room)
    rn_meter_clear(&m->of[idx]);
  else
    return idx;
  m->keys[idx] = key_of(&label);
  rn_meter_set(&m->of[idx], &label);
  return idx;
}

uint16_t rn_metering_find(struct rn_metering *m, enum rn_meter_kind kind, const char *name) {
  const uint32_t idx = take(m, kind, name);
  if (idx == m->room) {
    m->refused++;
    return RN_METER_OTHER;
  }
  m->uses[idx].is_served = true;
  return (uint16_t)idx;
}

void rn_metering_release(struct rn_metering *m, uint16_t idx) {
  if (idx == RN_METER_OTHER)
    return;
  m->uses[idx].is_served = false;
  m->uses[idx].freed = ++m->releases;
  m->most_learnt = RN_METERING_LEARNT;
}

uint16_t rn_metering_look_up(const struct rn_metering *m, enum rn_meter_kind kind,
                             const char *name) {
  const struct rn_meter_label label = rn_meter_label(kind, name, strlen(name));
  const uint32_t idx = idx_of(m, &label);
  return idx < m->used ? (uint16_t)idx : RN_METER_OTHER;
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
  if (m->learnt_count >= m->most_learnt || len > RN_METERING_NAME_BYTES)
    return;
  const size_t place = place_of(m, method, len);
  if (m->learnt_at[place] != 0)
    return;
  char name[RN_METERING_NAME_BYTES + 1] = "";
  memcpy(name, method, len);
  const uint32_t idx = take(m, RN_METER_FORWARDED, name);
  if (idx == m->room) {
    m->most_learnt = m->learnt_count; /* or each call would search */
    return;
  }
  m->uses[idx].is_learnt = true;
  m->calls[m->learnt_count] = (struct rn_learnt_calls){ .begun = UINT64_MAX };
  struct rn_learnt_method *l = &m->learnt[m->learnt_count++];
  l->meter_idx = (uint16_t)idx;
  l->name_bytes = (uint8_t)len;
  memcpy(l->name, method, len);
  m->learnt_at[place] = (uint8_t)m->learnt_count;
}

void rn_metering_sweep(struct rn_metering *m, uint64_t now_ns,
                       bool (*is_served)(void *ctx, const char *method, size_t len), void *ctx) {
  const uint32_t count = m->learnt_count;
  const bool is_full = count >= m->most_learnt;
  if (count < m->most_learnt / 2)
    return;
  m->most_learnt = RN_METERING_LEARNT;
  m->learnt_count = 0;
  memset(m->learnt_at, 0, sizeof(m->learnt_at));
  for (uint32_t i = 0; i < count; i++) {
    const struct rn_learnt_method l = m->learnt[i];
    const uint64_t begun = m->of[l.meter_idx].begun;
    const uint64_t since_ns = begun == m->calls[i].begun ? m->calls[i].since_ns : now_ns;
    if ((is_full && now_ns - since_ns >= RN_METERING_UNUSED_NS) ||
        !is_served(ctx, l.name, l.name_bytes)) {
      m->uses[l.meter_idx].is_learnt = false;
      m->uses[l.meter_idx].freed = ++m->releases;
      continue;
    }
    m->calls[m->learnt_count] = (struct rn_learnt_calls){ begun, since_ns };
    m->learnt[m->learnt_count++] = l;
    m->learnt_at[place_of(m, l.name, l.name_bytes)] = (uint8_t)m->learnt_count;
  }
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
