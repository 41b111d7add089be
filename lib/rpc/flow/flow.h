/* lib/rpc/flow/flow.h: back-pressure in the server. Only server_priv.h includes it.
 *
 *   credit.c  gives a stream credit for as much as the call's buffer holds
 *   room.c    divides the memory for bodies, and lets calls wait for it
 *   slow.c    judges callers that are stalled or slow */
#pragma once
#include <stddef.h>

#include "rpc/flow/gauge.h"
#include "rpc/flow/tuning.h"
#include "util/list.h"
#include "util/wheel.h"

struct body;
struct rn_call;
struct rn_rpc_server;

#define FLOW_SMALL_BLOCK 65536u
#define FLOW_TINY_BLOCK  4096u /* up to this size, the body of a call that waits stays USE_SMALL */
/* What a block has beyond the credit that it stands for: headers, and the bytes of nudges. */
#define FLOW_MARGIN      (FLOW_SMALL_BLOCK - RN_QUIC_FIRST_WINDOW)
#define FLOW_LOOK_NS     UINT64_C(1000000000)
#define FLOW_COPY_BYTES  16384u /* an answer up to this size needs no body */
#define FLOW_CALLER_BITS 10u    /* callers with the same hash of this length count as one holder */

/* The parts of the memory for bodies. */
enum body_use {
  USE_SMALL,   /* whatever cannot wait; it may have all that the others leave */
  USE_WAITING, /* the first window of a call that waits */
  USE_SPARE,   /* what no call depends on, such as a wide window */
  USE_INPUT,   /* a whole large request or item */
  USE_OUTPUT,  /* a whole large answer or item */
  USE_COUNT
};

/* Lies at the end of each block from USE_SPARE on. */
struct hold {
  struct rn_list node;      /* in room.holds */
  struct rn_quic_stream *s; /* outlives the block; its user is the call, or NULL after the call */
  struct rn_gauge gauge;    /* after the call */
  uint32_t key; /* tells apart the callers on a proxy's connection; 0: the call is direct */
  uint8_t use;
  uint8_t order; /* the block has 2^order bytes */
  bool lags;     /* at the last look */
};

/* The last look at which a call of a connection was stalled. */
struct stall {
  uint64_t at_ns;     /* 0: never */
  uint32_t moved;     /* rn_quic_conn_moved_bytes then */
  uint64_t asked_ns;  /* of the first rn_gauge_ask since the client was heard */
  uint64_t probed_ns; /* of the last one */
};

struct call_flow {
  struct rn_list node;   /* in the line of inputs, or linked to itself */
  size_t block, step;    /* in line: the size that it waits for, and a spare one that would help */
  struct body *reserved; /* rn_call_reserve */
  struct rn_list answer_node; /* in the line of answers, or linked to itself */
  size_t answer_block;
  uint32_t part;        /* the last result of rn_call_takes */
  uint32_t item_left;   /* bytes that an item in parts still lacks */
  uint64_t granted;     /* the peer may send up to this offset */
  uint64_t peer_credit; /* rn_quic_stream_credit_end at the last look; 0: not known */
  uint64_t told_ns;     /* when a proxy last said that the caller has paused */
  struct rn_pause pause;
  struct rn_quic_window range;
  struct rn_tuning tuning;
  struct rn_credit credit;
  struct rn_gauge gauge;
  bool has_whole;     /* the body was given for one whole message, and goes back after it */
  bool is_begun;      /* in line: it has filled a step */
  bool untimed;       /* we withhold credit, so the peer's silence is not timed */
  bool awaits_reader; /* rn_call_takes has returned 0 */
  bool told_slot;     /* slow_tell_slot has sent credit */
  bool hopeless;      /* there will be no room for its answer */
};

struct room {
  struct rn_share *shares[USE_COUNT]; /* by connection */
  struct stall *stalls;               /* by connection */
  struct rn_credit_pool windows;
  size_t bytes;
  struct rn_list inputs, answers; /* the lines */
  struct rn_list holds;
  struct rn_timer serve, look, count;
  size_t paused_bytes; /* of USE_INPUT, with callers that have paused; 0 while nothing waits */
  size_t waiting_bytes[1u << FLOW_CALLER_BITS]; /* of USE_WAITING, by caller */
};

/* credit.c */
/* Returns c->flow, which small calls never initialise. */
struct call_flow *flow_of(struct rn_call *c);
/* Sizes the buffer of a call that reads a request or items, and gives its stream credit. */
void credit_stream(struct rn_call *c);
/* Whether the peer cannot send because the call waits for a place or for memory. */
bool credit_is_withheld(const struct rn_call *c);
/* Signals to a director, as steps of credit of that many bytes. */
enum nudge { NUDGE_HAS_SLOT = 1, NUDGE_ITEMS_TAKEN = 1, NUDGE_OTHERS_WAIT = 2 };
void credit_nudge(struct rn_call *c, enum nudge bytes);
/* Streaming: items were delivered from c->body. It may be replaced, or freed. */
void credit_delivered(struct rn_call *c);
/* For room.windows: frees the buffer behind the window of an idle stream. */
void credit_on_idle(struct rn_credit *credit);

/* room.c. Sizes of blocks are powers of two. */
size_t room_footprint(uint32_t conns);
/* mem: zeroed. v->body_share is ready. */
void room_init(struct rn_rpc_server *v, void *mem);
/* Each of these returns NULL if the block cannot be had now. */
struct body *room_for_waiting(struct rn_call *c, size_t block);
struct body *room_for_window(struct rn_call *c, size_t block);
/* A whole message of USE_INPUT or USE_OUTPUT. */
struct body *room_for_message(struct rn_call *c, enum body_use use, size_t block);
/* Whether c, which has no place, may keep the body that it got before it had to wait. */
bool room_lets_wait(struct rn_call *c);
/* Whether there is so much room that an announced length may be believed. */
bool room_is_ample(const struct rn_rpc_server *v, size_t block);
/* Whether there is enough room to keep more bytes for a reader without credit. */
bool room_is_plentiful(const struct rn_rpc_server *v, size_t bytes);
/* Lets c wait until its body can be replaced with a block of one of these sizes. */
void room_await(struct rn_call *c, size_t block, size_t step);
void room_await_no_more(struct rn_call *c);
/* Sets flow.reserved to a body of this many bytes. Returns as rn_call_reserve. */
int room_reserve(struct rn_call *c, size_t bytes);
/* For a body that is not USE_SMALL: it has left its share, and is about to be freed. */
void room_give(struct body *b);
/* c has ended for its handler. */
void room_leave(struct rn_call *c);

/* slow.c */
bool slow_is_relayed(const struct rn_call *c);
/* Tells a proxy once that its stream has a slot, if the handler awaits more items. */
void slow_tell_slot(struct rn_call *c);
/* Looks at the caller that has this block, and ends its call or answer if it is too slow. */
void slow_look(struct rn_rpc_server *v, struct hold *h, bool others_wait);
