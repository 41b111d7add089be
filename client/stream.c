/* client/stream.c: streaming calls of librpcnet.
 *
 *   rpcnet_stream_send --out--> driver --rpc--> server --rpc--> driver --in--> rpcnet_stream_next
 *
 * Each queue holds up to KEEP_BYTES, or one longer item. When `out` is full its writer waits. When
 * `in` is full the driver takes no more items, and QUIC's flow control makes the server wait.
 *
 * An item that failed is held back for a moment. If the end follows, the stream has failed, and the
 * user gets only that error. */
#include "client/library.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cluster/cluster.h"
#include "sys/forks.h"
#include "util/err.h"
#include "wire/rpc.h"

#define NS_PER_MS     UINT64_C(1000000)
#define KEEP_BYTES    ((size_t)1 << 20)
#define HOLD_NS       (20 * NS_PER_MS)
#define NUDGE_NS      (250 * NS_PER_MS)
#define END_LINGER_MS 1000u
#define FAILED_ITEM   "Error processing request" /* all that a stream says about an error */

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
  bool refused; /* an item was refused, because `out` was full */

  /* Used by the thread that has the turn. */
  struct rn_job job;
  struct rn_rpc_client_call *rpc;
  struct piece *held; /* an item that failed; NULL: none */
  struct rn_timer hold;
  uint64_t sent_ns;
  bool begun, sent;
  bool failed; /* the last item has failed */
  bool taken;  /* counts as active */

  /* Never changed. */
  struct rpcnet_client *cl;
  rpcnet_ready *ready;
  void *user;
  char method[];
};

/* ---- queues ---- */

static struct piece *piece_new(const void *data, size_t len) {
  struct piece *p = malloc(sizeof(*p) + len);
  if (p == NULL)
    return NULL;
  *p = (struct piece){ .a = { .data = p + 1, .len = len, .may_have_run = 1 } };
  memcpy(p + 1, data, len);
  return p;
}

static void queue_put(struct queue *q, struct piece *p) {
  if (q->first == NULL)
    q->first = p;
  else
    q->last->next = p;
  q->last = p;
  q->bytes += p->a.len;
}

static struct piece *queue_get(struct queue *q) {
  struct piece *p = q->first;
  if (p != NULL) {
    q->first = p->next;
    q->bytes -= p->a.len;
  }
  return p;
}

static void queue_clear(struct queue *q) {
  while (q->first != NULL)
    free(queue_get(q));
}

/* ---- the user ---- */

/* Calls the user's function, unless the stream is closed. rpcnet_stream_close waits for it. */
static void tell(struct rpcnet_stream *s) {
  struct rpcnet_client *cl = s->cl;
  if (s->ready == NULL)
    return;
  pthread_mutex_lock(&cl->lock);
  const bool open = !s->closed;
  cl->told = open ? s : NULL;
  pthread_mutex_unlock(&cl->lock);
  if (!open)
    return;
  s->ready(s->user, s);
  pthread_mutex_lock(&cl->lock);
  cl->told = NULL;
  pthread_cond_broadcast(&cl->changed);
  pthread_mutex_unlock(&cl->lock);
}

/* With the lock held. */
static void wake(struct rn_waiter *w) {
  if (w != NULL)
    rn_waiter_wake(w);
}

static void stream_free(struct rpcnet_stream *s) {
  queue_clear(&s->in);
  queue_clear(&s->out);
  free(s->held);
  rpcnet_answer_free(s->end);
  free(s->job.choice);
  free(s);
}

static struct rn_wheel *wheel_of(const struct rpcnet_stream *s) {
  return rn_quic_wheel(rn_client_quic(s->cl->io));
}

/* With the lock held. */
static void release_held(struct rpcnet_stream *s) {
  if (s->held == NULL)
    return;
  rn_wheel_cancel(wheel_of(s), &s->hold);
  queue_put(&s->in, s->held);
  s->held = NULL;
  wake(s->reader);
}

static void leave_peer(struct rpcnet_stream *s, enum rn_bal_outcome outcome) {
  if (s->held != NULL)
    rn_wheel_cancel(wheel_of(s), &s->hold);
  s->cl->streams_unsent -= s->taken && !s->sent;
  s->cl->active -= s->taken;
  s->taken = false;
  s->rpc = NULL;
  rn_job_leave(s->cl, &s->job, outcome);
}

