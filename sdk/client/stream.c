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
 * A stream that a draining server has not taken is opened again, if the client knows other servers
 * by then, and still has the stream's items. So is a stream that a worker has not run
 * (cluster/again.c). */
#include "client/stream.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cluster/cluster.h"
#include "util/err.h"
#include "wire/rpc.h"

#define HOLD_NS     (20 * NS_PER_MS)
#define KEPT_ITEMS  16384u
#define WAITS_BYTES 65536u /* a node takes no more of a stream that has no place */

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

void rn_stream_free(struct rpcnet_stream *s) {
  queue_clear(&s->in);
  queue_clear(&s->out);
  queue_clear(&s->kept);
  free(s->held);
  rpcnet_answer_free(s->end);
  free(s->fields);
  free(s->job.choice);
  free(s->job.terms);
  free(s);
}

static struct rn_wheel *wheel_of(const struct rpcnet_stream *s) {
  return rn_quic_wheel(rn_client_quic(s->cl->io));
}

static void stop_keeping(struct rpcnet_stream *s) {
  s->keeps = false;
  queue_clear(&s->kept);
}

/* With the lock held. */
static void release_held(struct rpcnet_stream *s) {
  if (s->held == NULL)
    return;
  stop_keeping(s);
  rn_wheel_cancel(wheel_of(s), &s->hold);
  queue_put(&s->in, s->held);
  s->held = NULL;
  wake(s->reader);
}

static void leave_peer(struct rpcnet_stream *s, enum rn_bal_outcome outcome) {
  if (s->held != NULL)
    rn_wheel_cancel(wheel_of(s), &s->hold);
  if (s->taken)
    rn_wheel_cancel(wheel_of(s), &s->late);
  rn_terms_unwatch(&s->job);
  stop_keeping(s);
  s->cl->streams_unsent -= s->taken && !s->sent;
  s->cl->active -= s->taken;
  s->taken = false;
  s->rpc = NULL;
  rn_job_end(s->cl, &s->job, outcome);
}

