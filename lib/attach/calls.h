/* lib/attach/calls.h: the messages about calls between an lcore and an attached application.
 *
 * An attachment is one thread of an application. Its region has two rings (ring/ring.h) for each
 * lcore: down to the application, and up from it. Each message is a struct rn_attach_head and then
 * the bytes of the params, item, answer or text. This protocol does not interpret these bytes.
 *
 *   lcore                                  application
 *   CALL  method, deadline, params   --->
 *                                    <---  REPLY answer, or ERROR text    the call is over
 *
 *   OPEN  method                     --->
 *   ITEM ... ITEM, END               --->
 *                                    <---  TAKEN bytes                    the lcore may send more
 *                                    <---  ITEM, ITEM_ERROR ...
 *   WINDOW bytes                     --->                                 the application may send
 *                                                                         more
 *                                    <---  END, or ERROR                  the call is over
 *
 *   CANCEL                           --->  the caller is gone, or the call's time is over: the
 *                                          application still ends the call as above
 *
 * From version 2 on, CALL_WITH and OPEN_WITH take the place of CALL and OPEN. They have the call's
 * context between head and params. Only for such a call the application may send METADATA, and give
 * its ERROR a code and details.
 *
 * Version 3 lets calls and answers wait:
 *
 *                                    <---  RETURN       no handler has seen the call, which is over
 *
 *                                    <---  OFFER total  takes the place of a long REPLY or ITEM
 *   GRANT                            --->               the node has memory for it
 *                                    <---  MORE ... MORE
 *
 * attach/annex.h says what is long. Until GRANT, the call sends only FINISHED. A CANCEL takes the
 * place of GRANT: the application then drops what it has offered, and ends the call.
 *
 * From version 4 on, an item may be empty, and the application may have a stream cancelled:
 *
 *                                    <---  ABORT text   the caller gets this error
 *   CANCEL                           --->
 *
 * From version 5 on, the lcore may take an offered item in parts, as its reader gives credit:
 *
 *   PART bytes                       --->
 *                                    <---  MORE ... MORE   that many bytes; the rest stays offered
 *
 * Version 6 adds:
 *
 *                                    <---  AHEAD            a stream's metadata so far leaves now
 *                                    <---  GIVE_BACK text   as ERROR, but the call may be retried
 *
 * Version 7 adds:
 *
 *                                    <---  OCCUPY slots     the call takes more slots of its group
 *
 * RN_ATTACH_WINDOW limits the items of each direction. From version 8 on, the lcore may widen that
 * window, up to RN_ATTACH_WINDOW_MAX. It then sends more, or names the new size in WINDOW.
 *
 * The application ends each call, exactly once. If the bytes are longer than a piece
 * (rn_attach_piece), they come in several messages. The first one says how long the whole is, and
 * MORE messages have the rest in order. Messages of other calls may lie in between. Only a CALL may
 * be longer than a piece, up to half of the ring. The libraries of all versions take that.
 *
 * Messages of the two directions can cross. After CANCEL no message of that call comes down, not
 * even MORE. Messages that the application sent before it read the CANCEL are still valid. The
 * application ignores down messages of a call that it has just ended.
 *
 * The lcore trusts nothing that comes up. An unknown call, a message that does not belong there, or
 * too many bytes is counted and dropped, and the attachment that sent it is ended. */
#pragma once
#include <assert.h>
#include <stddef.h>
#include <stdint.h>

#include "ring/ring.h"
#include "wire/context.h"

/* Raise it with every change of this file that an application with an older library would not
 * understand. */
#define RN_ATTACH_VERSION       8u
#define RN_ATTACH_VERSION_LEAST 1u /* node and library still speak it */

#define RN_ATTACH_LCORES_MAX 64U /* before version 7: 32 */
/* Flow control of a streaming call, in each direction. Another item, of any length, may be sent
 * while fewer bytes than this are on their way: sent, but not yet reported by TAKEN or WINDOW. Each
 * side reports at the latest when it has taken half of the window. */
#define RN_ATTACH_WINDOW     65536u
#define RN_ATTACH_WINDOW_MAX 196608U
/* Bytes that an empty ITEM or an ITEM_ERROR counts in the window: it has none, but takes room. */
#define RN_ATTACH_BARE_ITEM 64u
#define RN_ATTACH_ERROR_MAX 1000u /* bytes of an ERROR's text */

/* Bytes that an item counts in the window. */
static inline uint64_t rn_attach_counted(uint64_t len) {
  return len > 0 ? len : RN_ATTACH_BARE_ITEM;
}

enum rn_attach_down {
  RN_DOWN_CALL = 1,
  RN_DOWN_OPEN,
  RN_DOWN_ITEM,
  RN_DOWN_MORE,
  RN_DOWN_END, /* the caller sends no more items */
  RN_DOWN_CANCEL,
  /* value: bytes of items that the caller has taken; total: the window from now on, or 0 for
   * RN_ATTACH_WINDOW */
  RN_DOWN_WINDOW,
  RN_DOWN_ROOM, /* answers RN_UP_ROOM; call 0 */
  RN_DOWN_CALL_WITH,
  RN_DOWN_OPEN_WITH,
  RN_DOWN_GRANT,
  RN_DOWN_PART, /* value: bytes of the offered item, above 0 and below its rest */
  RN_DOWN_COUNT
};

