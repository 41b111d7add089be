/* attach/channel.c */
#include "attach/channel.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/param.h>
#include <unistd.h>

#include "util/err.h"

#define IO_BYTES     (128u << 10) /* of one read or write */
#define WINDOW_BYTES (512u << 10) /* of each response */
#define UNSENT_BYTES (128u << 10) /* of a request, beyond which its caller waits */
#define KEPT_BYTES   (1u << 20)   /* of a stream's earlier messages, for another attempt */
#define HEAD_BYTES   (1u << 20)   /* more than any metadata needs */

static bool has_failed(const struct rn_at_channel *ch) { return ch->trouble[0] != '\0'; }

/* ---- streams ---- */

static void announce(struct rn_at_stream *s) {
  if (s->news != NULL && rn_list_empty(&s->in_news))
    rn_list_push_back(s->news, &s->in_news);
}

static void release(struct rn_at_stream *s, enum rn_at_end end) {
  (void)nghttp2_session_set_stream_user_data(s->channel->session, s->id, NULL);
  rn_list_remove(&s->in_channel);
  s->channel = NULL;
  s->end = end;
  announce(s);
}

static void forget_sent(struct rn_at_stream *s) {
  rn_at_bytes_drop(&s->request, s->sent_bytes);
  s->sent_bytes = 0;
  s->is_cut = true;
}

static nghttp2_ssize read_request(nghttp2_session *session, int32_t id, uint8_t *buf, size_t cap,
                                  uint32_t *flags, nghttp2_data_source *source, void *user) {
  (void)source;
  (void)user;
  struct rn_at_stream *s = nghttp2_session_get_stream_user_data(session, id);
  if (s == NULL)
    return NGHTTP2_ERR_DEFERRED; /* its reset follows */
  const size_t left = s->request.len - s->sent_bytes, len = MIN(left, cap);
  s->is_deferred = left == 0 && !s->request_ended;
  if (s->is_deferred)
    return NGHTTP2_ERR_DEFERRED;
  if (len > 0)
    memcpy(buf, s->request.block + s->request.at + s->sent_bytes, len);
  s->sent_bytes += len;
  if (len == left && s->request_ended)
    *flags |= NGHTTP2_DATA_FLAG_EOF;
  if (s->is_cut)
    forget_sent(s);
  if (s->wants_room && left - len < UNSENT_BYTES)
    announce(s);
  return (nghttp2_ssize)len;
}

void rn_at_stream_init(struct rn_at_stream *s, struct rn_list *news) {
  *s = (struct rn_at_stream){ .news = news };
  rn_list_init(&s->in_channel);
  rn_list_init(&s->in_news);
}

void rn_at_stream_start(struct rn_at_stream *s, struct rn_at_channel *ch, struct rn_at_head *head) {
  static const nghttp2_data_provider2 body = { .read_callback = read_request };
  size_t count = 0;
  const nghttp2_nv *list = rn_at_head_list(head, &count);
  s->channel = ch;
  s->end = RN_AT_OPEN;
  s->offset = UINT64_MAX;
  s->sent_bytes = 0;
  s->is_deferred = false;
  s->id = nghttp2_submit_request2(ch->session, NULL, list, count, &body, s);
  if (s->id < 0) { /* the stream IDs are used up */
    ch->is_retired = true;
    release(s, RN_AT_REFUSED);
    return;
  }
  rn_list_push_back(&ch->streams, &s->in_channel);
  ch->open_count++;
}

bool rn_at_stream_has_room(struct rn_at_stream *s) {
  s->wants_room = s->request.len - s->sent_bytes >= UNSENT_BYTES;
  return !s->wants_room;
}

static void resume(struct rn_at_stream *s) {
  if (s->is_deferred && s->channel != NULL)
    (void)nghttp2_session_resume_data(s->channel->session, s->id);
  s->is_deferred = false;
}

uint8_t *rn_at_stream_add(struct rn_at_stream *s, size_t len) {
  if (s->channel != NULL && s->sent_bytes > KEPT_BYTES)
    forget_sent(s);
  uint8_t *room = rn_at_bytes_room(&s->request, RN_HTTP_ENVELOPE_BYTES + len);
  rn_http_envelope_put(room, 0, (uint32_t)len);
  s->request.len += RN_HTTP_ENVELOPE_BYTES + len;
  resume(s);
  return room + RN_HTTP_ENVELOPE_BYTES;
}

