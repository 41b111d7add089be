/* gateway/uploads.c */
#include "gateway/uploads.h"

#include "gateway/exchange.h"

/* A call in JSON keeps its text too, for another conversion. */
static size_t copies_of(const struct rn_gw_exchange *x) {
  return x->form != NULL && x->form->codec == RN_HTTP_JSON ? 2 : 1;
}

static bool fits(const struct rn_gw_exchange *x) {
  const uint64_t most = x->loop->budget.total_bytes / (x->conn->admitted_bytes == 0 ? 2 : 5);
  return x->loop->uploads.admitted_bytes + x->wanted_bytes <= most;
}

static void admit(struct rn_gw_exchange *x) {
  struct rn_gw_uploads *u = &x->loop->uploads;
  x->admitted_bytes = x->wanted_bytes;
  x->conn->admitted_bytes += x->admitted_bytes;
  x->conn->admitted_turn = ++u->turn;
  u->admitted_bytes += x->admitted_bytes;
  rn_list_remove(&x->held_node);
  rn_gw_exchange_wake(x);
}

void rn_gw_upload_hold(struct rn_gw_exchange *x, size_t bytes) {
  struct rn_gw_uploads *u = &x->loop->uploads;
  if (!rn_list_empty(&x->held_node))
    return;
  x->wanted_bytes = bytes * copies_of(x);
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
  rn_list_remove(&x->held_node);
  u->has_news = true;
}

static bool goes_before(const struct rn_gw_conn *a, const struct rn_gw_conn *b) {
  return a->admitted_bytes != b->admitted_bytes ? a->admitted_bytes < b->admitted_bytes
                                                : a->admitted_turn < b->admitted_turn;
}

/* NULL: none is held. */
static struct rn_gw_exchange *next_in_turn(struct rn_gw_uploads *u) {
  struct rn_gw_exchange *found = NULL;
  for (struct rn_list *n = u->held.next; n != &u->held; n = n->next) {
    struct rn_gw_exchange *x = RN_LIST_ENTRY(n, struct rn_gw_exchange, held_node);
    if (found == NULL || goes_before(x->conn, found->conn))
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
