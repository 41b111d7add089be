/* sdk/app/call.c: the functions of include/rpcnet/service.h, with lib/attach/service_impl.h. */
#include <rpcnet/service.h>

#include <string.h>

#include "app/link.h"
#include "sys/clock.h"
#include "sys/event.h"
#include "util/text.h"
#include "wire/rpc.h"

_Atomic uint32_t rn_stale_uses;

/* False in a child process after fork: there are no rings, and the lock may be held for ever. */
static bool is_ours(const struct rpcnet_call *c) { return c->link->forks == rn_forks(); }

static struct rpcnet_call *call_of(const struct rpcnet_call *handle) { return rn_call_of(handle); }
static bool is_stream(const struct rpcnet_call *c) { return c->streaming; }
static bool is_too_long(const struct rpcnet_call *c, size_t len) {
  return len > c->link->answer_max;
}
static void count_misuse(void) {} /* an application has no counter for it */

/* --- finishing --- */

static void say_abort(struct rpcnet_call *c, uint16_t type) {
  const size_t len = rn_text_cut(c->abort_text, strlen(c->abort_text), RN_ATTACH_ERROR_MAX);
  rn_say(c, type, c->has_context ? RN_ATTACH_FAILURE(c->abort_code, 0) : 0, c->abort_text,
         (uint32_t)len, false);
}

static void say_given_up(struct rpcnet_call *c) {
  const char *text = c->link->hung_up ? rn_reason_text(RN_REASON_APP_DETACHED)
                                      : rn_reason_text(RN_REASON_APP_LATE);
  if (c->abort_text != NULL)
    say_abort(c, RN_UP_ERROR);
  else
    rn_say(c, RN_UP_ERROR, 0, text, (uint32_t)strlen(text), false);
}

static void finish(struct rpcnet_call *c, uint16_t type, uint64_t value, const void *data,
                   size_t len) {
  struct rn_link *l = c->link;
  if (!is_ours(c))
    return;
  const bool lasts = len > RN_RING_INLINE_BYTES && (rn_memory_has(&c->memory, data) ||
                                                    (c->gather != NULL && data == c->gather->data));
  const bool in_turn = rn_link_in_turn(l);
  pthread_mutex_lock(&l->lock);
  if (!c->finished) {
    c->finished_in_turn = in_turn;
    atomic_store_explicit(&c->finished, true, memory_order_relaxed);
    if (c->group != NULL) /* before the node hears of it, and sends the next call */
      rn_group_leave(c);
    if (c->cancelled && !l->dead) /* the caller is gone, but the node waits for an end */
      rn_say(c, c->streaming ? RN_UP_END : RN_UP_ERROR, 0, NULL, 0, false);
    else if (c->given_up && !l->dead) /* the lcore may not know yet, and would pass an answer on */
      say_given_up(c);
    else if (!l->dead)
      rn_say(c, type, value, data, (uint32_t)len, lasts);
    if (c->out == NULL)
      rn_call_leave(c);
    else if (c->streaming)
      rn_say_finished(c);
    if (in_turn)
      c->over = c->out == NULL && !c->resumed;
    rn_call_settle(c);
  } else if (c->finished_in_turn || !in_turn) {
    /* Only an event cannot know that another thread has finished the call meanwhile. */
    rn_stale_uses++;
  }
  rn_link_unlock(l);
}

/* A node that sends no contexts knows neither codes nor details. */
static void finish_error(struct rpcnet_call *c, const struct rn_status *st) {
  uint8_t both[RN_ATTACH_ERROR_MAX + RN_STATUS_DETAILS_MAX];
  const size_t details_bytes = c->has_context ? st->details_bytes : 0;
  memcpy(both, st->text, st->text_bytes);
  if (details_bytes > 0)
    memcpy(both + st->text_bytes, st->details, details_bytes);
  finish(c, RN_UP_ERROR, c->has_context ? RN_ATTACH_FAILURE(st->code, details_bytes) : 0, both,
         st->text_bytes + details_bytes);
}

static void finish_back(struct rpcnet_call *c, bool may_have_run, const struct rn_status *st) {
  struct rn_link *l = c->link;
  if (l->version < 6 || !is_ours(c)) {
    finish_error(c, st);
    return;
  }
  pthread_mutex_lock(&l->lock);
  const uint32_t stops = !l->dead && *l->stopping ? RN_ATTACH_STOPPING : 0;
  pthread_mutex_unlock(&l->lock);
  finish(c, RN_UP_GIVE_BACK, stops | (may_have_run ? RN_ATTACH_MAY_HAVE_RUN : 0), st->text,
         st->text_bytes);
}

