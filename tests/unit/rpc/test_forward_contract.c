/* A director ends a call only by the contract (docs/reference/failures.md). Each guard meets its
 * offender, and the harmless caller that is most like it. */
#include "rn_cases.h"

#include "forward_world.h"

#include "quic/liveness.h"
#include "quic/overdue.h"
#include "wait/retry.h"
#include "wire/context.h"
#include "wire/reason.h"

#define LARGE_BYTES 40000U /* more than the director keeps */
#define JOBS        16U

struct job {
  struct outcome o;
  struct rn_setback setback;
  const char *cause;
};

static struct job jobs[JOBS];

/* The call that a worker got last. */
static struct {
  struct rn_call *call;
  struct rn_context context;
  uint32_t runs;
} seen;

static void on_open(struct rn_call *c) {
  seen.call = c;
  seen.runs++;
  rn_call_context(c, &seen.context);
}

static void on_request(struct rn_call *c, const uint8_t *params, size_t len) {
  (void)params, (void)len;
  on_open(c);
}

static int on_worker_item(struct rn_call *c, const uint8_t *data, size_t len) {
  (void)c, (void)data, (void)len;
  return RN_OK;
}

static int setup(void **state) {
  static const struct rn_handler handlers[] = {
    { .name = "job", .request = on_request, .keeps_time = true },
    { "feed", RN_HANDLER_STREAMING, .open = on_open, .item = on_worker_item, .end = rn_call_end },
  };
  static _Alignas(64) uint8_t places[sizeof(struct rn_accounts) + 2048];
  (void)state;
  memset(places, 0, sizeof(places));
  memset(&seen, 0, sizeof(seen));
  memset(jobs, 0, sizeof(jobs));
  world_prepare();
  director_world_speak(world, UINT64_MAX);
  struct director *d = &world->dir;
  d->fan.method = "echo";
  d->routes[0].cfg.timeout_ns = RN_CONFIG_AUTO_NS;
  assert_true(rn_slots_shared_bytes(1, world->worker_count) <= sizeof(places));
  d->forward_params.slots = (struct rn_slots_params){ .shared = places, .lcores = 1 };
  d->forward_params.limits.buffers = 128;
  d->server_config.min_bytes_per_s = 16384;
  d->server_config.min_rate_is_auto = true;
  d->pool_params.config.keep_alive_ns = 1000 * MS;
  d->pool_params.config.silence_ns = 3000 * MS;
  d->pool_params.config.keeps_silent = true;
  d->base.params.config.idle_timeout_ns = world->client.base.params.config.idle_timeout_ns = 0;
  for (uint32_t i = 0; i < world->worker_count; i++)
    world->workers[i].server_limits.methods += 3;
  world_start();
  for (uint32_t i = 0; i < 2 * world->worker_count; i++)
    assert_int_equal(rn_rpc_server_add(world->workers[i / 2].server, &handlers[i % 2]), RN_OK);
  return 0;
}

/* Calls may still be open. */
static int finish(void **state) {
  rn_quic_close_all(world->client.base.q, net_now(world->net), 0);
  run_ms(50);
  for (uint32_t i = 0; i < JOBS; i++)
    forget(&jobs[i].o);
  return teardown(state);
}

static void on_result(void *user, struct rn_rpc_client_call *c, const struct rn_rpc_result *r) {
  struct job *j = user;
  on_done(&j->o, c, r);
  j->cause = r->cause;
  j->setback = rn_setback_of(r->status, r->error, r->error_bytes);
}

static void submit_with(struct job *j, size_t bytes, struct rn_context x) {
  static const uint8_t params[LARGE_BYTES];
  assert_int_equal(rn_rpc_client_call_copied(world->client.client, world->conn, "job", &x, params,
                                             bytes, 0, on_result, j, NULL),
                   RN_OK);
  run_ms(100);
}

