/* tests/unit/client/server.c */
#include "server.h"

#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/socket/client.h"
#include "client/socket/udp.h"
#include "harness/rpc_peer.h"
#include "quic/liveness.h"
#include "quic/tls/strike.h"
#include "rpc/flow/reset.h"
#include "rpc/server_priv.h"
#include "sys/event.h"
#include "util/err.h"
#include "wire/context.h"

#define SEED         7u
#define SCRIPT_ITEMS 8192u
#define CLAIMS       1100u

struct item {
  size_t len;
  uint8_t bytes[120];
};

struct server {
  struct rn_list node; /* in `servers` */
  uint64_t caught_up;  /* at this count of turns */
  struct rpc_peer peer;
  struct rn_quic_tls *tls;
  struct rn_strike strike;
  rn_strike_cell cells[64];
  struct rn_udp *udp;
  struct rn_quic_sink sink;
  struct rn_rng rng;
  pthread_t thread;
  int bell;
  _Atomic bool stopping, draining, closes, pausing, paused, flushed, mute;
  _Atomic uint32_t runs, loss, conns, early, signatures, calls, sunk, requests;
  _Atomic uint64_t sent, turns;
  _Atomic uint8_t code, refusal;
  const char *_Atomic excuse;
  const struct rn_status *_Atomic setback;
  _Atomic uint32_t setbacks, attempts, waited_ms;
  _Atomic uint32_t tickets, claim_count;
  struct rn_call *claims[CLAIMS];
  _Atomic uint16_t shift, shunned, client_port;
  void (*ran)(const uint8_t *params, size_t len);
  _Atomic uint32_t watches, script_begin, script_end;
  struct item script[SCRIPT_ITEMS];
};

static struct rn_list servers = { &servers, &servers }; /* only the test's thread uses it */

static struct server *server_of(const struct rn_call *c) {
  return RN_LIST_ENTRY(rn_call_server_user(c), struct server, peer.info);
}

static bool has_setback(struct rn_call *c) {
  struct server *s = server_of(c);
  struct rn_context x;
  rn_call_context(c, &x);
  s->attempts = x.attempts;
  s->waited_ms = x.waited_ms;
  if (s->setbacks == 0 || x.caller_key == SERVER_SPARED_KEY)
    return false;
  const struct rn_status *st = s->setback;
  if (st != NULL && (st->has & ~x.has & RN_HAS(STANDBY)) != 0)
    return false;
  s->setbacks--;
  if (st == &server_breaks_off)
    rn_reset_stream(c->s, RN_REASON_FWD_BROKE_OFF);
  else if (st != NULL)
    rn_call_reject(c, st);
  else
    rn_reset_stream(c->s, RN_REASON_NO_SEND_BUFFER);
  return true;
}

const struct rn_status server_breaks_off = { 0 };

void server_set_back(struct server *s, const struct rn_status *st, uint32_t times) {
  s->setback = st;
  s->setbacks = times;
}

uint32_t server_attempts(const struct server *s) { return s->attempts; }
uint32_t server_waited_ms(const struct server *s) { return s->waited_ms; }

static bool is_excused(struct rn_call *c) {
  const char *text = server_of(c)->excuse;
  if (text != NULL)
    rn_call_refuse(c, text);
  return text != NULL;
}

static void count(struct rn_call *c, const uint8_t *params, size_t len) {
  struct server *s = server_of(c);
  if (is_excused(c) || has_setback(c))
    return;
  s->runs++;
  if (s->ran != NULL)
    s->ran(params, len);
  if (s->code != 0)
    rn_call_fail(c, &(struct rn_status){ .has = RN_HAS(CODE), .code = s->code, .text = "" });
  else
    rn_call_reply(c, params, len);
}

static const struct rn_handler counter = { .name = "count", .early = true, .request = count };
static const struct rn_handler marked_counter = { .name = "count",
                                                  .is_idempotent = true,
                                                  .request = count };

static void pass_on(struct rn_call *c, const uint8_t *params, size_t len) {
  rn_call_error(c, (const char *)params, len);
}

static const struct rn_handler passer = { .name = "pass_on", .request = pass_on };

