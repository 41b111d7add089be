/* sdk/client/stream_user.c: the user's functions for streams, in any thread. stream.c drives
 * them. */
#include "client/stream.h"

#include "client/calls.h"
#include "client/cluster/cluster.h"
#include "sys/forks.h"

#define NUDGE_NS      (250 * RN_NS_PER_MS)
#define END_LINGER_MS 1000u

/* With the lock held. */
static void poke(struct rpcnet_stream *s) {
  if (rn_list_empty(&s->news_node))
    rn_list_push_back(&s->job.cl->stream_news, &s->news_node);
  rn_turn_poke(s->job.cl);
}

struct rpcnet_stream *rn_streams_open(struct rpcnet_client *cl, const struct rn_request *r,
                                      rpcnet_ready *ready, void *user) {
  const size_t bytes = strlen(r->method) + 1;
  struct rpcnet_stream *s =
      rn_library_refusal(cl, false) == NULL ? calloc(1, sizeof(*s) + bytes) : NULL;
  if (s == NULL)
    return NULL;
  if (!rn_choice_new(cl, r, &s->job.choice) ||
      (r->options != NULL && !rn_terms_new(r->options, &s->job.terms, &s->job.span_ns))) {
    rn_stream_free(s);
    return NULL;
  }
  rn_stream_init(s, cl);
  s->job.until_ns = s->job.span_ns != 0 ? rn_client_now() + s->job.span_ns : 0;
  s->job.is_named = r->timeout_ms != 0;
  s->own_text = r->options != NULL;
  s->ready = ready;
  s->user = user;
  memcpy(s->method, r->method, bytes);
  rn_library_enter(cl);
  const bool closing = cl->closing;
  if (!closing) {
    s->job.idempotent = rn_calls_is_idempotent(cl, s->method);
    rn_list_push_back(&cl->streams, &s->all_node);
    poke(s);
  }
  if (ready ==
      NULL) /* else the user's function could close a stream that the user has not got yet */
    rn_turn_keep_up(cl);
  rn_library_leave(cl);
  if (closing)
    rn_stream_free(s);
  return closing ? NULL : s;
}

struct rpcnet_stream *rpcnet_stream_open(struct rpcnet_client *cl, const char *method,
                                         rpcnet_ready *ready, void *user) {
  return rn_streams_open(cl, &(struct rn_request){ .to = RN_TO_ANY, .method = method }, ready,
                         user);
}

struct rpcnet_stream *rpcnet_stream_open_with(struct rpcnet_client *cl, const char *method,
                                              const struct rpcnet_call_options *options,
                                              rpcnet_ready *ready, void *user) {
  struct rn_options o;
  const struct rn_request r = rn_request_with(RN_TO_ANY, method, NULL, 0, options, &o);
  return rn_streams_open(cl, &r, ready, user);
}

static void stream_enter(struct rpcnet_stream *s) {
  rn_library_enter(s->job.cl);
  s->inside++;
}

static void stream_leave(struct rpcnet_stream *s) {
  if (--s->inside == 0 && s->closed)
    poke(s); /* the driver frees it */
  rn_library_leave(s->job.cl);
}

/* Waits until *slot is woken. Call stream_enter first. False: wait_ms have passed since
 * began_ns, or this thread must not wait. */
static bool await(struct rpcnet_client *cl, struct rn_waiter **slot, uint64_t began_ns,
                  uint32_t wait_ms) {
  struct rn_waiter w;
  const uint64_t until_ns = began_ns + wait_ms * RN_NS_PER_MS;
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
  return s->out.bytes == 0 || s->out.bytes + queued_bytes(len) <= keep_bytes(s);
}

int rpcnet_stream_send(struct rpcnet_stream *s, const void *data, size_t len, uint32_t wait_ms) {
  if (s == NULL || rn_library_refusal(s->job.cl, false) != NULL)
    return RPCNET_CLOSED;
  if (len > s->job.cl->options.max_bytes)
    return RPCNET_TOOBIG;
  struct piece *p = piece_new(data, len);
  if (p == NULL)
    return RPCNET_ERROR;
  struct rpcnet_client *cl = s->job.cl;
  const uint64_t began_ns = rn_client_now();
  int result = RPCNET_OK;
  stream_enter(s);
  if (has_room(s, len))
    rn_turn_keep_up(cl); /* the stream may have ended meanwhile */
  else
    rn_turn_visit(cl, 0);
  while (result == RPCNET_OK) {
    if (s->end != NULL || s->input >= INPUT_ENDED || s->closed) {
      result = RPCNET_CLOSED;
    } else if (has_room(s, len)) {
      queue_put(&s->out, p);
      poke(s);
      break;
    } else if (!await(cl, &s->writer, began_ns, wait_ms)) {
      s->input = INPUT_BLOCKED;
      result = RPCNET_AGAIN;
    }
  }
  const uint64_t waited_ms = (rn_client_now() - began_ns) / RN_NS_PER_MS;
  if (result == RPCNET_OK)
    rn_turn_visit(cl, waited_ms < wait_ms ? wait_ms - (uint32_t)waited_ms : 0);
  stream_leave(s);
  if (result != RPCNET_OK)
    free(p);
  return result;
}

