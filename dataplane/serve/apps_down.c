/* dataplane/serve/apps_down.c: sends messages to an application. */
#include "dataplane/serve/apps_priv.h"
#include "util/err.h"
#include "wire/schema.h"

#define SAYS_PER_TURN  64u
#define BYTES_PER_TURN (128u << 10)
#define SLOW_JOB_NS    UINT64_C(5000000)
/* Slots that new calls leave free: a handler that blocks looks for its CANCEL in the ring. */
#define SPARE_SLOTS 128u

static inline int push_parts(struct apps *a, struct attached *app, enum rn_attach_down type,
                             const struct rn_ring_part *parts, uint32_t count) {
  if (!app->reads_up || app->state != APP_OPEN)
    return RN_ERR_CLOSED;
  int err = rn_ring_push(&app->down, (uint16_t)type, parts, count);
  if (err == RN_OK) {
    rn_bitset_add(&a->rings, app->idx);
    app->sent++;
    if (app->unread_ns == 0)
      app->unread_ns = apps_now(a);
    return RN_OK;
  }
  if (err == RN_ERR_AGAIN) {
    a->stats.ring_full++;
    return err;
  }
  apps_end_attached(a, app, RN_ERR_CORRUPT); /* the read position in the ring makes no sense */
  return RN_ERR_CLOSED;
}

int apps_push(struct apps *a, struct attached *app, enum rn_attach_down type,
              const struct rn_attach_head *head, const void *bytes, size_t len) {
  const struct rn_ring_part parts[] = { { head, sizeof(*head) }, { bytes, (uint32_t)len } };
  return push_parts(a, app, type, parts, 2);
}

/* ---- calls ---- */

/* Whether c may lie in the ring behind a job that takes time. A drain should then give it back, for
 * which it has to be kept: by its dispatcher, or else here. */
static bool may_come_back(const struct attached *app, const struct app_call *c) {
  return c->entry.method->job_ns - 1 >= SLOW_JOB_NS && app->in_flight > 0 && app->gives_back &&
         !c->entry.no_queue && c->params_bytes <= app->piece;
}

/* Keeps params that have to outlive the handler: they do not fit into one message, or may have to
 * be sent again. */
static int keep_params(const struct attached *app, struct app_call *c, bool is_whole) {
  const bool repeats = c->stays_kept =
      rn_bitset_has(&c->method->idempotent, app->idx) || may_come_back(app, c);
  if (!repeats && is_whole)
    return RN_OK;
  return apps_call_keep(c) == RN_OK || is_whole ? RN_OK : RN_ERR_LIMIT;
}

/* Call when all params were sent. Drops them, unless the call may go to another attachment. */
static void drop_params(struct app_call *c) {
  if (!c->is_kept || c->stays_kept)
    return;
  c->is_kept = false;
  if (c->params != c->small)
    rn_call_drop_params(c->rpc);
}

/* Whether a call of more than a piece goes in one message. Its handler then reads the params in the
 * ring, where the library would have to gather pieces on its heap.
 *
 * It takes at most half of the ring, so that the lcore can write the next request while a handler
 * reads one. The call waits for that much room only directly behind another such call. Shorter
 * messages could otherwise take the room again and again. */
static __attribute__((noinline)) bool is_lent(const struct attached *app, size_t bytes) {
  return sizeof(struct rn_attach_head) + bytes <= app->down.bytes_cap / 2 &&
         (app->last_lent == app->sent ||
          rn_ring_has_bytes(&app->down, sizeof(struct rn_attach_head) + bytes));
}

/* The fixed part of a call's first message. */
struct opening {
  struct rn_attach_head head;
  struct rn_attach_context context;
};

/* Adds the params to parts[0..count), which take `bytes` of the piece, and sends them all. */
static inline __attribute__((always_inline)) int say_opening(struct apps *a, struct attached *app,
                                                             struct app_call *c, struct opening *o,
                                                             struct rn_ring_part *parts,
                                                             uint32_t count, size_t bytes) {
  const enum rn_attach_down plain = c->is_stream ? RN_DOWN_OPEN : RN_DOWN_CALL;
  const enum rn_attach_down with = c->is_stream ? RN_DOWN_OPEN_WITH : RN_DOWN_CALL_WITH;
  const size_t room = app->piece - bytes;
  const bool is_whole = c->params_bytes <= room || is_lent(app, bytes + c->params_bytes);
  const size_t first = is_whole ? c->params_bytes : room;
  if (keep_params(app, c, is_whole) != RN_OK)
    return RN_ERR_LIMIT;
  c->is_returnable =
      (c->entry.no_queue || (c->stays_kept && c->is_kept && !rn_call_may_turn_back(c->rpc))) &&
      app->gives_back && !c->is_stream && !app->is_leaving;
  o->context.flags = c->is_returnable ? RN_ATTACH_RETURNABLE : 0;
  o->head = (struct rn_attach_head){ .call = c->number,
                                     .value = c->entry.w.deadline_ns,
                                     .total = (uint32_t)c->params_bytes,
                                     .method = c->method->numbers[app->idx] };
  parts[count] = (struct rn_ring_part){ c->params, (uint32_t)first };
  const int err = push_parts(a, app, bytes > 0 ? with : plain, parts, count + 1);
  if (err != RN_OK)
    return err;
  c->sent = first;
  if (first > room)
    app->last_lent = app->sent;
  return RN_OK;
}

