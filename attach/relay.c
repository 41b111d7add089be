/* attach/relay.c */
#include "attach/relay.h"

#include <stdlib.h>
#include <string.h>

#include "util/err.h"

#define REFUSALS_MOST 3u /* of one call, before the server counts as down */

struct relayed {
  struct rn_at_relay *relay;
  struct rpcnet_call *call;
  struct rn_list in_waiting;
  uint32_t refusals;
  bool is_stream, has_passed_head;
  struct rn_at_stream stream;
};

void rn_at_relay_init(struct rn_at_relay *r, struct rn_at_server *server) {
  r->server = server;
  rn_list_init(&r->waiting);
  rn_list_init(&r->news);
}

static struct relayed *relayed_new(struct rpcnet_call *call, bool is_stream) {
  struct relayed *c = rn_at_need(malloc(sizeof(*c)));
  *c = (struct relayed){ .relay = rpcnet_call_user(call), .call = call, .is_stream = is_stream };
  rn_at_stream_init(&c->stream, &c->relay->news);
  rn_list_push_back(&c->relay->waiting, &c->in_waiting);
  c->relay->call_count++;
  rpcnet_call_set_state(call, c);
  return c;
}

static void relayed_free(struct relayed *c) {
  c->relay->call_count--;
  rn_list_remove(&c->in_waiting);
  rn_at_stream_fini(&c->stream);
  free(c);
}

/* ---- responses ---- */

static void pass_metadata(struct relayed *c, struct rn_at_bytes *fields) {
  char key[UINT8_MAX + 1];
  struct rn_fields rest = { rn_at_bytes_data(fields), fields->len };
  for (struct rn_metadata m; rest.len > 0 && rn_metadata_next(&rest, &m);) {
    *(char *)mempcpy(key, m.key, m.key_bytes) = '\0';
    if (rpcnet_call_add_metadata(c->call, key, m.value, m.value_bytes) == RPCNET_TOOBIG)
      c->stream.reply.has_lost_metadata = true;
  }
  rn_at_bytes_clear(fields);
}

/* Ends the call with the code and the text of its reply. */
static void finish(struct relayed *c, struct rn_http_bytes result) {
  const struct rn_at_reply *r = &c->stream.reply;
  if (rpcnet_call_left_ns(c->call) == 0) /* servers end a late call in many ways */
    rpcnet_call_fail(c->call, rn_reason_code(RN_REASON_APP_LATE),
                     rn_reason_text(RN_REASON_APP_LATE));
  else if (r->fault == RN_REASON_ATTACH_LOST || r->fault == RN_REASON_ATTACH_REFUSED)
    rpcnet_call_give_back(c->call, r->fault == RN_REASON_ATTACH_LOST, rn_at_reply_text(r));
  else if (r->code != RPCNET_CODE_OK)
    rpcnet_call_fail(c->call, r->code, rn_at_reply_text(r));
  else if (c->is_stream)
    rpcnet_call_end(c->call);
  else
    rpcnet_call_reply(c->call, result.data, result.len);
  relayed_free(c);
}

/* False: a message has to wait, and the event `writable` or `cancel` follows. */
static bool pass_items(struct relayed *c, size_t most) {
  struct rn_at_reply *r = &c->stream.reply;
  struct rn_http_bytes item;
  if (r->has_head && !c->has_passed_head && r->fault == RN_REASON_NONE) {
    c->has_passed_head = true;
    pass_metadata(c, &r->headers);
    if (r->body.len == 0 && c->stream.end == RN_AT_OPEN)
      (void)rpcnet_call_send_metadata(c->call);
  }
  while (rn_at_reply_peek(r, most, &item)) {
    const int status = rpcnet_call_send(c->call, item.data, item.len);
    if (status == RPCNET_TOOBIG)
      rn_at_reply_fail(r, RN_REASON_ATTACH_LARGE_ITEM, "");
    else if (status != RPCNET_OK)
      return false;
    rn_at_reply_pop(r);
  }
  return true;
}

static void try_again(struct relayed *c) {
  struct rn_at_server *server = c->relay->server;
  c->stream.end = RN_AT_OPEN;
  rn_at_reply_clear(&c->stream.reply);
  rn_list_push_back(&c->relay->waiting, &c->in_waiting);
  if (++c->refusals == 1 || server->verdict != RN_AT_SERVING)
    return;
  if (c->refusals < REFUSALS_MOST) /* cancelled calls may still count against its limit */
    rn_at_server_renew(server);
  else
    rn_at_server_give_up(server, "it refuses streams");
}

