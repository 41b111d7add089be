/* dataplane/serve/builtin.c: the built-in unary methods. */
#include "dataplane/module.h"
#include "dataplane/serve/builtin.h"
#include "dataplane/serve/builtin_pvt.h"
#include "quic/inspect.h"
#include "rpc/describe.h"
#include "schema/builtin.h"
#include "util/err.h"
#include "wire/counters.h"
#include "wire/rpc.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#define NS_PER_MS UINT64_C(1000000)
/* Long calls work in slices. Together they get one slice in a turn of the lcore, about 100 us, and
 * at most half of the time. */
#define SLICE_STEPS    100000u
#define SLICE_EVERY_NS UINT64_C(200000)
#define REVERSE_BYTES  16384u /* between two checks of the steps that are left; a byte is a step */

/* bincode's text for params that end too early. */
static const char too_short[] = "Serialization error: io error: unexpected end of file";
static const char no_memory[] = "Internal error: server overloaded";

static void fail_with(struct rn_call *c, const char *text) { rn_call_error(c, text, strlen(text)); }

static struct rn_builtin_info *info_of(const struct rn_call *c) {
  return (struct rn_builtin_info *)(uintptr_t)rn_call_server_user(c);
}

static void refuse_params(struct rn_call *c) {
  info_of(c)->stats.bad_params++;
  fail_with(c, too_short);
}

static void echo(struct rn_call *c, const uint8_t *params, size_t len) {
  (void)params, (void)len;
  rn_call_reply_params(c);
}

struct compute {
  uint64_t x;
  uint32_t i, n;
};

uint32_t builtin_steps(const struct rn_call *c, uint32_t wanted) {
  struct rn_builtin_info *info = info_of(c);
  if (info->turn_ns != rn_call_now(c)) {
    info->turn_ns = rn_call_now(c);
    info->turn_left = SLICE_STEPS;
  }
  const uint32_t steps = wanted < info->turn_left ? wanted : info->turn_left;
  info->turn_left -= steps;
  return steps;
}

void builtin_go_on_later(struct rn_call *c) {
  struct rn_builtin_info *info = info_of(c);
  const uint64_t now_ns = rn_call_now(c);
  /* Calls that were given up leave their slices reserved. So never reserve further ahead than one
   * slice for each call. */
  const uint64_t last_ns = now_ns + rn_call_count(c) * SLICE_EVERY_NS;
  const uint64_t from_ns = info->slice_ns > now_ns ? info->slice_ns : now_ns;
  const uint64_t next_ns = from_ns + SLICE_EVERY_NS;
  info->slice_ns = next_ns < last_ns ? next_ns : last_ns;
  rn_call_timer(c, info->slice_ns);
}

static void compute_slice(struct rn_call *c) {
  struct compute *k = rn_call_scratch(c);
  uint32_t stop = k->i + builtin_steps(c, k->n - k->i);
  uint64_t x = k->x;
  for (uint32_t i = k->i; i < stop; i++)
    x = x * 6364136223846793005u + 1442695040888963407u + i;
  k->x = x;
  k->i = stop;
  if (stop < k->n) {
    builtin_go_on_later(c);
    return;
  }
  uint8_t out[8];
  rn_wire_put_u64(out, x);
  rn_call_reply(c, out, sizeof(out));
}

static void compute(struct rn_call *c, const uint8_t *params, size_t len) {
  if (len < 4) {
    refuse_params(c);
    return;
  }
  *(struct compute *)rn_call_scratch(c) = (struct compute){ .n = rn_wire_u32(params) };
  compute_slice(c);
}

/* ---- reverse ----
 *
 * Text is reversed by characters, as published nodes do: first all bytes, then the bytes of each
 * character back again. Long text is reversed in slices, as in compute. */

enum { CHECK, SWAP, MEND }; /* check for UTF-8; reverse all bytes; put each character right */

struct reversal {
  uint8_t *p;
  size_t len, at;
  uint8_t step;
  bool text;
};

static void reverse_bytes(uint8_t *p, size_t len) {
  for (size_t i = 0, j = len; i + 1 < j; i++) {
    uint8_t t = p[i];
    p[i] = p[--j];
    p[j] = t;
  }
}

static void next_step(struct reversal *r, bool is_over) {
  r->step += is_over;
  r->at = is_over ? 0 : r->at;
}