/* The last event of a stream. */
__attribute__((format(printf, 3, 4))) static void
stream_finish(struct rpcnet_stream *s, int32_t status, const char *format, ...) {
  char text[RN_CLIENT_ERROR_BYTES];
  va_list args;
  va_start(args, format);
  (void)vsnprintf(text, sizeof(text), format, args);
  va_end(args);
  const bool replaces = status == RPCNET_ANSWER_ERROR && s->held != NULL;
  struct rpcnet_answer *end = rn_answer_copy(&(struct rpcnet_answer){ .data = text,
                                                                      .len = strlen(text),
                                                                      .status = status,
                                                                      .may_have_run = s->sent,
                                                                      .failed_item = replaces });
  leave_peer(s, status == RPCNET_ANSWER_END || status == RPCNET_ANSWER_ERROR ? RN_BAL_GOOD
                : status == RPCNET_ANSWER_LOST                               ? RN_BAL_BAD
                                                                             : RN_BAL_CANCELLED);
  pthread_mutex_lock(&s->cl->lock);
  if (!replaces)
    release_held(s);
  s->end = end;
  queue_clear(&s->out);
  wake(s->reader);
  wake(s->writer);
  pthread_mutex_unlock(&s->cl->lock);
  tell(s);
}

static void give_up(struct rpcnet_stream *s) {
  struct rn_rpc_client_call *rpc = s->rpc;
  leave_peer(s, RN_BAL_CANCELLED);
  if (rpc != NULL)
    rn_rpc_client_cancel(rpc);
}

/* ---- the call's events ---- */

static void on_item(void *user, struct rn_rpc_client_call *rpc, const uint8_t *data, size_t len) {
  struct rpcnet_stream *s = user;
  struct piece *p = piece_new(data, len);
  if (s->job.choice != NULL)
    rn_place_answered(s->cl->cluster, s->job.choice, data, len);
  if (p == NULL) {
    give_up(s);
    stream_finish(s, RPCNET_ANSWER_LIMIT, "%s: there is no memory for an item", s->method);
    return;
  }
  s->failed = len == sizeof(FAILED_ITEM) - 1 && memcmp(data, FAILED_ITEM, len) == 0;
  p->a.failed_item = s->failed;
  pthread_mutex_lock(&s->cl->lock);
  /* The first of several items that failed does not pause the call: the end may follow. */
  const bool news = !s->failed || s->held != NULL;
  release_held(s);
  if (!s->failed)
    queue_put(&s->in, p);
  const bool paused = news && s->in.bytes >= KEEP_BYTES;
  s->paused = paused;
  if (news)
    wake(s->reader);
  pthread_mutex_unlock(&s->cl->lock);
  if (s->failed) {
    s->held = p;
    rn_wheel_set(wheel_of(s), &s->hold, rn_wheel_now(wheel_of(s)) + HOLD_NS);
  }
  if (paused)
    rn_rpc_client_pause(rpc);
  if (news)
    tell(s);
}

static void on_held_long_enough(struct rn_timer *t) {
  struct rpcnet_stream *s = RN_LIST_ENTRY(t, struct rpcnet_stream, hold);
  pthread_mutex_lock(&s->cl->lock);
  release_held(s);
  pthread_mutex_unlock(&s->cl->lock);
  tell(s);
}

/* The server takes no more items. The user may still have to take many, before the end gives the
 * reason. */
static void stop_sending(struct rpcnet_stream *s) {
  pthread_mutex_lock(&s->cl->lock);
  const bool wanted = s->refused;
  s->unheard = true;
  s->refused = false;
  queue_clear(&s->out);
  wake(s->writer);
  pthread_mutex_unlock(&s->cl->lock);
  if (wanted)
    tell(s);
}

/* Sends what is queued, as far as the server takes it. */
static void flush(struct rpcnet_stream *s) {
  struct rpcnet_client *cl = s->cl;
  for (;;) {
    pthread_mutex_lock(&cl->lock);
    const struct piece *next = s->out.first;
    const bool ending = s->ending;
    pthread_mutex_unlock(&cl->lock);
    if (next == NULL) {
      if (ending)
        (void)rn_rpc_client_send_end(s->rpc);
      return;
    }
    const int err = rn_rpc_client_send(s->rpc, next->a.data, next->a.len);
    if (err == RN_ERR_CLOSED)
      stop_sending(s);
    if (err != RN_OK)
      return; /* on_writable follows, or the end */
    pthread_mutex_lock(&cl->lock);
    struct piece *sent = queue_get(&s->out);
    const bool room = s->out.bytes <= KEEP_BYTES / 2, wanted = room && s->refused;
    if (room) {
      s->refused = false;
      wake(s->writer);
    }
    pthread_mutex_unlock(&cl->lock);
    free(sent);
    if (wanted)
      tell(s);
    if (s->rpc == NULL) /* the user's function has closed the client */
      return;
  }
}

