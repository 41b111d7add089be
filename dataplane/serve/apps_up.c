/* dataplane/serve/apps_up.c: handles messages from an application. The application may be hostile:
 * every field is copied once and then checked; payloads are only copied. A message that does not
 * fit the state of its call (attach/calls.h) is RN_ERR_CORRUPT, and ends the attachment. */
#include "dataplane/serve/apps_priv.h"
#include "util/code.h"
#include "util/err.h"
#include "util/text.h"
#include "wire/rpc.h"

#include <string.h>

#define READ_PER_TURN  128u
#define BYTES_PER_TURN (128u << 10)

/* The attachment's call with this number; NULL: there is none. */
static struct app_call *find_call(const struct apps *a, const struct attached *app,
                                  uint64_t number) {
  const uint32_t idx = (uint32_t)number;
  if (idx >= a->calls->fresh)
    return NULL;
  struct app_call *c = rn_slab_at(a->calls, idx);
  return c->app == app && c->number == number ? c : NULL;
}

/* ---- the end of a call ---- */

/* Ends c. Returns the RPC call to be answered; NULL: the client is gone. */
static struct rn_call *end_call(struct apps *a, struct app_call *c, uint8_t code) {
  const bool failed = code != RPCNET_CODE_OK;
  struct attached *app = c->app;
  struct rn_call *rpc = c->rpc;
  rn_tally_add(&app->times, apps_now(a) - c->entry.placed_ns, 1);
  if (rpc != NULL) {
    const bool is_late = failed && c->entry.w.deadline_ns - 1 < apps_now(a);
    if (!is_late && (failed || c->method->trouble != NULL))
      apps_outliers_ended(a, c, failed && rn_code_blames_peer(code));
    if (!failed)
      rn_admission_answered(&a->admission, &c->entry);
    else if (is_late) /* the library ends a call that is late */
      rn_admission_given_up(&a->admission, &c->entry);
    else
      rn_admission_failed(&a->admission, &c->entry);
    a->stats.answered += !failed;
    a->stats.errors += failed;
    app->errors += failed;
  }
  apps_call_free(a, c);
  return rpc;
}

/* An error may also come in the middle of an answer or item. The pieces before it are dropped. */
static int on_error(struct apps *a, struct app_call *c, const struct up_msg *m, bool ends) {
  char text[RN_ATTACH_ERROR_MAX + RN_STATUS_DETAILS_MAX];
  const uint64_t failure = c->app->takes_context ? m->head.value : 0;
  const uint64_t details_bytes = failure >> 8, len = m->len - details_bytes;
  if (details_bytes > m->len || details_bytes > RN_STATUS_DETAILS_MAX ||
      len > RN_ATTACH_ERROR_MAX || m->head.total != m->len)
    return RN_ERR_CORRUPT;
  memcpy(text, m->bytes, m->len);
  if (!rn_wire_utf8_ok(text, len)) /* the client could not decode the answer */
    rn_text_mask(text, len, '?');
  const struct rn_status st = { .has = details_bytes > 0 ? RN_HAS(DETAILS) : 0,
                                .code =
                                    (uint8_t)(failure != 0 ? failure : rn_code_of_text(text, len)),
                                .text = text,
                                .text_bytes = (uint16_t)len,
                                .details = (const uint8_t *)text + len,
                                .details_bytes = (uint16_t)details_bytes };
  struct rn_call *rpc =
      ends ? end_call(a, c, st.code != RPCNET_CODE_OK ? st.code : RPCNET_CODE_UNKNOWN) : c->rpc;
  if (!ends && rpc != NULL) {
    a->stats.errors++;
    c->app->errors++;
    apps_outliers_ended(a, c, rn_code_blames_peer(st.code));
    apps_up_ended(c);
  }
  if (rpc != NULL)
    rn_call_fail(rpc, &st);
  return RN_OK;
}

