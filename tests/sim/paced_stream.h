/* tests/sim/paced_stream.h: a streaming call whose four parts each have a random speed: the
 * client's writer and reader, and the handler's. Both readers check every byte and the order of the
 * items. */
#pragma once
#include "harness/rpc_peer.h"

#define PACED_METHOD       "sim.paced"
#define PACED_PAUSE_MAX_NS UINT64_C(1500000000)

/* A reader or a writer: it handles a burst of items, and then pauses. */
struct paced_part {
  struct paced_stream *stream;
  struct rn_timer timer;
  uint32_t burst, left; /* items of a burst at most; of this burst */
  uint64_t pause_ns;    /* at most */
  uint32_t items;       /* handled so far */
};

struct paced_stream {
  struct rn_rng rng;
  uint32_t item_bytes;         /* at most */
  uint32_t up_items, down_min; /* that the client sends; that the handler sends at least */
  bool ends_early;             /* the handler does not wait for the client's end marker */
  struct paced_part client_writer, client_reader, handler_writer, handler_reader;
  struct rn_wheel *client_wheel, *server_wheel;
  struct rn_rpc_client_call *call; /* NULL: over */
  struct rn_call *served;          /* NULL: not begun, or over */
  bool handler_saw_end, handler_done;
  char wrong[160]; /* the first fault; "": none */
};

extern const struct rn_handler paced_handler;

/* Draws the speeds and sizes, and starts the call. s stays in place until both ends are over. */
void paced_start(struct paced_stream *s, struct rpc_peer *client, struct rn_quic_conn *conn,
                 uint64_t seed);
