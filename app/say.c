/* app/say.c: sends messages to the lcores. The messages of one call stay in order. Calls that
 * wait for room in the ring take turns, a piece each, so that a long answer does not hold up the
 * others. */
#include "app/link.h"

#include <stdlib.h>
#include <string.h>

#include "sys/event.h"
#include "util/err.h"

/* One slot is always left for RN_UP_ROOM. */
#define SLOTS_NEEDED 2u

static bool push(struct rn_lcore *lc, uint16_t type, const struct rn_attach_head *head,
                 const void *data, uint32_t len) {
  const struct rn_ring_part parts[] = { { head, sizeof(*head) }, { data, len } };
  return rn_ring_push(&lc->up, type, parts, 2) == RN_OK;
}

/* Sends the next piece. False: no room. */
static bool push_piece(struct rpcnet_call *c, struct rn_out *o) {
  const uint32_t left = o->len - o->at;
  const uint32_t len = left < c->link->piece ? left : c->link->piece;
  const struct rn_attach_head head = { .call = c->number, .value = o->value, .total = left };
  if (!rn_ring_has_slots(&c->lcore->up, SLOTS_NEEDED) ||
      !push(c->lcore, o->begun ? RN_UP_MORE : o->type, &head, o->data + o->at, len))
    return false;
  o->begun = true;
  o->at += len;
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
  if (!rest->lasts) {
    o->data = (uint8_t *)(o + 1);
    o->len = left;
    o->at = 0;
    if (left > 0)
      memcpy(o + 1, rest->data + rest->at, left);
  }
  if (c->out == NULL) {
    c->out_end = &c->out;
    rn_list_push_back(&c->lcore->waiting, &c->waiting);
  }
  *c->out_end = o;
  c->out_end = &o->next;
}

/* Sends a message in pieces: now as much as there is room for, the rest later. If other messages
 * wait already, all of it is sent later. */
static void say_long(struct rpcnet_call *c, struct rn_out *o) {
  if (c->out == NULL && rn_list_empty(&c->lcore->waiting)) {
    while (!is_sent(o) && push_piece(c, o))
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
  if (c->out == NULL)
    rn_list_remove(&c->waiting);
}

void rn_say_waiting(struct rn_link *l, struct rn_lcore *lc) {
  lc->room_asked = false;
  while (!rn_list_empty(&lc->waiting)) {
    struct rpcnet_call *c = RN_LIST_ENTRY(lc->waiting.next, struct rpcnet_call, waiting);
    if (!push_piece(c, c->out))
      break;
    rn_list_remove(&c->waiting);
    rn_list_push_back(&lc->waiting, &c->waiting);
    if (is_sent(c->out))
      drop_first(c);
    if (c->out == NULL)
      rn_call_settle(c);
  }
  ask_for_room(lc);
  ring_bell(l, lc);
}

void rn_say_nothing(struct rpcnet_call *c) {
  while (c->out != NULL)
    drop_first(c);
}