static void submit(struct job *j, size_t bytes) { submit_with(j, bytes, (struct rn_context){ 0 }); }

static struct rn_context of_user(uint32_t key) {
  return (struct rn_context){ .has = RN_HAS(CALLER_KEY), .caller_key = key };
}

/* The worker answers the call that it got last, which is j. */
static void succeeds(const struct job *j) {
  assert_int_equal(j->o.done, 0);
  rn_call_reply(seen.call, "", 0);
  run_ms(100);
  assert_int_equal(j->o.done, 1);
  assert_string_equal(j->o.text, "");
}

static void outage(unsigned int worker, uint64_t ms) {
  const uint64_t now_ns = net_now(world->net);
  world->workers[worker].host->link.holes[0] = (struct net_hole){ now_ns, now_ns + ms * MS };
}

static void crash(unsigned int worker) {
  rn_quic_close_all(world->workers[worker].base.q, net_now(world->net), 0);
  run_ms(100);
}

/* Connects the director to two workers. The next call goes to the first. */
static void use_two_workers(void) {
  set_there(true, true, false);
  echoes("warm", 4);
  echoes("warm", 4);
  world->dir.next = 0;
}

/* ---- silence ---- */

TEST_WITH(a_quiet_stream_has_no_timer, setup, finish) {
  stream(&jobs[0].o, "feed");
  run_ms(50000);
  assert_int_equal(jobs[0].o.done, 0);
  assert_int_equal(rn_call_item(seen.call, "news", 4), RN_OK);
  run_ms(20);
  assert_int_equal(jobs[0].o.items, 1);
}

TEST_WITH(a_running_job_outlives_an_outage_in_which_its_worker_counts_as_dead, setup, finish) {
  use_two_workers();
  submit(&jobs[0], 1);
  outage(0, 10000);
  set_there(false, true, false);
  run_ms(15000);
  succeeds(&jobs[0]);
  assert_int_equal(seen.runs, 1);
}

TEST_WITH(an_idempotent_job_leaves_a_silent_worker_only_for_another, setup, finish) {
  world->dir.routes[0].cfg.idempotent = true;
  submit(&jobs[0], 1);
  cut_off(0);
  run_ms(6000);
  assert_int_equal(stats()->broken, 0);
  set_there(true, true, false);
  run_ms(1000);
  assert_true(seen.runs == 2 && seen.context.attempts == 1);
  succeeds(&jobs[0]);
}

TEST_WITH(an_unacknowledged_call_fails_early_but_a_stream_waits, setup, finish) {
  use_two_workers();
  cut_off(0);
  submit(&jobs[0], 1);
  world->dir.next = 0;
  stream(&jobs[1].o, "feed");
  run_ms(5000);
  assert_true(jobs[0].setback.kind == RN_SETBACK_LOST && !jobs[0].setback.is_idempotent);
  assert_int_equal(jobs[1].o.done, 0);
}

TEST_WITH(a_new_call_waits_for_an_unreachable_worker_unless_it_has_a_standby, setup, finish) {
  outage(0, 1300);
  submit(&jobs[0], 1);
  submit_with(&jobs[1], 1, (struct rn_context){ .has = RN_HAS(STANDBY) });
  run_ms(2800);
  assert_int_equal(jobs[1].setback.kind, RN_SETBACK_UNSERVED);
  assert_int_equal(seen.runs, 1);
  succeeds(&jobs[0]);
}

TEST_WITH(a_call_to_every_worker_waits_for_the_first_within_its_timeout, setup, finish) {
  world->dir.fan.awaits = true;
  set_there(false, false, false);
  call(&jobs[0].o, "echo", "x", 1);
  run_ms(3000);
  call(&jobs[1].o, "echo", "x", 1);
  run_ms(3000);
  assert_non_null(strstr(jobs[0].o.text, RN_WIRE_NO_WORKERS));
  set_there(true, false, false);
  run_ms(300);
  assert_true(jobs[1].o.done == 1 && jobs[1].o.err == RN_OK);
  assert_int_equal(worker_stats(0)->replies, 1);
}

