/* gateway/crowd.c */
#include "gateway/crowd.h"

#include "gateway/exchange.h"

#define STEP_NS      (250 * RN_NS_PER_MS)
#define STREAM_BYTES (384u << 10) /* about what a stream holds if its receiver is slow */
#define STEPS_AHEAD  16u          /* for which a stream's present rate counts as held */
#define GRAIN        16u          /* smaller changes are not worth a frame */

static bool is_crowded(const struct rn_gw_conn *c) {
  return c->loop->calls->held[c->slot] > c->loop->options->first_streams / 2;
}

/* *spare: the streams for which the loop has memory in this step. */
static uint64_t streams_for(const struct rn_gw_conn *c, uint64_t *spare) {
  const struct rn_gw_loop *l = c->loop;
  uint64_t open = 0, lasting = 0, bytes = 0;
  for (struct rn_list *n = c->exchanges.next; n != &c->exchanges; n = n->next, open++) {
    struct rn_gw_exchange *x = RN_LIST_ENTRY(n, struct rn_gw_exchange, conn_node);
    const uint64_t coming = x->flow.response.state != RN_GW_TICKET_NONE
                                ? STREAM_BYTES
                                : STEPS_AHEAD * x->flow.recent_bytes;
    bytes += rn_least(rn_gw_budget_holding(x) + coming, STREAM_BYTES);
    lasting += x->since_ns + STEP_NS / 2 < rn_gw_now(l);
    x->flow.recent_bytes = 0;
  }
  const uint64_t fit =
      rn_beyond(open + l->budget.total_bytes / 8 * 3 / STREAM_BYTES, bytes / STREAM_BYTES);
  const uint64_t before = rn_most(open, l->options->first_streams + c->more_streams);
  const uint64_t count =
      rn_least(rn_least(fit, before + *spare), l->options->first_streams + 2 * lasting);
  *spare -= rn_beyond(count, before);
  return rn_least(count, l->options->streams);
}

static void review(struct rn_gw_conn *c, uint64_t *spare) {
  struct rn_gw_loop *l = c->loop;
  const uint64_t others = l->crowd.more_streams - c->more_streams;
  const uint64_t wanted =
      is_crowded(c) ? rn_beyond(streams_for(c, spare), l->options->first_streams) : 0;
  const uint64_t left = rn_beyond(l->calls->total / 2, others);
  const uint64_t more =
      rn_least(wanted, left - left / 4) / GRAIN * GRAIN; /* some stay for others */
  if (more == c->more_streams)
    return;
  l->crowd.more_streams = others + more;
  c->more_streams = (uint32_t)more;
  rn_gw_h2_offer_streams(c);
}

static void on_step(struct rn_timer *t) {
  struct rn_gw_loop *l = RN_LIST_ENTRY(t, struct rn_gw_loop, crowd.timer);
  uint64_t spare = rn_beyond(l->budget.total_bytes / 2, l->memory->used) / STREAM_BYTES;
  for (struct rn_list *n = l->crowd.conns.next, *next; n != &l->crowd.conns; n = next) {
    struct rn_gw_conn *c = RN_LIST_ENTRY(n, struct rn_gw_conn, crowd_node);
    next = n->next;
    if (!c->awaits_settings)
      review(c, &spare);
    if (c->more_streams == 0 && !is_crowded(c))
      rn_list_remove(n);
  }
  if (!rn_list_empty(&l->crowd.conns))
    rn_wheel_set(&l->wheel, t, rn_gw_now(l) + STEP_NS);
}

void rn_gw_crowd_note(struct rn_gw_conn *c) {
  struct rn_gw_loop *l = c->loop;
  if (!is_crowded(c) || !rn_list_empty(&c->crowd_node) ||
      l->options->first_streams == l->options->streams)
    return;
  rn_list_push_front(&l->crowd.conns, &c->crowd_node);
  if (!rn_timer_is_set(&l->crowd.timer))
    rn_wheel_set(&l->wheel, &l->crowd.timer, rn_gw_now(l) + STEP_NS);
}

void rn_gw_crowd_leave(struct rn_gw_conn *c) {
  c->loop->crowd.more_streams -= c->more_streams;
  rn_list_remove(&c->crowd_node);
}

void rn_gw_crowd_init(struct rn_gw_crowd *crowd) {
  rn_list_init(&crowd->conns);
  rn_timer_init(&crowd->timer, on_step);
}