static int on_give_back(struct apps *a, struct app_call *c, const struct up_msg *m) {
  char text[RN_ATTACH_ERROR_MAX];
  if (m->len > sizeof(text) || m->head.total != m->len || c->up_left > 0)
    return RN_ERR_CORRUPT;
  memcpy(text, m->bytes, m->len);
  if (!rn_wire_utf8_ok(text, m->len))
    rn_text_mask(text, m->len, '?');
  if ((m->head.value & RN_ATTACH_STOPPING) != 0)
    apps_drain_attached(a, c->app, 0); /* it would give the call back again */
  apps_call_given_back(a, c, (m->head.value & RN_ATTACH_MAY_HAVE_RUN) != 0 || c->entry.has_spoken,
                       text, (uint16_t)m->len);
  return RN_OK;
}

/* ---- answers and items in pieces ---- */

/* An application that makes offers may be waiting for a GRANT, so it has to hear of it. */
void apps_up_ended(struct app_call *c) {
  apps_call_detach(c);
  c->says_cancel = c->is_stream || c->app->annex != NULL;
  if (c->says_cancel)
    apps_due(c);
}

void apps_up_fail(struct apps *a, struct app_call *c) {
  struct rn_call *rpc = c->rpc;
  const struct rn_status st = rn_reason_status(RN_REASON_APP_RESPONSE_MEMORY, 0);
  a->stats.no_memory++;
  apps_up_ended(c);
  rn_call_fail(rpc, &st);
}

bool apps_up_begin(struct apps *a, struct app_call *c, uint32_t total, uint32_t part) {
  const int err = rn_call_begin_part(c->rpc, total, part);
  apps_room_announce(a, c->app);
  if (err == RN_OK) {
    c->gathers = part;
    c->app->gathered += part;
  } else if (err == RN_ERR_LIMIT) {
    apps_up_fail(a, c);
  } else {
    apps_up_ended(c);
  }
  return err == RN_OK;
}

/* The pieces of an item, or of its granted part, are all there. */
static void settle(struct apps *a, struct app_call *c) {
  c->app->gathered -= c->gathers;
  c->gathers = 0;
  if (c->offered > 0)
    rn_list_push_back(&c->app->deferred, &c->deferred);
  apps_tell_window(a, c);
}

/* Gives the first piece of an answer or item to the RPC server, which keeps the pieces until all
 * are there. Whole items come here too if the client reads too slowly: the server keeps them until
 * it reads again. */
static void begin_pieces(struct apps *a, struct app_call *c, const struct up_msg *m) {
  if (apps_up_begin(a, c, m->head.total, m->head.total) &&
      rn_call_add(c->rpc, m->bytes, m->len) != RN_OK)
    apps_up_ended(c);
  if (c->up_left == 0)
    settle(a, c);
}

static int on_more(struct apps *a, struct app_call *c, const struct up_msg *m) {
  if (m->len == 0 || m->len > c->up_left - c->offered || m->head.total != c->up_left)
    return RN_ERR_CORRUPT;
  c->up_left -= m->len;
  if (c->up_left == 0 && !c->is_stream) {
    struct rn_call *rpc = end_call(a, c, RPCNET_CODE_OK);
    if (rpc != NULL)
      (void)rn_call_add(rpc, m->bytes, m->len);
    return RN_OK;
  }
  if (c->rpc != NULL && rn_call_add(c->rpc, m->bytes, m->len) != RN_OK)
    apps_up_ended(c);
  if (c->up_left == c->offered)
    settle(a, c);
  return RN_OK;
}

/* ---- answers ---- */

static int on_reply(struct apps *a, struct app_call *c, const struct up_msg *m) {
  if (c->is_stream || c->up_left > 0 || m->head.total < m->len ||
      (m->len == 0 && m->head.total > 0))
    return RN_ERR_CORRUPT;
  c->up_left = m->head.total - m->len;
  if (c->up_left > 0) {
    if (c->rpc != NULL)
      begin_pieces(a, c, m);
    return RN_OK;
  }
  struct rn_call *rpc = end_call(a, c, RPCNET_CODE_OK);
  if (rpc != NULL)
    rn_call_reply(rpc, m->bytes, m->len);
  return RN_OK;
}

