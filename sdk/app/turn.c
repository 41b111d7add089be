/* sdk/app/turn.c: receives messages from the lcores, and runs the handlers. */
#include "app/link.h"

#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "sys/clock.h"
#include "util/err.h"
#include "wire/describe.h"

#define IN_ROW_MAX 16u                 /* messages of one lcore before we look at the next */
#define SLOW_NS    RN_NS_PER_S         /* a slow handler reports its progress this often */
#define TICK_NS    (10 * RN_NS_PER_MS) /* more than a step of the coarse clock */
#define BLOCKS_NS  (60 * RN_NS_PER_S)  /* for how long one handler that blocked is a warning */

uint64_t rn_link_coarse_ns(void) {
  struct timespec ts;
  clock_gettime(CLOCK_MONOTONIC_COARSE, &ts);
  return (uint64_t)ts.tv_sec * RN_NS_PER_S + (uint64_t)ts.tv_nsec;
}

static bool is_over(const struct rpcnet_call *c) { return c->finished || c->cancelled; }

/* --- visited calls --- */

void rn_call_visit(struct rpcnet_call *c) {
  if (c->busy)
    return;
  c->busy = true;
  c->next_visited = c->link->visited;
  c->link->visited = c;
}

void rn_call_take_resumed(struct rn_link *l) {
  struct rpcnet_call *c = l->resumed;
  l->resumed = NULL;
  for (; c != NULL; c = c->next_resumed) {
    c->resumed = false;
    rn_call_visit(c);
  }
}

static struct rpcnet_call *visit(struct rn_link *l, struct rn_lcore *lc, uint64_t number) {
  pthread_mutex_lock(&l->lock);
  struct rpcnet_call *c = rn_call_find(lc, number);
  if (c != NULL)
    rn_call_visit(c);
  pthread_mutex_unlock(&l->lock);
  return c;
}

static void let_go(struct rn_link *l) {
  if (l->visited == NULL)
    return;
  pthread_mutex_lock(&l->lock);
  while (l->visited != NULL) {
    struct rpcnet_call *c = l->visited;
    l->visited = c->next_visited;
    c->busy = false;
    if (c->told_ns == 0)
      c->told_ns = l->tick_ns;
    const bool slow = c->taken > 0 && l->tick_ns - c->told_ns >= SLOW_NS;
    if ((c->taken >= RN_ATTACH_WINDOW / 2 || slow) && !is_over(c)) {
      rn_say(c, RN_UP_TAKEN, c->taken, NULL, 0, false);
      c->told_ns = l->tick_ns;
      c->taken = 0;
    }
    rn_call_settle(c);
  }
  pthread_mutex_unlock(&l->lock);
}

void rn_link_flush(struct rn_link *l) {
  let_go(l);
  for (uint32_t i = 0; i < l->lcore_count; i++) {
    if (l->lcores[i].unreleased)
      rn_ring_release(&l->lcores[i].down);
    l->lcores[i].unreleased = false;
  }
  rn_say_bells(l);
}

/* --- items --- */

static struct rn_item *item_new(uint32_t len, const void *data, uint32_t have) {
  struct rn_item *item = malloc(sizeof(*item) + len);
  if (item == NULL)
    return NULL;
  item->next = NULL;
  item->len = len;
  item->have = have;
  memcpy(item->data, data, have);
  return item;
}

/* Offers an item to the handler. True if the handler took it. */
static bool offer(struct rpcnet_call *c, const void *data, uint32_t len) {
  const struct rpcnet_stream_events *ev = &c->served->method->events;
  if (ev->item != NULL && ev->item(rn_call_handle(c), data, len) == RPCNET_AGAIN)
    return false;
  c->taken += rn_attach_counted(len);
  c->untaken -= rn_attach_counted(len);
  return true;
}

static void tell_end(struct rpcnet_call *c) {
  const struct rpcnet_stream_events *ev = &c->served->method->events;
  if (!c->started || !c->caller_ended || c->end_told || c->items != NULL || is_over(c))
    return;
  c->end_told = true;
  if (ev->end != NULL)
    ev->end(rn_call_handle(c));
}

