/* include/rpcnet/context.h: what travels with a call and its answer: status codes, metadata and the
 * trace context. client.h and service.h include it. Its functions need no library. */
#pragma once
#include <stddef.h>
#include <stdint.h>

/* How a call ended. Names, numbers and meanings are those of gRPC, and never change. */
enum rpcnet_code {
  RPCNET_CODE_OK = 0,
  RPCNET_CODE_CANCELLED = 1,           /* the caller gave up */
  RPCNET_CODE_UNKNOWN = 2,             /* an error that has only a text */
  RPCNET_CODE_INVALID_ARGUMENT = 3,    /* the parameters are wrong in any state of the service */
  RPCNET_CODE_DEADLINE_EXCEEDED = 4,   /* the time ran out; the call may have had its effect */
  RPCNET_CODE_NOT_FOUND = 5,           /* what the call names does not exist */
  RPCNET_CODE_ALREADY_EXISTS = 6,      /* what the call would create exists */
  RPCNET_CODE_PERMISSION_DENIED = 7,   /* this caller may not do that */
  RPCNET_CODE_RESOURCE_EXHAUSTED = 8,  /* above a rate, a quota or a size */
  RPCNET_CODE_FAILED_PRECONDITION = 9, /* not in the present state: do not simply try again */
  RPCNET_CODE_ABORTED = 10,            /* a conflict: begin the whole sequence of calls again */
  RPCNET_CODE_OUT_OF_RANGE = 11,       /* past the present end of something */
  RPCNET_CODE_UNIMPLEMENTED = 12,      /* there is no such method */
  RPCNET_CODE_INTERNAL = 13,           /* the service or the node is broken */
  RPCNET_CODE_UNAVAILABLE = 14,        /* not now, or not here: another try may succeed */
  RPCNET_CODE_DATA_LOSS = 15,          /* data is lost or damaged for good */
  RPCNET_CODE_UNAUTHENTICATED = 16     /* the caller has not proved who it is */
};

/* Returns the name of a code, such as "NOT_FOUND". A number that is no code gives "UNKNOWN". */
static inline const char *rpcnet_code_name(int code) {
  static const char *const names[] = {
    "OK",        "CANCELLED",      "UNKNOWN",           "INVALID_ARGUMENT",   "DEADLINE_EXCEEDED",
    "NOT_FOUND", "ALREADY_EXISTS", "PERMISSION_DENIED", "RESOURCE_EXHAUSTED", "FAILED_PRECONDITION",
    "ABORTED",   "OUT_OF_RANGE",   "UNIMPLEMENTED",     "INTERNAL",           "UNAVAILABLE",
    "DATA_LOSS", "UNAUTHENTICATED"
  };
  return names[code >= 0 && code <= RPCNET_CODE_UNAUTHENTICATED ? code : RPCNET_CODE_UNKNOWN];
}

/* ---- metadata ---- */

/* One entry. A key may occur more than once, and entries keep their order. */
struct rpcnet_metadata {
  const char *key;   /* 1 to 255 of a-z, 0-9, '-', '_' and '.' */
  const void *value; /* any bytes. A value that the library gives you has a NUL behind them */
  size_t len;        /* of value */
};

/* The room for the metadata of an answer. A call may have more: RPCNET_CONTEXT_BYTES of client.h.
 * An entry takes the bytes of its key and its value, and at most 4 more. */
#define RPCNET_METADATA_BYTES 6144

/* ---- traces ---- */

/* The `traceparent` of W3C Trace Context. All zeros: there is no trace. */
struct rpcnet_trace {
  uint8_t trace_id[16];
  uint8_t span_id[8]; /* of the span that is the parent of the next one */
  uint8_t flags;
};

#define RPCNET_TRACE_SAMPLED     1   /* in flags */
#define RPCNET_TRACE_TEXT_BYTES  56  /* of a traceparent, with its NUL */
#define RPCNET_TRACE_STATE_BYTES 512 /* the longest `tracestate`, without its NUL */

