/* lib/topo/turns.h: the longest turns of an lcore, in its statistics page, with the time of each
 * part. One writer, the lcore; readers copy a turn whole or not at all. */
#pragma once
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

/* Parts of a turn. */
enum rn_turn_part {
  RN_TURN_CORE,      /* before the turn: another process had the core, and packets waited */
  RN_TURN_RX,        /* frames from the driver */
  RN_TURN_QUIC,      /* packets of connections, and the handlers of calls */
  RN_TURN_HANDSHAKE, /* TLS; not counted in any other part */
  RN_TURN_CONTROL,   /* messages from control */
  RN_TURN_MODULES,   /* modules that poll, such as apps */
  RN_TURN_TIMERS,
  RN_TURN_TX,    /* packets are filled, encrypted, and given to the driver */
  RN_TURN_STATS, /* the lcore's statistics, and what it does a few times a second */
  RN_TURN_PART_COUNT
};

#define RN_TURNS_KEPT        16u
#define RN_TURN_MODULE_BYTES 12u

struct rn_turn {
  uint64_t at_ns;   /* when it ended, monotonic clock */
  uint64_t took_ns; /* sum of all parts */
  uint64_t part_ns[RN_TURN_PART_COUNT];
  uint32_t frames;     /* received */
  uint32_t handshakes; /* steps of handshakes */
  /* Times that the kernel took the core for another process, in the turn or up to 200 ms before. */
  uint32_t taken;
  /* The module that worked last in parts control and modules; NUL-terminated, empty: none. */
  char module[RN_TURN_MODULE_BYTES];
};
#define RN_TURN_WORDS (sizeof(struct rn_turn) / sizeof(uint64_t))

/* The turns are in no order. All zeros is an empty page. */
struct rn_turn_page {
  struct rn_turn_slot {
    _Atomic uint64_t seq;
    _Atomic uint64_t words[RN_TURN_WORDS];
  } slots[RN_TURNS_KEPT];
};

/* Replaces the turn in slot i < RN_TURNS_KEPT. Called by the page's one writer. */
void rn_turn_put(struct rn_turn_page *page, uint32_t i, const struct rn_turn *t);

/* Copies the turn in slot i. False: there is none, or its writer is busy with it. Whatever is in
 * the page, out->module ends with a NUL. Any thread. */
bool rn_turn_get(const struct rn_turn_page *page, uint32_t i, struct rn_turn *out);

/* "core", "rx" and so on. */
const char *rn_turn_part_name(enum rn_turn_part part);
