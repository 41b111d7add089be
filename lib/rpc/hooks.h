/* lib/rpc/hooks.h: lets another module judge each call before it starts, and learn how it ended.
 * Gossip is not shown. A hook must not act on the call or its stream. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "quic/quic.h"
#include "rpc/handler.h"
#include "util/meter.h"
#include "wire/context.h"
#include "wire/rpc.h"

/* A call before it starts. Its pointers are valid during the function that gets it. */
struct rn_rpc_arrival {
  enum rn_handler_kind kind;
  bool forwarded;     /* the diversion takes it */
  bool from_proxy;    /* the peer has named another caller, believed or not */
  uint16_t meter_idx; /* of the method; RN_METER_OTHER if it is forwarded or unknown */
  struct rn_quic_stream *s;
  const char *method; /* as received: any bytes, no NUL at the end. Empty: it was not read */
  size_t method_bytes;
  size_t params_bytes; /* unary, not forwarded */
  /* Also over h3. CALLER_ADDR is always there, and CALLER_NAMES if the caller has a certificate.
   * They are the peer's own, or a trusted director's word. context.fields are the block's fields as
   * they came, so they may hold a caller that was not believed. deadline_ns replaces TIME_LEFT. */
  struct rn_context context;
  uint64_t begun_ns;    /* when the request was complete, or the stream's name had come */
  uint64_t deadline_ns; /* the caller's own, on the wheel's clock; 0: none */
  uint64_t note[2];     /* of the hooks: zero at first; what `admit` writes, `ended` reads */
};

struct rn_rpc_refusal {
  enum rpcnet_code code; /* not OK */
  const char *text;      /* UTF-8, at most 1,000 bytes; must be valid after `admit` has returned */
};

struct rn_rpc_ending {
  enum rpcnet_code code; /* CANCELLED also if the caller is gone */
  bool not_run;          /* it was refused */
  bool turned_back;      /* it goes on elsewhere, and its caller sees no error */
  bool shows_method;     /* forwarded: the answer shows that a worker has the method */
  const char *text;      /* of an error; no NUL at the end */
  size_t text_bytes;
  uint64_t ended_ns;
  uint64_t request_bytes, answer_bytes; /* of params and result, or of all items */
  const struct rn_addr *worker;         /* forwarded: of the last try; NULL: there was none */
  uint32_t tries;
  const struct rn_waited *wait; /* for a place; NULL: the call has not waited */
};

/* Whether a node has refused the call for overload. The same code from a handler, or for a client
 * above its rate, is no failure of the service. */
static inline bool rn_rpc_ending_is_overload(const struct rn_rpc_ending *e) {
  return e->code == RPCNET_CODE_RESOURCE_EXHAUSTED && rn_wire_is_overloaded(e->text, e->text_bytes);
}

struct rn_rpc_hooks {
  /* Called once for a call that has passed rpc.access, just before its handler or the diversion
   * gets it. Returns true, or false with *why. It may write a->note. It may also set
   * a->context.trace and its bit, to put a span of this node between the caller and all that
   * follows. May be NULL. */
  bool (*admit)(void *ctx, struct rn_rpc_arrival *a, struct rn_rpc_refusal *why);
  /* Called once when a call ends, also for one that was refused before `admit`. For a call that the
   * diversion took, the diversion calls it. May be NULL. */
  void (*ended)(void *ctx, const struct rn_rpc_arrival *a, const struct rn_rpc_ending *e);
  /* False: a call of this method waits for the end of the handshake, so that its caller is known.
   * May be NULL. */
  bool (*may_be_early)(void *ctx, const char *method, size_t len);
  /* False: `ended` is spared the calls that end with OK and whose note is all zeros. */
  bool every_end;
  void *ctx;
};

/* Whether h->ended wants to hear of a call. h may be NULL. */
static inline bool rn_rpc_hooks_want(const struct rn_rpc_hooks *h, enum rpcnet_code code,
                                     const uint64_t note[2]) {
  return h != NULL && h->ended != NULL &&
         (h->every_end || code != RPCNET_CODE_OK || (note[0] | note[1]) != 0);
}
