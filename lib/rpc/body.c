/* lib/rpc/body.c: memory for requests and answers that do not fit one datagram. */
#include "rpc/growth.h"
#include "rpc/server_priv.h"
#include "util/err.h"

#include <string.h>

#define FIRST_CAP 200u /* together with struct body, it fills the smallest block */

/* Calls with requests or items of at least this size are in rn_rpc_server.large. */
#define LARGE_BYTES 65536u
#define LOOKED_AT   256u /* calls of that list, for each search */

/* ---- room ---- */

static bool is_unfinished(const struct rn_call *c) {
  return (c->state == CALL_READING || (c->state == CALL_STREAMING && !c->ending)) &&
         c->body != NULL && c->body->cap >= LARGE_BYTES;
}

static void leave_large(struct rn_call *c) {
  c->is_large = false;
  rn_list_remove(&c->large);
}

/* The connection of c has used up its share. It may carry the calls of many clients, as a
 * director's does, so one incomplete request must not take the room of all others. Ends the
 * connection's largest incomplete request, if that holds at least twice as much as c needs. False:
 * there is none. */
static bool make_room(const struct rn_call *c, size_t bytes) {
  struct rn_rpc_server *v = c->v;
  struct rn_call *found = NULL;
  size_t most = 2 * bytes;
  const struct rn_list *n = v->large.next;
  for (uint32_t i = 0; i < LOOKED_AT && n != &v->large; i++) {
    struct rn_call *o = RN_LIST_ENTRY(n, struct rn_call, large);
    n = n->next;
    if (!is_unfinished(o))
      leave_large(o);
    else if (o != c && o->holder == c->holder && !o->busy && o->body->cap >= most)
      most = (found = o)->body->cap;
  }
  if (found == NULL)
    return false;
  v->stats.displaced++;
  call_end_for_room(found);
  return true;
}

/* ---- memory ---- */

static struct body *try_new(const struct rn_call *c, size_t cap) {
  struct rn_rpc_server *v = c->v;
  const size_t bytes = sizeof(struct body) + cap;
  size_t room;
  struct body *b = NULL;
  if (rn_share_may(v->body_share, c->holder, bytes) &&
      (b = rn_buddy_alloc(v->bodies, bytes, &room)) == NULL)
    rn_share_empty(v->body_share, c->holder, bytes);
  if (b == NULL) {
    v->stats.body_limit++;
    return NULL;
  }
  rn_share_add(v->body_share, c->holder, room);
  *b = (struct body){ .v = v, .cap = room - sizeof(*b), .holder = c->holder };
  v->stats.body_bytes = rn_buddy_in_use(v->bodies);
  return b;
}

struct body *body_new(struct rn_call *c, size_t cap) {
  struct body *b = try_new(c, cap);
  if (b == NULL && make_room(c, cap))
    b = try_new(c, cap);
  return b;
}

void body_free(void *body) {
  struct body *b = body;
  if (b == NULL)
    return;
  struct rn_rpc_server *v = b->v;
  rn_share_give(v->body_share, (uint32_t)b->holder, sizeof(*b) + b->cap);
  rn_buddy_free(v->bodies, b);
  v->stats.body_bytes = rn_buddy_in_use(v->bodies);
}

/* One byte is always left for the zero that ends an answer made in place. */
int body_append(struct rn_call *c, const uint8_t *data, size_t len, size_t need) {
  struct body *b = c->body;
  size_t have = b != NULL ? b->len : 0, total = have + len;
  if (b == NULL || total + 1 > b->cap) {
    const struct rn_share *pool = c->v->body_share;
    const size_t more = sizeof(*b) + 1;
    const size_t cap = rn_growth_next(total + more, need + more, pool->used, pool->total) - more;
    struct body *bigger = body_new(c, (cap < FIRST_CAP ? FIRST_CAP : cap) + 1);
    if (bigger == NULL)
      return RN_ERR_LIMIT;
    if (have > 0)
      memcpy(bigger->bytes, b->bytes, have);
    bigger->len = have;
    bigger->used = b != NULL ? b->used : 0;
    body_free(b);
    c->body = b = bigger;
    if (b->cap >= LARGE_BYTES && !c->is_large) {
      c->is_large = true;
      rn_list_push_back(&c->v->large, &c->large);
    }
  }
  if (data != b->bytes + have) /* see body_expect */
    memcpy(b->bytes + have, data, len);
  b->len = total;
  return RN_OK;
}

void body_expect(struct rn_call *c) {
  struct body *b = c->body;
  const size_t whole = b->used + c->need, end = whole < b->cap ? whole : b->cap - 1;
  if (c->state != CALL_RUNNING && b->len >= RN_QUIC_BORROWED_BYTES && b->len < end)
    rn_quic_stream_expect(c->s, b->bytes + b->len, end - b->len);
}