static void on_writable(void *user, struct rn_rpc_client_call *rpc) {
  (void)rpc;
  flush(user);
}

static void on_done(void *user, struct rn_rpc_client_call *rpc, const struct rn_rpc_result *r) {
  struct rpcnet_stream *s = user;
  char neglect[RN_CLIENT_NEGLECT_BYTES];
  if (s->rpc != rpc) /* it was given up */
    return;
  if (r->err == RN_OK && s->failed)
    stream_finish(s, RPCNET_ANSWER_ERROR, "%s", FAILED_ITEM);
  else if (r->err == RN_OK)
    stream_finish(s, RPCNET_ANSWER_END, "%s: the server has sent all items", s->method);
  else if (r->err == RN_ERR_LIMIT)
    stream_finish(s, RPCNET_ANSWER_LIMIT, "%s: there is no memory left for an item", s->method);
  else if (r->err == RN_ERR_TOOBIG)
    stream_finish(s, RPCNET_ANSWER_TOOBIG, "%s: an item is longer than the option max_bytes allows",
                  s->method);
  else
    stream_finish(s, RPCNET_ANSWER_LOST, "%s: the stream broke off: %s", s->method,
                  r->err == RN_ERR_CLOSED && rn_library_neglect(s->cl, s->sent_ns, neglect)
                      ? neglect
                      : r->text);
}

/* ---- the driver's work ---- */

static void begin(struct rpcnet_stream *s) {
  struct rpcnet_client *cl = s->cl;
  const size_t name_bytes = strlen(s->method);
  s->begun = true;
  if (cl->error[0] != '\0') {
    stream_finish(s, RPCNET_ANSWER_MISUSE, "%s", cl->error);
  } else if (s->job.choice != NULL && s->job.choice->wrong != NULL) {
    stream_finish(s, RPCNET_ANSWER_MISUSE, "%s", s->job.choice->wrong);
  } else if (name_bytes < 3 || name_bytes > RN_WIRE_NAME_BYTES_MAX) {
    stream_finish(s, RPCNET_ANSWER_MISUSE, "the name of a streaming method has 3 to %u bytes",
                  (unsigned int)RN_WIRE_NAME_BYTES_MAX);
  } else if (cl->active >= cl->options.calls) {
    stream_finish(s, RPCNET_ANSWER_LIMIT,
                  "%s: %u calls are in progress, and the option calls allows no more", s->method,
                  cl->active);
  } else {
    if (s->job.choice != NULL)
      s->job.choice->streaming = true;
    rn_job_queue(cl, &s->job, false);
    s->taken = true;
    cl->active++;
    cl->streams_unsent++;
    cl->stream_begun_ns = rn_wheel_now(wheel_of(s));
  }
}

static void serve(struct rpcnet_stream *s, bool resume, bool nudge) {
  if (!s->begun && s->end == NULL)
    begin(s);
  if (s->rpc != NULL)
    flush(s);
  if (s->rpc != NULL && resume)
    rn_rpc_client_resume(s->rpc);
  if (s->rpc != NULL && nudge)
    rn_rpc_client_nudge(s->rpc);
}

void rn_streams_take(struct rpcnet_client *cl) {
  for (;;) {
    pthread_mutex_lock(&cl->lock);
    struct rn_list *n = cl->stream_news.next;
    struct rpcnet_stream *s = RN_LIST_ENTRY(n, struct rpcnet_stream, news_node);
    const bool none = n == &cl->stream_news, closed = !none && s->closed,
               resume = !none && s->paused && s->in.bytes <= KEEP_BYTES / 2;
    rn_list_remove(n);
    const bool nudge = !none && s->nudge;
    if (nudge)
      s->nudge = false;
    if (resume)
      s->paused = false;
    const bool unused = closed && s->inside == 0;
    if (unused)
      rn_list_remove(&s->all_node);
    pthread_mutex_unlock(&cl->lock);
    if (none)
      return;
    if (closed)
      give_up(s);
    else
      serve(s, resume, nudge);
    if (unused)
      stream_free(s);
  }
}

static bool job_send(struct rn_job *job, struct rn_quic_conn *conn) {
  static const struct rn_rpc_stream_events events = { .item = on_item,
                                                      .writable = on_writable,
                                                      .done = on_done };
  struct rpcnet_stream *s = RN_LIST_ENTRY(job, struct rpcnet_stream, job);
  if (rn_rpc_client_stream(rn_client_rpc(s->cl->io), conn, s->method, 0, &events, s, &s->rpc) !=
      RN_OK)
    return false;
  rn_job_sent(job);
  s->sent = true;
  s->sent_ns = rn_wheel_now(wheel_of(s));
  s->cl->streams_unsent--;
  flush(s);
  return true;
}