/* Offers again the items that the handler did not take. */
static void offer_again(struct rpcnet_call *c) {
  while (c->items != NULL && !is_over(c)) {
    struct rn_item *item = c->items;
    if (!offer(c, item->data, item->len))
      return;
    c->items = item->next;
    free(item);
  }
  tell_end(c);
}

/* Offers a complete item to the handler, or queues it. Its bytes are in `item`, or in `data` if
 * `item` is NULL. False: no memory. */
static bool item_down(struct rpcnet_call *c, struct rn_item *item, const void *data, uint32_t len) {
  if (is_over(c) ||
      (c->started && c->items == NULL && offer(c, item != NULL ? item->data : data, len))) {
    free(item);
    return true;
  }
  if (item == NULL)
    item = item_new(len, data, len);
  if (item == NULL)
    return false;
  *(c->items != NULL ? &c->last_item->next : &c->items) = item;
  c->last_item = item;
  return true;
}

/* --- a call's start and end --- */

/* Whether the call's deadline has passed. Reads the exact clock only if the coarse one cannot
 * tell. */
static bool is_late(const struct rpcnet_call *c) {
  return c->deadline_ns != 0 && c->link->tick_ns + TICK_NS > c->deadline_ns &&
         rn_sys_now_ns() >= c->deadline_ns;
}

static bool goes_back(const struct rpcnet_call *c) {
  const char *name = c->served->method->name;
  return *c->link->stopping && c->has_context && (c->context.flags & RN_ATTACH_RETURNABLE) != 0 &&
         !rn_is_describer(name, strlen(name));
}

/* False: the call is finished, because its handler is not to run. */
static inline bool may_start(struct rpcnet_call *c) {
  if (is_late(c))
    rpcnet_call_error(rn_call_handle(c), rn_reason_text(RN_REASON_APP_LATE));
  else if (goes_back(c))
    rn_call_return(c);
  else
    return true;
  return false;
}

/* False: the call waits for a place, and start_placed goes on with it. */
static bool takes_place(struct rpcnet_call *c) {
  struct rn_group *g = c->served->method->group;
  return g == NULL || rn_group_enter(g, c);
}

static inline void start(struct rpcnet_call *c, const void *params, size_t len) {
  const struct rn_method *m = c->served->method;
  c->started = true;
  if (!c->streaming) {
    m->unary(rn_call_handle(c), params, len);
    return;
  }
  c->on_cancel = m->events.cancel;
  if (m->events.open != NULL)
    m->events.open(rn_call_handle(c));
}

static void begin(struct rpcnet_call *c, uint32_t total, const uint8_t *data, uint32_t len) {
  if (c->served == NULL) {
    rpcnet_call_error(rn_call_handle(c), rn_reason_text(RN_REASON_APP_REMOVED));
    return;
  }
  if (!may_start(c))
    return;
  if ((len == total || c->streaming) && takes_place(c)) {
    start(c, data, len);
  } else if (!c->streaming) {
    c->gather = item_new(total, data, len);
    if (c->gather == NULL)
      rpcnet_call_error(rn_call_handle(c), rn_reason_text(RN_REASON_APP_REQUEST_HEAP));
  }
}

/* The bytes of the context that data begins with; above len: it is not whole. */
static size_t context_bytes(const uint8_t *data, uint32_t len, struct rn_attach_context *x) {
  if (len < sizeof(*x))
    return sizeof(*x);
  memcpy(x, data, sizeof(*x));
  return sizeof(*x) + x->names_bytes + x->trace_state_bytes + x->fields_bytes;
}