void rn_at_stream_half_close(struct rn_at_stream *s) {
  s->request_ended = true;
  resume(s);
}

void rn_at_stream_credit(struct rn_at_stream *s) {
  if (s->channel != NULL && s->owed_bytes > 0)
    (void)nghttp2_session_consume_stream(s->channel->session, s->id, s->owed_bytes);
  s->owed_bytes = 0;
}

void rn_at_stream_judge(struct rn_at_stream *s, bool is_whole) {
  struct rn_at_reply *r = &s->reply;
  if (s->end == RN_AT_ANSWERED) {
    rn_at_reply_ends(r, is_whole);
  } else if (s->end != RN_AT_RESET) {
    rn_at_reply_fail(r, s->end == RN_AT_LOST ? RN_REASON_ATTACH_LOST : RN_REASON_ATTACH_REFUSED,
                     s->trouble);
  } else if (r->fault == RN_REASON_NONE) {
    rn_at_reply_fail(r, RN_REASON_ATTACH_RESET, nghttp2_http2_strerror(s->reset_code));
    if (s->reset_code == NGHTTP2_CANCEL)
      r->code = RPCNET_CODE_CANCELLED;
    else if (s->reset_code == NGHTTP2_ENHANCE_YOUR_CALM)
      r->code = RPCNET_CODE_RESOURCE_EXHAUSTED;
    else if (s->reset_code == NGHTTP2_INADEQUATE_SECURITY)
      r->code = RPCNET_CODE_PERMISSION_DENIED;
  }
}

void rn_at_stream_fini(struct rn_at_stream *s) {
  if (s->channel != NULL) {
    (void)nghttp2_submit_rst_stream(s->channel->session, NGHTTP2_FLAG_NONE, s->id, NGHTTP2_CANCEL);
    release(s, RN_AT_RESET);
  }
  rn_list_remove(&s->in_news);
  rn_at_bytes_clear(&s->request);
  rn_at_reply_clear(&s->reply);
}

static void fail(struct rn_at_channel *ch, const char *what, const char *detail) {
  if (has_failed(ch))
    return;
  (void)snprintf(ch->trouble, sizeof(ch->trouble), "%s%s", what, detail);
  ch->has_changed = true;
  while (!rn_list_empty(&ch->streams)) {
    struct rn_at_stream *s = RN_LIST_ENTRY(ch->streams.next, struct rn_at_stream, in_channel);
    RN_ASSERT(s->channel == ch);
    memcpy(s->trouble, ch->trouble, sizeof(s->trouble));
    release(s, s->offset < ch->written_bytes || s->reply.has_head ? RN_AT_LOST : RN_AT_REFUSED);
  }
}

static void fail_for_garbage(struct rn_at_channel *ch, const char *detail) {
  if (ch->is_greeted)
    fail(ch, "it sent invalid HTTP/2: ", detail);
  else
    fail(ch, "it does not speak HTTP/2 without TLS", "");
}

/* ---- events of nghttp2 ---- */

static void heard(struct rn_at_channel *ch) { ch->quiet_ticks = ch->silent_ticks = 0; }

static int on_header(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name,
                     size_t name_bytes, const uint8_t *value, size_t value_bytes, uint8_t flags,
                     void *user) {
  (void)name_bytes;
  (void)flags;
  (void)user;
  struct rn_at_stream *s = nghttp2_session_get_stream_user_data(session, frame->hd.stream_id);
  if (s != NULL && frame->hd.type == NGHTTP2_HEADERS)
    rn_at_reply_header(&s->reply, (const char *)name, (struct rn_http_bytes){ value, value_bytes },
                       (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0);
  return 0;
}

/* Only the windows of streams hold the server back, so a slow reader delays no other call. */
static int on_data(nghttp2_session *session, uint8_t flags, int32_t id, const uint8_t *data,
                   size_t len, void *user) {
  (void)flags;
  struct rn_at_stream *s = nghttp2_session_get_stream_user_data(session, id);
  heard(user);
  (void)nghttp2_session_consume_connection(session, len);
  if (s != NULL) {
    rn_at_bytes_put(&s->reply.body, data, len);
    s->owed_bytes += len;
    announce(s);
  }
  return 0;
}

static int on_frame(nghttp2_session *session, const nghttp2_frame *frame, void *user) {
  struct rn_at_channel *ch = user;
  const nghttp2_frame_hd *hd = &frame->hd;
  heard(ch);
  ch->is_greeted = true; /* nghttp2 accepts only SETTINGS as the first frame */
  ch->is_retired |= hd->type == NGHTTP2_GOAWAY;
  if (hd->type == NGHTTP2_SETTINGS && (hd->flags & NGHTTP2_FLAG_ACK) != 0)
    ch->awaits_ack = false;
  struct rn_at_stream *s = nghttp2_session_get_stream_user_data(session, hd->stream_id);
  if (s == NULL || (hd->type != NGHTTP2_HEADERS && hd->type != NGHTTP2_DATA))
    return 0;
  if (hd->type == NGHTTP2_HEADERS) {
    rn_at_reply_block_ends(&s->reply);
    forget_sent(s);
    announce(s);
  }
  if ((hd->flags & NGHTTP2_FLAG_END_STREAM) == 0)
    return 0;
  if (nghttp2_session_get_stream_local_close(session, s->id) == 0)
    (void)nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, s->id, NGHTTP2_NO_ERROR);
  release(s, RN_AT_ANSWERED);
  return 0;
}