static void finish_reply(struct rpcnet_call *c, const void *data, size_t len) {
  finish(c, RN_UP_REPLY, 0, data, len);
}

static void finish_end(struct rpcnet_call *c) { finish(c, RN_UP_END, 0, NULL, 0); }

static void abort_stream(struct rpcnet_call *c, const struct rn_status *st) {
  struct rn_link *l = c->link;
  if (!is_ours(c))
    return;
  pthread_mutex_lock(&l->lock);
  if (!c->finished && !c->cancelled && !c->given_up && !l->dead) {
    c->given_up = true;
    c->abort_code = st->code;
    c->abort_text = st->text;
    if (l->takes_empty)
      say_abort(c, RN_UP_ABORT);
  }
  pthread_mutex_unlock(&l->lock);
}

void rn_call_return(struct rpcnet_call *c) { finish(c, RN_UP_RETURN, 0, NULL, 0); }

/* --- items --- */

/* The status for an item of a call whose event `cancel` is still to come. A handler that sends
 * until RPCNET_AGAIN must return too, so it hears that after each window of refused bytes. */
static int refuse_item(struct rpcnet_call *c, uint32_t counted) {
  if (c->refused < RN_ATTACH_WINDOW) {
    c->refused += counted;
    return RPCNET_CLOSED;
  }
  c->refused = 0;
  return RPCNET_AGAIN;
}

/* Sends an item that uses `counted` bytes of the window. */
static int send_item(struct rpcnet_call *c, uint16_t type, const void *data, uint32_t len,
                     uint32_t counted) {
  struct rn_link *l = c->link;
  if (!is_ours(c))
    return RPCNET_CLOSED;
  int status = RPCNET_OK;
  pthread_mutex_lock(&l->lock);
  const bool full = c->sent >= (c->window != 0 ? c->window : RN_ATTACH_WINDOW);
  /* Only a handler that sends for long has to look ahead, and it must not cost each item. */
  const bool looks = full || (rn_link_in_turn(l) && rn_link_coarse_ns() != l->looked_ns);
  if (c->finished || c->cancelled || l->dead) {
    status = RPCNET_CLOSED;
  } else if (c->given_up || (looks && rn_call_is_given_up(c))) {
    status = refuse_item(c, counted);
  } else if (full) {
    c->held_back = true;
    status = RPCNET_AGAIN;
  } else {
    c->sent += counted;
    rn_say(c, type, 0, data, len, false);
  }
  pthread_mutex_unlock(&l->lock);
  return status;
}

static int send_data(struct rpcnet_call *c, const void *data, size_t len) {
  if (len == 0 && !c->link->takes_empty) /* send_item then refuses it */
    abort_stream(c, &(struct rn_status){ .code = RPCNET_CODE_FAILED_PRECONDITION,
                                         .text = RN_WIRE_NO_EMPTY("the node of the service") });
  return send_item(c, RN_UP_ITEM, data, (uint32_t)len, (uint32_t)rn_attach_counted(len));
}

static int send_failure(struct rpcnet_call *c) {
  return send_item(c, RN_UP_ITEM_ERROR, NULL, 0, RN_ATTACH_BARE_ITEM);
}

void rpcnet_call_resume(struct rpcnet_call *handle) {
  struct rpcnet_call *c = rn_call_of(handle);
  if (c == NULL || !is_ours(c))
    return;
  struct rn_link *l = c->link;
  pthread_mutex_lock(&l->lock);
  if (!c->finished && !c->resumed && !l->dead) {
    c->resumed = true;
    c->next_resumed = l->resumed;
    l->resumed = c;
    if (!rn_link_in_turn(l))
      rn_sys_event_ring(l->poke);
  }
  pthread_mutex_unlock(&l->lock);
}

/* --- time, memory, names --- */

static uint64_t left_until(uint64_t deadline_ns) {
  if (deadline_ns == 0)
    return UINT64_MAX;
  const uint64_t now_ns = rn_sys_now_ns();
  return now_ns < deadline_ns ? deadline_ns - now_ns : 0;
}