static __attribute__((noinline)) int say_with_context(struct apps *a, struct attached *app,
                                                      struct app_call *c) {
  struct opening o;
  struct rn_ring_part parts[1 + RN_ATTACH_CONTEXT_PARTS];
  struct rn_context x;
  rn_call_context(c->rpc, &x);
  if ((x.has & RN_HAS_OTHERS) != 0 && !apps_schema_fits(app, c, rn_schema_of_call(&x)))
    return RN_ERR_PROTO; /* apps_queue_give_ready diverts it, where no caller still uses c */
  const size_t bytes = app->takes_context ? rn_attach_context_put(&x, &o.context, parts) : 0;
  parts[0] = (struct rn_ring_part){ &o, bytes > 0 ? sizeof(o) : sizeof(o.head) };
  return say_opening(a, app, c, &o, parts, bytes > sizeof(o.context) ? RN_ATTACH_CONTEXT_PARTS : 1,
                     bytes);
}

/* Sends the first message of c, and sets c->sent. Errors as apps_give. */
static inline int say_call(struct apps *a, struct attached *app, struct app_call *c) {
  struct opening o = { 0 };
  struct rn_ring_part parts[2] = { { &o, sizeof(o) } };
  if (!app->takes_context || !rn_call_only_caller(c->rpc, &o.context.caller))
    return say_with_context(a, app, c);
  return say_opening(a, app, c, &o, parts, 1, sizeof(o.context));
}

static inline void note_given(struct apps *a, struct attached *app, struct app_call *c) {
  c->app = app;
  c->entry.method->upload_ns = apps_now(a) - c->entry.placed_ns;
  c->entry.placed_ns = apps_now(a);
  rn_list_push_back(&app->calls, &c->node);
  rn_bitset_add(&a->polled, app->idx);
  if (app->in_flight++ == 0)
    app->window.down = app->window.up = (struct rn_window_pace){ 0 };
  if (app->given++ == 0)
    apps_outliers_first_call(a, app);
  app->fresh++;
  if (c->method->trouble != NULL)
    apps_outliers_given(c);
  a->stats.calls += c->past == PAST_NONE;
}

static inline bool has_spare_slots(struct attached *app) {
  return app->in_flight < SPARE_SLOTS || rn_ring_has_slots(&app->down, SPARE_SLOTS);
}

/* Flattened, so that the ring copies the fixed part without a call. */
__attribute__((flatten)) int apps_give(struct apps *a, struct attached *app, struct app_call *c) {
  if (!apps_mark_fits(app, c))
    return RN_ERR_PROTO;
  if (!has_spare_slots(app))
    return RN_ERR_AGAIN;
  const int err = say_call(a, app, c);
  if (err != RN_OK)
    return err;
  note_given(a, app, c);
  if (c->is_stream) {
    ++*apps_streams(a, app, c->entry.w.client);
    apps_slow_watch(a);
  }
  if (c->sent < c->params_bytes || c->says_end || c->is_refused)
    apps_due(c);
  else if (c->is_kept)
    drop_params(c);
  return RN_OK;
}

/* Whether app takes the new call c in one message now, and its params need not be kept. */
static inline bool takes_at_once(struct attached *app, const struct app_call *c) {
  return rn_list_empty(&app->ready) && c->params_bytes + RN_ATTACH_CONTEXT_MAX <= app->piece &&
         !c->needs_mark && !rn_bitset_has(&c->method->idempotent, app->idx) &&
         !may_come_back(app, c) && has_spare_slots(app);
}

__attribute__((flatten)) bool apps_give_small(struct app_call *c, const uint8_t *params,
                                              size_t len) {
  struct apps *a = c->method->apps;
  struct attached *app = &a->apps[c->entry.thread];
  c->params = params;
  c->params_bytes = len;
  if (!takes_at_once(app, c) || say_call(a, app, c) != RN_OK)
    return false;
  c->has_request = true;
  note_given(a, app, c);
  return true;
}

/* ---- items ---- */