static int on_metadata(struct apps *a, struct app_call *c, const struct up_msg *m) {
  uint8_t fields[RPCNET_METADATA_BYTES];
  if (!c->app->takes_context || c->up_left > 0 || m->head.total != m->len ||
      m->len > sizeof(fields) - c->metadata_bytes)
    return RN_ERR_CORRUPT;
  memcpy(fields, m->bytes, m->len);
  if (!rn_metadata_is_valid((struct rn_fields){ fields, m->len }))
    return RN_ERR_CORRUPT;
  c->metadata_bytes = (uint16_t)(c->metadata_bytes + m->len);
  if (c->rpc != NULL && rn_call_add_metadata(c->rpc, fields, m->len) != RN_OK)
    apps_up_fail(a, c);
  return RN_OK;
}

static int on_ahead(struct app_call *c, const struct up_msg *m) {
  if (!c->is_stream || c->up_left > 0 || m->len > 0)
    return RN_ERR_CORRUPT;
  c->entry.has_spoken = true;
  if (c->rpc != NULL && rn_call_send_metadata(c->rpc) != RN_OK)
    apps_up_ended(c);
  return RN_OK;
}

static int on_occupy(struct apps *a, struct app_call *c, const struct up_msg *m) {
  if (m->len > 0 || m->head.value > RN_ATTACH_OCCUPY_MAX)
    return RN_ERR_CORRUPT;
  rn_admission_occupy(&a->admission, &c->entry, (uint32_t)m->head.value);
  return RN_OK;
}

/* ---- items ---- */

/* Sends an item to the client, or keeps it with those that wait for the client. */
static void pass_item(struct apps *a, struct app_call *c, const struct up_msg *m) {
  int err = RN_ERR_AGAIN;
  if (c->up_left == 0 && rn_call_kept(c->rpc) == 0)
    err = rn_call_item(c->rpc, m->bytes, m->len);
  if (err == RN_ERR_AGAIN)
    begin_pieces(a, c, m);
  else if (err == RN_OK)
    apps_tell_window(a, c);
  else
    apps_up_ended(c);
}

/* An empty or a failed item. */
static int on_bare_item(struct apps *a, struct app_call *c, const struct up_msg *m, bool failed) {
  if (!c->is_stream || c->up_left > 0 || m->len > 0 || !apps_may_send_item(c))
    return RN_ERR_CORRUPT;
  c->entry.has_spoken |= !failed;
  c->up_open += RN_ATTACH_BARE_ITEM;
  if (c->rpc == NULL)
    return RN_OK;
  const int err = rn_call_bare_item(c->rpc, failed);
  if (err == RN_OK)
    apps_tell_window(a, c);
  else if (err == RN_ERR_LIMIT)
    apps_up_fail(a, c);
  else
    apps_up_ended(c);
  return RN_OK;
}

static int on_item(struct apps *a, struct app_call *c, const struct up_msg *m) {
  if (m->len == 0)
    return m->head.total == 0 && c->app->takes_empty ? on_bare_item(a, c, m, false)
                                                     : RN_ERR_CORRUPT;
  if (!c->is_stream || c->up_left > 0 || m->head.total < m->len || !apps_may_send_item(c))
    return RN_ERR_CORRUPT;
  c->entry.has_spoken = true;
  c->up_open += m->head.total;
  c->up_left = m->head.total - m->len;
  if (c->rpc != NULL)
    pass_item(a, c, m);
  return RN_OK;
}

/* If the client is gone, the call may also end in the middle of an item. */
static int on_stream_end(struct apps *a, struct app_call *c, const struct up_msg *m) {
  if (!c->is_stream || m->len > 0 || (c->up_left > 0 && c->rpc != NULL))
    return RN_ERR_CORRUPT;
  struct rn_call *rpc = end_call(a, c, RPCNET_CODE_OK);
  if (rpc != NULL)
    rn_call_end(rpc);
  return RN_OK;
}