static void job_fail(struct rn_job *job, int32_t status, const char *text) {
  stream_finish(RN_LIST_ENTRY(job, struct rpcnet_stream, job), status, "%s", text);
}

static const struct rn_job_ops job_ops = { .send = job_send, .fail = job_fail };

void rn_streams_end_all(struct rpcnet_client *cl) {
  for (;;) {
    pthread_mutex_lock(&cl->lock);
    struct rn_list *n = cl->streams.next;
    while (n != &cl->streams && RN_LIST_ENTRY(n, struct rpcnet_stream, all_node)->end != NULL)
      n = n->next;
    pthread_mutex_unlock(&cl->lock);
    if (n == &cl->streams)
      return;
    struct rpcnet_stream *s = RN_LIST_ENTRY(n, struct rpcnet_stream, all_node);
    give_up(s);
    stream_finish(s, RPCNET_ANSWER_CANCELLED, "%s: the client was closed", s->method);
  }
}

bool rn_streams_free_closed(struct rpcnet_client *cl) {
  pthread_mutex_lock(&cl->lock);
  for (struct rn_list *n = cl->streams.next, *next; n != &cl->streams; n = next) {
    struct rpcnet_stream *s = RN_LIST_ENTRY(n, struct rpcnet_stream, all_node);
    next = n->next;
    if (s->closed) {
      rn_list_remove(n);
      rn_list_remove(&s->news_node);
      stream_free(s);
    }
  }
  const bool last = rn_list_empty(&cl->streams);
  cl->bare = true;
  pthread_mutex_unlock(&cl->lock);
  return last;
}

/* ---- for the user ---- */

/* With the lock held. */
static void poke(struct rpcnet_stream *s) {
  if (rn_list_empty(&s->news_node))
    rn_list_push_back(&s->cl->stream_news, &s->news_node);
  rn_turn_poke(s->cl);
}

struct rpcnet_stream *rn_streams_open(struct rpcnet_client *cl, const struct rn_request *r,
                                      rpcnet_ready *ready, void *user) {
  const size_t bytes = strlen(r->method) + 1;
  struct rpcnet_stream *s =
      rn_library_refusal(cl, false) == NULL ? calloc(1, sizeof(*s) + bytes) : NULL;
  if (s == NULL || !rn_choice_new(cl, r, &s->job.choice)) {
    free(s);
    return NULL;
  }
  s->job.ops = &job_ops;
  s->cl = cl;
  s->ready = ready;
  s->user = user;
  memcpy(s->method, r->method, bytes);
  rn_list_init(&s->all_node);
  rn_list_init(&s->news_node);
  rn_list_init(&s->job.node);
  rn_timer_init(&s->hold, on_held_long_enough);
  rn_library_enter(cl);
  const bool closing = cl->closing;
  if (!closing) {
    rn_list_push_back(&cl->streams, &s->all_node);
    poke(s);
  }
  if (ready ==
      NULL) /* else the user's function could close a stream that the user has not got yet */
    rn_turn_keep_up(cl);
  rn_library_leave(cl);
  if (closing)
    stream_free(s);
  return closing ? NULL : s;
}

struct rpcnet_stream *rpcnet_stream_open(struct rpcnet_client *cl, const char *method,
                                         rpcnet_ready *ready, void *user) {
  return rn_streams_open(cl, &(struct rn_request){ .to = RN_TO_ANY, .method = method }, ready,
                         user);
}

static void stream_enter(struct rpcnet_stream *s) {
  rn_library_enter(s->cl);
  s->inside++;
}

static void stream_leave(struct rpcnet_stream *s) {
  if (--s->inside == 0 && s->closed)
    poke(s); /* the driver frees it */
  rn_library_leave(s->cl);
}

/* Waits until *slot is woken. Call stream_enter first. False: wait_ms have passed since
 * began_ns, or this thread must not wait. */
static bool await(struct rpcnet_client *cl, struct rn_waiter **slot, uint64_t began_ns,
                  uint32_t wait_ms) {
  struct rn_waiter w;
  const uint64_t until_ns = began_ns + wait_ms * NS_PER_MS;
  if (wait_ms == 0 || cl->parted || rn_turn_is_mine(cl) || rn_client_now() >= until_ns)
    return false;
  rn_waiter_init(&w);
  *slot = &w;
  rn_turn_await(cl, &w, until_ns);
  *slot = NULL;
  return true;
}