static void check(struct reversal *r, size_t most) {
  const size_t left = r->len - r->at, n = left < most ? left : most;
  const size_t good = rn_wire_utf8_prefix(r->p + r->at, n);
  r->at += good;
  r->text = good == n || (n < left && n - good < 4); /* or a character continues past n */
  next_step(r, !r->text || r->at == r->len);
}

static void swap(struct reversal *r, size_t most) {
  const size_t half = r->len / 2, stop = half - r->at < most ? half : r->at + most;
  for (; r->at < stop; r->at++) {
    const size_t other = r->len - 1 - r->at;
    uint8_t t = r->p[r->at];
    r->p[r->at] = r->p[other];
    r->p[other] = t;
  }
  next_step(r, r->at == half);
}

static void mend(struct reversal *r, size_t most) {
  const size_t stop = !r->text || r->len - r->at < most ? r->len : r->at + most;
  while (r->text && r->at < stop) {
    const size_t start = r->at;
    while ((r->p[r->at] & 0xc0) == 0x80)
      r->at++; /* continuation bytes now lie in front of the lead byte */
    reverse_bytes(r->p + start, ++r->at - start);
  }
  next_step(r, !r->text || r->at >= r->len);
}

/* True when all is done. most: bytes to look at, at least 4. */
static bool reverse_some(struct reversal *r, size_t most) {
  static void (*const steps[])(struct reversal *r, size_t most) = { check, swap, mend };
  steps[r->step](r, most);
  return r->step > MEND;
}

static void reverse_slice(struct rn_call *c) {
  struct reversal *r = rn_call_scratch(c);
  bool done = false;
  for (uint32_t most; !done && (most = builtin_steps(c, REVERSE_BYTES)) >= 4;)
    done = reverse_some(r, most);
  if (done)
    rn_call_reply_params(c);
  else
    builtin_go_on_later(c);
}

static void reverse(struct rn_call *c, const uint8_t *params, size_t len) {
  uint8_t small[256];
  struct reversal *r = rn_call_scratch(c);
  if (len <= sizeof(small)) {
    *r = (struct reversal){ .p = small, .len = len };
    memcpy(small, params, len);
    while (!reverse_some(r, sizeof(small)))
      ;
    rn_call_reply(c, small, len);
    return;
  }
  const uint8_t *held;
  if (rn_call_hold(c, &held) != RN_OK) {
    fail_with(c, no_memory);
    return;
  }
  *r = (struct reversal){ .p = (uint8_t *)(uintptr_t)held, .len = len }; /* the call's own copy */
  reverse_slice(c);
}

static void builtin_add(struct rn_call *c, const uint8_t *params, size_t len) {
  if (len < 16) {
    refuse_params(c);
    return;
  }
  uint8_t out[8];
  rn_wire_put_u64(
      out, rn_wire_u64(params) +
               rn_wire_u64(params + 8)); /* two's complement: wraps as Rust's release build */
  rn_call_reply(c, out, sizeof(out));
}

static void sleep_call(struct rn_call *c, const uint8_t *params, size_t len) {
  const uint8_t *held;
  if (len < 8) {
    refuse_params(c);
    return;
  }
  uint64_t ms = rn_wire_u64(params);
  if (rn_call_hold(c, &held) != RN_OK) {
    fail_with(c, no_memory);
    return;
  }
  if (ms > UINT64_MAX / NS_PER_MS / 4)
    ms = UINT64_MAX / NS_PER_MS / 4;
  rn_call_timer(c, rn_call_now(c) + ms * NS_PER_MS);
}

static void builtin_fail(struct rn_call *c, const uint8_t *params, size_t len) {
  static const char prefix[] = "Stream error: ";
  char text[900];
  size_t n = sizeof(prefix) - 1, room = sizeof(text) - n;
  memcpy(text, prefix, n);
  /* Leaves out bytes that are not UTF-8, and a character that was cut. */
  len = rn_wire_utf8_prefix(params, len < room ? len : room);
  memcpy(text + n, params, len);
  rn_call_error(c, text, n + len);
}

static void health(struct rn_call *c, const uint8_t *params, size_t len) {
  (void)params, (void)len;
  const struct rn_builtin_info *info = rn_call_server_user(c);
  uint8_t out[128];
  size_t n = strnlen(info->version, 64);
  out[0] = info->healthy;
  rn_wire_put_u64(out + 1, n);
  memcpy(out + 9, info->version, n);
  rn_wire_put_u64(out + 9 + n, (rn_call_now(c) - info->start_ns) / (1000 * NS_PER_MS));
  rn_call_reply(c, out, 17 + n);
}

