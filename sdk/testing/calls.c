/* sdk/testing/calls.c: carries the calls of a test through the rings, and keeps their time. */
#include "testing/testing.h"

#include <inttypes.h>
#include <limits.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "sys/clock.h"
#include "sys/event.h"
#include "util/err.h"
#include "wire/rpc.h"

#define HOLD_MS 100u
#define POLL_NS (4 * RN_NS_PER_MS) /* between two looks at a call's parent */

/* ---- the caller's side ---- */

struct rn_test_answer *rn_test_answer(int32_t status, const void *data, size_t len) {
  struct rn_test_answer *a = rn_test_calloc(sizeof(*a) + len);
  a->a = (struct rpcnet_answer){
    .data = a->data, .len = len, .status = status, .may_have_run = 1, .code = rn_answer_code(status)
  };
  if (data != NULL)
    memcpy(a->data, data, len);
  return a;
}

static void tell_caller(struct rpcnet_stream *c) {
  rn_test_changed();
  if (c->client == NULL || !rn_list_empty(&c->in_due) || (!c->started && c->ready == NULL))
    return;
  rn_list_push_back(&c->client->due, &c->in_due);
  rn_sys_event_ring(c->client->bell);
}

static void end_with(struct rpcnet_stream *c, int32_t status, const char *text) {
  c->end = rn_test_answer(status, text, strlen(text));
  c->end->a.may_have_run = c->test != NULL;
  if (status == RPCNET_ANSWER_ERROR)
    c->end->a.code = (int32_t)rn_code_of_text(text, strlen(text));
  if (status == RPCNET_ANSWER_ERROR || status == RPCNET_ANSWER_END)
    rn_test_show_metadata(c, c->end);
  tell_caller(c);
}

static void end_with_failed_item(struct rpcnet_stream *c) {
  end_with(c, RPCNET_ANSWER_ERROR, RN_WIRE_FAILED_TEXT);
  c->end->a.failed_item = c->end->a.may_have_run = 1;
}

/* Ends a stream with an error, which it takes over. */
static void end_failed_stream(struct rpcnet_stream *c, struct rn_test_answer *error) {
  c->end = error;
  if (!c->has_options) {
    error->a.data = RN_WIRE_FAILED_TEXT;
    error->a.len = strlen(RN_WIRE_FAILED_TEXT);
  }
  error->a.failed_item = 1;
  rn_test_show_metadata(c, error);
  tell_caller(c);
}

static void end_unknown_stream(struct rpcnet_stream *c) {
  char text[RN_TEST_TEXT_BYTES];
  snprintf(text, sizeof(text), "Unknown method: %s", c->method);
  struct rn_test_answer *error = rn_test_answer(RPCNET_ANSWER_ERROR, text, strlen(text));
  error->a.code = RPCNET_CODE_UNIMPLEMENTED;
  error->a.may_have_run = 0;
  end_failed_stream(c, error);
}

void rn_test_fail(struct rpcnet_stream *c, int32_t status, const char *format, ...) {
  char text[RN_TEST_TEXT_BYTES];
  if (c->end != NULL)
    return;
  va_list args;
  va_start(args, format);
  (void)vsnprintf(text, sizeof(text), format, args);
  va_end(args);
  rn_test_say(c, RN_DOWN_CANCEL, 0, NULL, 0);
  end_with(c, status, text);
}

static void free_if_unused(struct rpcnet_stream *c) {
  if (!c->released || c->test != NULL || c->waiters > 0)
    return;
  RN_TEST_EACH (n, &c->items) {
    free(RN_LIST_ENTRY(n, struct rn_test_answer, in_call));
  }
  free(c->gather);
  free(c->end);
  rpcnet_answer_free(c->ahead);
  free(c->terms);
  free(c->fields);
  free(c->lists[0]);
  free(c->lists[1]);
  free(c);
}

void rn_test_release(struct rpcnet_stream *c) {
  rn_list_remove(&c->in_client);
  rn_list_remove(&c->in_due);
  c->client = NULL;
  c->released = true;
  free_if_unused(c);
}

static void leave_test(struct rpcnet_test *t, struct rpcnet_stream *c) {
  rn_list_remove(&c->in_test);
  t->call_count--;
  c->test = NULL;
  rn_test_changed();
  free_if_unused(c);
}

/* ---- down to the application ---- */

struct unsent {
  struct rn_list in_test;
  uint16_t type;
  uint32_t len;
  uint8_t payload[]; /* the head, and one piece */
};