/* ---- retries ---- */

TEST_WITH(the_client_may_resend_a_large_idempotent_request, setup, finish) {
  world->dir.routes[0].cfg.idempotent = true;
  submit(&jobs[0], LARGE_BYTES);
  crash(0);
  const struct rn_setback s = jobs[0].setback;
  assert_true(s.kind == RN_SETBACK_LOST && s.is_idempotent && s.attempts == 1);
}

TEST_WITH(a_response_that_breaks_off_has_the_mark_of_its_route, setup, finish) {
  static const uint8_t response[10 * LARGE_BYTES];
  for (int marks = 0; marks < 2; marks++) {
    world->dir.routes[0].cfg.idempotent = marks != 0;
    submit(&jobs[marks], 1);
    rn_call_reply(seen.call, response, sizeof(response));
    run_ms(3);
    crash(0);
    run_ms(1000);
    assert_non_null(jobs[marks].cause);
    assert_string_equal(jobs[marks].cause, rn_reason_text(marks != 0 ? RN_REASON_FWD_BROKE_OFF
                                                                     : RN_REASON_FWD_BROKEN));
  }
}

static void ignore_item(void *user, struct rn_rpc_client_call *c, const uint8_t *data, size_t len) {
  (void)user, (void)c, (void)data, (void)len;
}

TEST_WITH(a_refusal_for_buffers_after_a_loss_is_not_final, setup, finish) {
  static const struct rn_rpc_stream_events events = { .item = ignore_item, .done = on_result };
  static const uint8_t item[LARGE_BYTES];
  const struct rn_status no_room =
      rn_reason_status(RN_REASON_NO_MEMORY, RN_HAS(NOT_RUN) | RN_HAS(NO_ROOM));
  struct rn_rpc_client_call *c;
  world->dir.routes[0].cfg.idempotent = true;
  use_two_workers();
  assert_int_equal(
      rn_rpc_client_stream(world->client.client, world->conn, "feed", 0, &events, jobs, &c), RN_OK);
  run_ms(100);
  crash(0);
  assert_int_equal(rn_rpc_client_send(c, item, sizeof(item)), RN_OK);
  run_ms(100);
  rn_call_reject(seen.call, &no_room);
  run_ms(100);
  assert_true(seen.runs == 2 && jobs[0].setback.kind == RN_SETBACK_LOST &&
              jobs[0].setback.is_idempotent);
}

TEST_WITH(the_attempts_of_the_client_count_here, setup, finish) {
  world->dir.routes[0].cfg.idempotent = true;
  set_there(true, true, true);
  submit_with(&jobs[0], 1, (struct rn_context){ .has = RN_HAS(ATTEMPTS), .attempts = 1 });
  crash(0);
  crash(1);
  assert_int_equal(seen.runs, 2);
  assert_int_equal(jobs[0].setback.attempts, RN_RETRY_ATTEMPTS);
}

TEST_WITH(a_call_that_crosses_the_close_of_a_drained_worker_goes_on, setup, finish) {
  use_two_workers();
  call(&jobs[0].o, "job", "", 0);
  run_ms(3);
  rn_quic_take_no_streams(world->workers[0].base.q);
  crash(0);
  assert_true(stats()->retries == 1 && seen.runs == 1);
  succeeds(&jobs[0]);
}

static void drains_through_an_outage(bool responds_first) {
  struct rn_quic *q = world->workers[0].base.q;
  submit(&jobs[0], 1);
  outage(0, 10000);
  if (!responds_first)
    rn_quic_drain(q);
  rn_call_reply(seen.call, "", 0);
  run_ms(100);
  rn_quic_drain(q);
  run_ms(9000);
  assert_true(rn_quic_drain_waits(q));
  run_ms(15000);
  assert_true(jobs[0].o.done == 1 && jobs[0].o.err == RN_OK && !rn_quic_drain_waits(q));
}