/* nghttp2 also reports REFUSED_STREAM for the streams above the last one of a GOAWAY. */
static int on_close(nghttp2_session *session, int32_t id, uint32_t code, void *user) {
  struct rn_at_channel *ch = user;
  struct rn_at_stream *s = nghttp2_session_get_stream_user_data(session, id);
  ch->open_count -= id % 2 == 1;
  ch->has_changed = true;
  if (s != NULL) {
    s->reset_code = code;
    release(s, code == NGHTTP2_REFUSED_STREAM && !s->reply.has_head ? RN_AT_REFUSED : RN_AT_RESET);
  }
  return 0;
}

static int before_frame(nghttp2_session *session, const nghttp2_frame *frame, void *user) {
  struct rn_at_channel *ch = user;
  struct rn_at_stream *s = nghttp2_session_get_stream_user_data(session, frame->hd.stream_id);
  if (s != NULL && frame->hd.type == NGHTTP2_HEADERS)
    s->offset = ch->written_bytes + ch->out.len;
  else if (frame->hd.type == NGHTTP2_GOAWAY) /* only nghttp2 sends one, after an error */
    fail_for_garbage(ch, nghttp2_http2_strerror(frame->goaway.error_code));
  return 0;
}

/* ---- the connection ---- */

static void open_session(struct rn_at_channel *ch) {
  static const nghttp2_settings_entry settings[] = {
    { NGHTTP2_SETTINGS_ENABLE_PUSH, 0 },
    { NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, WINDOW_BYTES },
  };
  nghttp2_session_callbacks *calls = NULL;
  nghttp2_option *option = NULL;
  (void)nghttp2_session_callbacks_new(&calls);
  (void)nghttp2_option_new(&option);
  nghttp2_session_callbacks_set_on_header_callback(rn_at_need(calls), on_header);
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(calls, on_data);
  nghttp2_session_callbacks_set_on_frame_recv_callback(calls, on_frame);
  nghttp2_session_callbacks_set_on_stream_close_callback(calls, on_close);
  nghttp2_session_callbacks_set_before_frame_send_callback(calls, before_frame);
  nghttp2_option_set_no_auto_window_update(rn_at_need(option), 1);
  nghttp2_option_set_max_send_header_block_length(option, HEAD_BYTES);
  nghttp2_option_set_max_continuations(option, RN_AT_BLOCK_FRAMES);
  /* Servers do not escape a space at the end of grpc-message. */
  nghttp2_option_set_no_rfc9113_leading_and_trailing_ws_validation(option, 1);
  if (nghttp2_session_client_new2(&ch->session, calls, ch, option) != 0)
    (void)rn_at_need(NULL);
  nghttp2_session_callbacks_del(calls);
  nghttp2_option_del(option);
  (void)nghttp2_submit_settings(ch->session, NGHTTP2_FLAG_NONE, settings,
                                sizeof(settings) / sizeof(settings[0]));
  (void)nghttp2_session_set_local_window_size(ch->session, NGHTTP2_FLAG_NONE, 0, INT32_MAX / 2);
  ch->awaits_ack = true;
}

static bool watch(struct rn_at_channel *ch, int op, bool is_blocked) {
  struct epoll_event ev = { .events = is_blocked ? EPOLLIN | EPOLLOUT : EPOLLIN, .data.ptr = ch };
  ch->is_blocked = is_blocked;
  return epoll_ctl(ch->epoll, op, ch->fd, &ev) == 0;
}

