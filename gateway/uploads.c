/* gateway/uploads.c */
#include "gateway/uploads.h"

#include <string.h>

#include "gateway/exchange.h"
#include "wait/name_key.h"

#define SEED UINT64_C(0x9e3779b97f4a7c15)

/* A call in JSON keeps its text too, for another conversion. */
static size_t copies_of(const struct rn_gw_exchange *x) {
  return x->form != NULL && x->form->codec == RN_HTTP_JSON ? 2 : 1;
}

static uint64_t *method_bytes(const struct rn_gw_exchange *x) {
  return &x->loop->uploads.method_bytes[x->method_cell];
}

static uint64_t reserve_bytes(const struct rn_gw_exchange *x) {
  return x->loop->budget.total_bytes / 8;
}

/* Whether the other methods hold at least twice as much as that of x. */
static bool is_small(const struct rn_gw_exchange *x) {
  return 3 * (*method_bytes(x) + x->wanted_bytes) <=
         x->loop->uploads.admitted_bytes + x->wanted_bytes;
}

static bool fits(const struct rn_gw_exchange *x) {
  const uint64_t most = x->loop->budget.total_bytes / (x->conn->admitted_bytes == 0 ? 2 : 5);
  return x->loop->uploads.admitted_bytes + x->wanted_bytes <=
         most + (is_small(x) ? reserve_bytes(x) : 0);
}

static void admit(struct rn_gw_exchange *x) {
  struct rn_gw_uploads *u = &x->loop->uploads;
  x->admitted_bytes = x->wanted_bytes;
  x->conn->admitted_bytes += x->admitted_bytes;
  x->conn->admitted_turn = ++u->turn;
  u->admitted_bytes += x->admitted_bytes;
  *method_bytes(x) += x->admitted_bytes;
  rn_list_remove(&x->held_node);
  rn_gw_exchange_wake(x);
}

void rn_gw_upload_hold(struct rn_gw_exchange *x, size_t bytes) {
  struct rn_gw_uploads *u = &x->loop->uploads;
  if (!rn_list_empty(&x->held_node))
    return;
  x->wanted_bytes = bytes * copies_of(x);
  x->method_cell =
      (uint8_t)(method_key(SEED, x->request->method, strlen(x->request->method), false) >> 32U);
  if (rn_list_empty(&u->held) && fits(x)) {
    admit(x);
    return;
  }
  rn_gw_count(x->loop, RN_GW_LIMIT_UPLOADS);
  rn_list_push_back(&u->held, &x->held_node);
  u->has_news = true;
}

void rn_gw_upload_release(struct rn_gw_exchange *x, size_t kept_bytes) {
  struct rn_gw_uploads *u = &x->loop->uploads;
  kept_bytes *= copies_of(x);
  if (x->wanted_bytes <= kept_bytes && rn_list_empty(&x->held_node))
    return;
  const size_t freed = x->admitted_bytes > kept_bytes ? x->admitted_bytes - kept_bytes : 0;
  x->admitted_bytes -= freed;
  x->wanted_bytes = x->admitted_bytes;
  x->conn->admitted_bytes -= freed;
  u->admitted_bytes -= freed;
  *method_bytes(x) -= freed;
  rn_list_remove(&x->held_node);
  u->has_news = true;
}

static bool goes_before(const struct rn_gw_exchange *x, const struct rn_gw_exchange *y) {
  const struct rn_gw_conn *a = x->conn, *b = y->conn;
  const bool is_ahead = is_small(x) && fits(x);
  if (is_ahead != (is_small(y) && fits(y)))
    return is_ahead;
  return a->admitted_bytes != b->admitted_bytes ? a->admitted_bytes < b->admitted_bytes
                                                : a->admitted_turn < b->admitted_turn;
}

/* NULL: none is held. */
static struct rn_gw_exchange *next_in_turn(struct rn_gw_uploads *u) {
  struct rn_gw_exchange *found = NULL;
  for (struct rn_list *n = u->held.next; n != &u->held; n = n->next) {
    struct rn_gw_exchange *x = RN_LIST_ENTRY(n, struct rn_gw_exchange, held_node);
    if (found == NULL || goes_before(x, found))
      found = x;
  }
  return found;
}

void rn_gw_uploads_admit(struct rn_gw_loop *l) {
  while (l->uploads.has_news) {
    struct rn_gw_exchange *x = next_in_turn(&l->uploads);
    if (x != NULL && fits(x))
      admit(x);
    else
      l->uploads.has_news = false;
  }
}