static void send_unsent(struct rpcnet_test *t) {
  RN_TEST_EACH (n, &t->unsent) {
    struct unsent *u = RN_LIST_ENTRY(n, struct unsent, in_test);
    if (rn_ring_push(&t->down, u->type, &(struct rn_ring_part){ u->payload, u->len }, 1) != RN_OK)
      break;
    rn_list_remove(n);
    free(u);
  }
  if (rn_ring_must_wake(&t->down))
    rn_sys_event_ring(t->app_fds[RN_TEST_APP_BELL]);
}

/* context: goes in front of the first piece; NULL: none. */
static void send_down(struct rpcnet_test *t, uint16_t type, struct rn_attach_head head,
                      const struct rn_ring_part *context, const uint8_t *data, size_t len) {
  size_t at = 0;
  do {
    const size_t before = context != NULL && at == 0 ? context->len : 0;
    const size_t piece = len - at < t->piece_bytes - before ? len - at : t->piece_bytes - before;
    struct unsent *u = rn_test_calloc(sizeof(*u) + sizeof(head) + before + piece);
    u->type = at == 0 ? type : RN_DOWN_MORE;
    u->len = (uint32_t)(sizeof(head) + before + piece);
    head.total = (uint32_t)(len - at);
    memcpy(u->payload, &head, sizeof(head));
    if (before > 0)
      memcpy(u->payload + sizeof(head), context->data, before);
    if (data != NULL)
      memcpy(u->payload + sizeof(head) + before, data + at, piece);
    rn_list_push_back(&t->unsent, &u->in_test);
    at += piece;
  } while (at < len);
  send_unsent(t);
  rn_sys_event_ring(t->app_fds[RN_TEST_NODE_BELL]); /* for the rest, and for a new deadline */
}

void rn_test_say(struct rpcnet_stream *c, uint16_t type, uint64_t value, const void *data,
                 size_t len) {
  if (c->test != NULL && c->end == NULL)
    send_down(c->test, type, (struct rn_attach_head){ .call = c->number, .value = value }, NULL,
              data, len);
}

static uint64_t end_ns_of(const struct rpcnet_stream *c) {
  return c->caller_end_ns < c->node_end_ns ? c->caller_end_ns : c->node_end_ns;
}

void rn_test_begin(struct rpcnet_test *t, struct rpcnet_stream *c, const void *params, size_t len) {
  const int method = rn_test_method(t, c->method);
  const bool known = method >= 0 && t->methods[method].streaming == c->streaming;
  if (t->error[0] != '\0')
    rn_test_fail(c, RPCNET_ANSWER_MISUSE, "%s", t->error);
  else if (len > t->options.max_bytes)
    rn_test_fail(c, RPCNET_ANSWER_TOOBIG,
                 "%s: %zu bytes of parameters are more than the option max_bytes allows", c->method,
                 len);
  else if (t->call_count == RN_TEST_CALLS_MAX)
    rn_test_fail(c, RPCNET_ANSWER_LIMIT, "%s: %u calls are not finished", c->method, t->call_count);
  else if (!known && c->streaming)
    end_unknown_stream(c);
  else if (!known)
    rn_test_fail(c, RPCNET_ANSWER_ERROR, "Unknown method: %s%s", c->method,
                 method >= 0 ? " (it is a streaming method)" : "");
  if (c->end != NULL)
    return;
  const uint64_t now_ns = rn_sys_now_ns();
  c->caller_end_ns = c->span_ns != 0 ? now_ns + c->span_ns : UINT64_MAX;
  c->node_end_ns = c->streaming ? UINT64_MAX : now_ns + t->options.timeout_ms * RN_NS_PER_MS;
  c->test = t;
  t->call_count++;
  rn_list_push_back(&t->calls, &c->in_test);
  const struct rn_attach_head head = { c->number, end_ns_of(c) != UINT64_MAX ? end_ns_of(c) : 0,
                                       .method = (uint32_t)method };
  size_t bytes = 0;
  uint8_t *context = rn_test_context(c, &bytes);
  send_down(t, c->streaming ? RN_DOWN_OPEN_WITH : RN_DOWN_CALL_WITH, head,
            &(struct rn_ring_part){ context, (uint32_t)bytes }, params, len);
  free(context);
}

/* ---- up from the application ---- */

static void add_item(struct rpcnet_stream *c, struct rn_test_answer *item, bool failed) {
  item->a.failed_item = c->last_failed = failed;
  item->a.code = failed ? RPCNET_CODE_UNKNOWN : RPCNET_CODE_OK;
  if (!c->had_item)
    rn_test_show_metadata(c, item);
  c->had_item = true;
  item->held_until_ns = failed ? rn_test_after(HOLD_MS) : 0;
  rn_list_push_back(&c->items, &item->in_call);
  tell_caller(c);
}

