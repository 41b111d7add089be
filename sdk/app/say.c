/* sdk/app/say.c: sends messages to the lcores. The messages of one call stay in order. Calls that
 * wait for room in the ring take turns, a piece each, so that a long answer does not hold up the
 * others. A call whose message the node has no memory for yet stands aside, in lcore->offered. */
#include "app/link.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "sys/event.h"
#include "util/err.h"

/* One slot is always left for RN_UP_ROOM. */
#define SLOTS_NEEDED 2u

/* rn_say_through waits in naps, each of about 100 us with the kernel's slack. */
#define NAP_NS         50000
#define NAPS_FOR_GRANT 100u
#define NAPS_FOR_ROOM  1000u
#define NAPS_MAX       10000u

static bool push(struct rn_lcore *lc, uint16_t type, const struct rn_attach_head *head,
                 const void *data, uint32_t len) {
  const struct rn_ring_part parts[] = { { head, sizeof(*head) }, { data, len } };
  return rn_ring_push(&lc->up, type, parts, 2) == RN_OK;
}

static bool needs_offer(const struct rpcnet_call *c, const struct rn_out *o) {
  const struct rn_link *l = c->link;
  if (o->begun || l->annex == NULL || (o->type != RN_UP_REPLY && o->type != RN_UP_ITEM))
    return false;
  /* A handler that blocks reads no GRANT. Its first window of progress must still go out. */
  if (o->type == RN_UP_ITEM && c->window == 0 && o->len < RN_ATTACH_WINDOW)
    return false;
  const uint32_t most = atomic_load_explicit(
      rn_annex_unasked(l->annex, (size_t)(c->lcore - l->lcores)), memory_order_relaxed);
  return most != 0 && o->len > most;
}

static bool push_offer(struct rpcnet_call *c, struct rn_out *o) {
  const struct rn_attach_head head = { .call = c->number, .value = c->finished, .total = o->len };
  if (!rn_ring_has_slots(&c->lcore->up, SLOTS_NEEDED) ||
      !push(c->lcore, RN_UP_OFFER, &head, NULL, 0))
    return false;
  o->begun = o->offered = c->lcore->expects_grant = true;
  return true;
}

/* Moves a call with waiting messages to the end of the list that it belongs in. */
static void line_up(struct rpcnet_call *c) {
  rn_list_remove(&c->waiting);
  rn_list_push_back(c->out->offered ? &c->lcore->offered : &c->lcore->waiting, &c->waiting);
}

/* Sends the next piece, or the offer. False: no room. */
static inline __attribute__((always_inline)) bool push_piece(struct rpcnet_call *c,
                                                             struct rn_out *o) {
  if (o->len > RN_ANNEX_UNASKED_LEAST && needs_offer(c, o))
    return push_offer(c, o);
  const uint32_t left = o->len - o->at;
  const uint32_t allowed = o->part != 0 ? o->part : left;
  const uint32_t len = allowed < c->link->piece ? allowed : c->link->piece;
  const struct rn_attach_head head = { .call = c->number, .value = o->value, .total = left };
  if (!rn_ring_has_slots(&c->lcore->up, SLOTS_NEEDED) ||
      !push(c->lcore, o->begun ? RN_UP_MORE : o->type, &head, o->data + o->at, len))
    return false;
  o->begun = true;
  o->at += len;
  if (o->part != 0) {
    o->part -= len;
    o->offered = o->part == 0;
  }
  return true;
}

static bool is_sent(const struct rn_out *o) { return o->begun && o->at == o->len; }

/* Within a burst this is only a quick check, which may miss a sleeping lcore. rn_say_bells checks
 * exactly at the end of the burst. */
static void ring_bell(struct rn_link *l, struct rn_lcore *lc) {
  if (rn_link_in_turn(l)) {
    lc->unrung = true;
    if (!rn_ring_sleeps(&lc->up))
      return;
  }
  if (rn_ring_must_wake(&lc->up))
    rn_sys_event_ring(lc->bell);
}

void rn_say_bells(struct rn_link *l) {
  for (uint32_t i = 0; i < l->lcore_count; i++) {
    struct rn_lcore *lc = &l->lcores[i];
    if (lc->unrung && rn_ring_must_wake(&lc->up))
      rn_sys_event_ring(lc->bell);
    lc->unrung = false;
  }
}

/* If calls wait for room, asks the lcore to answer when it has read the ring. rn_say_waiting then
 * sends more. */
static void ask_for_room(struct rn_lcore *lc) {
  const struct rn_attach_head head = { .call = 0 };
  if (!lc->room_asked && !rn_list_empty(&lc->waiting))
    lc->room_asked = push(lc, RN_UP_ROOM, &head, NULL, 0);
}

/* Keeps the rest of a message until there is room. */
static void wait_for_room(struct rpcnet_call *c, const struct rn_out *rest) {
  const uint32_t left = rest->len - rest->at;
  struct rn_out *o = malloc(sizeof(*o) + (rest->lasts ? 0 : left));
  if (o == NULL) {
    c->link->broken = true; /* end the attachment, or the node waits for this message for ever */
    return;
  }
  *o = *rest;
  c->link->has_unsent = true;
  if (!rest->lasts) {
    o->data = (uint8_t *)(o + 1);
    o->len = left;
    o->at = 0;
    if (left > 0)
      memcpy(o + 1, rest->data + rest->at, left);
  }
  if (c->out == NULL) {
    c->out = o;
    line_up(c);
  } else {
    *c->out_end = o;
  }
  c->out_end = &o->next;
}

/* Sends a message in pieces: now as much as there is room for, the rest later. If other messages
 * wait already, all of it is sent later. */
