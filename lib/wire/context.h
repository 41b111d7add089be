/* lib/wire/context.h: the blocks of the ALPN name rpcnet/1 (docs/reference/protocol.md, "The
 * context of a call").
 *
 *   caller, any kind    | context | the bytes of h3 ...
 *   callee, unary       | status  | RpcResponse                             FIN
 *   callee, streaming   | status  | item ... item | end marker | status |   FIN
 *   callee, gossip      | status  | Ack, or nothing                         FIN
 *
 *   block    number: bytes of the fields, at most 8,192 | field ...         empty: the one byte 00
 *   field    number: type | number: bytes of the value | value
 *   number   one byte below 0x40, or two bytes, big-endian, plus 0x4000
 *
 * Without BARE_ITEMS, the bytes between the blocks are exactly those of h3. A stream that fails
 * still ends with a failed item and the end marker. Its code and text are in the last block, the
 * trailer. So a director translates an answer like this:
 *
 *   h3 to rpcnet/1   Put an empty block in front. An error without a code has the code of its text,
 *                    and FIN may come in place of a trailer.
 *   rpcnet/1 to h3   Drop the first block, and all that follows the end marker.
 *
 * Fields of odd types go from end to end, also unknown ones. Those of even types are for one hop.
 *
 * Reading points into the caller's bytes and never allocates. Any bytes are safe. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <rpcnet/context.h>

#include "util/addr.h"

#define RN_BLOCK_FIELDS_MAX 8192u
#define RN_BLOCK_BYTES_MAX  (2 + RN_BLOCK_FIELDS_MAX) /* with its length */
#define RN_BLOCK_EMPTY      0                         /* the only byte of an empty block */

/* What librpcnet and librpcnet-app allow. With RPCNET_METADATA_BYTES, there is always room for all
 * other fields, and for those that a director adds. */
#define RN_HASH_KEY_MAX       1024u
#define RN_STATUS_TEXT_MAX    1000u
#define RN_STATUS_DETAILS_MAX 1000u

#define RN_CODE_COUNT 17u

/* A queue remembers an abandoned call for a multiple of its age, so a caller cannot claim any. */
#define RN_WAITED_MS_MAX 60000U

enum rn_field {
  /* of a context */
  RN_FIELD_TRACE = 1,
  RN_FIELD_TIME_LEFT = 2,
  RN_FIELD_TRACE_STATE = 3,
  RN_FIELD_CALLER_ADDR = 4,
  RN_FIELD_METADATA = 5, /* one for each entry; of a status too */
  RN_FIELD_CALLER_NAMES = 6,
  RN_FIELD_HASH_KEY = 7,
  RN_FIELD_WANTS_LOAD = 8, /* asks for OPEN_CALLS and LATENCY in the answer */
  RN_FIELD_TICKET = 14,    /* wire/claim.h */
  RN_FIELD_NO_QUEUE = 16,  /* the caller would rather have the call back than have it wait */
  RN_FIELD_CLAIM = 18,     /* wire/claim.h; its value stays in `fields` */
  RN_FIELD_TRAITS = 20,    /* enum rn_trait */
  /* The caller of a stream knows the frames of empty and failed items (wire/rpc.h). In the first
   * status: the callee knows them too, and uses them. */
  RN_FIELD_BARE_ITEMS = 22,
  RN_FIELD_CALLER_KEY = 24, /* tells apart the callers that share a proxy's connection */
  RN_FIELD_ATTEMPTS = 26,   /* how many the call has used, over all hops; of a status too */
  /* The caller has another server to try. It would rather have the call back than have it wait
   * while nobody serves the method. */
  RN_FIELD_STANDBY = 28,
  /* For how long a call without a named deadline has waited before it was sent to this callee. */
  RN_FIELD_WAITED = 30,
  RN_FIELD_SCHEMA = 19, /* wire/schema.h; it stays in `fields`, and its bit is RN_HAS_OTHERS */
  /* of a status */
  RN_FIELD_CODE = 9,
  RN_FIELD_OPEN_CALLS = 10,
  RN_FIELD_TEXT = 11, /* only in a trailer: a unary error has its text in the response */
  RN_FIELD_LATENCY = 12,
  RN_FIELD_DETAILS = 13, /* of an error, in the service's own encoding */
  RN_FIELD_NOT_RUN = 14,
  RN_FIELD_IDEMPOTENT = 15,   /* the call was lost, and its service or route lets it run again */
  RN_FIELD_UNMARKED = 17,     /* refuses RN_TRAIT_IF_MARKED */
  RN_FIELD_OLDER_PEER = 21,   /* a worker that does not know RN_TRAIT_IF_MARKED was involved */
  RN_FIELD_STILL_ADMITS = 23, /* the callee drains, and looks at RN_TRAIT_LAST_RESORT */
  RN_FIELD_NO_PLACE = 20,     /* answers NO_QUEUE: the call may go to another worker */
  RN_FIELD_NO_ROOM = 30, /* with NOT_RUN: there was no buffer, so the caller holds the request */
  RN_FIELD_AHEAD = 31,   /* the handler has sent this first block ahead of its items */
};