static void send_ahead(struct rpcnet_stream *c) {
  struct rpcnet_answer a = { .data = "", .may_have_run = 1 };
  void *list = NULL;
  if (c->had_item || c->had_ahead)
    return;
  c->had_ahead = true;
  c->ahead_bytes = c->fields_bytes;
  rn_test_need(rn_answer_set_metadata(&a, (struct rn_fields){ c->fields, c->fields_bytes }, &list),
               "memory");
  c->ahead = rn_answer_copy(&a);
  free(list);
  tell_caller(c);
}

/* As in librpcnet, an end after an item that failed is an error, and replaces that item. */
static void end_stream(struct rpcnet_stream *c) {
  char text[RN_TEST_TEXT_BYTES];
  if (!c->last_failed) {
    snprintf(text, sizeof(text), "%s: the server has sent all items", c->method);
    end_with(c, RPCNET_ANSWER_END, text);
  } else if (rn_list_empty(&c->items)) {
    end_with(c, RPCNET_ANSWER_ERROR, RN_WIRE_FAILED_TEXT);
  } else {
    struct rn_test_answer *last = RN_LIST_ENTRY(c->items.prev, struct rn_test_answer, in_call);
    rn_list_remove(&last->in_call);
    free(last);
    end_with_failed_item(c);
  }
}

/* Makes an error of the text and the details in a. value: of the message RN_UP_ERROR. */
static struct rn_test_answer *as_error(struct rn_test_answer *a, uint64_t value) {
  a->a.status = RPCNET_ANSWER_ERROR;
  a->a.details_len = value >> 8;
  a->a.len -= a->a.details_len;
  a->a.details = a->a.details_len > 0 ? a->data + a->a.len : NULL;
  a->a.code = value != 0 ? (uint8_t)value : (int32_t)rn_code_of_text(a->data, a->a.len);
  return a;
}

/* Gives the complete message in c->gather to a caller that still waits. */
static void deliver(struct rpcnet_stream *c, uint64_t value) {
  const uint16_t type = c->gather_type;
  if (type == RN_UP_METADATA) {
    rn_test_add_metadata(c, c->gather->data, c->gather->a.len);
  } else if (!c->streaming) {
    c->end = type == RN_UP_REPLY ? c->gather : as_error(c->gather, value);
    c->gather = NULL;
    rn_test_show_metadata(c, c->end);
    tell_caller(c);
  } else if (type == RN_UP_ITEM) {
    add_item(c, c->gather, false);
    c->gather = NULL;
  } else if (type == RN_UP_ITEM_ERROR) {
    add_item(c, rn_test_answer(RPCNET_ANSWER_OK, RN_WIRE_FAILED_TEXT, strlen(RN_WIRE_FAILED_TEXT)),
             true);
  } else if (type == RN_UP_OCCUPY) { /* a test has no slots */
  } else if (type == RN_UP_AHEAD) {
    send_ahead(c);
  } else if (type == RN_UP_TAKEN) {
    c->sent -= value;
    rn_test_changed();
    if (c->held_back)
      tell_caller(c);
  } else if (type == RN_UP_END) {
    end_stream(c);
  } else {
    if (type == RN_UP_ABORT)
      rn_test_say(c, RN_DOWN_CANCEL, 0, NULL, 0);
    end_failed_stream(c, as_error(c->gather, value));
    c->gather = NULL;
  }
}

static uint64_t time_call(struct rpcnet_stream *c);

static void take_piece(struct rpcnet_test *t, struct rpcnet_stream *c, uint16_t type,
                       const struct rn_attach_head *head, const uint8_t *data, size_t len) {
  if (type != RN_UP_MORE) {
    free(c->gather);
    c->gather = rn_test_answer(RPCNET_ANSWER_OK, NULL, head->total);
    c->gather_type = type;
  }
  memcpy(c->gather->data + c->gather->have, data, len);
  c->gather->have += len;
  if (len < head->total)
    return;
  const bool is_back = c->gather_type == RN_UP_GIVE_BACK; /* there is no other service for it */
  if (is_back) {
    c->gather_type = RN_UP_ERROR;
    c->gather->a.may_have_run = (head->value & RN_ATTACH_MAY_HAVE_RUN) != 0;
  }
  if (c->gather_type == RN_UP_ERROR) /* the application may be first to see that time is over */
    (void)time_call(c);
  if (c->end == NULL)
    deliver(c, is_back ? RPCNET_CODE_UNAVAILABLE : head->value);
  if (c->gather_type == RN_UP_REPLY || c->gather_type == RN_UP_ERROR || c->gather_type == RN_UP_END)
    leave_test(t, c);
}