/* With the lock held. */
static bool has_room(const struct rpcnet_stream *s, size_t len) {
  return s->out.bytes == 0 || s->out.bytes + len <= KEEP_BYTES;
}

int rpcnet_stream_send(struct rpcnet_stream *s, const void *data, size_t len, uint32_t wait_ms) {
  if (s == NULL || rn_library_refusal(s->cl, false) != NULL)
    return RPCNET_CLOSED;
  if (len == 0 || len > s->cl->options.max_bytes)
    return len == 0 ? RPCNET_ERROR : RPCNET_TOOBIG;
  struct piece *p = piece_new(data, len);
  if (p == NULL)
    return RPCNET_ERROR;
  struct rpcnet_client *cl = s->cl;
  const uint64_t began_ns = rn_client_now();
  int result = RPCNET_OK;
  stream_enter(s);
  if (has_room(s, len))
    rn_turn_keep_up(cl); /* the stream may have ended meanwhile */
  else
    rn_turn_visit(cl, 0);
  while (result == RPCNET_OK) {
    if (s->end != NULL || s->ending || s->unheard || s->closed) {
      result = RPCNET_CLOSED;
    } else if (has_room(s, len)) {
      queue_put(&s->out, p);
      poke(s);
      break;
    } else if (!await(cl, &s->writer, began_ns, wait_ms)) {
      s->refused = true;
      result = RPCNET_AGAIN;
    }
  }
  const uint64_t waited_ms = (rn_client_now() - began_ns) / NS_PER_MS;
  if (result == RPCNET_OK)
    rn_turn_visit(cl, waited_ms < wait_ms ? wait_ms - (uint32_t)waited_ms : 0);
  stream_leave(s);
  if (result != RPCNET_OK)
    free(p);
  return result;
}

int rpcnet_stream_end(struct rpcnet_stream *s) {
  if (s == NULL || rn_library_refusal(s->cl, false) != NULL)
    return RPCNET_CLOSED;
  struct rpcnet_client *cl = s->cl;
  rn_library_enter(cl);
  const bool over = s->end != NULL;
  s->ending = true;
  if (!over) {
    poke(s);
    rn_turn_visit(cl, END_LINGER_MS);
  }
  rn_library_leave(cl);
  return over ? RPCNET_CLOSED : RPCNET_OK;
}

struct rpcnet_answer *rpcnet_stream_next(struct rpcnet_stream *s, uint32_t wait_ms) {
  const char *refusal = s == NULL ? "there is no memory for the stream, or the client is closed"
                                  : rn_library_refusal(s->cl, false);
  if (refusal != NULL)
    return rn_answer_text(RPCNET_ANSWER_MISUSE, refusal);
  struct rpcnet_client *cl = s->cl;
  const uint64_t began_ns = rn_client_now();
  struct rpcnet_answer *a = NULL;
  stream_enter(s);
  if (wait_ms == 0)
    rn_turn_visit(cl, 0);
  do {
    struct piece *p = queue_get(&s->in);
    if (p != NULL) {
      a = &p->a;
    } else if (s->end != NULL) {
      a = rn_answer_copy(s->end);
      if (s->end->failed_item != 0) /* the item is reported once */
        s->end->failed_item = 0;
    }
  } while (a == NULL && !s->closed && await(cl, &s->reader, began_ns, wait_ms));
  if (s->paused && began_ns - s->nudged_ns >= NUDGE_NS) {
    s->nudge = true;
    s->nudged_ns = began_ns;
  }
  if (s->paused && (s->nudge || s->in.bytes <= KEEP_BYTES / 2) && !cl->parted)
    poke(s);
  rn_turn_keep_up(cl); /* a slow reader may find items for a long time */
  stream_leave(s);
  return a;
}

void rpcnet_stream_close(struct rpcnet_stream *s) {
  if (s == NULL || s->cl->forks != rn_forks())
    return;
  struct rpcnet_client *cl = s->cl;
  rn_library_enter(cl);
  s->closed = true;
  while (cl->told == s && !rn_turn_is_mine(cl))
    pthread_cond_wait(&cl->changed, &cl->lock);
  if (cl->parted) {
    rn_list_remove(&s->all_node);
    rn_list_remove(&s->news_node);
    const bool last = cl->bare && rn_list_empty(&cl->streams);
    rn_library_leave(cl);
    stream_free(s);
    if (last)
      rn_library_free_rest(cl);
    return;
  }
  poke(s); /* the driver frees it */
  rn_turn_visit(cl, 0);
  rn_library_leave(cl);
}
