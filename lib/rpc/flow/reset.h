/* lib/rpc/flow/reset.h: the codes of resets, which name a reason where no status can be sent.
 *
 * A status cannot overtake unread bytes, stand within an item, or be sent without buffers. The
 * codes hold only over rpcnet/1. Over h3 every reset has the code 0. */
#pragma once
#include "quic/overdue.h"
#include "rpc/deadline.h"
#include "wire/reason.h"

/* The numbers are on the wire, so they never change. */
static const uint8_t rn_reset_codes[RN_REASON_COUNT] = {
  [RN_REASON_BAD_CONTEXT] = RN_RESET_BLOCK_MALFORMED,
  [RN_REASON_DEADLINE] = RN_RESET_DEADLINE,
  [RN_REASON_LARGE_CONTEXT] = RN_RESET_BLOCK_TOO_LARGE,
  [RN_REASON_READ_TOO_SLOW] = RN_RESET_TOO_SLOW,
  [RN_REASON_NO_STREAM] = RN_QUIC_RESET_NO_STREAM,
  [RN_REASON_STREAM_SILENT] = RN_QUIC_RESET_SILENT,
  [RN_REASON_STREAM_UNREAD] = RN_QUIC_RESET_UNREAD,
  [RN_REASON_EVICTED] = RN_QUIC_RESET_EVICTED,
  [RN_REASON_EXPIRED] = RN_QUIC_RESET_EXPIRED,
  [RN_REASON_BAD_REQUEST] = 40,
  [RN_REASON_MSGPACK] = 41,
  [RN_REASON_HEAD_STOPPED] = 42,
  [RN_REASON_NO_CALL] = 43,
  [RN_REASON_NO_MEMORY_FOR_HEAD] = 44,
  [RN_REASON_NO_SEND_BUFFER] = 45,
  [RN_REASON_MEMORY_UNREAD] = 46,
  [RN_REASON_ITEM_CUT] = 47,
  [RN_REASON_FWD_BROKEN] = 64,
  [RN_REASON_FWD_BUFFERS] = 65,
  [RN_REASON_FWD_LATE] = 66,
  [RN_REASON_FWD_EXPIRED] = 67,
  [RN_REASON_FWD_CUT] = 68,
  [RN_REASON_FWD_UNREAD] = 69,
  [RN_REASON_FWD_BROKE_OFF] = 70,
};

/* 0: the reason has no code. */
static inline uint64_t rn_reset_code(enum rn_reason why) { return rn_reset_codes[why]; }

/* RN_REASON_NONE: the code is 0, or unknown. */
static inline enum rn_reason rn_reset_reason(uint64_t code) {
  for (int why = 0; why < RN_REASON_COUNT; why++) {
    if (rn_reset_codes[why] == code)
      return (enum rn_reason)why;
  }
  return RN_REASON_NONE;
}

/* Whether the server had no room to begin the call, so that it may be sent again. */
static inline bool rn_reset_is_not_run(uint64_t code) {
  const enum rn_reason why = rn_reset_reason(code);
  return why == RN_REASON_NO_STREAM || why == RN_REASON_NO_CALL ||
         why == RN_REASON_NO_MEMORY_FOR_HEAD;
}

/* Ends both directions of s. */
static inline void rn_reset_stream(struct rn_quic_stream *s, enum rn_reason why) {
  const uint64_t code = rn_quic_stream_has_blocks(s) ? rn_reset_code(why) : 0;
  rn_quic_stream_stop(s, code);
  rn_quic_stream_reset(s, code);
}