enum rn_attach_up {
  RN_UP_REPLY = 1,
  /* value: 0, or RN_ATTACH_FAILURE. Then the details follow the text, and count in `total`. */
  RN_UP_ERROR,
  RN_UP_ITEM,
  /* An item that failed; the stream goes on. Counts RN_ATTACH_BARE_ITEM bytes. */
  RN_UP_ITEM_ERROR,
  RN_UP_MORE,
  RN_UP_END,
  RN_UP_TAKEN, /* value: bytes of items that the handler has taken */
  /* The application waits for room in this ring, where it keeps a slot free for this message. Its
   * call is 0. The lcore answers RN_DOWN_ROOM when it has read all earlier messages. */
  RN_UP_ROOM,
  /* Fields of rn_metadata_add for the answer, in one piece. All of a call together have at most
   * RPCNET_METADATA_BYTES. */
  RN_UP_METADATA,
  RN_UP_RETURN,   /* only for a call with RN_ATTACH_RETURNABLE */
  RN_UP_OFFER,    /* value: 1 if the handler has finished the call, else 0 */
  RN_UP_FINISHED, /* the handler has finished a call after its OFFER; the rest still follows */
  RN_UP_ABORT,    /* as ERROR, but the application ends the stream later */
  RN_UP_AHEAD,
  RN_UP_GIVE_BACK, /* value: the flags below */
  RN_UP_OCCUPY,    /* value: the slots that the call holds in all, up to RN_ATTACH_OCCUPY_MAX */
  RN_UP_COUNT
};

#define RN_ATTACH_OCCUPY_MAX 65536u

#define RN_ATTACH_MAY_HAVE_RUN 1u
#define RN_ATTACH_STOPPING     2u /* LEAVE is on its way */

#define RN_ATTACH_FAILURE(code, details_bytes) ((uint64_t)(code) | (uint64_t)(details_bytes) << 8)

struct rn_attach_head {
  uint64_t call;  /* the lcore's number for the call: comes back unchanged */
  uint64_t value; /* CALL, OPEN: deadline, ns of CLOCK_MONOTONIC, 0: none; else see above */
  /* Bytes of the params, item, answer or text. MORE: bytes still to come, with this piece. */
  uint32_t total;
  uint32_t method; /* CALL, OPEN: the application's number for the method */
};
static_assert(sizeof(struct rn_attach_head) == 24, "no holes: they would leak memory");

/* A flag of the context, from version 3 on: the node can still give the call to another service. */
#define RN_ATTACH_RETURNABLE 1u

/* The context of CALL_WITH and OPEN_WITH. The caller's names, the trace state and the fields with
 * the metadata follow it, in this order. None of that counts in `total`. It shares the first piece
 * with the params, and is never split. */
struct rn_attach_context {
  struct rn_addr caller;
  struct rpcnet_trace trace; /* all zeros: none */
  uint8_t flags;
  uint16_t names_bytes, trace_state_bytes, fields_bytes;
};
static_assert(sizeof(struct rn_attach_context) == 56, "no holes: they would leak memory");

/* Rings whose pieces are shorter carry no contexts. Each variable part came in one block. */
#define RN_ATTACH_CONTEXT_MAX (sizeof(struct rn_attach_context) + (size_t)2 * RN_BLOCK_BYTES_MAX)

#define RN_ATTACH_CONTEXT_PARTS 4u
/* Fills *head, and parts[] with head and all that follows it. Returns their bytes. */
static inline size_t rn_attach_context_put(const struct rn_context *x,
                                           struct rn_attach_context *head,
                                           struct rn_ring_part parts[RN_ATTACH_CONTEXT_PARTS]) {
  const size_t fields_bytes = (x->has & RN_HAS(METADATA)) != 0 ? x->fields.len : 0;
  *head = (struct rn_attach_context){ .caller = x->caller_addr,
                                      .trace = x->trace,
                                      .names_bytes = x->caller_names_bytes,
                                      .trace_state_bytes = x->trace_state_bytes,
                                      .fields_bytes = (uint16_t)fields_bytes };
  parts[0] = (struct rn_ring_part){ head, sizeof(*head) };
  parts[1] = (struct rn_ring_part){ x->caller_names, head->names_bytes };
  parts[2] = (struct rn_ring_part){ x->trace_state, head->trace_state_bytes };
  parts[3] = (struct rn_ring_part){ x->fields.data, head->fields_bytes };
  return sizeof(*head) + head->names_bytes + head->trace_state_bytes + fields_bytes;
}

/* How large the rings of a region are. */
struct rn_attach_size {
  uint32_t lcore_count;     /* 1..RN_ATTACH_LCORES_MAX */
  struct rn_ring_size ring; /* each of them; bytes_cap is not 0 */
};

/* The schema of these rings, for rn_ring_format and for attaching. */
uint32_t rn_attach_schema(void);

/* Bytes of a region; 0 when a size is out of range. */
size_t rn_attach_bytes(const struct rn_attach_size *size);

/* The memory of an lcore's ring in a mapped region. */
void *rn_attach_down(void *map, const struct rn_attach_size *size, uint32_t lcore_idx);
void *rn_attach_up(void *map, const struct rn_attach_size *size, uint32_t lcore_idx);

/* The longest payload of one message, its head not counted. */
size_t rn_attach_piece(const struct rn_attach_size *size);