static void add_entry(struct rn_call *c, const char *key, const void *value, size_t len) {
  uint8_t fields[RPCNET_METADATA_BYTES];
  size_t bytes = 0;
  if (rn_metadata_add(fields, sizeof(fields), &bytes, key, value, len) != RN_OK ||
      rn_call_add_metadata(c, fields, bytes) != RN_OK)
    abort();
}

static void tell_context(struct rn_call *c, const uint8_t *params, size_t len) {
  (void)params, (void)len;
  struct rn_context x;
  struct rn_metadata m;
  char text[2048], trace[RPCNET_TRACE_TEXT_BYTES], key[256];
  uint8_t fields[RN_BLOCK_FIELDS_MAX];
  const uint64_t deadline_ns = rn_call_deadline(c);
  rn_call_context(c, &x);
  snprintf(text, sizeof(text), "%d ms, trace %s, state %.*s, key %.*s.%s",
           deadline_ns != 0 ? (int)((deadline_ns - rn_call_now(c)) / 1000000) : -1,
           (x.has & RN_HAS(TRACE)) != 0 ? rpcnet_trace_format(&x.trace, trace) : "none",
           x.trace_state_bytes, x.trace_state != NULL ? x.trace_state : "", x.hash_key_bytes,
           x.hash_key != NULL ? (const char *)x.hash_key : "",
           (x.has & RN_HAS(WANTS_LOAD)) != 0 ? " Load?" : "");
  struct rn_fields rest = { fields, x.fields.len };
  if (rest.len > 0)
    memcpy(fields, x.fields.data, rest.len);
  while (rn_metadata_next(&rest, &m)) {
    snprintf(key, sizeof(key), "%.*s", (int)m.key_bytes, m.key);
    add_entry(c, key, m.value, m.value_bytes);
  }
  server_of(c)->runs++;
  rn_call_reply(c, text, strlen(text));
}

static void fail_as_told(struct rn_call *c, const uint8_t *params, size_t len) {
  add_entry(c, "last", "2", 1);
  rn_call_fail(c, &(struct rn_status){ .has = RN_HAS(CODE) | RN_HAS(TEXT) | RN_HAS(DETAILS),
                                       .code = params[0],
                                       .text = (const char *)params + 1,
                                       .text_bytes = (uint16_t)(len - 1),
                                       .details = params + 1,
                                       .details_bytes = (uint16_t)(len - 1) });
}

static int fail_after_item(struct rn_call *c, const uint8_t *data, size_t len) {
  add_entry(c, "first", "1", 1);
  if (rn_call_item(c, "item", 4) != RN_OK)
    abort();
  fail_as_told(c, data, len);
  return RN_OK;
}

static const struct rn_handler with_context[] = {
  { .name = "context", .early = true, .request = tell_context },
  { .name = "refuse", .request = fail_as_told },
  { .name = "fail_stream", .kind = RN_HANDLER_STREAMING, .item = fail_after_item },
};

static int sink_item(struct rn_call *c, const uint8_t *data, size_t len) {
  (void)data;
  server_of(c)->sunk += (uint32_t)len;
  return RN_OK;
}

static const struct rn_handler sinker = {
  .name = "sink", .kind = RN_HANDLER_STREAMING, .item = sink_item, .end = rn_call_end
};

static bool admit(struct rn_call *c) {
  struct server *s = server_of(c);
  if (s->refusal == SERVER_HANGS)
    return false;
  if (s->refusal != 0) {
    rn_call_fail(c, &(struct rn_status){ .has = RN_HAS(CODE) | RN_HAS(NOT_RUN),
                                         .code = s->refusal,
                                         .text = "refused",
                                         .text_bytes = 7 });
    return false;
  }
  if (s->tickets == 0) {
    const struct rn_status busy = rn_reason_status(RN_REASON_APP_BUSY, RN_HAS(NOT_RUN));
    rn_call_send_back(c, &busy);
    return false;
  }
  s->tickets--;
  return true;
}

static void job(struct rn_call *c, const uint8_t *params, size_t len) {
  if (admit(c))
    count(c, params, len);
}

static void upload(struct rn_call *c) { (void)(is_excused(c) || admit(c)); }

static void upload_ends(struct rn_call *c) {
  if (!is_excused(c) && !has_setback(c) && server_of(c)->refusal != SERVER_HANGS)
    rn_call_end(c);
}