static void ready(struct rn_call *c, const uint8_t *params, size_t len) {
  (void)params, (void)len;
  const struct rn_builtin_info *info = rn_call_server_user(c);
  uint8_t out[17];
  out[0] = info->ready;
  rn_wire_put_u64(out + 1, info->workers_available);
  rn_wire_put_u64(out + 9, info->cluster_size);
  rn_call_reply(c, out, sizeof(out));
}

static void directors(struct rn_call *c, const uint8_t *params, size_t len) {
  static const char unknown[] = "the director does not know its cluster yet";
  static const uint8_t none[8];
  struct rn_builtin_info *info = info_of(c);
  (void)params, (void)len;
  info->stats.directors_cut += info->directors_cut;
  if (info->directors_bytes > 0)
    rn_call_reply(c, info->directors, info->directors_bytes);
  else if (!info->is_director)
    rn_call_reply(c, none, sizeof(none));
  else
    rn_call_fail(c, &(struct rn_status){ .has = RN_HAS(CODE) | RN_HAS(TEXT),
                                         .code = RPCNET_CODE_UNAVAILABLE,
                                         .text = unknown,
                                         .text_bytes = sizeof(unknown) - 1 });
}

#define PUBLISHED(page, metric)                                                                    \
  ((page)->values[offsetof(struct rn_lcore_stats, metric) / sizeof(uint64_t)])

static void tell_counters(struct rn_call *c, const uint8_t *params, size_t len) {
  (void)params, (void)len;
  const struct rn_builtin_info *info = info_of(c);
  const struct rn_stats_page *page = info->page;
  const struct rn_quic_packets packets = rn_quic_conn_packets(rn_call_conn(c));
  struct rn_counters all = { .of = { [RN_COUNTER_SENT] = packets.sent,
                                     [RN_COUNTER_SKIPPED] = packets.skipped,
                                     [RN_COUNTER_MISSING] = packets.missing } };
  uint8_t out[RN_COUNTERS_HEAD_BYTES + RN_COUNTERS_TEXT_BYTES];
  snprintf(all.text, sizeof(all.text), "%s", info->version);
  if (page != NULL) {
    snprintf(all.text, sizeof(all.text), "%s, %s", info->version, info->driver);
    all.of[RN_COUNTER_LCORE] = info->lcore_idx;
    all.of[RN_COUNTER_LCORES] = info->lcore_count;
    all.of[RN_COUNTER_BUSY_NS] = PUBLISHED(page, lcore.busy_ns);
    all.of[RN_COUNTER_DROPPED] = PUBLISHED(page, port.rx_missed) + PUBLISHED(page, port.drop_stuck);
    all.of[RN_COUNTER_LINK_MBIT] = PUBLISHED(page, port.speed);
  }
  rn_call_reply(c, out, rn_counters_put(out, &all));
}

static const struct rn_handler unary[] = {
  { .name = "echo", .stands_in = true, .early = true, .request = echo },
  { .name = "binary_echo", .stands_in = true, .early = true, .request = echo },
  { .name = "reverse",
    .stands_in = true,
    .early = true,
    .request = reverse,
    .timer = reverse_slice },
  { .name = "compute",
    .stands_in = true,
    .early = true,
    .request = compute,
    .timer = compute_slice },
  { .name = "add", .stands_in = true, .early = true, .request = builtin_add },
  { .name = "sleep", .stands_in = true, .request = sleep_call, .timer = rn_call_reply_params },
  { .name = "fail", .stands_in = true, .request = builtin_fail },
  { .name = "health", .early = true, .request = health },
  { .name = "ready", .early = true, .request = ready },
  { .name = RN_COUNTERS_METHOD, .request = tell_counters },
  { .name = RN_DESCRIBE_METHOD, .request = rn_rpc_describe },
  { .name = RN_DIRECTOR_LIST_METHOD, .request = directors },
};
#define UNARY_COUNT (sizeof(unary) / sizeof(unary[0]))

/* Names are compared by tests/unit/dataplane/test_director.c. */
enum {
  DECLARED = 0
#define RN_METHOD(name, kind, about_node) +1
#include "schema/methods.def"
};
static_assert(RN_MSG_DIRECTOR_LIST_TAIL_MAX == RN_DIRECTOR_LIST_BYTES, "a list is one message");
static_assert(DECLARED == RN_BUILTIN_COUNT, "lib/schema/methods.def");