/* The handler may ask for the context when the message is gone. False: there is no memory. */
static bool keep_context(struct rpcnet_call *c, const struct rn_attach_context *x,
                         const uint8_t *data, size_t bytes) {
  static const uint8_t nothing[1];
  const size_t rest = bytes - sizeof(*x);
  void *copy = rest > 0 ? rn_memory_alloc(&c->memory, rest) : NULL;
  if (rest > 0 && copy == NULL)
    return false;
  c->context = *x;
  c->context_rest = rest > 0 ? memcpy(copy, data + sizeof(*x), rest) : nothing;
  c->has_context = true;
  return true;
}

static bool call_down(struct rn_link *l, struct rn_lcore *lc, const struct rn_attach_head *head,
                      const uint8_t *data, uint32_t len, uint16_t type) {
  const bool streaming = type == RN_DOWN_OPEN || type == RN_DOWN_OPEN_WITH;
  const bool with = type == RN_DOWN_CALL_WITH || type == RN_DOWN_OPEN_WITH;
  struct rn_attach_context x;
  const size_t skip = with ? context_bytes(data, len, &x) : 0;
  if (skip > len || len - skip > head->total)
    return false;
  if (l->annex != NULL && !rn_annex_take_call(l->annex, (size_t)(lc - l->lcores)))
    return true; /* the node has ended the attachment */
  struct rpcnet_call *c = rn_call_new(l, lc, head);
  if (c == NULL)
    return false;
  struct rn_served *s = head->method < RN_ATTACH_METHODS_MAX ? &l->served[head->method] : NULL;
  c->streaming = streaming;
  if (s != NULL && s->method != NULL && s->method->streaming == streaming) {
    c->served = s;
    s->calls++;
  }
  if (!with || keep_context(c, &x, data, skip))
    begin(c, head->total, data + skip, len - (uint32_t)skip);
  else
    rpcnet_call_error(rn_call_handle(c), rn_reason_text(RN_REASON_APP_REQUEST_HEAP));
  if (c->over) {
    rn_call_recycle(c);
    return true;
  }
  pthread_mutex_lock(&l->lock);
  if (!c->finished || c->out != NULL)
    rn_call_enter(c);
  c->busy = false;
  rn_call_settle(c);
  pthread_mutex_unlock(&l->lock);
  return true;
}

void rn_call_cancel(struct rpcnet_call *c) {
  if (is_over(c))
    return;
  c->cancelled = true;
  if (c->on_cancel != NULL)
    c->on_cancel(rn_call_handle(c));
  else if (c->streaming || !c->started)
    rpcnet_call_end(rn_call_handle(c));
}

/* A system call, so only once for each step of the coarse clock. */
static bool has_hung_up(struct rn_link *l) {
  const uint64_t now_ns = rn_link_coarse_ns();
  struct pollfd p = { .fd = l->sock, .events = POLLRDHUP };
  if (!l->hung_up && now_ns != l->looked_ns)
    l->hung_up = poll(&p, 1, 0) > 0;
  l->looked_ns = now_ns;
  return l->hung_up;
}

bool rn_call_is_given_up(struct rpcnet_call *c) {
  static_assert(offsetof(struct rn_attach_head, call) == 0, "rn_ring_holds compares it");
  c->given_up = c->given_up || c->link->dead ||
                rn_ring_holds(&c->lcore->down, RN_DOWN_CANCEL, c->number) ||
                (c->deadline_ns != 0 && rn_sys_now_ns() >= c->deadline_ns) ||
                has_hung_up(c->link) || c->cancelled;
  return c->given_up;
}

/* --- the other messages of a call --- */

static bool more_down(struct rpcnet_call *c, const uint8_t *data, uint32_t len) {
  struct rn_item *g = c->gather;
  if (g == NULL || len == 0 || len > g->len - g->have)
    return false;
  memcpy(g->data + g->have, data, len);
  g->have += len;
  if (g->have < g->len)
    return true;
  if (!c->streaming) {
    if (may_start(c) && takes_place(c))
      start(c, g->data, g->len); /* the parameters last until the call is recycled */
    return true;
  }
  c->gather = NULL;
  return item_down(c, g, NULL, g->len);
}