int apps_send_item(struct apps *a, struct app_call *c, const uint8_t *data, size_t len) {
  if (c->app == NULL || (c->sent == 0 && !apps_takes_item(a, c)))
    return RN_ERR_AGAIN;
  do {
    const size_t left = len - c->sent, n = left < c->app->piece ? left : c->app->piece;
    const struct rn_attach_head head = { .call = c->number, .total = (uint32_t)left };
    if (apps_push(a, c->app, c->sent == 0 ? RN_DOWN_ITEM : RN_DOWN_MORE, &head, data + c->sent,
                  n) != RN_OK) {
      apps_due(c);
      return RN_ERR_AGAIN;
    }
    if (c->sent == 0)
      c->down_open += rn_attach_counted(len);
    c->sent += n;
  } while (c->sent < len);
  c->sent = 0;
  c->app->window.has_moved = true;
  return RN_OK;
}

void apps_tell_window(struct apps *a, struct app_call *c) {
  struct attached *app = c->app;
  if (c->rpc == NULL || app == NULL || c->up_left > 0 ||
      c->up_open < (c->is_wide ? app->window.wide : RN_ATTACH_WINDOW) / 2 ||
      rn_call_kept(c->rpc) > 0)
    return;
  const bool is_wide = apps_is_wide(a, app, &app->window.up);
  const struct rn_attach_head head = { .call = c->number,
                                       .value = c->up_open,
                                       .total = is_wide ? app->window.wide : 0 };
  if (apps_push(a, app, RN_DOWN_WINDOW, &head, NULL, 0) != RN_OK) {
    apps_due(c);
    return;
  }
  if (app->in_flight == 1)
    rn_window_taken(&app->window.up, app->window.wide, c->up_open, apps_now(a));
  c->up_open = 0;
  c->is_wide = is_wide;
  c->was_wide |= is_wide;
}

/* ---- messages that had no room ---- */

void apps_due(struct app_call *c) {
  if (rn_list_empty(&c->due))
    rn_list_push_back(&c->app->due, &c->due);
}

static int say_plain(struct apps *a, struct app_call *c, enum rn_attach_down type) {
  const struct rn_attach_head head = { .call = c->number };
  return apps_push(a, c->app, type, &head, NULL, 0);
}

static int say_grant(struct apps *a, struct app_call *c) {
  const struct rn_attach_head head = { .call = c->number, .value = c->gathers };
  return apps_push(a, c->app, c->offered > 0 ? RN_DOWN_PART : RN_DOWN_GRANT, &head, NULL, 0);
}

static int say_params(struct apps *a, struct app_call *c, size_t *bytes) {
  const size_t left = c->params_bytes - c->sent, n = left < c->app->piece ? left : c->app->piece;
  const struct rn_attach_head head = { .call = c->number, .total = (uint32_t)left };
  int err = apps_push(a, c->app, RN_DOWN_MORE, &head, c->params + c->sent, n);
  if (err != RN_OK)
    return err;
  *bytes += n;
  c->sent += n;
  if (c->sent < c->params_bytes)
    apps_due(c); /* behind the messages of other calls */
  else
    drop_params(c);
  return RN_OK;
}

/* Sends one message that is due for c, which is not in app->due now. If more is due, this puts c
 * back; after an error the caller of this function has to. c->rpc may be NULL when this returns,
 * but c still exists: the application has not ended it. */
static int say_one(struct apps *a, struct app_call *c, size_t *bytes) {
  int err = RN_OK;
  if (c->says_cancel) {
    err = say_plain(a, c, RN_DOWN_CANCEL);
    c->says_cancel = err != RN_OK;
    return err;
  }
  if (c->rpc == NULL)
    return RN_OK;
  if (c->says_grant && (err = say_grant(a, c)) != RN_OK)
    return err;
  c->says_grant = false;
  if (!c->is_stream)
    return c->sent < c->params_bytes ? say_params(a, c, bytes) : RN_OK;
  apps_tell_window(a, c);
  if (c->is_refused) {
    c->is_refused = false; /* until on_item refuses an item again */
    rn_call_resume(c->rpc);
  } else if (c->says_end && (err = say_plain(a, c, RN_DOWN_END)) == RN_OK) {
    c->says_end = false;
  }
  return err;
}

static void say_room(struct apps *a, struct attached *app) {
  const struct rn_attach_head head = { 0 };
  if (app->wants_room && apps_push(a, app, RN_DOWN_ROOM, &head, NULL, 0) == RN_OK)
    app->wants_room = false;
}

uint32_t apps_say_due(struct apps *a, struct attached *app) {
  uint32_t n = 0;
  size_t bytes = 0;
  say_room(a, app);
  for (; n < SAYS_PER_TURN && bytes < BYTES_PER_TURN && !rn_list_empty(&app->due); n++) {
    struct app_call *c = RN_LIST_ENTRY(app->due.next, struct app_call, due);
    const uint64_t full = a->stats.ring_full;
    rn_list_remove(&c->due);
    if (say_one(a, c, &bytes) != RN_OK)
      apps_due(c);
    if (a->stats.ring_full != full || app->state != APP_OPEN)
      break;
  }
  return n;
}