static int on_taken(struct apps *a, struct app_call *c, const struct up_msg *m) {
  if (!c->is_stream || m->len > 0 || m->head.value > c->down_open)
    return RN_ERR_CORRUPT;
  c->down_open -= m->head.value;
  if (c->app->in_flight == 1)
    rn_window_taken(&c->app->window.down, c->app->window.wide, m->head.value, apps_now(a));
  if (c->rpc != NULL)
    rn_call_nudge(c->rpc);
  if (c->is_refused && apps_takes_item(a, c))
    apps_due(c);
  return RN_OK;
}

/* ---- all ---- */

static int take(struct apps *a, struct attached *app, uint16_t type, const struct up_msg *m) {
  if (type == RN_UP_ROOM && m->len == 0) {
    app->wants_room = true;
    return RN_OK;
  }
  struct app_call *c = find_call(a, app, m->head.call);
  if (c == NULL || m->len > app->piece)
    return RN_ERR_CORRUPT;
  switch (type) {
  case RN_UP_REPLY:
    if (m->len > APPS_SHORT_BYTES)
      apps_room_announce(a, app);
    return on_reply(a, c, m);
  case RN_UP_ERROR:
    return on_error(a, c, m, true);
  case RN_UP_ABORT:
    return c->is_stream && c->up_left == 0 ? on_error(a, c, m, false) : RN_ERR_CORRUPT;
  case RN_UP_ITEM:
    return on_item(a, c, m);
  case RN_UP_ITEM_ERROR:
    return on_bare_item(a, c, m, true);
  case RN_UP_MORE:
    return on_more(a, c, m);
  case RN_UP_END:
    return on_stream_end(a, c, m);
  case RN_UP_TAKEN:
    return on_taken(a, c, m);
  case RN_UP_RETURN:
    return m->len == 0 ? apps_call_returned(a, c) : RN_ERR_CORRUPT;
  case RN_UP_GIVE_BACK:
    return on_give_back(a, c, m);
  case RN_UP_METADATA:
    return on_metadata(a, c, m);
  case RN_UP_AHEAD:
    return on_ahead(c, m);
  case RN_UP_OFFER:
    return apps_room_offer(a, c, m);
  case RN_UP_OCCUPY:
    return on_occupy(a, c, m);
  case RN_UP_FINISHED:
    return apps_room_finished(a, c);
  default:
    return RN_ERR_CORRUPT;
  }
}

/* Takes the next message. RN_OK; RN_ERR_AGAIN: there is none; RN_ERR_CORRUPT. */
static inline int next_message(struct attached *app, uint16_t *type, struct up_msg *m) {
  struct rn_ring_msg msg;
  const int err = rn_ring_look(&app->up, &msg, &m->bytes);
  if (err != RN_OK || msg.len < sizeof(m->head))
    return err != RN_OK ? err : RN_ERR_CORRUPT;
  memcpy(&m->head, m->bytes, sizeof(m->head));
  m->bytes += sizeof(m->head);
  m->len = msg.len - sizeof(m->head);
  *type = msg.type;
  return RN_OK;
}

uint32_t apps_read(struct apps *a, struct attached *app) {
  uint32_t n = 0;
  size_t bytes = 0;
  int err = RN_OK;
  while (app->reads_up && n < READ_PER_TURN && bytes < BYTES_PER_TURN) {
    struct up_msg m;
    uint16_t type;
    if ((err = next_message(app, &type, &m)) != RN_OK || (err = take(a, app, type, &m)) != RN_OK)
      break;
    n++;
    bytes += m.len;
  }
  if (n > 0)
    rn_ring_release(&app->up);
  if (err != RN_OK && err != RN_ERR_AGAIN)
    apps_end_attached(a, app, RN_ERR_CORRUPT);
  return n;
}
