/* lib/rpc/metering.h: gives each method of a server its meter (util/meter.h).
 *
 * A name keeps its meter for good, so counts go on when an application comes back. When all meters
 * are taken, further methods count as "other".
 *
 * Most calls are answered in the turn in which they came. They all take as long as that turn, which
 * is not known before its end. So they are only counted, and get their time together. */
#pragma once
#include "util/meter.h"

struct rn_metering {
  struct rn_meter *of; /* `room` of them */
  uint32_t room, used;
  uint64_t refused;            /* names that got no meter of their own */
  uint64_t keys[RN_METERS];    /* hash of each label */
  uint32_t at_once[RN_METERS]; /* calls that wait for their time */
  uint16_t waiting[RN_METERS]; /* the meters that have such calls */
  uint32_t waiting_count;
};

/* of[0..room) are unused meters, and stay the caller's. room: 1..RN_METERS. */
void rn_metering_init(struct rn_metering *m, struct rn_meter *of, uint32_t room);

/* Returns the index of the meter with this kind and name. Takes a new one if there is none. */
uint16_t rn_metering_find(struct rn_metering *m, enum rn_meter_kind kind, const char *name);

/* A call was answered in the turn in which it came. */
static inline void rn_metering_at_once(struct rn_metering *m, uint16_t idx) {
  if (m->at_once[idx]++ == 0)
    m->waiting[m->waiting_count++] = idx;
}

/* These calls took ns. Returns how many there were. */
uint32_t rn_metering_sent(struct rn_metering *m, uint64_t ns);