static void take_message(struct rpcnet_test *t, const struct rn_ring_msg *msg,
                         const uint8_t *payload) {
  struct rn_attach_head head;
  memcpy(&head, payload, sizeof(head));
  if (msg->type == RN_UP_ROOM) {
    rn_ring_release(&t->up);
    send_down(t, RN_DOWN_ROOM, head, NULL, NULL, 0);
    return;
  }
  RN_TEST_EACH (n, &t->calls) {
    struct rpcnet_stream *c = RN_LIST_ENTRY(n, struct rpcnet_stream, in_test);
    if (c->number == head.call) {
      take_piece(t, c, msg->type, &head, payload + sizeof(head), msg->len - sizeof(head));
      return;
    }
  }
}

/* ---- time ---- */

/* These two return the nanoseconds until they are due again. */
static uint64_t time_call(struct rpcnet_stream *c) {
  const uint64_t now_ns = rn_sys_now_ns(), end_ns = end_ns_of(c);
  const bool has_parent = c->end == NULL && c->terms != NULL && c->terms->is_cancelled != NULL;
  if (has_parent && c->terms->is_cancelled(c->terms->parent) != 0 &&
      !rn_terms_is_due(rn_sys_now_ns(), end_ns != UINT64_MAX ? end_ns : 0))
    rn_test_fail(c, RPCNET_ANSWER_CANCELLED, "%s: " RN_PARENT_ENDED, c->method);
  if (now_ns < end_ns)
    return has_parent && end_ns - now_ns > POLL_NS ? POLL_NS : end_ns - now_ns;
  if (end_ns == c->caller_end_ns)
    rn_test_fail(c, RPCNET_ANSWER_TIMEOUT, "%s: there was no answer within %" PRIu64 " ms",
                 c->method, (uint64_t)(c->span_ns / RN_NS_PER_MS));
  else
    rn_test_fail(c, RPCNET_ANSWER_ERROR, "Request timeout");
  return UINT64_MAX;
}

static uint64_t time_stream(struct rpcnet_stream *c) {
  if (rn_list_empty(&c->items))
    return UINT64_MAX;
  struct rn_test_answer *last = RN_LIST_ENTRY(c->items.prev, struct rn_test_answer, in_call);
  const uint64_t now_ns = rn_test_after(0);
  if (now_ns < last->held_until_ns)
    return last->held_until_ns - now_ns;
  if (last->held_until_ns != 0)
    tell_caller(c);
  last->held_until_ns = 0;
  return UINT64_MAX;
}

int rn_test_keep_time(struct rpcnet_test *t) {
  /* The application does not say when its ring has room again. */
  uint64_t wait_ns = rn_list_empty(&t->unsent) ? (INT_MAX - 1) * RN_NS_PER_MS : 0;
  RN_TEST_EACH (n, &t->calls) {
    struct rpcnet_stream *c = RN_LIST_ENTRY(n, struct rpcnet_stream, in_test);
    const uint64_t left_ns = time_call(c), held_ns = time_stream(c);
    wait_ns = left_ns < wait_ns ? left_ns : wait_ns;
    wait_ns = held_ns < wait_ns ? held_ns : wait_ns;
  }
  return (int)(wait_ns / RN_NS_PER_MS) + 1;
}

void rn_test_turn(struct rpcnet_test *t) {
  struct rn_ring_msg msg;
  const uint8_t *payload;
  do {
    while (rn_ring_look(&t->up, &msg, &payload) == RN_OK)
      take_message(t, &msg, payload);
    rn_ring_release(&t->up);
  } while (!rn_ring_sleep(&t->up));
  send_unsent(t);
}

void rn_test_cancel_calls(struct rpcnet_test *t) {
  RN_TEST_EACH (n, &t->calls) {
    struct rpcnet_stream *c = RN_LIST_ENTRY(n, struct rpcnet_stream, in_test);
    rn_test_fail(c, RPCNET_ANSWER_LOST, "%s: the test that serves it was closed", c->method);
  }
}

void rn_test_drop_calls(struct rpcnet_test *t) {
  RN_TEST_EACH (n, &t->calls) {
    leave_test(t, RN_LIST_ENTRY(n, struct rpcnet_stream, in_test));
  }
  RN_TEST_EACH (n, &t->unsent) {
    free(RN_LIST_ENTRY(n, struct unsent, in_test));
  }
}