static bool first_down(struct rpcnet_call *c, const struct rn_attach_head *head,
                       const uint8_t *data, uint32_t len) {
  if (!c->streaming || c->gather != NULL || c->caller_ended || len > head->total ||
      c->untaken >= (c->link->version >= 8 ? RN_ATTACH_WINDOW_MAX : RN_ATTACH_WINDOW))
    return false;
  c->untaken += rn_attach_counted(head->total);
  if (len == head->total)
    return item_down(c, NULL, data, len);
  c->gather = item_new(head->total, data, len);
  return c->gather != NULL;
}

static void window_down(struct rpcnet_call *c, uint64_t bytes, uint32_t window) {
  const struct rpcnet_stream_events *ev = &c->served->method->events;
  struct rn_link *l = c->link;
  pthread_mutex_lock(&l->lock);
  c->sent -= bytes < c->sent ? bytes : c->sent;
  c->window = window > RN_ATTACH_WINDOW ? window : RN_ATTACH_WINDOW;
  /* Wait until half of the window is free. Otherwise a caller that reads a little at a time would
   * wake the handler for each item. */
  const bool ready = c->held_back && c->sent <= c->window / 2;
  if (ready)
    c->held_back = false;
  pthread_mutex_unlock(&l->lock);
  if (!ready || is_over(c))
    return;
  if (ev->writable != NULL)
    ev->writable(rn_call_handle(c));
  offer_again(c);
}

/* These also concern a finished call whose messages still wait. */
static bool is_verdict(uint16_t type) {
  return type == RN_DOWN_CANCEL || type == RN_DOWN_GRANT || type == RN_DOWN_PART;
}

static void verdict_down(struct rpcnet_call *c, uint16_t type, uint64_t value) {
  if (type == RN_DOWN_CANCEL)
    rn_call_cancel(c);
  pthread_mutex_lock(&c->link->lock);
  if (type == RN_DOWN_CANCEL)
    rn_say_cancelled(c);
  else
    rn_say_granted(c, type, value);
  pthread_mutex_unlock(&c->link->lock);
}

/* Handles a message. False: it is invalid, or there is no memory for it. */
static bool message_down(struct rn_link *l, struct rn_lcore *lc, uint16_t type,
                         const struct rn_attach_head *head, const uint8_t *data, uint32_t len) {
  if (type == RN_DOWN_CALL_WITH || type == RN_DOWN_OPEN_WITH || type == RN_DOWN_CALL ||
      type == RN_DOWN_OPEN)
    return call_down(l, lc, head, data, len, type);
  if (type == RN_DOWN_ROOM) {
    pthread_mutex_lock(&l->lock);
    rn_say_waiting(l, lc);
    pthread_mutex_unlock(&l->lock);
    return true;
  }
  if (type == 0 || type >= RN_DOWN_COUNT)
    return false;
  struct rpcnet_call *c = visit(l, lc, head->call);
  if (c != NULL && is_verdict(type)) {
    verdict_down(c, type, head->value);
    return true;
  }
  if (c == NULL || is_over(c))
    return true; /* we ended the call while the message was on its way */
  switch (type) {
  case RN_DOWN_MORE:
    return more_down(c, data, len);
  case RN_DOWN_ITEM:
    return first_down(c, head, data, len);
  }
  if (!c->streaming)
    return false;
  if (type == RN_DOWN_WINDOW) {
    window_down(c, head->value, head->total);
    return true;
  }
  if (c->caller_ended || c->gather != NULL)
    return false;
  c->caller_ended = true;
  tell_end(c);
  return true;
}

/* --- a turn --- */

/* Only this thread goes on with long answers. Where handlers block, an answer would thus wait for
 * one more job for each ring that it fills. */
static void send_before_blocking(struct rn_link *l) {
  if (l->tick_ns >= l->blocks_until_ns)
    return;
  if (!rn_say_through(l))
    l->blocks_until_ns = 0;
  l->tick_ns = rn_link_coarse_ns();
}