/* What the caller knows about a call. */
enum rn_trait {
  RN_TRAIT_UNNAMED = 1, /* TIME_LEFT is a default or inherited: the caller may give up earlier */
  RN_TRAIT_REPEATS = 2, /* the client or a route marks the method as idempotent */
  /* The caller may repeat the call, so only a handler that is marked as idempotent may run it. It
   * goes only to peers that announce support: rn_quic_conn_has_marks. */
  RN_TRAIT_IF_MARKED = 4,
  RN_TRAIT_CHILD = 8,        /* a handler waits for the call */
  RN_TRAIT_LAST_RESORT = 16, /* the caller knows that the callee drains, and has no other server */
};

/* The bits of `has`: RN_HAS(TRACE). */
#define RN_HAS(field) (UINT32_C(1) << RN_FIELD_##field)
#define RN_HAS_OTHERS UINT32_C(1) /* unknown fields of odd types */
#define RN_HAS_CALLER (RN_HAS(CALLER_ADDR) | RN_HAS(CALLER_NAMES))
#define RN_HAS_LOAD   (RN_HAS(OPEN_CALLS) | RN_HAS(LATENCY))
/* What a director never takes over from its client. */
#define RN_HAS_ONE_HOP                                                                             \
  (RN_HAS(TIME_LEFT) | RN_HAS(WANTS_LOAD) | RN_HAS(NO_QUEUE) | RN_HAS(CLAIM) | RN_HAS(STANDBY) |   \
   RN_HAS(TRAITS) | RN_HAS(WAITED) | RN_HAS(TICKET))

/* Encoded fields, without a block's length. */
struct rn_fields {
  const uint8_t *data;
  size_t len;
};

/* The caller's block. A member counts only if `has` has its bit. All zeros: an empty block. */
struct rn_context {
  uint32_t has;
  uint16_t trace_state_bytes, hash_key_bytes, caller_names_bytes;
  struct rpcnet_trace trace;
  uint8_t attempts;
  struct rn_addr caller_addr;
  uint32_t caller_key;   /* opaque; 0 is as good as none */
  uint8_t traits;        /* enum rn_trait */
  uint16_t waited_ms;    /* read as at most RN_WAITED_MS_MAX */
  uint64_t time_left_ns; /* whole microseconds on the wire; read as at most 2^62 */
  uint64_t ticket;
  const char *trace_state; /* printable ASCII, no NUL at the end */
  const uint8_t *hash_key;
  const char *caller_names; /* as rn_identity.names: each with its NUL */
  /* METADATA and OTHERS are in here. After reading, these are all fields of the block. */
  struct rn_fields fields;
};

/* The callee's block: the first one, or the trailer. As above. */
struct rn_status {
  uint32_t has;
  uint8_t code; /* enum rpcnet_code. A later code is read as UNKNOWN */
  uint8_t attempts;
  uint16_t text_bytes, details_bytes;
  uint32_t open_calls; /* of the callee, without this one */
  uint64_t latency_ns; /* of its recent unary calls; whole microseconds on the wire */
  const char *text;    /* UTF-8, no NUL at the end */
  const uint8_t *details;
  struct rn_fields fields;
};

/* ---- reading ---- */

/* The length of the block that begins in buf, with the length itself. RN_OK, also if the rest of
 * the block has not come; RN_ERR_SHORT: *bytes is a lower bound; RN_ERR_TOOBIG. */
int rn_block_bytes(const uint8_t *buf, size_t len, size_t *bytes);

/* The fields of a whole block of `bytes` bytes; none if that is 0. */
struct rn_fields rn_block_fields(const uint8_t *block, size_t bytes);