uint64_t rpcnet_call_left_ns(const struct rpcnet_call *handle) {
  const struct rpcnet_call *c = rn_call_of(handle);
  return c != NULL ? left_until(c->deadline_ns) : 0;
}

int rpcnet_call_is_cancelled(const struct rpcnet_call *handle) {
  struct rpcnet_call *c = rn_call_of(handle);
  if (c == NULL || c->finished || c->cancelled || !is_ours(c))
    return 1;
  pthread_mutex_lock(&c->link->lock);
  const bool given_up = rn_call_is_given_up(c);
  pthread_mutex_unlock(&c->link->lock);
  return given_up;
}

static void *call_alloc(struct rpcnet_call *c, size_t bytes) {
  return rn_memory_alloc(&c->memory, bytes);
}

const void *rpcnet_call_keep(struct rpcnet_call *handle, const void *data, size_t len) {
  struct rpcnet_call *c = rn_call_of(handle);
  if (c == NULL)
    return NULL;
  if (c->gather != NULL && data == c->gather->data)
    return data; /* parameters that came in pieces stay until the call ends */
  void *kept = rn_memory_alloc(&c->memory, len);
  if (kept != NULL && len > 0)
    memcpy(kept, data, len);
  return kept;
}

void *rpcnet_call_user(const struct rpcnet_call *handle) {
  const struct rpcnet_call *c = rn_call_of(handle);
  return c != NULL ? c->link->user : NULL;
}

const char *rpcnet_call_method(const struct rpcnet_call *handle) {
  const struct rpcnet_call *c = rn_call_of(handle);
  return c != NULL ? c->served->method->name : "";
}

/* --- the context --- */

static bool context_of(const struct rpcnet_call *c, struct rn_context *out) {
  const struct rn_attach_context *x = &c->context;
  if (!c->has_context)
    return false;
  const uint8_t *state = c->context_rest + x->names_bytes;
  *out = (struct rn_context){ .trace = x->trace,
                              .caller_addr = x->caller,
                              .caller_names = (const char *)c->context_rest,
                              .caller_names_bytes = x->names_bytes,
                              .trace_state = (const char *)state,
                              .trace_state_bytes = x->trace_state_bytes,
                              .fields = { state + x->trace_state_bytes, x->fields_bytes } };
  return true;
}

static int say_aside(struct rpcnet_call *c, uint16_t type, uint64_t value, const uint8_t *fields,
                     size_t len) {
  struct rn_link *l = c->link;
  if (!is_ours(c))
    return RPCNET_CLOSED;
  pthread_mutex_lock(&l->lock);
  const bool finished = c->finished;
  if (c->has_context && !finished && !c->cancelled && !l->dead)
    rn_say(c, type, value, fields, (uint32_t)len, false);
  pthread_mutex_unlock(&l->lock);
  return finished ? RPCNET_CLOSED : RPCNET_OK;
}

static int send_metadata(struct rpcnet_call *c, const uint8_t *fields, size_t len) {
  return say_aside(c, RN_UP_METADATA, 0, fields, len);
}

static int send_ahead(struct rpcnet_call *c) {
  if (c->streaming && c->link->version >= 6)
    return say_aside(c, RN_UP_AHEAD, 0, (const uint8_t *)"", 0);
  return c->finished ? RPCNET_CLOSED : RPCNET_OK;
}

static uint64_t parent_left_ns(const struct rpcnet_call *handle) {
  uint64_t deadline_ns = 1; /* a finished call has no time left */
  (void)rn_call_is_awaited(handle, &deadline_ns);
  return left_until(deadline_ns);
}

static int parent_is_cancelled(const struct rpcnet_call *handle) {
  uint64_t deadline_ns = 0;
  return !rn_call_is_awaited(handle, &deadline_ns);
}

#define SERVICE_CALL struct rpcnet_call
#include "attach/service_context.h"

int rpcnet_call_occupy(struct rpcnet_call *handle, uint32_t slots) {
  struct rpcnet_call *c = call_of(handle);
  if (c == NULL || c->link->version < 7)
    return c == NULL || c->finished ? RPCNET_CLOSED : RPCNET_OK;
  return say_aside(c, RN_UP_OCCUPY, slots < RN_ATTACH_OCCUPY_MAX ? slots : RN_ATTACH_OCCUPY_MAX,
                   (const uint8_t *)"", 0);
}
