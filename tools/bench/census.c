/* tools/bench/census.c */
#include "census.h"

#include <math.h>
#include <stdio.h>

#include "client/socket/client.h"
#include "util/err.h"

/* The two ends count at different moments, and a loss shows only when a later packet arrives. So a
 * connection is read until its losses stay the same. Under heavy loss the last reading has to
 * do. */
#define READINGS_ALIKE 3u
#define READINGS_MOST  10u
#define ASKS_AT_ONCE   32u /* the census must not overflow a queue itself */
#define WAIT_NS        UINT64_C(2000000)
#define BALANCE_ROUNDS 50

static void fail(struct bench_flow *f, const char *why) {
  f->now.valid = false;
  f->readings = READINGS_MOST;
  snprintf(f->error, sizeof(f->error), "%s", why);
}

static void on_counters(void *user, struct rn_rpc_client_call *call,
                        const struct rn_rpc_result *res) {
  struct bench_flow *f = user;
  struct census_reading r = { .valid = true };
  (void)call;
  f->asking = false;
  if (res->err != RN_OK || f->quic == NULL || !rn_counters_get(res->data, res->len, &r.node) ||
      r.node.of[RN_COUNTER_LCORE] >= BENCH_LCORES_MAX ||
      r.node.of[RN_COUNTER_LCORES] > BENCH_LCORES_MAX) {
    fail(f, res->err != RN_OK ? res->text : "the response is malformed");
    return;
  }
  const struct rn_quic_packets own = rn_quic_conn_packets(f->quic);
  r.conn_number = rn_quic_conn_number(f->quic);
  r.packets[BENCH_TX] = own.sent;
  r.packets[BENCH_RX] = r.node.of[RN_COUNTER_SENT];
  r.lost[BENCH_TX] = r.node.of[RN_COUNTER_MISSING] - own.skipped;
  r.lost[BENCH_RX] = own.missing - r.node.of[RN_COUNTER_SKIPPED];
  f->alike = memcmp(r.lost, f->now.lost, sizeof(r.lost)) == 0 ? f->alike + 1 : 1;
  f->readings++;
  f->now = r;
}

/* False: the flow needs no further reading. */
static bool keep_asking(struct rn_client *client, struct bench_flow *f, uint64_t until_ns) {
  if (f->asking || f->alike == READINGS_ALIKE || f->readings == READINGS_MOST)
    return f->asking;
  const uint64_t now_ns = rn_client_now();
  int err = f->quic == NULL ? RN_ERR_CLOSED : RN_ERR_TIMEOUT;
  if (f->quic != NULL && now_ns < until_ns)
    err = rn_rpc_client_call(rn_client_rpc(client), f->quic, RN_COUNTERS_METHOD, "", 0,
                             until_ns - now_ns, on_counters, f, NULL);
  f->asking = err == RN_OK;
  if (err == RN_OK || err == RN_ERR_AGAIN) /* the node has yet to allow more streams */
    return true;
  fail(f, rn_err_text(err));
  return false;
}

void census_take(struct rn_client *client, struct bench_flow *flows, uint32_t count,
                 uint64_t timeout_ns) {
  const uint64_t until_ns = rn_client_now() + timeout_ns;
  for (uint32_t i = 0; i < count; i++)
    flows[i].readings = flows[i].alike = 0;
  for (;;) {
    uint32_t asking = 0;
    for (uint32_t i = 0; i < count && asking < ASKS_AT_ONCE; i++)
      asking += keep_asking(client, &flows[i], until_ns);
    if (asking == 0)
      return;
    rn_client_step(client, WAIT_NS);
  }
}

/* A packet that was missing may still arrive, so a count of losses can fall. */
static uint64_t growth(uint64_t before, uint64_t now) {
  return (int64_t)(now - before) > 0 ? now - before : 0;
}

static uint64_t node_growth(const struct bench_flow *f, enum rn_counter counter) {
  return growth(f->before.node.of[counter], f->now.node.of[counter]);
}

void census_sum(const struct bench_flow *flows, uint32_t count, double loaded_s,
                struct bench_traffic *t) {
  for (const struct bench_flow *f = flows; f < flows + count; f++) {
    if (!f->before.valid || !f->now.valid || f->before.conn_number != f->now.conn_number)
      return;
  }
  const struct rn_counters *node = &flows[0].now.node;
  struct bench_traffic sum = { .counted = true,
                               .node_bits_per_s = 1e6 * (uint32_t)node->of[RN_COUNTER_LINK_MBIT],
                               .lcore_count = (uint32_t)node->of[RN_COUNTER_LCORES] };
  memcpy(sum.node, node->text, sizeof(sum.node));
  for (enum bench_direction d = 0; d < BENCH_DIRECTIONS; d++) {
    sum.way[d] = (struct bench_way){ .frames = t->way[d].frames, .udp_bytes = t->way[d].udp_bytes };
    for (const struct bench_flow *f = flows; f < flows + count; f++) {
      sum.way[d].packets += growth(f->before.packets[d], f->now.packets[d]);
      sum.way[d].lost += growth(f->before.lost[d], f->now.lost[d]);
    }
  }
  for (const struct bench_flow *f = flows; f < flows + count; f++) {
    struct bench_lcore *l = &sum.lcores[f->now.node.of[RN_COUNTER_LCORE]];
    l->packets += growth(f->before.packets[BENCH_TX], f->now.packets[BENCH_TX]);
    if (l->connections++ > 0)
      continue;
    l->busy_pct = fmin(100, (double)node_growth(f, RN_COUNTER_BUSY_NS) / 1e7 / loaded_s);
    sum.node_dropped += node_growth(f, RN_COUNTER_DROPPED);
  }
  *t = sum;
}

/* Scales the weights of each thread, so that their mean or else their maximum is 1. */
static void scale_threads(struct bench_flow *flows, uint32_t count, bool by_mean) {
  for (uint32_t first = 0, end; first < count; first = end) {
    double sum = 0, most = 0;
    for (end = first; end < count && flows[end].thread == flows[first].thread; end++) {
      sum += flows[end].weight;
      most = fmax(most, flows[end].weight);
    }
    for (uint32_t i = first; i < end; i++)
      flows[i].weight /= by_mean ? sum / (end - first) : most;
  }
}

/* Iterative proportional fitting: evens out the lcores and the threads in turn. */
void census_balance(struct bench_flow *flows, uint32_t count) {
  for (uint32_t i = 0; i < count; i++)
    flows[i].weight = 1;
  for (int round = 0; round < BALANCE_ROUNDS; round++) {
    double loads[BENCH_LCORES_MAX] = { 0 };
    for (uint32_t i = 0; i < count; i++)
      loads[flows[i].now.node.of[RN_COUNTER_LCORE]] += flows[i].weight;
    for (uint32_t i = 0; i < count; i++)
      flows[i].weight /= loads[flows[i].now.node.of[RN_COUNTER_LCORE]];
    scale_threads(flows, count, true);
  }
  scale_threads(flows, count, false);
}