struct rn_at_channel *rn_at_channel_new(int epoll, const struct sockaddr *to, socklen_t len) {
  struct rn_at_channel *ch = rn_at_need(calloc(1, sizeof(*ch)));
  rn_list_init(&ch->node);
  rn_list_init(&ch->streams);
  open_session(ch);
  ch->epoll = epoll;
  ch->fd = socket(to->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (ch->fd < 0 || (connect(ch->fd, to, len) != 0 && errno != EINPROGRESS) ||
      !watch(ch, EPOLL_CTL_ADD, true))
    fail(ch, strerror(errno), "");
  else if (to->sa_family != AF_UNIX)
    (void)setsockopt(ch->fd, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int));
  return ch;
}

void rn_at_channel_free(struct rn_at_channel *ch) {
  rn_list_remove(&ch->node);
  nghttp2_session_del(ch->session);
  if (ch->fd >= 0)
    close(ch->fd);
  rn_at_bytes_clear(&ch->out);
  rn_at_bytes_clear(&ch->in.block);
  free(ch);
}

/* False: there is nothing more to read now. */
static bool read_some(struct rn_at_channel *ch) {
  static uint8_t in[IO_BYTES];
  const ssize_t len = recv(ch->fd, in, sizeof(in), 0);
  if (len > 0) {
    const int err = rn_at_clip_receive(&ch->in, ch->session, in, (size_t)len);
    if (err != 0)
      fail_for_garbage(ch, nghttp2_strerror(err));
  } else if (len == 0 || errno == ECONNRESET) {
    fail(ch, "it closed the connection", ch->is_greeted ? "" : " at once: does it expect TLS?");
  } else if (errno != EAGAIN) {
    fail(ch, strerror(errno), "");
  }
  return len > 0 && !has_failed(ch);
}

void rn_at_channel_ready(struct rn_at_channel *ch, uint32_t events) {
  if ((events & EPOLLOUT) != 0)
    (void)watch(ch, EPOLL_CTL_MOD, false);
  if (events != EPOLLOUT && !has_failed(ch))
    (void)read_some(ch);
}

static void gather(struct rn_at_channel *ch) {
  for (nghttp2_ssize len = 1; len > 0 && ch->out.len < IO_BYTES && !has_failed(ch);) {
    const uint8_t *data = NULL;
    len = nghttp2_session_mem_send2(ch->session, &data);
    if (len < 0)
      fail(ch, nghttp2_strerror((int)len), "");
    else
      rn_at_bytes_put(&ch->out, data, (size_t)len);
  }
}

static void write_some(struct rn_at_channel *ch) {
  const ssize_t len = send(ch->fd, rn_at_bytes_data(&ch->out), ch->out.len, MSG_NOSIGNAL);
  const int why = errno;
  if (len >= 0) {
    ch->written_bytes += (size_t)len;
    rn_at_bytes_drop(&ch->out, (size_t)len);
  } else if (why == EAGAIN) {
    (void)watch(ch, EPOLL_CTL_MOD, true);
  } else {
    while (read_some(ch)) /* the last responses and a GOAWAY may still be there */
      ;
    fail(ch, strerror(why), "");
  }
}

bool rn_at_channel_flush(struct rn_at_channel *ch) {
  ch->has_changed = false;
  for (gather(ch); ch->out.len > 0 && !ch->is_blocked && !has_failed(ch); gather(ch))
    write_some(ch);
  return ch->has_changed || has_failed(ch);
}

void rn_at_channel_tick(struct rn_at_channel *ch, uint32_t silent_most) {
  ch->age_ticks++;
  if (ch->awaits_ack && ++ch->silent_ticks > silent_most)
    fail(ch, "it hangs (--silence-timeout of rpcnet-attach)", "");
  else if (!ch->awaits_ack && ++ch->quiet_ticks > RN_AT_TICKS_PER_S && !has_failed(ch))
    ch->awaits_ack = nghttp2_submit_settings(ch->session, NGHTTP2_FLAG_NONE, NULL, 0) == 0;
}

bool rn_at_channel_has_room(const struct rn_at_channel *ch) {
  return ch->is_greeted && !ch->is_retired && !has_failed(ch) &&
         ch->open_count < nghttp2_session_get_remote_settings(
                              ch->session, NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS);
}