static void say_long(struct rpcnet_call *c, struct rn_out *o) {
  if (c->out == NULL && rn_list_empty(&c->lcore->waiting)) {
    while (!is_sent(o) && !o->offered && push_piece(c, o))
      ;
  }
  if (!is_sent(o)) {
    wait_for_room(c, o);
    ask_for_room(c->lcore);
  }
}

void rn_say(struct rpcnet_call *c, uint16_t type, uint64_t value, const void *data, uint32_t len,
            bool lasts) {
  struct rn_lcore *lc = c->lcore;
  const struct rn_attach_head head = { .call = c->number, .value = value, .total = len };
  const bool is_short = len <= RN_RING_INLINE_BYTES - sizeof(head) && c->out == NULL;
  if (!is_short || !rn_ring_has_slots(&lc->up, SLOTS_NEEDED) || !push(lc, type, &head, data, len))
    say_long(c, &(struct rn_out){
                    .type = type, .value = value, .data = data, .len = len, .lasts = lasts });
  ring_bell(c->link, lc);
}

static void drop_first(struct rpcnet_call *c) {
  struct rn_out *o = c->out;
  c->out = o->next;
  free(o);
  if (c->out != NULL)
    return;
  rn_list_remove(&c->waiting);
  if (c->finished)
    rn_call_leave(c);
}

/* Sends waiting messages until the ring is full. False: it sent nothing. */
static bool say_more(struct rn_link *l, struct rn_lcore *lc) {
  bool sent = false;
  while (!rn_list_empty(&lc->waiting)) {
    struct rpcnet_call *c = RN_LIST_ENTRY(lc->waiting.next, struct rpcnet_call, waiting);
    if (!push_piece(c, c->out))
      break;
    sent = true;
    line_up(c);
    if (is_sent(c->out))
      drop_first(c);
    if (c->out == NULL)
      rn_call_settle(c);
  }
  ask_for_room(lc);
  ring_bell(l, lc);
  return sent;
}

void rn_say_waiting(struct rn_link *l, struct rn_lcore *lc) {
  lc->room_asked = false;
  (void)say_more(l, lc);
}

void rn_say_nothing(struct rpcnet_call *c) {
  while (c->out != NULL)
    drop_first(c);
}

void rn_say_cancelled(struct rpcnet_call *c) {
  if (c->out == NULL)
    return;
  rn_say_nothing(c);
  if (c->finished)
    rn_say(c, c->streaming ? RN_UP_END : RN_UP_ERROR, 0, NULL, 0, false);
}

/* --- offers --- */

/* Lets c send what a GRANT or a PART allows. */
static void grant(struct rpcnet_call *c, uint16_t type, uint64_t bytes) {
  struct rn_out *o = c->out;
  if (o == NULL || !o->offered || (type == RN_DOWN_PART && bytes >= o->len - o->at))
    return;
  o->part = type == RN_DOWN_PART ? (uint32_t)bytes : 0;
  o->offered = false;
  line_up(c);
}

void rn_say_granted(struct rpcnet_call *c, uint16_t type, uint64_t bytes) {
  if (c->lcore->down.tail <= c->lcore->ahead.tail) /* look_for_grants has acted on it */
    return;
  grant(c, type, bytes);
  (void)say_more(c->link, c->lcore);
}

/* If the ring is full, the call keeps its place until its end. */
void rn_say_finished(struct rpcnet_call *c) {
  const struct rn_attach_head head = { .call = c->number };
  if (c->out->offered && rn_ring_has_slots(&c->lcore->up, SLOTS_NEEDED) &&
      push(c->lcore, RN_UP_FINISHED, &head, NULL, 0))
    ring_bell(c->link, c->lcore);
}

/* --- before a handler blocks --- */

/* Acts on the grants that lie behind other calls in the ring, once on each. */
static void look_for_grants(struct rn_lcore *lc) {
  struct rn_ring_msg msg;
  struct rn_attach_head head;
  const uint8_t *payload;
  if (lc->ahead.tail <= lc->down.tail)
    lc->ahead = lc->down;
  while (!rn_list_empty(&lc->offered) && rn_ring_look(&lc->ahead, &msg, &payload) == RN_OK) {
    if ((msg.type != RN_DOWN_GRANT && msg.type != RN_DOWN_PART) || msg.len < sizeof(head))
      continue;
    memcpy(&head, payload, sizeof(head));
    struct rpcnet_call *c = rn_call_find(lc, head.call);
    if (c != NULL)
      grant(c, msg.type, head.value);
  }
}

static bool say_through(struct rn_link *l, struct rn_lcore *lc) {
  for (uint32_t naps = 0, in_vain = 0; naps < NAPS_MAX && in_vain < NAPS_FOR_ROOM; naps++) {
    pthread_mutex_lock(&l->lock);
    look_for_grants(lc);
    in_vain = !rn_list_empty(&lc->waiting) && say_more(l, lc) ? 0 : in_vain + 1;
    lc->expects_grant |= in_vain == 0; /* the end of one answer brings the grant of the next */
    if (in_vain > NAPS_FOR_GRANT || rn_list_empty(&lc->offered))
      lc->expects_grant = false;
    if (!rn_list_empty(&lc->offered))
      l->has_unsent = true;
    const bool done = rn_list_empty(&lc->waiting) && !lc->expects_grant;
    pthread_mutex_unlock(&l->lock);
    rn_say_bells(l);
    if (done)
      return true;
    (void)nanosleep(&(struct timespec){ .tv_nsec = NAP_NS }, NULL);
  }
  return false;
}

bool rn_say_through(struct rn_link *l) {
  bool done = true;
  l->has_unsent = false;
  for (uint32_t i = 0; i < l->lcore_count && done; i++)
    done = say_through(l, &l->lcores[i]);
  if (!done)
    l->has_unsent = true;
  return done;
}
