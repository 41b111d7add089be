/* sdk/client/stream.h: what stream.c and stream_user.c share. Only they include it. */
#pragma once
#include <stdlib.h>
#include <string.h>

#include "client/library.h"
#include "sys/clock.h"

/* An item, or how the stream ended. The answer comes first: rpcnet_answer_free frees the piece. */
struct piece {
  struct rpcnet_answer a;
  struct piece *next;
};

struct queue {
  struct piece *first, *last;
  size_t bytes;
};

/* The user's items. */
enum input_state {
  INPUT_OPEN,
  INPUT_BLOCKED, /* `out` had no room for an item: the user is told when it has */
  INPUT_ENDED,   /* by the user */
  INPUT_UNWANTED /* the server takes no more items */
};

/* The server's items. */
enum output_state {
  OUTPUT_FLOWS,
  OUTPUT_PAUSED, /* `in` was full */
  OUTPUT_NUDGED  /* the same, and the server has to hear that the user still takes items */
};

/* For rpcnet_stream_has_slot. Watching the credit costs events, so it begins with the question. */
enum slot_state { SLOT_UNASKED, SLOT_AWAITED, SLOT_GIVEN };

/* What the present attempt has brought last. */
enum response_state { RESPONSE_NONE, RESPONSE_ITEM, RESPONSE_FAILED_ITEM };

enum replay_state {
  REPLAY_KEEPS,   /* `kept` has all items that were sent */
  REPLAY_STOPPED, /* the same; this server takes no more of them, but the next server may */
  REPLAY_SPENT    /* the user has seen a response, or the items were too many to keep */
};

struct rpcnet_stream {
  /* Guarded by the client's lock. */
  struct rn_list all_node;  /* in rpcnet_client.streams */
  struct rn_list news_node; /* in rpcnet_client.stream_news, or linked to itself */
  struct queue in, out;
  struct piece *ahead; /* for rpcnet_stream_metadata; NULL: none */
  bool had_ahead;
  struct rn_waiter *reader, *writer;
  uint32_t inside; /* threads that send or take items: `ready` may close the stream under them */
  struct rpcnet_answer *end; /* how it ended; NULL: it has not */
  enum input_state input;
  enum output_state output;
  enum slot_state slot;
  bool closed; /* by the user */
  uint64_t nudged_ns;
  size_t beside_bytes; /* the memory in `kept` and in `rpc`, when the driver last looked */
  size_t coming_bytes; /* of a large item that is not whole yet */

  /* Used by the thread that has the turn. */
  struct rn_job job;
  enum response_state response;
  struct piece *held; /* an item that failed; NULL: none */
  struct rn_timer hold;
  uint8_t *fields; /* of the server's blocks, for their metadata; NULL: none */
  size_t fields_len;
  enum replay_state replay;
  uint32_t kept_count;
  struct queue kept;

  /* Never changed. */
  rpcnet_ready *ready;
  void *user;
  bool own_text; /* its end has the server's text, and may say that it has not run */
  char method[];
};

/* Prepares the lists, timers and job of a stream that is zero. */
void rn_stream_init(struct rpcnet_stream *s, struct rpcnet_client *cl);
void rn_stream_free(struct rpcnet_stream *s);

/* ---- queues ---- */

/* The limit of each queue. */
static inline size_t keep_bytes(const struct rpcnet_stream *s) {
  return s->job.cl->options.stream_bytes;
}

/* With the lock held. */
static inline bool may_resume(const struct rpcnet_stream *s) {
  return s->output != OUTPUT_FLOWS && s->in.bytes <= keep_bytes(s) / 2;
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