int rn_builtin_add(struct rn_rpc_server *v, struct rn_builtin_info *info) {
  rn_rpc_server_set_user(v, info);
  info->server = v;
  int err = RN_OK;
  for (size_t i = 0; i < UNARY_COUNT && err == RN_OK; i++) {
    if (!info->no_examples || !unary[i].stands_in)
      err = rn_rpc_server_add(v, &unary[i]);
  }
  if (info->no_examples)
    return err;
  for (unsigned int i = 0; i < rn_builtin_streaming_count && err == RN_OK; i++)
    err = rn_rpc_server_add(v, &rn_builtin_streaming[i]);
  return err == RN_OK ? rn_rpc_server_add(v, &rn_builtin_inference) : err;
}

/* ---- the module ---- */

static size_t footprint(const struct rn_topo *t) {
  (void)t;
  return (sizeof(struct rn_builtin_info) + 63) & ~(size_t)63;
}

/* In a cluster, the label is the node's id there as soon as control has told it (gossip.c). */
static void configure(void *self, const struct rn_module_env *env) {
  struct rn_builtin_info *info = self;
  if (!env->topo->config.cluster.enabled || info->label[0] == '\0')
    snprintf(info->label, sizeof(info->label), "%s", env->topo->config.node.name);
}

/* A worker may get the address of another cluster's director, whose clients have to notice. */
static void name_cluster(struct rn_builtin_info *info, const char *name) {
  const struct rn_director_facts facts = { .cluster = { name, strlen(name) } };
  size_t len = 0;
  (void)rn_director_list_put(info->directors, &len, NULL, 0, &facts);
  info->directors_bytes = (uint32_t)len;
}

static int init(void *self, const struct rn_module_env *env, void *shared) {
  static const char *const driver_names[] = {
#define RN_DRIVER(name, opens, needs, help) [RN_CONFIG_DRIVER_##name] = #name,
#include "schema/drivers.def"
  };
  struct rn_builtin_info *info = self;
  (void)shared;
  *info = (struct rn_builtin_info){ .version = RN_VERSION,
                                    .healthy = true,
                                    .ready = true,
                                    .cluster_size = 1,
                                    .no_examples = !env->topo->config.rpc.examples,
                                    .page = env->topo->config.rpc.examples ? env->page : NULL,
                                    .driver = driver_names[env->topo->config.port.driver],
                                    .lcore_idx = env->lcore_idx,
                                    .lcore_count = env->topo->lcore_count,
                                    .is_director = env->topo->config.director.enabled,
                                    .start_ns = rn_quic_now(env->quic) };
  if (!info->is_director && env->topo->config.cluster.name[0] != '\0')
    name_cluster(info, env->topo->config.cluster.name);
  configure(self, env);
  return rn_builtin_add(env->rpc, info);
}

static void remove_taken(struct rn_rpc_server *v, uint64_t set, const struct rn_handler *of,
                         size_t count) {
  for (const struct rn_handler *h = of; h < of + count; h++) {
    if ((set & rn_example_bit(h->name, strlen(h->name))) != 0)
      (void)rn_rpc_server_remove(v, h); /* it may be gone already */
  }
}

static int message(void *self, const struct rn_msg *m) {
  struct rn_builtin_info *info = self;
  if (m->type == RN_MSG_EXAMPLES_TAKEN) {
    const uint64_t set = m->examples_taken.set;
    remove_taken(info->server, set, unary, UNARY_COUNT);
    remove_taken(info->server, set, rn_builtin_streaming, rn_builtin_streaming_count);
    remove_taken(info->server, set, &rn_builtin_inference, 1);
    return RN_OK;
  }
  if (m->type == RN_MSG_CTL_DRAIN) { /* calls are refused from now on */
    info->ready = false;
    return RN_OK;
  }
  memcpy(info->directors, m->tail, m->tail_bytes);
  info->directors_bytes = m->tail_bytes;
  info->directors_cut = m->director_list.left_out > 0;
  return RN_OK;
}

static void publish(void *self, struct rn_lcore_stats *out) {
  const struct rn_builtin_info *info = self;
  out->builtin = info->stats;
}

const struct rn_module rn_module_builtin = {
  .name = "built-in methods",
  .footprint = footprint,
  .init = init,
  .messages =
      RN_MODULE_WANTS(CTL_DRAIN) | RN_MODULE_WANTS(DIRECTOR_LIST) | RN_MODULE_WANTS(EXAMPLES_TAKEN),
  .message = message,
  .configure = configure,
  .publish = publish,
};
