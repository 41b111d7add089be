/* gateway/catalog/watch.c */
#include "gateway/catalog/watch.h"

#include "gateway/upstream.h"
#include "wire/describe.h"

void rn_gw_watch_close(struct rn_gw_loop *l) {
  struct rn_gw_catalog_watch *w = &l->catalog.watch;
  if (w->stream == NULL)
    return;
  rpcnet_stream_close(w->stream);
  w->stream = NULL;
  w->upstream->is_due = true;
  rn_gw_upstream_give(w->upstream);
  if (w->until_ns == UINT64_MAX)
    w->until_ns = rn_gw_now(l);
}

/* The next list opens the watch again. After a refusal, only a call asks for that list. */
static void on_ready(void *user, struct rpcnet_stream *s) {
  struct rn_gw_loop *l = user;
  struct rn_gw_catalog_watch *w = &l->catalog.watch;
  for (struct rpcnet_answer *a; w->stream != NULL && (a = rpcnet_stream_next(s, 0)) != NULL;) {
    if (a->status == RPCNET_ANSWER_OK && rn_describe_says(a->data, a->len, RN_DESCRIBE_SETTLED)) {
      w->from_ns = rn_gw_now(l) + 1; /* later than a question of this turn */
      w->until_ns = UINT64_MAX;
    }
    if (w->until_ns == UINT64_MAX)
      rn_gw_catalog_refresh_later(l);
    if (a->status != RPCNET_ANSWER_OK)
      rn_gw_watch_close(l);
    rpcnet_answer_free(a);
  }
}

void rn_gw_watch_open(struct rn_gw_loop *l) {
  struct rn_gw_catalog_watch *w = &l->catalog.watch;
  if (w->stream != NULL)
    return;
  w->upstream = rn_gw_upstream_take(l);
  w->stream = rpcnet_stream_open_with(w->upstream->client, RN_DESCRIBE_METHOD, NULL, on_ready, l);
  if (w->stream != NULL)
    (void)rpcnet_stream_end(w->stream);
  else
    rn_gw_upstream_give(w->upstream);
}
