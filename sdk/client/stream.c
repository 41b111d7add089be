/* sdk/client/stream.c: streaming calls of librpcnet.
 *
 *   rpcnet_stream_send --out--> driver --rpc--> server --rpc--> driver --in--> rpcnet_stream_next
 *
 * Each queue holds up to stream_bytes, or one longer item. When `out` is full its writer waits.
 * When `in` is full the driver takes no more items, and QUIC's flow control makes the server wait.
 *
 * An item that failed is held back for a moment. If the end follows, the stream has failed, and the
 * user gets only that error.
 *
 * A stream is a job (client/job.h). It keeps the items that it has sent, so that it can be retried,
 * until the user has seen a response or they are too many. */
#include "client/stream.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cluster/cluster.h"
#include "util/err.h"
#include "wire/rpc.h"

#define HOLD_NS     (20 * RN_NS_PER_MS)
#define KEPT_ITEMS  16384u
#define WAITS_BYTES 65536u /* a node takes no more of a stream that has no place */

/* ---- the user ---- */

/* Calls the user's function, unless the stream is closed. rpcnet_stream_close waits for it. */
static void tell(struct rpcnet_stream *s) {
  struct rpcnet_client *cl = s->job.cl;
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

void rn_stream_free(struct rpcnet_stream *s) {
  queue_clear(&s->in);
  queue_clear(&s->out);
  queue_clear(&s->kept);
  free(s->held);
  free(s->ahead);
  rpcnet_answer_free(s->end);
  free(s->fields);
  rn_job_fini(&s->job);
  free(s);
}

/* Takes the item that is held back from the stream. NULL: there is none. */
static struct piece *take_held(struct rpcnet_stream *s) {
  struct piece *p = s->held;
  if (p != NULL)
    rn_wheel_cancel(rn_library_wheel(s->job.cl), &s->hold);
  s->held = NULL;
  return p;
}

/* With the lock held. */
static void release_held(struct rpcnet_stream *s) {
  if (s->held == NULL)
    return;
  queue_put(&s->in, take_held(s));
  wake(s->reader);
}

/* The last event of a stream. It gives the answer the stream's metadata. */
static void job_answer(struct rn_job *job, struct rpcnet_answer *a) {
  struct rpcnet_stream *s = RN_LIST_ENTRY(job, struct rpcnet_stream, job);
  void *metadata = NULL;
  struct rpcnet_answer *end =
      rn_answer_set_metadata(a, (struct rn_fields){ s->fields, s->fields_len }, &metadata)
          ? rn_answer_copy(a)
          : rn_answer_text(RPCNET_ANSWER_LIMIT, "there is no memory for the stream's metadata");
  free(metadata);
  rn_job_end(job, a->status);
  queue_clear(&s->kept);
  pthread_mutex_lock(&s->job.cl->lock);
  release_held(s);
  s->end = end;
  s->beside_bytes = 0;
  queue_clear(&s->out);
  wake(s->reader);
  wake(s->writer);
  pthread_mutex_unlock(&s->job.cl->lock);
  tell(s);
}

/* ---- the call's events ---- */

/* Takes what a block says, and keeps its metadata. False: there was no memory, and the stream is
 * over. */
static bool take_block(struct rpcnet_stream *s, const struct rn_status *status) {
  if ((status->has & RN_HAS(NOT_RUN)) != 0)
    rn_job_not_run(&s->job);
  if (s->job.choice != NULL)
    rn_place_reported(s->job.cl->cluster, s->job.choice, status);
  if ((status->has & RN_HAS(METADATA)) == 0)
    return true;
  uint8_t *all = realloc(s->fields, s->fields_len + status->fields.len);
  if (all == NULL) {
    rn_job_fail(&s->job, RN_REASON_CLIENT_NO_MEMORY, "for the metadata");
    return false;
  }
  memcpy(all + s->fields_len, status->fields.data, status->fields.len);
  s->fields = all;
  s->fields_len += status->fields.len;
  return true;
}

/* The first item gets the metadata that came before it. */
static struct piece *first_piece_new(struct rn_fields fields, const void *data, size_t len) {
  size_t count = 0;
  const size_t bytes = rn_metadata_list_bytes(fields, &count);
  struct piece *p = malloc(sizeof(*p) + bytes + len);
  if (p == NULL)
    return NULL;
  *p = (struct piece){ .a = { .data = memcpy((char *)(p + 1) + bytes, data, len),
                              .len = len,
                              .may_have_run = 1,
                              .metadata = count > 0 ? rn_metadata_list(fields, count, p + 1) : NULL,
                              .metadata_count = count } };
  return p;
}

/* The server takes no more items. The user may still have to take many, before the end gives the
 * reason. */
static void stop_sending(struct rpcnet_stream *s) {
  pthread_mutex_lock(&s->job.cl->lock);
  const bool wanted = s->input == INPUT_BLOCKED;
  s->input = INPUT_UNWANTED;
  queue_clear(&s->out);
  wake(s->writer);
  pthread_mutex_unlock(&s->job.cl->lock);
  if (wanted)
    tell(s);
}

/* With the lock held. True: stop_sending is due. */
static bool stop_keeping(struct rpcnet_stream *s) {
  const bool was_stopped = s->replay == REPLAY_STOPPED;
  s->replay = REPLAY_SPENT;
  s->beside_bytes = 0;
  queue_clear(&s->kept);
  return was_stopped;
}

/* The user may act on metadata that comes ahead, so no other attempt may bring other entries. */
static void on_head(void *user, const struct rn_status *status) {
  struct rpcnet_stream *s = user;
  if (!take_block(s, status) || (status->has & RN_HAS(AHEAD)) == 0)
    return;
  struct piece *p = first_piece_new(status->fields, "", 0);
  if (p == NULL) {
    rn_job_fail(&s->job, RN_REASON_CLIENT_NO_MEMORY, "for the metadata");
    return;
  }
  pthread_mutex_lock(&s->job.cl->lock);
  const bool stops = stop_keeping(s);
  s->ahead = p;
  s->had_ahead = true;
  wake(s->reader);
  pthread_mutex_unlock(&s->job.cl->lock);
  tell(s);
  if (stops)
    stop_sending(s);
}

static void hold(struct rpcnet_stream *s, struct piece *p) {
  s->held = p;
  if (s->job.state != RN_JOB_REFUSED)
    rn_wheel_set(rn_library_wheel(s->job.cl), &s->hold, rn_library_now(s->job.cl) + HOLD_NS);
}

static void take_item(struct rpcnet_stream *s, struct rn_rpc_client_call *rpc, const void *data,
                      size_t len, bool failed) {
  struct piece *p = s->fields != NULL && s->response == RESPONSE_NONE
                        ? first_piece_new((struct rn_fields){ s->fields, s->fields_len }, data, len)
                        : piece_new(data, len);
  s->response = failed ? RESPONSE_FAILED_ITEM : RESPONSE_ITEM;
  if (s->job.choice != NULL)
    rn_place_answered(s->job.cl->cluster, s->job.choice, failed);
  if (p == NULL) {
    rn_job_fail(&s->job, RN_REASON_CLIENT_NO_MEMORY, "for an item");
    return;
  }
  p->a.failed_item = failed;
  p->a.code = failed ? RPCNET_CODE_UNKNOWN : RPCNET_CODE_OK;
  if (failed && s->held == NULL) { /* it does not pause the call: the end may follow */
    hold(s, p);
    return;
  }
  pthread_mutex_lock(&s->job.cl->lock);
  const bool stops = stop_keeping(s);
  release_held(s);
  if (failed)
    hold(s, p);
  else
    queue_put(&s->in, p);
  if (s->in.bytes >= keep_bytes(s)) {
    s->output = OUTPUT_PAUSED;
    s->beside_bytes = rn_rpc_client_window(rpc);
    rn_rpc_client_pause(rpc);
  }
  wake(s->reader);
  pthread_mutex_unlock(&s->job.cl->lock);
  tell(s);
  if (stops)
    stop_sending(s);
}

static void on_item(void *user, struct rn_rpc_client_call *rpc, const uint8_t *data, size_t len) {
  take_item(user, rpc, data, len, false);
}

static void on_failed_item(void *user, struct rn_rpc_client_call *rpc) {
  take_item(user, rpc, RN_WIRE_FAILED_TEXT, strlen(RN_WIRE_FAILED_TEXT), true);
}

static void on_coming(void *user, size_t bytes) {
  struct rpcnet_stream *s = user;
  pthread_mutex_lock(&s->job.cl->lock);
  s->coming_bytes = bytes;
  pthread_mutex_unlock(&s->job.cl->lock);
  if (bytes > keep_bytes(s))
    tell(s);
}

static void on_held_long_enough(struct rn_timer *t) {
  struct rpcnet_stream *s = RN_LIST_ENTRY(t, struct rpcnet_stream, hold);
  pthread_mutex_lock(&s->job.cl->lock);
  const bool stops = s->replay != REPLAY_SPENT && stop_keeping(s);
  release_held(s);
  pthread_mutex_unlock(&s->job.cl->lock);
  tell(s);
  if (stops)
    stop_sending(s);
}

/* With the lock held: keeps an item that was sent. Flow control bounds what is kept while the
 * stream waits at its server. Once the user has ended its input, keeping the rest takes no more
 * memory. */
static void keep(struct rpcnet_stream *s, struct piece *p) {
  const size_t most = keep_bytes(s) + (s->job.idempotent ? s->job.cl->options.max_bytes : 0);
  p->next = NULL;
  queue_put(&s->kept, p);
  s->kept_count++;
  s->beside_bytes = s->kept.bytes;
  if ((s->kept.bytes > most || s->kept_count > KEPT_ITEMS) && s->input != INPUT_ENDED &&
      rn_rpc_client_acked(s->job.rpc) > WAITS_BYTES)
    (void)stop_keeping(s);
}

static bool has_gate(const struct rpcnet_stream *s) {
  return s->job.terms != NULL && s->job.terms->admit != NULL;
}

/* The lock keeps rpcnet_stream_close from returning meanwhile. */
static bool gate(void *user, size_t bytes) {
  const struct rpcnet_stream *s = user;
  pthread_mutex_lock(&s->job.cl->lock);
  const bool admits = !s->closed && s->job.terms->admit(s->user, bytes) != 0;
  pthread_mutex_unlock(&s->job.cl->lock);
  return admits;
}

/* The first item of `out` was sent. */
static void take_sent(struct rpcnet_stream *s) {
  const bool keeps = s->replay != REPLAY_SPENT;
  pthread_mutex_lock(&s->job.cl->lock);
  struct piece *sent = queue_get(&s->out);
  const bool frees_much = sent->a.len > keep_bytes(s) && has_gate(s);
  if (keeps)
    keep(s, sent);
  const bool room = s->out.bytes <= keep_bytes(s) / 2, wanted = room && s->input == INPUT_BLOCKED;
  if (wanted)
    s->input = INPUT_OPEN;
  if (room)
    wake(s->writer);
  pthread_mutex_unlock(&s->job.cl->lock);
  if (!keeps)
    free(sent);
  if (wanted || frees_much)
    tell(s);
}

/* Sends what is queued, as far as the server takes it. on_writable follows then, or the end. */
static void flush(struct rpcnet_stream *s) {
  int err = RN_OK;
  while (err == RN_OK && s->job.rpc != NULL) { /* the user's function may close the client */
    pthread_mutex_lock(&s->job.cl->lock);
    const struct piece *next = s->out.first;
    const bool ends = s->input == INPUT_ENDED;
    if (s->slot == SLOT_AWAITED && rn_rpc_client_has_slot(s->job.rpc))
      s->slot = SLOT_GIVEN;
    pthread_mutex_unlock(&s->job.cl->lock);
    if (next == NULL) {
      if (ends)
        (void)rn_rpc_client_send_end(s->job.rpc);
      return;
    }
    err = rn_rpc_client_send(s->job.rpc, next->a.data, next->a.len);
    if (err == RN_OK)
      take_sent(s);
  }
  if (err == RN_ERR_INVAL) /* that resets the stream, or the server would take the items for all */
    rn_job_fail_as(&s->job, RN_REASON_CLIENT_EMPTY_ITEM, "%s",
                   rn_reason_text(RN_REASON_CLIENT_EMPTY_ITEM));
  else if (err == RN_ERR_CLOSED && s->replay == REPLAY_SPENT)
    stop_sending(s);
  else if (err == RN_ERR_CLOSED)
    s->replay = REPLAY_STOPPED;
}

static void on_writable(void *user, struct rn_rpc_client_call *rpc) {
  (void)rpc;
  flush(user);
}

/* The server has ended the stream with an error, which replaces a held item. text may be NULL. */
static void stream_failed(struct rpcnet_stream *s, struct rn_rpc_client_call *rpc,
                          const struct rn_status *status, const char *text, size_t len) {
  const bool tells = s->own_text && text != NULL, replaces = s->held != NULL;
  free(take_held(s));
  if (rn_job_takes_error(&s->job, rpc, status, text, len))
    return;
  struct rpcnet_answer a = { .data = tells ? text : RN_WIRE_FAILED_TEXT,
                             .len = tells ? len : strlen(RN_WIRE_FAILED_TEXT),
                             .status = RPCNET_ANSWER_ERROR,
                             .may_have_run = !s->own_text || rn_job_may_have_run(&s->job),
                             /* The user may have had the item already, but not its cause. */
                             .failed_item = tells || replaces,
                             .code = rn_answer_error_code(status, text, len),
                             .details = status->details,
                             .details_len = status->details_bytes };
  job_answer(&s->job, &a);
}

static void stream_ended(struct rpcnet_stream *s) {
  char text[RN_CLIENT_ERROR_BYTES];
  (void)snprintf(text, sizeof(text), "%.1023s: the server has sent all items", s->method);
  struct rpcnet_answer a = {
    .data = text, .len = strlen(text), .status = RPCNET_ANSWER_END, .may_have_run = 1
  };
  job_answer(&s->job, &a);
}

static void on_done(void *user, struct rn_rpc_client_call *rpc, const struct rn_rpc_result *r) {
  struct rpcnet_stream *s = user;
  if (s->job.rpc != rpc) /* it was given up */
    return;
  static const struct rn_status none;
  const struct rn_status *status = r->status != NULL ? r->status : &none;
  s->job.rpc = NULL;
  if (!take_block(s, status))
    return;
  if (r->err == RN_ERR_REFUSED)
    stream_failed(s, rpc, status, r->error, r->error_bytes);
  else if (r->err != RN_OK)
    rn_job_broke(&s->job, rpc, r);
  else if (s->response == RESPONSE_FAILED_ITEM || status->code != RPCNET_CODE_OK)
    stream_failed(s, rpc, status, status->text, status->text_bytes);
  else
    stream_ended(s);
}

/* ---- the driver's work ---- */

static void serve(struct rpcnet_stream *s, bool resume, bool nudge) {
  if (s->job.state == RN_JOB_NEW)
    rn_job_admit(&s->job, 0);
  flush(s);
  if (s->job.rpc != NULL && resume)
    rn_rpc_client_resume(s->job.rpc);
  if (s->job.rpc != NULL && nudge)
    rn_rpc_client_nudge(s->job.rpc);
}

void rn_streams_take(struct rpcnet_client *cl) {
  for (;;) {
    pthread_mutex_lock(&cl->lock);
    struct rn_list *n = cl->stream_news.next;
    struct rpcnet_stream *s = RN_LIST_ENTRY(n, struct rpcnet_stream, news_node);
    const bool none = n == &cl->stream_news, closed = !none && s->closed,
               resume = !none && may_resume(s);
    rn_list_remove(n);
    const bool nudge = !none && s->output == OUTPUT_NUDGED;
    if (resume || nudge)
      s->output = resume ? OUTPUT_FLOWS : OUTPUT_PAUSED;
    const bool unused = closed && s->inside == 0;
    if (unused)
      rn_list_remove(&s->all_node);
    pthread_mutex_unlock(&cl->lock);
    if (none)
      return;
    if (closed) {
      free(take_held(s));
      rn_job_end(&s->job, RPCNET_ANSWER_CANCELLED);
    } else {
      serve(s, resume, nudge);
    }
    if (unused)
      rn_stream_free(s);
  }
}

static bool job_send(struct rn_job *job, struct rn_quic_conn *conn) {
  static const struct rn_rpc_stream_events events = { .item = on_item,
                                                      .writable = on_writable,
                                                      .done = on_done,
                                                      .head = on_head,
                                                      .failed = on_failed_item,
                                                      .coming = on_coming };
  struct rpcnet_stream *s = RN_LIST_ENTRY(job, struct rpcnet_stream, job);
  struct rn_context context;
  rn_job_context(job, conn, &context);
  context.has |= RN_HAS(BARE_ITEMS);
  if (rn_rpc_client_stream_with(rn_client_rpc(s->job.cl->io), conn, s->method, &context, 0, &events,
                                s, &job->rpc) != RN_OK)
    return false;
  if (has_gate(s))
    rn_rpc_client_gate(job->rpc, gate);
  rn_job_sent(job, conn);
  flush(s);
  return true;
}

static bool job_can_replay(const struct rn_job *job) {
  return RN_LIST_ENTRY(job, struct rpcnet_stream, job)->replay != REPLAY_SPENT;
}

/* Makes the stream as it was before it was sent. */
static void job_rewind(struct rn_job *job, struct rn_rpc_client_call *ended) {
  struct rpcnet_stream *s = RN_LIST_ENTRY(job, struct rpcnet_stream, job);
  if (ended != NULL) /* the server gives no credit for the items on their way */
    rn_rpc_client_abandon(ended);
  free(take_held(s));
  s->response = RESPONSE_NONE;
  s->replay = REPLAY_KEEPS;
  s->fields_len = s->kept_count = 0;
  pthread_mutex_lock(&s->job.cl->lock);
  for (struct piece *p; (p = queue_get(&s->out)) != NULL; queue_put(&s->kept, p))
    p->next = NULL;
  s->out = s->kept;
  s->slot = SLOT_UNASKED;
  s->beside_bytes = s->coming_bytes = 0;
  pthread_mutex_unlock(&s->job.cl->lock);
  s->kept = (struct queue){ 0 };
}

void rn_stream_init(struct rpcnet_stream *s, struct rpcnet_client *cl) {
  static const struct rn_job_ops ops = { .is_stream = true,
                                         .send = job_send,
                                         .can_replay = job_can_replay,
                                         .rewind = job_rewind,
                                         .answer = job_answer };
  rn_job_init(&s->job, cl, &ops, s->method);
  rn_list_init(&s->all_node);
  rn_list_init(&s->news_node);
  rn_timer_init(&s->hold, on_held_long_enough);
}

void rn_streams_end_all(struct rpcnet_client *cl) {
  for (;;) {
    pthread_mutex_lock(&cl->lock);
    struct rn_list *n = cl->streams.next;
    while (n != &cl->streams && RN_LIST_ENTRY(n, struct rpcnet_stream, all_node)->end != NULL)
      n = n->next;
    pthread_mutex_unlock(&cl->lock);
    if (n == &cl->streams)
      return;
    rn_job_cancel(&RN_LIST_ENTRY(n, struct rpcnet_stream, all_node)->job, RN_REASON_CLIENT_CLOSED);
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
      rn_stream_free(s);
    }
  }
  const bool last = rn_list_empty(&cl->streams);
  cl->bare = true;
  pthread_mutex_unlock(&cl->lock);
  return last;
}
