/* lib/rpc/metering.h: gives each method of a server its meter (util/meter.h).
 *
 * A name keeps its meter after its method has gone, so counts go on when an application comes back.
 * The meter goes to a new name only when no other is free. Without one, a method counts as "other".
 *
 * A director does not know the methods of its workers. It counts a call under the pattern of its
 * route until a worker has shown that the method exists. So made-up names take no meters.
 *
 * Most calls are answered in the turn in which they came. They all take as long as that turn, which
 * is not known before its end. So they are only counted, and get their time together. */
#pragma once
#include "util/meter.h"

#define RN_METERING_LEARNT     128u /* most forwarded methods with a meter of their own */
#define RN_METERING_NAME_BYTES 125u /* longest name of such a method */
#define RN_METERING_UNUSED_NS  UINT64_C(600000000000)

struct rn_metering {
  struct rn_meter *of; /* `room` of them */
  uint32_t room, used;
  uint64_t refused;         /* names that got no meter of their own */
  uint64_t keys[RN_METERS]; /* hash of each label */
  struct rn_meter_use {
    uint64_t freed; /* `releases` when it was last given up */
    bool is_served, is_learnt;
  } uses[RN_METERS];
  uint64_t releases;
  uint32_t at_once[RN_METERS]; /* calls that wait for their time */
  uint16_t waiting[RN_METERS]; /* the meters that have such calls */
  uint32_t waiting_count;
  uint32_t learnt_count;
  uint32_t most_learnt; /* less than RN_METERING_LEARNT while the other meters are in use */
  struct rn_learnt_calls {
    uint64_t begun, since_ns; /* of each in `learnt`: the meter's count, and when that last rose */
  } calls[RN_METERING_LEARNT];
  uint8_t learnt_at[4 * RN_METERING_LEARNT]; /* open addressing: 1 + index in learnt; 0: free */
  struct rn_learnt_method {
    uint16_t meter_idx;
    uint8_t name_bytes;
    char name[RN_METERING_NAME_BYTES];
  } learnt[RN_METERING_LEARNT];
};

/* of[0..room) are unused meters, and stay the caller's. room: 1..RN_METERS. */
void rn_metering_init(struct rn_metering *m, struct rn_meter *of, uint32_t room);

/* Returns the index of the meter with this kind and name. Takes a new one if there is none. */
uint16_t rn_metering_find(struct rn_metering *m, enum rn_meter_kind kind, const char *name);
/* Whether a new name would get a meter. */
bool rn_metering_has_room(const struct rn_metering *m);
/* The method or route of this meter is gone. rn_metering_find undoes that. */
void rn_metering_release(struct rn_metering *m, uint16_t idx);
/* The index of the meter with this kind and name; RN_METER_OTHER: there is none. */
uint16_t rn_metering_look_up(const struct rn_metering *m, enum rn_meter_kind kind,
                             const char *name);

/* The index of the meter of a forwarded method; route_idx if it has none. */
uint16_t rn_metering_forwarded(const struct rn_metering *m, const char *method, size_t len,
                               uint16_t route_idx);
/* A worker has shown that it has the method: it gave an answer other than UNIMPLEMENTED. Later
 * calls of the method get a meter of their own, if there is room. */
void rn_metering_learn(struct rn_metering *m, const char *method, size_t len);

/* While meters for forwarded methods are short, gives up those of methods that no worker serves.
 * Some workers do not tell their methods. So when none is left, it also gives up those that have
 * had no call for RN_METERING_UNUSED_NS. */
void rn_metering_sweep(struct rn_metering *m, uint64_t now_ns,
                       bool (*is_served)(void *ctx, const char *method, size_t len), void *ctx);

/* A call was answered in the turn in which it came. */
static inline void rn_metering_at_once(struct rn_metering *m, uint16_t idx) {
  if (m->at_once[idx]++ == 0)
    m->waiting[m->waiting_count++] = idx;
}

/* These calls took ns. Returns how many there were. */
uint32_t rn_metering_sent(struct rn_metering *m, uint64_t ns);