static void claim(struct rn_call *c, const struct rn_handler *h, const struct rn_claim *what,
                  bool trusted) {
  struct server *s = server_of(c);
  (void)h, (void)what, (void)trusted;
  if (s->claim_count == CLAIMS)
    abort();
  s->claims[s->claim_count++] = c;
}

static void forget_claim(struct rn_call *c) {
  struct server *s = server_of(c);
  for (uint32_t i = 0; i < s->claim_count; i++)
    if (s->claims[i] == c)
      s->claims[i] = s->claims[--s->claim_count];
}

/* A grant reserves nothing here. */
static void answer_claims(struct server *s) {
  while (s->claim_count > 0 && (s->tickets > 0 || s->refusal != 0)) {
    struct rn_call *c = s->claims[--s->claim_count];
    if (s->refusal == 0)
      (void)rn_claim_grant(c, 1);
    rn_claim_end(c);
  }
}

static const struct rn_handler with_tickets[] = {
  { .name = "job", .request = job, .claim = claim, .cancel = forget_claim },
  { .name = "upload",
    .kind = RN_HANDLER_STREAMING,
    .open = upload,
    .item = sink_item,
    .end = upload_ends,
    .claim = claim,
    .cancel = forget_claim },
};

void server_tickets(struct server *s, uint32_t count) { s->tickets += count; }
uint32_t server_claims(const struct server *s) { return s->claim_count; }
void server_refuse(struct server *s, uint8_t code) { s->refusal = code; }

static void play_script(struct rn_call *c) {
  const struct server *s = server_of(c);
  for (uint32_t *at = rn_call_scratch(c); *at < s->script_end; ++*at) {
    const struct item *item = &s->script[*at];
    if (item->len == SIZE_MAX) /* server_forget */
      return;
    if (item->len == 0) {
      rn_call_end(c);
      return;
    }
    if (rn_call_item(c, item->bytes, item->len) != RN_OK)
      abort();
  }
  rn_call_timer(c, rn_call_now(c) + 1000000);
}

static void watch(struct rn_call *c) {
  *(uint32_t *)rn_call_scratch(c) = server_of(c)->script_begin;
  server_of(c)->watches++;
  if (server_of(c)->refusal == 0 || admit(c))
    play_script(c);
}

static void ignore(struct rn_call *c, const uint8_t *params, size_t len) {
  (void)c, (void)params, (void)len;
}

static const struct rn_handler silent = { .name = "DirectorRegistry.get_worker",
                                          .request = ignore };
static const struct rn_handler lister = {
  .name = "rpcnet.workers", .kind = RN_HANDLER_STREAMING, .end = watch, .timer = play_script
};

void server_tell(struct server *s, const void *item, size_t len) {
  if (s->script_end == SCRIPT_ITEMS || len > sizeof(s->script[0].bytes))
    abort();
  s->script[s->script_end].len = len;
  memcpy(s->script[s->script_end].bytes, item, len);
  s->script_end++;
}

void server_forget(struct server *s) {
  s->script[s->script_end].len = SIZE_MAX;
  s->script_begin = ++s->script_end;
}

uint32_t server_watches(const struct server *s) { return s->watches; }

static bool lost(struct server *s) { return rn_rng_below(&s->rng, 100) < s->loss; }

static uint8_t *reserve(void *ctx, size_t cap) {
  const struct rn_quic_sink *to = rn_udp_sink(((struct server *)ctx)->udp);
  return to->reserve(to->ctx, cap);
}

static void commit(void *ctx, const struct rn_path *path, uint8_t ecn, size_t len) {
  struct server *s = ctx;
  const struct rn_quic_sink *to = rn_udp_sink(s->udp);
  struct rn_path real = *path;
  real.remote.port ^= s->shift;
  s->sent += len > 0;
  to->commit(to->ctx, &real, ecn, len > 0 && (s->mute || lost(s)) ? 0 : len);
}

static void receive(struct server *s, uint64_t now_ns) {
  struct rn_dgram *d;
  const size_t n = rn_udp_rx(s->udp, &d);
  if (s->draining) {
    rn_rpc_server_drain(s->peer.server);
    rn_quic_take_no_streams(s->peer.base.q);
  }
  for (size_t i = 0; i < n; i++) {
    d[i].path.remote.port ^= s->shift;
    if (d[i].path.remote.port == s->shunned || lost(s))
      continue;
    s->client_port = d[i].path.remote.port;
    rn_quic_rx(s->peer.base.q, now_ns, &d[i], 1);
  }
}