/* If a handler took long, flush now: answers and ring space should not wait for the end of the
 * burst. */
static inline void after_handler(struct rn_link *l) {
  const uint64_t now_ns = rn_link_coarse_ns();
  if (now_ns == l->tick_ns)
    return;
  if (now_ns - l->tick_ns > TICK_NS)
    l->blocks_until_ns = now_ns + BLOCKS_NS;
  rn_link_flush(l);
  l->tick_ns = now_ns;
}

/* Takes and handles the next message of an lcore. False: the ring is empty. */
static bool next_message(struct rn_link *l, struct rn_lcore *lc) {
  struct rn_ring_msg msg;
  const uint8_t *payload;
  struct rn_attach_head head;
  const int err = rn_ring_look(&lc->down, &msg, &payload);
  if (err == RN_ERR_AGAIN)
    return false;
  lc->unreleased = true;
  if (err != RN_OK || msg.len < sizeof(head)) {
    l->broken = true;
    return true;
  }
  memcpy(&head, payload, sizeof(head));
  if (l->has_unsent && msg.type != RN_DOWN_ROOM && !is_verdict(msg.type) &&
      msg.type != RN_DOWN_WINDOW)
    send_before_blocking(l);
  if (!message_down(l, lc, msg.type, &head, payload + sizeof(head),
                    msg.len - (uint32_t)sizeof(head)))
    l->broken = true;
  return true;
}

static void resume(struct rn_link *l) {
  if (l->resumed == NULL)
    return;
  pthread_mutex_lock(&l->lock);
  rn_call_take_resumed(l);
  pthread_mutex_unlock(&l->lock);
  for (struct rpcnet_call *c = l->visited; c != NULL; c = c->next_visited)
    offer_again(c);
}

/* Starts a call that has waited for its place. One in each turn, so that cancellations are read. */
static void start_placed(struct rn_link *l) {
  struct rpcnet_call *c = rn_group_next(l);
  if (c == NULL)
    return;
  send_before_blocking(l);
  pthread_mutex_lock(&l->lock);
  rn_call_visit(c);
  const bool given_up = rn_call_is_given_up(c);
  pthread_mutex_unlock(&l->lock);
  if (given_up)
    rpcnet_call_error(rn_call_handle(c), rn_reason_text(RN_REASON_APP_LATE));
  else if (may_start(c))
    start(c, c->streaming ? NULL : c->gather->data, c->streaming ? 0 : c->gather->len);
  if (c->streaming)
    offer_again(c);
  after_handler(l);
}

uint32_t rn_link_turn(struct rn_link *l, uint32_t max) {
  uint32_t done = 0, empty = 0, in_row = 0;
  l->in_turn = true;
  l->tick_ns = rn_link_coarse_ns();
  resume(l);
  if (l->has_placed)
    start_placed(l);
  while (done < max && empty < l->lcore_count && !l->broken) {
    const bool found = next_message(l, &l->lcores[l->next]);
    if (!found || ++in_row == IN_ROW_MAX) {
      l->next = l->next + 1 < l->lcore_count ? l->next + 1 : 0;
      in_row = 0;
    }
    if (!found) {
      empty++;
      continue;
    }
    empty = 0;
    done++;
    after_handler(l);
  }
  rn_link_flush(l);
  l->in_turn = false;
  return done;
}

void rn_link_awake(struct rn_link *l) {
  if (!l->asleep)
    return;
  for (uint32_t i = 0; i < l->lcore_count; i++)
    rn_ring_awake(&l->lcores[i].down);
  l->asleep = false;
}

bool rn_link_sleep(struct rn_link *l) {
  l->asleep = true;
  for (uint32_t i = 0; i < l->lcore_count; i++) {
    if (!rn_ring_sleep(&l->lcores[i].down)) {
      rn_link_awake(l);
      return false;
    }
  }
  l->drained++;
  if (l->resumed == NULL && !l->has_placed)
    return true;
  rn_link_awake(l);
  return false;
}