/* Returns 1 if neither ID is all zeros, else 0. */
static inline int rpcnet_trace_is_valid(const struct rpcnet_trace *t) {
  unsigned trace = 0, span = 0;
  for (size_t i = 0; i < sizeof(t->trace_id) && trace == 0; i++)
    trace = t->trace_id[i];
  for (size_t i = 0; i < sizeof(t->span_id) && span == 0; i++)
    span = t->span_id[i];
  return trace != 0 && span != 0;
}

/* For the two functions below. They return where the text goes on; NULL: it is not hex. */
static inline char *rpcnet_hex_put_(char *out, const uint8_t *bytes, size_t count) {
  *out++ = '-';
  for (size_t i = 0; i < count; i++) {
    *out++ = "0123456789abcdef"[bytes[i] >> 4];
    *out++ = "0123456789abcdef"[bytes[i] & 15];
  }
  return out;
}
static inline const char *rpcnet_hex_get_(const char *text, uint8_t *bytes, size_t count) {
  for (size_t i = 0; i < 2 * count; i++) {
    const char c = *text++;
    if ((c < '0' || c > '9') && (c < 'a' || c > 'f'))
      return NULL;
    const int digit = c <= '9' ? c - '0' : c - 'a' + 10;
    bytes[i / 2] = (uint8_t)(i % 2 == 0 ? digit << 4 : bytes[i / 2] | digit);
  }
  return text;
}

/* Writes t as a traceparent, such as 00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01.
 * Returns out. */
static inline char *rpcnet_trace_format(const struct rpcnet_trace *t,
                                        char out[RPCNET_TRACE_TEXT_BYTES]) {
  out[0] = out[1] = '0';
  char *at = rpcnet_hex_put_(out + 2, t->trace_id, sizeof(t->trace_id));
  at = rpcnet_hex_put_(at, t->span_id, sizeof(t->span_id));
  *rpcnet_hex_put_(at, &t->flags, 1) = '\0';
  return out;
}

/* Reads a traceparent, which may have spaces and tabs around it. Returns 1; or 0 with *out
 * unchanged, if the text is not a valid one. */
static inline int rpcnet_trace_parse(const char *text, struct rpcnet_trace *out) {
  struct rpcnet_trace t;
  uint8_t version = 0;
  while (*text == ' ' || *text == '\t')
    text++;
  const char *at = rpcnet_hex_get_(text, &version, 1);
  at = at != NULL && *at == '-' ? rpcnet_hex_get_(at + 1, t.trace_id, sizeof(t.trace_id)) : NULL;
  at = at != NULL && *at == '-' ? rpcnet_hex_get_(at + 1, t.span_id, sizeof(t.span_id)) : NULL;
  at = at != NULL && *at == '-' ? rpcnet_hex_get_(at + 1, &t.flags, 1) : NULL;
  if (at == NULL || version == 0xff || !rpcnet_trace_is_valid(&t))
    return 0;
  const int goes_on = version > 0 && *at == '-'; /* later versions may add parts */
  while (*at == ' ' || *at == '\t')
    at++;
  if (*at != '\0' && !goes_on)
    return 0;
  *out = t;
  return 1;
}

/* ---- calls that a handler makes ---- */

struct rpcnet_call;

/* A call that is being served, as the parent of other calls. rpcnet_call_parent (service.h) makes
 * it, and the options of a call (client.h) take it. Such a call ends no later than its parent,
 * belongs to the same trace, and is cancelled when its parent is cancelled or finished.
 *
 * Only librpcnet reads the fields. It copies them when it starts a call. */
struct rpcnet_parent {
  size_t size; /* of this structure: later versions may add fields */
  struct rpcnet_trace trace;
  const char *trace_state; /* "": none */
  /* As the functions of service.h, with `call` as their argument. Any thread may use them, also
   * after the call is finished. No event tells of a cancellation: a handler that waits for an
   * answer holds up the thread that would deliver it. So ask every few milliseconds. */
  const struct rpcnet_call *call;
  uint64_t (*left_ns)(const struct rpcnet_call *call);
  int (*is_cancelled)(const struct rpcnet_call *call);
};
