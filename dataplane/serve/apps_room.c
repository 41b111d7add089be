/* dataplane/serve/apps_room.c: long answers and items that wait for the server's memory.
 *
 * An application offers such a message, and keeps it until the lcore grants it (attach/calls.h).
 * That costs a round trip, so it is left out for shorter messages while memory is plentiful.
 *
 * An item is granted only as its reader gives credit, so the item of a paused reader stays in the
 * application. A library before version 3 sends without asking. */
#include "dataplane/serve/apps_priv.h"
#include "util/err.h"

#define UNASKED_BYTES    (256u << 10) /* what a ring takes at once */
#define RESUMED_PER_TURN 64u

static uint64_t memory_bytes(const struct apps *a) {
  return a->env->topo->config.limits.request_buffer;
}

void apps_room_announce(const struct apps *a, struct attached *app) {
  if (app->annex == NULL)
    return;
  const struct rn_rpc_stats *s = rn_rpc_server_stats(a->env->rpc);
  const uint64_t under_way = UINT64_C(16) * UNASKED_BYTES; /* what a full ring may have begun */
  const bool is_plentiful = s->body_bytes + under_way <= memory_bytes(a) / 4;
  const uint32_t bytes = is_plentiful ? UNASKED_BYTES : APPS_SHORT_BYTES;
  _Atomic uint32_t *told = rn_annex_unasked(app->annex, a->env->lcore_idx);
  /* 16 lcores have this cache line in common, and a store would take it from all of them. */
  if (atomic_load_explicit(told, memory_order_relaxed) != bytes)
    atomic_store_explicit(told, bytes, memory_order_relaxed);
}

/* A thread that blocks or hangs does not fill what it is granted. So each gets only a small part of
 * the memory at a time, or one message. */
static bool is_within_share(const struct apps *a, const struct app_call *c) {
  return c->app->gathered == 0 || c->app->gathered + c->offered <= memory_bytes(a) / 16;
}

static void try_to_grant(struct apps *a, struct app_call *c) {
  const uint32_t wanted = c->is_stream ? (uint32_t)rn_call_takes(c->rpc, c->offered) : c->offered;
  const uint32_t part = c->app->sends_parts ? wanted : c->offered;
  const int err = wanted > 0 ? rn_call_reserve(c->rpc, part) : RN_ERR_AGAIN;
  if (err == RN_ERR_LIMIT)
    apps_up_fail(a, c);
  if (err != RN_OK || !apps_up_begin(a, c, c->offered, part))
    return;
  c->app->offered -= part;
  c->offered -= part;
  c->says_grant = true;
  apps_due(c);
}

void apps_room_came(struct rn_call *rpc) {
  struct app_call *c = *(struct app_call **)rn_call_scratch(rpc);
  const bool is_awaited = c->offered > 0 && c->gathers == 0 && rn_list_empty(&c->deferred);
  if (is_awaited && is_within_share(c->method->apps, c)) {
    try_to_grant(c->method->apps, c);
  } else if (is_awaited) {
    rn_call_unreserve(rpc);
    rn_list_push_back(&c->app->deferred, &c->deferred);
  }
}

uint32_t apps_room_resume(struct apps *a, struct attached *app) {
  uint32_t n = 0;
  for (; n < RESUMED_PER_TURN && !rn_list_empty(&app->deferred); n++) {
    struct app_call *c = RN_LIST_ENTRY(app->deferred.next, struct app_call, deferred);
    if (c->rpc != NULL && !is_within_share(a, c))
      break;
    rn_list_remove(&c->deferred);
    if (c->rpc != NULL)
      try_to_grant(a, c);
  }
  return n;
}

/* A granted answer keeps its place: it arrives within milliseconds, unless the next job blocks its
 * thread. So does one behind many others, or the application would fill its memory with answers. */
int apps_room_finished(struct apps *a, struct app_call *c) {
  if (c->app->annex == NULL)
    return RN_ERR_CORRUPT;
  if (c->offered > 0 && c->app->offered <= memory_bytes(a))
    apps_call_free_place(a, c);
  return RN_OK;
}

int apps_room_offer(struct apps *a, struct app_call *c, const struct up_msg *m) {
  if (c->app->annex == NULL || c->up_left > 0 || m->len > 0 || m->head.total == 0 ||
      !apps_may_send_item(c))
    return RN_ERR_CORRUPT;
  c->up_left = c->offered = m->head.total;
  c->up_open += c->is_stream ? c->offered : 0;
  c->app->offered += c->offered;
  rn_list_push_back(&c->app->deferred, &c->deferred);
  (void)apps_room_resume(a, c->app);
  apps_room_announce(a, c->app);
  return m->head.value != 0 ? apps_room_finished(a, c) : RN_OK;
}