TEST_WITH(a_drain_waits_for_its_last_response_to_arrive, setup, finish) {
  drains_through_an_outage(false);
}

TEST_WITH(a_drain_waits_for_an_earlier_response_to_arrive, setup, finish) {
  drains_through_an_outage(true);
}

TEST_WITH(later_calls_do_not_prolong_a_drain, setup, finish) {
  use_two_workers();
  run_ms(100);
  rn_quic_drain(world->workers[0].base.q);
  submit(&jobs[0], 1);
  outage(0, 1000);
  rn_call_reply(seen.call, "", 0);
  run_ms(100);
  assert_false(rn_quic_drain_waits(world->workers[0].base.q));
  run_ms(3000);
}

TEST_WITH(a_draining_director_gives_back_only_the_calls_that_wait, setup, finish) {
  world->dir.routes[0].cfg.max_per_worker = 1;
  submit(&jobs[0], 1);
  submit(&jobs[1], 1);
  rn_forward_drain(world->dir.forward);
  run_ms(20);
  assert_int_equal(jobs[1].setback.kind, RN_SETBACK_DRAINING);
  succeeds(&jobs[0]);
}

/* ---- callers behind a gateway ---- */

TEST_WITH(a_batch_leaves_buffers_and_a_turn_to_another_user, setup, finish) {
  world->dir.routes[0].cfg.max_per_worker = 1;
  struct job *lone = &jobs[JOBS - 1];
  for (struct job *j = jobs; j < lone; j++)
    submit_with(j, 16000, of_user(1));
  assert_int_equal(lone[-1].setback.kind, RN_SETBACK_NO_ROOM);
  submit_with(lone, 16000, of_user(2));
  const uint32_t batch_key = seen.context.caller_key;
  succeeds(&jobs[0]);
  assert_int_not_equal(seen.context.caller_key, batch_key);
  succeeds(lone);
}

/* ---- clients that stall in a slot ---- */

struct feeder {
  bool within_item, trickles, is_wanted, has_call;
  struct rn_context context;
};

/* A client opens a stream. Only the worker knows whether others wait. Returns after how many
 * seconds the director has ended the stream; 0: it has not. */
static uint32_t seconds_of(struct feeder f) {
  static const uint8_t head[] = "\4\0\0\0feed";
  uint8_t block[32];
  const size_t block_bytes = rn_context_put(&f.context, block, sizeof(block));
  struct rn_quic_stream *s = NULL;
  assert_int_equal(rn_quic_stream_open(world->conn, &s), RN_OK);
  rn_quic_stream_own(s, &rn_quic_stream_ignored, NULL);
  assert_int_equal(rn_quic_stream_write(s, block, block_bytes, false), RN_OK);
  assert_int_equal(rn_quic_stream_write(s, head, sizeof(head) - 1, false), RN_OK);
  run_ms(100);
  if (f.within_item)
    assert_int_equal(rn_quic_stream_write(s, "\x64\0\0\0half", 8, false), RN_OK);
  if (f.has_call)
    submit(&jobs[0], 1);
  run_ms(500);
  for (uint32_t second = 1; second <= 15; second++) {
    rn_call_judge(seen.call, f.is_wanted);
    if (!f.is_wanted) /* as for a handler that takes earlier items */
      rn_call_nudge(seen.call);
    if (f.trickles && second % 3 == 0)
      assert_int_equal(rn_quic_stream_write(s, "x", 1, false), RN_OK);
    run_ms(1000);
    if (stats()->errors > 0)
      return second;
  }
  return 0;
}

