/* lib/rpc/body.c: memory for requests and answers that do not fit one datagram. */
#include "rpc/growth.h"
#include "rpc/server_priv.h"
#include "util/err.h"

#include <string.h>

#define FIRST_CAP 200u /* together with struct body, it fills the smallest block */

/* Calls with requests or items of at least this size are in rn_rpc_server.large. */
#define LARGE_BYTES 32768u
#define LOOKED_AT   256u /* calls of that list, for each search */

/* ---- room ---- */

static bool is_unfinished(const struct rn_call *c) {
  return (c->state == CALL_READING || (c->state == CALL_STREAMING && c->output != OUTPUT_ENDING)) &&
         c->body != NULL && c->body->use == USE_SMALL && c->body->cap >= LARGE_BYTES;
}

static void leave_large(struct rn_call *c) {
  c->is_large = false;
  rn_list_remove(&c->large);
}

/* The connection of c has used up its share. It may carry the calls of many clients, as a
 * director's does, so one incomplete request must not take the room of all others. Ends the
 * connection's largest incomplete request, if that holds at least twice as much as c needs. A call
 * that runs may also end the newest one whose items wait. False: there is none. */
static bool make_room(const struct rn_call *c, size_t bytes) {
  struct rn_rpc_server *v = c->v;
  struct rn_call *found = NULL;
  size_t most = 0;
  const struct rn_list *n = v->large.prev;
  for (uint32_t i = 0; i < LOOKED_AT && n != &v->large; i++) {
    struct rn_call *o = RN_LIST_ENTRY(n, struct rn_call, large);
    n = n->prev;
    if (!is_unfinished(o))
      leave_large(o);
    else if (o != c && o->holder == c->holder && !o->busy && o->body->cap > most &&
             o->body->cap >= (o->paused && !c->paused ? bytes : 2 * bytes))
      most = (found = o)->body->cap;
  }
  if (found == NULL)
    return false;
  v->stats.displaced++;
  call_evict(found, RN_REASON_NO_MEMORY);
  return true;
}

/* ---- memory ---- */

struct body *body_alloc(const struct rn_call *c, enum body_use use, size_t bytes) {
  struct rn_rpc_server *v = c->v;
  size_t room;
  struct body *b = rn_buddy_alloc(v->bodies, bytes, &room);
  if (b == NULL)
    return NULL;
  rn_share_add(v->room.shares[use], c->holder, room);
  *b = (struct body){ .v = v, .cap = room - sizeof(*b), .holder = c->holder, .use = (uint16_t)use };
  v->stats.body_bytes = rn_buddy_in_use(v->bodies);
  return b;
}

struct body *body_try(const struct rn_call *c, size_t cap) {
  struct rn_rpc_server *v = c->v;
  const size_t bytes = sizeof(struct body) + cap;
  struct body *b = NULL;
  if (rn_share_may(v->body_share, c->holder, bytes) &&
      (b = body_alloc(c, USE_SMALL, bytes)) == NULL)
    rn_share_empty(v->body_share, c->holder, bytes);
  v->stats.body_limit += b == NULL;
  return b;
}

bool body_has_plenty(const struct rn_call *c, size_t bytes) {
  return rn_share_room(c->v->body_share, c->holder) >= bytes + c->v->room.bytes / 4;
}

struct body *body_new(struct rn_call *c, size_t cap) {
  struct body *b = body_try(c, cap);
  if (b == NULL && make_room(c, cap))
    b = body_try(c, cap);
  return b;
}

void body_free(void *body) {
  struct body *b = body;
  if (b == NULL)
    return;
  struct rn_rpc_server *v = b->v;
  rn_share_give(v->room.shares[b->use], b->holder, body_block(b));
  if (b->use != USE_SMALL)
    room_give(b);
  rn_buddy_free(v->bodies, b);
  v->stats.body_bytes = rn_buddy_in_use(v->bodies);
}

void body_replace(struct rn_call *c, struct body *b) {
  const size_t kept = body_kept(c);
  if (kept > 0) {
    RN_ASSERT(b != NULL && kept < b->cap);
    memcpy(b->bytes, c->body->bytes + c->body->used, kept);
    b->len = kept;
  }
  body_free(c->body);
  c->body = b;
  if (!c->is_large && is_unfinished(c)) {
    c->is_large = true;
    rn_list_push_back(&c->v->large, &c->large);
  }
}

/* A body for `total` bytes that have come without a block of flow/credit.c. A call that waits, or
 * may soon wait for memory, takes nothing that a running call needs. */
static struct body *larger_body(struct rn_call *c, size_t total, size_t need) {
  const size_t more = sizeof(struct body) + 1;
  const bool is_first = total + more <= FLOW_SMALL_BLOCK;
  const size_t whole = is_first ? rn_least(need + more, FLOW_SMALL_BLOCK) : need + more;
  const size_t bytes =
      rn_growth_next(total + more, whole, c->v->stats.body_bytes, c->v->room.bytes);
  const size_t cap = rn_most(bytes - more, FIRST_CAP) + 1;
  const bool may_wait = call_waits(c) || (c->state == CALL_READING && need > RN_QUIC_FIRST_WINDOW);
  if (!may_wait || !is_first || bytes <= FLOW_TINY_BLOCK)
    return body_new(c, cap);
  struct body *b = room_for_waiting(c, rn_double_to(FLOW_TINY_BLOCK, bytes));
  if (b == NULL && !call_waits(c) && body_has_plenty(c, bytes))
    return body_try(c, cap);
  c->v->stats.body_limit += b == NULL;
  return b;
}

/* One byte is always left for the zero that ends an answer made in place. */
int body_append(struct rn_call *c, const uint8_t *data, size_t len, size_t need) {
  struct body *b = c->body;
  const size_t kept = body_kept(c);
  if (b == NULL || kept + len >= b->cap) {
    b = larger_body(c, kept + len, need);
    if (b == NULL)
      return RN_ERR_LIMIT;
    body_replace(c, b);
  } else if (b->len + len >= b->cap) {
    memmove(b->bytes, b->bytes + b->used, kept);
    b->len = kept;
    b->used = 0;
  }
  const size_t have = b->len;
  if (data != b->bytes + have) /* see body_expect */
    memcpy(b->bytes + have, data, len);
  b->len = have + len;
  return RN_OK;
}

void body_expect(struct rn_call *c) {
  struct body *b = c->body;
  const size_t whole = b->used + c->need, end = whole < b->cap ? whole : b->cap - 1;
  if (c->state != CALL_RUNNING && b->len >= RN_QUIC_BORROWED_BYTES && b->len < end)
    rn_quic_stream_expect(c->s, b->bytes + b->len, end - b->len);
}