/* The last event of a stream. It gives the answer the stream's metadata. */
static void stream_end_with(struct rpcnet_stream *s, struct rpcnet_answer *a) {
  const int32_t status = a->status;
  const bool replaces = status == RPCNET_ANSWER_ERROR && s->held != NULL;
  void *metadata = NULL;
  a->failed_item |= replaces;
  struct rpcnet_answer *end =
      rn_answer_set_metadata(a, (struct rn_fields){ s->fields, s->fields_len }, &metadata)
          ? rn_answer_copy(a)
          : rn_answer_text(RPCNET_ANSWER_LIMIT, "there is no memory for the stream's metadata");
  free(metadata);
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

__attribute__((format(printf, 3, 4))) static void
stream_finish(struct rpcnet_stream *s, int32_t status, const char *format, ...) {
  char text[RN_CLIENT_ERROR_BYTES];
  va_list args;
  va_start(args, format);
  (void)vsnprintf(text, sizeof(text), format, args);
  va_end(args);
  stream_end_with(s, &(struct rpcnet_answer){ .data = text,
                                              .len = strlen(text),
                                              .status = status,
                                              .may_have_run = s->ran || (s->sent && !s->not_run),
                                              .code = rn_answer_code(status) });
}

static void give_up(struct rpcnet_stream *s, enum rn_bal_outcome outcome) {
  struct rn_rpc_client_call *rpc = s->rpc;
  leave_peer(s, outcome);
  if (rpc != NULL && outcome == RN_BAL_LATE)
    rn_rpc_client_expire(rpc);
  else if (rpc != NULL)
    rn_rpc_client_cancel(rpc);
}

static void on_late(struct rn_timer *t) {
  struct rpcnet_stream *s = RN_LIST_ENTRY(t, struct rpcnet_stream, late);
  const unsigned timeout_ms = (unsigned)((s->span_ns + NS_PER_MS - 1) / NS_PER_MS);
  const char *trouble = (s->job.peer != NULL ? s->job.peer : &s->cl->server)->dialler.trouble;
  char clause[RN_SERVERS_EXCUSE_BYTES];
  const char *timer = rn_terms_timer(&s->job, s->span_ns);
  const bool waited = rn_again_has_waited(s->job.choice);
  give_up(s, s->sent ? RN_BAL_LATE : RN_BAL_CANCELLED);
  if (s->sent)
    stream_finish(s, RPCNET_ANSWER_TIMEOUT, "%s: the stream did not end within %u ms%s", s->method,
                  timeout_ms, timer);
  else if (waited)
    stream_finish(s, RPCNET_ANSWER_TIMEOUT, RN_NO_PLACE_IN_TIME, s->method, timeout_ms, timer);
  else
    stream_finish(s, RPCNET_ANSWER_UNREACHED, "%s: no server took the stream within %u ms%s%s%s%s",
                  s->method, timeout_ms, trouble[0] != '\0' ? ": " : "", trouble,
                  s->cl->cluster == NULL ? rn_servers_excuse(s->cl, clause) : "", timer);
}

/* ---- the call's events ---- */

/* Takes what a block says, and keeps its metadata. False: there was no memory, and the stream is
 * over. */
static bool take_block(struct rpcnet_stream *s, const struct rn_status *status) {
  s->not_run |= (status->has & RN_HAS(NOT_RUN)) != 0;
  if (s->job.choice != NULL)
    rn_place_reported(s->cl->cluster, s->job.choice, status);
  if ((status->has & RN_HAS(METADATA)) == 0)
    return true;
  uint8_t *all = realloc(s->fields, s->fields_len + status->fields.len);
  if (all == NULL) {
    give_up(s, RN_BAL_GIVEN_UP);
    stream_finish(s, RPCNET_ANSWER_LIMIT, "%s: there is no memory for the metadata", s->method);
    return false;
  }
  memcpy(all + s->fields_len, status->fields.data, status->fields.len);
  s->fields = all;
  s->fields_len += status->fields.len;
  return true;
}

static void on_head(void *user, const struct rn_status *status) { (void)take_block(user, status); }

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
  stop_keeping(s);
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

static void take_item(struct rpcnet_stream *s, struct rn_rpc_client_call *rpc, const void *data,
                      size_t len, bool failed) {
  struct piece *p = s->fields != NULL && !s->fields_told
                        ? first_piece_new((struct rn_fields){ s->fields, s->fields_len }, data, len)
                        : piece_new(data, len);
  s->fields_told = true;
  if (s->job.choice != NULL)
    rn_place_answered(s->cl->cluster, s->job.choice, failed);
  if (p == NULL) {
    give_up(s, RN_BAL_GIVEN_UP);
    stream_finish(s, RPCNET_ANSWER_LIMIT, "%s: there is no memory for an item", s->method);
    return;
  }
  s->failed = failed;
  if (!s->failed)
    stop_keeping(s);
  p->a.failed_item = s->failed;
  p->a.code = s->failed ? RPCNET_CODE_UNKNOWN : RPCNET_CODE_OK;
  pthread_mutex_lock(&s->cl->lock);
  /* The first of several items that failed does not pause the call: the end may follow. */
  const bool news = !s->failed || s->held != NULL;
  release_held(s);
  if (!s->failed)
    queue_put(&s->in, p);
  const bool paused = news && s->in.bytes >= keep_bytes(s);
  s->paused = paused;
  s->beside_bytes = s->kept.bytes + (paused ? rn_rpc_client_window(rpc) : 0);
  if (news)
    wake(s->reader);
  pthread_mutex_unlock(&s->cl->lock);
  if (s->failed)
    s->held = p;
  if (s->failed && !s->not_run)
    rn_wheel_set(wheel_of(s), &s->hold, rn_wheel_now(wheel_of(s)) + HOLD_NS);
  if (paused)
    rn_rpc_client_pause(rpc);
  if (news)
    tell(s);
  if (s->stopped && !s->keeps)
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
  pthread_mutex_lock(&s->cl->lock);
  s->coming_bytes = bytes;
  pthread_mutex_unlock(&s->cl->lock);
  if (bytes > keep_bytes(s))
    tell(s);
}

static void on_held_long_enough(struct rn_timer *t) {
  struct rpcnet_stream *s = RN_LIST_ENTRY(t, struct rpcnet_stream, hold);
  pthread_mutex_lock(&s->cl->lock);
  release_held(s);
  pthread_mutex_unlock(&s->cl->lock);
  tell(s);
}

static bool has_other_servers(const struct rpcnet_stream *s) {
  return s->job.choice != NULL ? rn_job_may_move(&s->job)
                               : rn_directors_stand_in(&s->cl->directors);
}

/* A stream may wait for a long time, and a director's next list may name another one. */
static bool may_get_other_servers(const struct rpcnet_stream *s) {
  return has_other_servers(s) ||
         (s->job.choice == NULL && rn_failover_may_learn(&s->cl->directors.machine));
}

/* Whether an item of len bytes is one too many to keep. The send buffers bound what is kept while
 * the stream waits at its server, which may then still give it back. */
static bool keeps_too_much(const struct rpcnet_stream *s, size_t len) {
  return (s->kept.bytes + len > keep_bytes(s) || s->kept_count > KEPT_ITEMS) &&
         rn_rpc_client_acked(s->rpc) > WAITS_BYTES;
}

/* The stream is reset, so that the server does not take the items before for all. */
static void fail_for_empty(struct rpcnet_stream *s) {
  static const char text[] = RN_WIRE_NO_EMPTY("the server");
  give_up(s, RN_BAL_GIVEN_UP);
  pthread_mutex_lock(&s->cl->lock);
  release_held(s);
  pthread_mutex_unlock(&s->cl->lock);
  stream_end_with(s, &(struct rpcnet_answer){ .data = text,
                                              .len = sizeof(text) - 1,
                                              .status = RPCNET_ANSWER_ERROR,
                                              .may_have_run = 1,
                                              .failed_item = 1,
                                              .code = RPCNET_CODE_FAILED_PRECONDITION });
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
    if (err == RN_ERR_INVAL) {
      fail_for_empty(s);
      return;
    }
    if (s->keeps && !may_get_other_servers(s))
      stop_keeping(s);
    s->stopped = err == RN_ERR_CLOSED && s->keeps;
    if (err == RN_ERR_CLOSED && !s->stopped)
      stop_sending(s);
    if (err != RN_OK)
      return; /* on_writable follows, or the end */
    pthread_mutex_lock(&cl->lock);
    struct piece *sent = queue_get(&s->out);
    if (s->keeps)
      s->beside_bytes = s->kept.bytes + sent->a.len;
    const bool room = s->out.bytes <= keep_bytes(s) / 2, wanted = room && s->refused;
    if (room) {
      s->refused = false;
      wake(s->writer);
    }
    pthread_mutex_unlock(&cl->lock);
    if (s->keeps && keeps_too_much(s, sent->a.len))
      stop_keeping(s);
    s->kept_count += s->keeps;
    sent->next = NULL;
    if (s->keeps)
      queue_put(&s->kept, sent);
    else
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

/* The server has ended the stream with an error. text may be NULL. */
static void stream_failed(struct rpcnet_stream *s, const struct rn_status *status, const char *text,
                          size_t len) {
  const bool tells = s->own_text && text != NULL;
  struct rpcnet_answer a = { .data = tells ? text : RN_WIRE_FAILED_TEXT,
                             .len = tells ? len : strlen(RN_WIRE_FAILED_TEXT),
                             .status = RPCNET_ANSWER_ERROR,
                             .may_have_run = s->ran || !s->own_text || !s->not_run,
                             /* The user may have had the item already, but not its cause. */
                             .failed_item = tells,
                             .code = rn_answer_error_code(status, text, len),
                             .details = status->details,
                             .details_len = status->details_bytes };
  /* The server knows our deadline, and may notice it first. Programs get one status for that. */
  if (a.code == RPCNET_CODE_DEADLINE_EXCEEDED && rn_terms_is_due(rn_client_now(), s->until_ns)) {
    rn_wheel_cancel(wheel_of(s), &s->hold);
    free(s->held);
    s->held = NULL;
    on_late(&s->late);
    return;
  }
  stream_end_with(s, &a);
}

/* Makes the stream as it was before it was sent. */
static void rewind_items(struct rpcnet_stream *s) {
  struct rpcnet_client *cl = s->cl;
  rn_wheel_cancel(wheel_of(s), &s->hold);
  free(s->held);
  s->held = NULL;
  s->sent = s->failed = s->fields_told = s->keeps = s->not_run = s->stopped = false;
  s->fields_len = s->kept_count = 0;
  pthread_mutex_lock(&cl->lock);
  for (struct piece *p; (p = queue_get(&s->out)) != NULL; queue_put(&s->kept, p))
    p->next = NULL;
  s->out = s->kept;
  pthread_mutex_unlock(&cl->lock);
  s->kept = (struct queue){ 0 };
  cl->streams_unsent++;
  cl->stream_begun_ns = rn_wheel_now(wheel_of(s));
}

/* The server has not run the stream, which waits for a connection again. */
static void open_again(struct rpcnet_stream *s) {
  rewind_items(s);
  rn_job_leave(s->cl, &s->job, RN_BAL_BAD);
  rn_job_queue(s->cl, &s->job, true);
}

/* The stream goes to another worker. The old one gives no credit for the items on their way. */
static void stream_moves(struct rpcnet_stream *s, struct rn_rpc_client_call *rpc) {
  s->ran |= !s->not_run;
  rewind_items(s);
  rn_rpc_client_abandon(rpc);
}

/* Whether the server has refused the stream in a way that lets a second server take it. */
static bool is_passed_on(struct rpcnet_stream *s, const struct rn_status *status) {
  return has_other_servers(s) && (status->has & RN_HAS(NOT_RUN)) != 0 &&
         rn_job_is_passed_on(&s->job, s->conn, status, status->text, status->text_bytes,
                             s->until_ns);
}

static void stream_lost(struct rpcnet_stream *s, bool closed, const char *why) {
  char neglect[RN_CLIENT_NEGLECT_BYTES];
  stream_finish(s, RPCNET_ANSWER_LOST, "%s: the stream broke off: %s", s->method,
                closed && rn_library_neglect(s->cl, s->sent_ns, neglect) ? neglect : why);
}

/* The close of the connection will say whether the server has taken the stream. */
static void await_close(struct rpcnet_stream *s, const char *why) {
  snprintf(s->broke, sizeof(s->broke), "%s", why);
  rn_list_push_back(&s->cl->lost_streams, &s->job.node);
}

void rn_streams_on_closed(struct rpcnet_client *cl, const struct rn_quic_close *why) {
  while (!rn_list_empty(&cl->lost_streams)) {
    struct rpcnet_stream *s = RN_LIST_ENTRY(cl->lost_streams.next, struct rpcnet_stream, job.node);
    if (s->keeps && why->names_untaken && s->stream_id >= why->untaken_id)
      open_again(s);
    else
      stream_lost(s, true, s->broke);
  }
}

static void on_done(void *user, struct rn_rpc_client_call *rpc, const struct rn_rpc_result *r) {
  struct rpcnet_stream *s = user;
  if (s->rpc != rpc) /* it was given up */
    return;
  static const struct rn_status none;
  const struct rn_status *status = r->status != NULL ? r->status : &none;
  s->rpc = NULL;
  if (!take_block(s, status))
    return;
  if (is_passed_on(s, status) && s->keeps) {
    rn_rpc_client_abandon(rpc);
    open_again(s);
  } else if (s->keeps &&
             rn_again_takes(s->cl->cluster, &s->job, status, status->text, status->text_bytes))
    stream_moves(s, rpc);
  else if (r->err == RN_OK && (s->failed || status->code != RPCNET_CODE_OK))
    stream_failed(s, status, status->text, status->text_bytes);
  else if (r->err == RN_ERR_REFUSED)
    stream_failed(s, status, r->error, r->error_bytes);
  else if (r->err == RN_ERR_CLOSED && rn_terms_is_due(rn_client_now(), s->until_ns))
    on_late(&s->late);
  else if (r->err == RN_OK)
    stream_finish(s, RPCNET_ANSWER_END, "%s: the server has sent all items", s->method);
  else if (r->err == RN_ERR_LIMIT)
    stream_finish(s, RPCNET_ANSWER_LIMIT, "%s: there is no memory left for an item", s->method);
  else if (r->err == RN_ERR_TOOBIG)
    stream_finish(s, RPCNET_ANSWER_TOOBIG, "%s: an item is longer than the option max_bytes allows",
                  s->method);
  else if (r->err == RN_ERR_CLOSED && s->keeps && has_other_servers(s) &&
           !rn_quic_conn_is_ready(s->conn))
    await_close(s, r->text);
  else
    stream_lost(s, r->err == RN_ERR_CLOSED, r->text);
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
  } else if (s->job.terms != NULL && s->job.terms->wrong[0] != '\0') {
    stream_finish(s, s->job.terms->wrong_status, "%s: %s", s->method, s->job.terms->wrong);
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
    rn_job_begin(cl, &s->job, s->until_ns);
    s->taken = true;
    cl->active++;
    cl->streams_unsent++;
    cl->stream_begun_ns = rn_wheel_now(wheel_of(s));
    if (s->until_ns != 0)
      rn_wheel_set(wheel_of(s), &s->late, s->until_ns);
    rn_terms_watch(&s->job, wheel_of(s), s->until_ns);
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
               resume = !none && s->paused && s->in.bytes <= keep_bytes(s) / 2;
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
      give_up(s, RN_BAL_GIVEN_UP);
    else
      serve(s, resume, nudge);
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
  rn_terms_context(job, rn_wheel_now(wheel_of(s)), s->until_ns, s->span_ns, &context);
  context.has |= RN_HAS(BARE_ITEMS);
  if (rn_rpc_client_stream_with(rn_client_rpc(s->cl->io), conn, s->method, &context, 0, &events, s,
                                &s->rpc) != RN_OK)
    return false;
  rn_job_sent(job);
  s->sent = true;
  s->conn = conn;
  s->stream_id = (uint64_t)rn_rpc_client_stream_id(s->rpc);
  s->keeps = may_get_other_servers(s);
  s->sent_ns = rn_wheel_now(wheel_of(s));
  s->cl->streams_unsent--;
  flush(s);
  return true;
}

static void job_fail(struct rn_job *job, int32_t status, const char *text) {
  stream_finish(RN_LIST_ENTRY(job, struct rpcnet_stream, job), status, "%s", text);
}

static void job_cancel(struct rn_job *job, const char *why) {
  struct rpcnet_stream *s = RN_LIST_ENTRY(job, struct rpcnet_stream, job);
  give_up(s, RN_BAL_GIVEN_UP);
  stream_finish(s, RPCNET_ANSWER_CANCELLED, "%s: %s", s->method, why);
}

void rn_stream_init(struct rpcnet_stream *s) {
  static const struct rn_job_ops ops = { .send = job_send, .fail = job_fail, .cancel = job_cancel };
  s->job.ops = &ops;
  rn_list_init(&s->all_node);
  rn_list_init(&s->news_node);
  rn_list_init(&s->job.node);
  rn_timer_init(&s->hold, on_held_long_enough);
  rn_timer_init(&s->late, on_late);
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
    job_cancel(&RN_LIST_ENTRY(n, struct rpcnet_stream, all_node)->job, "the client was closed");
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
