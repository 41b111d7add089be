/* sdk/client/stream.h: what stream.c and stream_user.c share. Only they include it. */
#pragma once
#include <stdlib.h>
#include <string.h>

#include "client/library.h"

#define NS_PER_MS UINT64_C(1000000)

/* An item, or how the stream ended. The answer comes first: rpcnet_answer_free frees the piece. */
struct piece {
  struct rpcnet_answer a;
  struct piece *next;
};

struct queue {
  struct piece *first, *last;
  size_t bytes;
};

struct rpcnet_stream {
  /* Guarded by the client's lock. */
  struct rn_list all_node;  /* in rpcnet_client.streams */
  struct rn_list news_node; /* in rpcnet_client.stream_news, or linked to itself */
  struct queue in, out;
  struct rn_waiter *reader, *writer;
  uint32_t inside; /* threads that send or take items: `ready` may close the stream under them */
  struct rpcnet_answer *end; /* how it ended; NULL: it has not */
  bool ending;               /* rpcnet_stream_end was called */
  bool unheard;              /* the server takes no more items */
  bool closed;               /* by the user */
  bool paused;               /* `in` was full */
  bool nudge; /* the user has taken items during a pause: the server has to hear of it */
  uint64_t nudged_ns;
  bool refused;        /* an item was refused, because `out` was full */
  size_t beside_bytes; /* the memory in `kept` and in `rpc`, when the driver last looked */
  size_t coming_bytes; /* of a large item that is not whole yet */

  /* Used by the thread that has the turn. */
  struct rn_job job;
  struct rn_rpc_client_call *rpc;
  struct piece *held; /* an item that failed; NULL: none */
  struct rn_timer hold;
  struct rn_timer late;
  uint8_t *fields; /* of the server's blocks, for their metadata; NULL: none */
  size_t fields_len;
  bool fields_told; /* an item has had them */
  uint64_t sent_ns;
  struct rn_quic_conn *conn; /* once it is sent */
  uint64_t stream_id;
  /* While `keeps`: all items that were sent, for another server if this one has not taken the
   * stream. That ends with the server's first item, or when they are too many. */
  struct queue kept;
  uint32_t kept_count;
  bool keeps;
  char broke[RN_RPC_TEXT_BYTES]; /* in rpcnet_client.lost_streams: why */
  bool begun, sent;
  bool ran;     /* an earlier worker may have run it */
  bool not_run; /* as its server reports */
  bool stopped; /* its server takes no more items, but another server may */
  bool failed;  /* the last item has failed */
  bool taken;   /* counts as active */

  /* Never changed. */
  struct rpcnet_client *cl;
  rpcnet_ready *ready;
  void *user;
  uint64_t until_ns, span_ns; /* its deadline and its whole time; 0: no limit */
  bool own_text;              /* its end has the server's text, and may say that it has not run */
  char method[];
};

/* Prepares the lists, timers and job of a stream that is zero. */
void rn_stream_init(struct rpcnet_stream *s);
void rn_stream_free(struct rpcnet_stream *s);

/* ---- queues ---- */

/* The limit of each queue. */
static inline size_t keep_bytes(const struct rpcnet_stream *s) {
  return s->cl->options.stream_bytes;
}

/* What an item counts in a queue. An empty one takes room too. */
static inline size_t queued_bytes(size_t len) { return len > 0 ? len : sizeof(struct piece); }

static inline struct piece *piece_new(const void *data, size_t len) {
  struct piece *p = malloc(sizeof(*p) + len);
  if (p == NULL)
    return NULL;
  *p = (struct piece){ .a = { .data = p + 1, .len = len, .may_have_run = 1 } };
  if (len > 0) /* or data may be NULL */
    memcpy(p + 1, data, len);
  return p;
}

static inline void queue_put(struct queue *q, struct piece *p) {
  if (q->first == NULL)
    q->first = p;
  else
    q->last->next = p;
  q->last = p;
  q->bytes += queued_bytes(p->a.len);
}

static inline struct piece *queue_get(struct queue *q) {
  struct piece *p = q->first;
  if (p != NULL) {
    q->first = p->next;
    q->bytes -= queued_bytes(p->a.len);
  }
  return p;
}

static inline void queue_clear(struct queue *q) {
  while (q->first != NULL)
    free(queue_get(q));
}