TEST_WITH(only_a_client_that_stalls_within_an_item_loses_a_wanted_slot, setup, finish) {
  assert_int_equal(seconds_of((struct feeder){ .is_wanted = true }), 0);
  assert_int_equal(seconds_of((struct feeder){ .within_item = true }), 0);
  assert_int_equal(
      seconds_of((struct feeder){ .within_item = true, .trickles = true, .is_wanted = true }), 0);
  assert_in_range(seconds_of((struct feeder){ .within_item = true, .is_wanted = true }), 5, 9);
  assert_int_equal(rn_rpc_server_stats(world->dir.server)->slow_callers, 1);
}

TEST_WITH(a_stall_is_excused_for_a_proxy_but_not_for_a_caller_key, setup, finish) {
  struct feeder f = { .within_item = true, .is_wanted = true, .context = of_user(1) };
  f.context.has |= RN_HAS(CALLER_ADDR);
  f.context.caller_addr.family = 4;
  assert_int_equal(seconds_of(f), 0);
  f.context = of_user(1);
  assert_in_range(seconds_of(f), 5, 9);
}

TEST_WITH(a_client_does_not_lose_a_slot_to_the_claim_for_its_own_call, setup, finish) {
  world->dir.routes[0].cfg.max_per_worker = 1;
  assert_int_equal(
      seconds_of((struct feeder){ .within_item = true, .is_wanted = true, .has_call = true }), 0);
}

static void note_call(struct rn_call *c, bool is_whole) {
  (void)is_whole;
  seen.call = c;
}

static void forget_call(struct rn_call *c) {
  (void)c;
  seen.call = NULL;
}

TEST_WITH(the_worker_hears_of_a_pause_but_not_of_a_slow_link, setup, finish) {
  static const struct rn_handler large = {
    .name = "large", .admit = note_call, .request = on_request, .cancel = forget_call
  };
  static uint8_t head[1 + RN_WIRE_REQUEST_HEAD_BYTES(5)] = { RN_BLOCK_EMPTY }, piece[100];
  struct rn_quic_stream *s = NULL;
  for (uint32_t i = 0; i < world->worker_count; i++)
    assert_int_equal(rn_rpc_server_add(world->workers[i].server, &large), RN_OK);
  rn_wire_request_head(head + 1, 1, "large", 5, 1000000);
  assert_int_equal(rn_quic_stream_open(world->conn, &s), RN_OK);
  rn_quic_stream_own(s, &rn_quic_stream_ignored, NULL);
  assert_int_equal(rn_quic_stream_write(s, head, sizeof(head), false), RN_OK);
  for (int i = 0; i < 40; i++) {
    assert_int_equal(rn_quic_stream_write(s, piece, sizeof(piece), false), RN_OK);
    run_ms(50);
    assert_false(rn_call_has_paused(seen.call));
  }
  for (int i = 0; i < 10; i++) {
    run_ms(200);
    assert_true(rn_call_has_paused(seen.call));
  }
  assert_int_equal(stats()->errors, 0);
}

/* The other client is a gateway's user, and comes after the stalled client's next turn. */
TEST_WITH(a_client_that_has_stalled_gets_no_other_slot, setup, finish) {
  uint8_t half[1 + RN_WIRE_REQUEST_HEAD_BYTES(3) + 10] = { RN_BLOCK_EMPTY };
  world->dir.routes[0].cfg.max_per_worker = 1;
  rn_wire_request_head(half + 1, 1, "job", 3, 20);
  for (uint32_t i = 0; i < 3; i++) {
    struct rn_quic_stream *s = NULL;
    assert_int_equal(rn_quic_stream_open(world->conn, &s), RN_OK);
    rn_quic_stream_own(s, &rn_quic_stream_ignored, NULL);
    assert_int_equal(rn_quic_stream_write(s, half, sizeof(half), false), RN_OK);
  }
  run_ms(8000);
  assert_int_equal(stats()->errors, 0); /* only its own calls wait */
  submit_with(&jobs[0], 1, of_user(1));
  run_ms(8000);
  assert_true(stats()->errors == 1 && seen.runs == 1);
  succeeds(&jobs[0]);
}
