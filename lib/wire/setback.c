/* lib/wire/setback.c */
#include "wire/setback.h"

#include <string.h>

#include "wire/context.h"
#include "wire/reason.h"
#include "wire/rpc.h"

static bool begins(const char *text, size_t len, const char *start) {
  return len >= strlen(start) && memcmp(text, start, strlen(start)) == 0;
}

/* The texts of nodes that do not know the field NO_ROOM. */
static bool says_no_room(const char *text, size_t len) {
  return begins(text, len, RN_WIRE_OVERLOADED ": the buffers for forwarded bytes are full") ||
         begins(text, len, RN_WIRE_OVERLOADED ": no memory for another call that waits") ||
         begins(text, len, RN_WIRE_OVERLOADED ": limits.request_buffer is full");
}

static enum rn_setback_kind kind_of_refusal(const struct rn_status *st, const char *text,
                                            size_t len) {
  if ((st->has & RN_HAS(UNMARKED)) != 0)
    return RN_SETBACK_UNMARKED;
  if ((st->has & RN_HAS(NO_PLACE)) != 0)
    return RN_SETBACK_FULL;
  if ((st->has & RN_HAS(NO_ROOM)) != 0 || says_no_room(text, len))
    return RN_SETBACK_NO_ROOM;
  if (rn_wire_is_overloaded(text, len))
    return RN_SETBACK_OVERLOADED;
  if (rn_wire_is_draining(text, len))
    return RN_SETBACK_DRAINING;
  switch (st->code) {
  case RPCNET_CODE_UNAVAILABLE:
    return RN_SETBACK_UNSERVED;
  case RPCNET_CODE_UNIMPLEMENTED:
    return RN_SETBACK_NO_METHOD;
  case RPCNET_CODE_PERMISSION_DENIED:
    return RN_SETBACK_DENIED;
  default:
    return RN_SETBACK_NONE;
  }
}

struct rn_setback rn_setback_of(const struct rn_status *st, const char *text, size_t len) {
  /* Without a code, a handler may have passed on any text but this one after it did its work. */
  if (st == NULL || (st->has & (RN_HAS(CODE) | RN_HAS(NOT_RUN))) == 0)
    return (struct rn_setback){ .kind = rn_wire_is_draining(text, len) ? RN_SETBACK_DRAINING
                                                                       : RN_SETBACK_NONE };
  struct rn_setback s = { .attempts = st->attempts,
                          .is_older = (st->has & RN_HAS(OLDER_PEER)) != 0,
                          .still_admits = (st->has & RN_HAS(STILL_ADMITS)) != 0 };
  if ((st->has & RN_HAS(NOT_RUN)) != 0) {
    s.kind = (uint8_t)kind_of_refusal(st, text, len);
  } else if (st->code == RPCNET_CODE_UNAVAILABLE) {
    s.is_idempotent = (st->has & (RN_HAS(IDEMPOTENT) | RN_HAS(NO_PLACE))) != 0;
    if (s.is_idempotent || s.attempts > 0 || begins(text, len, RN_WIRE_LOST))
      s.kind = RN_SETBACK_LOST;
    const char *broken = rn_reason_text(RN_REASON_FWD_BROKEN);
    s.is_of_worker = len == strlen(broken) && begins(text, len, broken);
  }
  return s;
}

bool rn_setback_says_not_run(const struct rn_status *st, const char *text, size_t len,
                             const char *method) {
  if (st != NULL && (st->has & (RN_HAS(CODE) | RN_HAS(NOT_RUN))) != 0)
    return (st->has & RN_HAS(NOT_RUN)) != 0;
  return rn_wire_is_draining(text, len) || rn_wire_is_no_workers(text, len) ||
         rn_wire_is_unknown_method(text, len, method);
}