static void *serve(void *arg) {
  struct server *s = arg;
  struct pollfd fds[] = { { .fd = rn_udp_fd(s->udp), .events = POLLIN },
                          { .fd = s->bell, .events = POLLIN } };
  bool called = false;
  while (!s->stopping) {
    s->paused = s->pausing;
    if (s->paused) {
      poll(NULL, 0, 1);
      continue;
    }
    const uint64_t now_ns = rn_client_now();
    receive(s, now_ns);
    answer_claims(s);
    rn_wheel_fire(&s->peer.base.wheel, now_ns);
    s->early = (uint32_t)rn_quic_stats(s->peer.base.q)->early_streams;
    s->signatures = (uint32_t)rn_quic_stats(s->peer.base.q)->sign_requests;
    rn_quic_tx(s->peer.base.q, now_ns, &s->sink);
    rn_udp_flush(s->udp);
    s->conns = (uint32_t)rn_quic_stats(s->peer.base.q)->conns;
    s->calls = (uint32_t)rn_rpc_server_stats(s->peer.server)->calls;
    s->requests = (uint32_t)rn_rpc_server_stats(s->peer.server)->requests;
    const struct rn_quic_stats *quic = rn_quic_stats(s->peer.base.q);
    called |= s->calls > 0;
    s->flushed = called && s->calls == 0 && quic->segs == 0;
    s->turns++;
    if (poll(fds, 2, 1) > 0 && fds[1].revents != 0)
      (void)rn_sys_event_clear(s->bell);
  }
  if (s->closes) {
    rn_quic_close_all(s->peer.base.q, rn_client_now(), 0);
    rn_quic_tx(s->peer.base.q, rn_client_now(), &s->sink);
    rn_udp_flush(s->udp);
  }
  return NULL;
}

struct server *server_start(const struct server_options *o) {
  struct rn_addr at = { .family = 4, .ip = { 127, 0, 0, 1 }, .port = o->port };
  if (o->v6)
    at = (struct rn_addr){ .family = 6, .ip = { [15] = 1 }, .port = o->port };
  struct rn_udp *udp;
  if (rn_udp_open(&at, &udp) != RN_OK)
    return NULL;
  static const uint8_t ticket_keys[RN_TLS_TICKET_KEY_BYTES] = { 1 };
  static uint8_t starts;
  struct server *s = calloc(1, sizeof(*s));
  const struct rn_quic_tls_config tls = { .require_client_cert = o->clients != NULL,
                                          .groups = o->groups,
                                          .session_tickets = o->early,
                                          .ticket_keys = ticket_keys,
                                          .strike = &s->strike };
  rn_strike_init(&s->strike, s->cells, 64,
                 (const uint8_t[RN_STRIKE_HOME_BYTES]){ o->early ? ++starts : 0 });
  s->udp = udp;
  s->ran = o->ran;
  rpc_peer_prepare(&s->peer, o->own, SEED + rn_udp_local(udp)->port + ((uint64_t)o->secret << 20));
  if (o->idle_ms != 0)
    s->peer.base.params.config.idle_timeout_ns = o->idle_ms * UINT64_C(1000000);
  s->peer.server_config.max_request_bytes = 4u << 20;
  s->peer.server_limits.body_bytes = 64u << 20;
  s->peer.server_limits.methods = 32;
  s->peer.server_limits.calls = o->roomy ? 4 * CLAIMS : 512;
  if (o->wide)
    s->peer.base.params.config.first_stream_window = 0;
  if (o->roomy)
    s->peer.base.params.config.max_streams_bidi = s->peer.base.params.limits.streams =
        s->peer.base.params.limits.segs = 4 * CLAIMS;
  s->peer.base.params.limits.bulk_segs = 8192;
  s->peer.base.params.config.early_data = o->early;
  s->peer.base.params.config.accept_blocks = !o->h3_only;
  s->peer.base.params.config.address_token_ns = o->early ? UINT64_C(60000000000) : 0;
  s->tls = peer_tls(o->own, o->clients, &tls);
  rpc_peer_start(&s->peer, s->tls, NULL, NULL);
  rn_rng_init(&s->rng, SEED);
  s->sink = (struct rn_quic_sink){ .reserve = reserve, .commit = commit, .ctx = s };
  if (o->director && (rn_rpc_server_add(s->peer.server, &lister) != RN_OK ||
                      rn_rpc_server_add(s->peer.server, &silent) != RN_OK))
    abort();
  for (size_t i = 0; i < sizeof(with_context) / sizeof(with_context[0]); i++)
    if (rn_rpc_server_add(s->peer.server, &with_context[i]) != RN_OK)
      abort();
  if (rn_rpc_server_add(s->peer.server, &with_tickets[0]) != RN_OK ||
      rn_rpc_server_add(s->peer.server, &with_tickets[1]) != RN_OK ||
      rn_rpc_server_add(s->peer.server, o->marks ? &marked_counter : &counter) != RN_OK ||
      rn_rpc_server_add(s->peer.server, &sinker) != RN_OK ||
      rn_rpc_server_add(s->peer.server, &passer) != RN_OK || rn_sys_event(&s->bell) != RN_OK ||
      pthread_create(&s->thread, NULL, serve, s) != 0)
    abort();
  rn_list_push_back(&servers, &s->node);
  return s;
}

