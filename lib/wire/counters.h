/* lib/wire/counters.h: the result of the method rpcnet.counters, from which a load generator
 * learns the loss in each direction, and the load of the node (docs/reference/bench.md). */
#pragma once
#include "wire/rpc.h"

#define RN_COUNTERS_METHOD "rpcnet.counters"

/* The result has a u64 for each of these, and then the node's version and driver as a String. */
enum rn_counter {
  /* Of the caller's connection: struct rn_quic_packets. */
  RN_COUNTER_SENT,
  RN_COUNTER_SKIPPED,
  RN_COUNTER_MISSING,
  /* Of the lcore that serves it. All are 0 without rpc.examples. */
  RN_COUNTER_LCORE,
  RN_COUNTER_LCORES,
  RN_COUNTER_BUSY_NS,
  RN_COUNTER_DROPPED, /* frames that the port had no room for, in either direction */
  RN_COUNTER_LINK_MBIT,
  RN_COUNTER_COUNT
};

#define RN_COUNTERS_HEAD_BYTES (sizeof(uint64_t) * (RN_COUNTER_COUNT + 1))
#define RN_COUNTERS_TEXT_BYTES 64

struct rn_counters {
  uint64_t of[RN_COUNTER_COUNT];
  char text[RN_COUNTERS_TEXT_BYTES];
};

/* Returns the length of the result. */
static inline size_t rn_counters_put(uint8_t out[RN_COUNTERS_HEAD_BYTES + RN_COUNTERS_TEXT_BYTES],
                                     const struct rn_counters *c) {
  const size_t len = strlen(c->text);
  for (size_t i = 0; i <= RN_COUNTER_COUNT; i++)
    rn_wire_put_u64(out + 8 * i, i < RN_COUNTER_COUNT ? c->of[i] : len);
  memcpy(out + RN_COUNTERS_HEAD_BYTES, c->text, RN_COUNTERS_TEXT_BYTES);
  return RN_COUNTERS_HEAD_BYTES + len;
}

/* Any bytes are safe: the text is cut to fit, and made printable. Bytes after it are ignored.
 * False: the result is too short. */
static inline bool rn_counters_get(const uint8_t *data, size_t len, struct rn_counters *out) {
  if (len < RN_COUNTERS_HEAD_BYTES)
    return false;
  const uint8_t *text = data + RN_COUNTERS_HEAD_BYTES;
  const uint64_t text_bytes = rn_wire_u64(text - 8);
  if (text_bytes > len - RN_COUNTERS_HEAD_BYTES)
    return false;
  *out = (struct rn_counters){ 0 };
  for (size_t i = 0; i < RN_COUNTER_COUNT; i++)
    out->of[i] = rn_wire_u64(data + 8 * i);
  for (size_t i = 0; i < text_bytes && i + 1 < sizeof(out->text); i++)
    out->text[i] = (char)(text[i] >= ' ' && text[i] <= '~' ? text[i] : '?');
  return true;
}