static void advance(struct relayed *c) {
  struct rn_at_stream *s = &c->stream;
  struct rn_http_bytes result = { 0 };
  const size_t most = c->relay->server->options->message_bytes;
  if (s->wants_room && rn_at_stream_has_room(s))
    rpcnet_call_resume(c->call);
  if (s->end == RN_AT_REFUSED && !s->is_cut) {
    try_again(c);
    return;
  }
  if (s->end != RN_AT_OPEN && s->wants_room) /* see on_item */
    rpcnet_call_resume(c->call);
  if (c->is_stream && !pass_items(c, most))
    return;
  const bool is_whole =
      c->is_stream ? s->reply.body.len == 0 : rn_at_reply_only(&s->reply, most, &result);
  if (s->end == RN_AT_OPEN && s->reply.fault == RN_REASON_NONE) {
    rn_at_stream_credit(s);
    return;
  }
  if (s->end == RN_AT_ANSWERED && s->reply.fault == RN_REASON_NONE) {
    pass_metadata(c, &s->reply.headers);
    pass_metadata(c, &s->reply.trailers);
  }
  rn_at_stream_judge(s, is_whole);
  finish(c, result);
}

/* ---- requests ---- */

static void start(struct relayed *c) {
  struct rn_at_relay *r = c->relay;
  struct rn_at_reply *reply = &c->stream.reply;
  if (rn_at_server_is_down(r->server))
    rn_at_reply_fail(reply, RN_REASON_ATTACH_REFUSED, r->server->trouble);
  else
    rn_at_head_of_call(&r->head, r->server->options->authority, c->call, reply);
  if (reply->fault != RN_REASON_NONE)
    finish(c, (struct rn_http_bytes){ 0 });
  else
    rn_at_stream_start(&c->stream, r->server->current, &r->head);
}

static bool can_start(const struct rn_at_relay *r) {
  const struct rn_at_server *s = r->server;
  return !rn_list_empty(&r->waiting) &&
         (s->verdict == RN_AT_SERVING ? rn_at_channel_has_room(s->current)
                                      : rn_at_server_is_down(s));
}

static struct rn_list *take_first(struct rn_list *list) {
  struct rn_list *first = list->next;
  rn_list_remove(first);
  RN_ASSERT(list->next != first);
  return first;
}

void rn_at_relay_step(struct rn_at_relay *r) {
  while (can_start(r))
    start(RN_LIST_ENTRY(take_first(&r->waiting), struct relayed, in_waiting));
  while (!rn_list_empty(&r->news))
    advance(RN_LIST_ENTRY(take_first(&r->news), struct relayed, stream.in_news));
}

void rn_at_relay_tick(struct rn_at_relay *r) {
  if (!rn_list_empty(&r->waiting) && r->server->verdict == RN_AT_SERVING && !can_start(r) &&
      r->server->current->trouble[0] == '\0')
    rn_at_server_renew(r->server);
}

bool rn_at_relay_is_due(const struct rn_at_relay *r) {
  return !rn_list_empty(&r->news) || can_start(r);
}

/* ---- handlers ---- */

static void on_open(struct rpcnet_call *call) { (void)relayed_new(call, true); }

static int on_item(struct rpcnet_call *call, const void *data, size_t len) {
  struct relayed *c = rpcnet_call_state(call);
  /* The server reads no more. The caller may want to send all before it reads the response. */
  if (c->stream.end != RN_AT_OPEN && c->stream.end != RN_AT_REFUSED)
    return RPCNET_OK;
  if (!rn_at_stream_has_room(&c->stream))
    return RPCNET_AGAIN;
  uint8_t *room = rn_at_stream_add(&c->stream, len);
  if (len > 0)
    memcpy(room, data, len);
  return RPCNET_OK;
}

static void on_end(struct rpcnet_call *call) {
  struct relayed *c = rpcnet_call_state(call);
  rn_at_stream_half_close(&c->stream);
}

static void on_writable(struct rpcnet_call *call) {
  struct relayed *c = rpcnet_call_state(call);
  if (rn_list_empty(&c->stream.in_news))
    rn_list_push_back(&c->relay->news, &c->stream.in_news);
}

static void on_cancel(struct rpcnet_call *call) {
  relayed_free(rpcnet_call_state(call));
  rpcnet_call_fail(call, RPCNET_CODE_CANCELLED, "");
}

const struct rpcnet_stream_events rn_at_relay_events = {
  RPCNET_SIZE(rn_at_relay_events), .open = on_open,     .item = on_item, .end = on_end,
  .writable = on_writable,         .cancel = on_cancel,
};

void rn_at_relay_unary(struct rpcnet_call *call, const void *params, size_t len) {
  (void)relayed_new(call, false);
  rpcnet_call_on_cancel(call, on_cancel);
  (void)on_item(call, params, len);
  on_end(call);
}