int rpcnet_stream_end(struct rpcnet_stream *s) {
  if (s == NULL || rn_library_refusal(s->job.cl, false) != NULL)
    return RPCNET_CLOSED;
  struct rpcnet_client *cl = s->job.cl;
  rn_library_enter(cl);
  const bool over = s->end != NULL;
  if (s->input != INPUT_UNWANTED)
    s->input = INPUT_ENDED;
  if (!over) {
    poke(s);
    rn_turn_visit(cl, END_LINGER_MS);
  }
  rn_library_leave(cl);
  return over ? RPCNET_CLOSED : RPCNET_OK;
}

struct rpcnet_answer *rpcnet_stream_next(struct rpcnet_stream *s, uint32_t wait_ms) {
  const char *refusal = s == NULL ? "there is no memory for the stream, or the client is closed"
                                  : rn_library_refusal(s->job.cl, false);
  if (refusal != NULL)
    return rn_answer_text(RPCNET_ANSWER_MISUSE, refusal);
  struct rpcnet_client *cl = s->job.cl;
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
  if (s->output == OUTPUT_PAUSED && began_ns - s->nudged_ns >= NUDGE_NS) {
    s->output = OUTPUT_NUDGED;
    s->nudged_ns = began_ns;
  }
  if ((s->output == OUTPUT_NUDGED || may_resume(s)) && !cl->parted)
    poke(s);
  rn_turn_keep_up(cl); /* a slow reader may find items for a long time */
  stream_leave(s);
  return a;
}

struct rpcnet_answer *rpcnet_stream_metadata(struct rpcnet_stream *s, uint32_t wait_ms) {
  if (s == NULL || rn_library_refusal(s->job.cl, false) != NULL)
    return NULL;
  const uint64_t began_ns = rn_client_now();
  stream_enter(s);
  if (wait_ms == 0)
    rn_turn_visit(s->job.cl, 0);
  while (!s->had_ahead && s->in.first == NULL && s->end == NULL && !s->closed &&
         await(s->job.cl, &s->reader, began_ns, wait_ms))
    ;
  struct piece *p = s->ahead;
  s->ahead = NULL;
  stream_leave(s);
  return p != NULL ? &p->a : NULL;
}

size_t rpcnet_stream_memory(struct rpcnet_stream *s) {
  if (s == NULL || s->job.cl->forks != rn_forks())
    return 0;
  pthread_mutex_lock(&s->job.cl->lock);
  const size_t bytes = s->in.bytes + s->out.bytes + s->beside_bytes + s->coming_bytes;
  pthread_mutex_unlock(&s->job.cl->lock);
  return bytes;
}

int rpcnet_stream_has_slot(struct rpcnet_stream *s) {
  if (s == NULL || s->job.cl->forks != rn_forks())
    return 0;
  pthread_mutex_lock(&s->job.cl->lock);
  if (s->slot == SLOT_UNASKED && s->end == NULL && !s->closed) {
    s->slot = SLOT_AWAITED;
    poke(s);
  }
  const bool has_slot = s->slot == SLOT_GIVEN;
  pthread_mutex_unlock(&s->job.cl->lock);
  return has_slot;
}

void rpcnet_stream_close(struct rpcnet_stream *s) {
  if (s == NULL || s->job.cl->forks != rn_forks())
    return;
  struct rpcnet_client *cl = s->job.cl;
  rn_library_enter(cl);
  s->closed = true;
  s->inside++; /* or the driver could free it before this thread has the lock again */
  while (cl->told == s && !rn_turn_is_mine(cl))
    pthread_cond_wait(&cl->changed, &cl->lock);
  s->inside--;
  if (cl->parted) {
    rn_list_remove(&s->all_node);
    rn_list_remove(&s->news_node);
    const bool last = cl->bare && rn_list_empty(&cl->streams);
    rn_library_leave(cl);
    rn_stream_free(s);
    if (last)
      rn_library_free_rest(cl);
    return;
  }
  poke(s); /* the driver frees it */
  rn_turn_visit(cl, 0);
  rn_library_leave(cl);
}