/* Reads the block that begins in buf; bytes behind it are left alone. RN_OK: *bytes is its length;
 * RN_ERR_SHORT: *bytes is how many are needed; RN_ERR_TOOBIG, as soon as the length is read;
 * RN_ERR_PROTO. *out is empty after an error. Members without their bit are zero. A trace or a
 * trace state that is not valid is left out, as W3C Trace Context asks. */
int rn_context_get(const uint8_t *buf, size_t len, struct rn_context *out, size_t *bytes);
int rn_status_get(const uint8_t *buf, size_t len, struct rn_status *out, size_t *bytes);

/* The value of the first field of this type; empty if there is none. */
struct rn_fields rn_fields_find(struct rn_fields fields, enum rn_field type);

/* Makes x refer to a copy of x->fields, which the caller has made. Members that point elsewhere
 * stay. */
void rn_context_move(struct rn_context *x, const uint8_t *copy);

/* ---- writing ---- */

/* Writes a block of the members that `has` names. Of `fields` it takes only metadata, a claim and
 * unknown fields of odd types, each if its bit is in `has`. So a director reads a block, changes
 * members, and writes it. Returns the block's length; 0: it is longer than cap, or than a block may
 * be. out must not overlap the members. */
size_t rn_context_put(const struct rn_context *x, uint8_t *out, size_t cap);
size_t rn_status_put(const struct rn_status *x, uint8_t *out, size_t cap);

#define RN_CONTEXT_CALLER_BYTES 20U

/* Writes the field CALLER_ADDR alone, and returns its bytes. */
size_t rn_context_caller(const struct rn_addr *a, uint8_t out[RN_CONTEXT_CALLER_BYTES]);

#define RN_CONTEXT_HEAD_BYTES 12u

/* Begins a context whose other fields, `more` bytes of them, are written already and follow it: the
 * block's length, and TIME_LEFT unless time_left_ns is UINT64_MAX. Returns its bytes.
 * more <= RN_BLOCK_FIELDS_MAX - RN_CONTEXT_HEAD_BYTES. */
size_t rn_context_head(uint64_t time_left_ns, size_t more, uint8_t out[RN_CONTEXT_HEAD_BYTES]);

/* At least as much as those need, and at most RN_BLOCK_BYTES_MAX. */
size_t rn_context_room(const struct rn_context *x);
size_t rn_status_room(const struct rn_status *x);

/* ---- metadata ---- */

struct rn_metadata {
  const char *key; /* no NUL at the end */
  const uint8_t *value;
  size_t key_bytes, value_bytes;
};

/* Takes the next entry from the front of *rest, which is a copy of `fields` at first. False: there
 * is no more. */
bool rn_metadata_next(struct rn_fields *rest, struct rn_metadata *out);

/* Appends an entry to the fields in buf[0..*len), and adds to *len. RN_OK; RN_ERR_INVAL: key is not
 * as struct rpcnet_metadata says; RN_ERR_TOOBIG: cap is too small. */
int rn_metadata_add(uint8_t *buf, size_t cap, size_t *len, const char *key, const void *value,
                    size_t value_bytes);

/* Whether fields are valid entries, and nothing else. */
bool rn_metadata_is_valid(struct rn_fields fields);

/* The entries as the public headers give them, in one piece of memory: the array, and then copies
 * of keys and values, each with a NUL. The first function returns the bytes of that memory. */
size_t rn_metadata_list_bytes(struct rn_fields fields, size_t *count);
const struct rpcnet_metadata *rn_metadata_list(struct rn_fields fields, size_t count, void *mem);

/* ---- codes ---- */

/* The text of a call that is refused for its caller's rate begins like this. */
#define RN_WIRE_RATE_EXCEEDED "Rate limit exceeded"

/* The code of an error that has only a text: over h3, or without the field CODE. Never OK. text is
 * as on the wire, without the "Stream error: " that a client puts before it. Whether such a call
 * has run: wire/setback.h. */
enum rpcnet_code rn_code_of_text(const char *text, size_t len);

/* A callee that cannot read a context resets the stream, and stops it, with one of these as the
 * application's error code. The call has not run. */
#define RN_RESET_BLOCK_TOO_LARGE RPCNET_CODE_RESOURCE_EXHAUSTED
#define RN_RESET_BLOCK_MALFORMED RPCNET_CODE_INVALID_ARGUMENT
/* The callee has dropped an answer that was read too slowly. */
#define RN_RESET_TOO_SLOW RPCNET_CODE_ABORTED