void server_kill(struct server *s) {
  if (s == NULL)
    return;
  rn_list_remove(&s->node);
  s->stopping = true;
  rn_sys_event_ring(s->bell);
  pthread_join(s->thread, NULL);
  rpc_peer_stop(&s->peer);
  rn_quic_tls_free(s->tls);
  rn_udp_close(s->udp);
  close(s->bell);
  free(s);
}

void server_stop(struct server *s) {
  s->closes = true;
  server_kill(s);
}

void server_pause(struct server *s, bool paused) {
  s->pausing = paused;
  while (s->paused != paused)
    poll(NULL, 0, 1);
}

/* The present turn may have read the socket or the clock already. */
static void begin_catching_up(struct server *s) {
  s->caught_up = s->turns + 2;
  rn_sys_event_ring(s->bell);
}

static void finish_catching_up(struct server *s) {
  for (; !s->pausing && s->turns < s->caught_up; usleep(20))
    rn_sys_event_ring(s->bell);
}

void server_catch_up(struct server *s) {
  begin_catching_up(s);
  finish_catching_up(s);
}

uint32_t servers_catch_up(void) {
  uint32_t count = 0;
  for (struct rn_list *n = servers.next; n != &servers; n = n->next, count++)
    begin_catching_up(RN_LIST_ENTRY(n, struct server, node));
  for (struct rn_list *n = servers.next; n != &servers; n = n->next)
    finish_catching_up(RN_LIST_ENTRY(n, struct server, node));
  return count;
}

void server_list(struct server *s, const void *list, size_t len) {
  server_pause(s, true);
  memcpy(s->peer.info.directors, list, len);
  s->peer.info.directors_bytes = (uint32_t)len;
  server_pause(s, false);
}

uint32_t server_requests(const struct server *s) { return s->requests; }
bool server_flushed(const struct server *s) { return s->flushed; }
uint32_t server_calls(const struct server *s) { return s->calls; }
uint32_t server_sunk(const struct server *s) { return s->sunk; }
uint16_t server_client_port(const struct server *s) { return s->client_port; }
void server_fail(struct server *s, uint8_t code) { s->code = code; }
void server_excuse(struct server *s, const char *text) { s->excuse = text; }
void server_mute(struct server *s, bool mute) { s->mute = mute; }
void server_shun(struct server *s, uint16_t port) { s->shunned = port; }
uint16_t server_port(const struct server *s) { return rn_udp_local(s->udp)->port; }
uint32_t server_runs(const struct server *s) { return s->runs; }
uint32_t server_early(const struct server *s) { return s->early; }
uint32_t server_signatures(const struct server *s) { return s->signatures; }
uint64_t server_sent(const struct server *s) { return s->sent; }
uint32_t server_conns(const struct server *s) { return s->conns; }
void server_lose(struct server *s, uint32_t percent) { s->loss = percent; }
void server_drain(struct server *s) { s->draining = true; }
void server_shift(struct server *s) { s->shift ^= 0x1555; }
