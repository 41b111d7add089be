/* Places of an application, as a dispatcher sees them on the wire: calls that are turned back, and
 * claims. */
#include "rn_cases.h"

#include "apps_one_slot.h"
#include "wire/claim.h"
#include "wire/describe.h"

static void hear_grant(void *user, struct rn_rpc_client_call *c, const uint8_t *data, size_t len) {
  (void)c;
  if (len == RN_CLAIM_GRANT_BYTES) /* else it is the failed item */

    ((struct heard *)user)->granted = rn_wire_u32(data);
}

static struct heard *claim(const char *method, uint64_t age_ms) {
  static const struct rn_rpc_stream_events events = { .item = hear_grant, .done = hear_end };
  uint8_t field[RN_CLAIM_FIELD_BYTES];
  const struct rn_claim asked = { method, strlen(method), false, ticket, age_ms * MS };
  const struct rn_context x = rn_claim_context(&asked, field);
  struct heard *h = fresh();
  assert_int_equal(rn_rpc_client_stream_with(w->rpc_client, dispatcher, RN_CLAIM_METHOD, &x, 0,
                                             &events, h, &h->call),
                   RN_OK);
  turns(10);
  return h;
}

TEST_WITH(a_full_worker_turns_a_call_back_and_counts_no_error, begin_with_one_place, stop) {
  const struct heard *first = job(dispatcher, "app.echo", 5);
  for (size_t len = 5; len < 1u << 20; len *= 200) {
    const struct heard *h = job(dispatcher, "app.echo", len);
    assert_true(h->done == 1 && h->code == RPCNET_CODE_RESOURCE_EXHAUSTED &&
                h->flags == TURNED_BACK);
  }
  finish();
  assert_true(first->done == 1 && first->code == RPCNET_CODE_OK);
  assert_int_equal(rn_rpc_server_stats(w->rpc_server)->errors, 0);
  assert_int_equal(rn_rpc_server_stats(w->rpc_server)->requests, 1);
  assert_int_equal(module->admission.stats.turned_back, 3);
}

TEST_WITH(an_older_claim_comes_first_and_keeps_its_place, begin_with_one_place, stop) {
  job(other, "app.echo", 5);
  const struct heard *waits = job(other, "app.echo", 5), *c = claim("app.echo", 200);
  assert_int_equal(c->granted, 0);
  finish();
  assert_true(c->granted == 1 && c->done == 0 && app->count == 0);
  const struct heard *h = job(dispatcher, "app.echo", 5);
  assert_true(c->done == 1 && c->code == RPCNET_CODE_OK);
  finish();
  assert_true(h->done == 1 && h->code == RPCNET_CODE_OK && waits->done == 0);
  finish();
  assert_int_equal(waits->done, 1);
}

TEST_WITH(a_grant_goes_to_the_call_with_its_ticket_on_any_connection, begin_with_one_place, stop) {
  ticket = 7;
  const struct heard *c = claim("app.echo", 0);
  assert_int_equal(c->granted, RN_CLAIM_BY_TICKET | 1);
  ticket = 7 + RN_TICKETS;
  const struct heard *stranger = job(other, "app.echo", 5);
  assert_true(c->done == 0 && app->count == 0);
  ticket = 7;
  const struct heard *holder = job(other, "app.echo", 5);
  ticket = 0;
  assert_true(c->done == 1 && c->code == RPCNET_CODE_OK);
  finish();
  assert_true(holder->done == 1 && stranger->done == 0);
  finish();
}

TEST_WITH(a_connection_gets_four_tickets_at_a_time, begin_with_one_place, stop) {
  const struct heard *unused = claim("app.echo", 0);
  turns(RN_GRANT_NS / MS);
  assert_int_equal(unused->done, 1); /* so the next grants reserve nothing */
  for (ticket = 1; ticket <= 5; ticket++)
    assert_int_equal(claim("app.echo", 0)->granted, ticket <= 4 ? RN_CLAIM_BY_TICKET | 1 : 1);
  ticket = 0;
  turns(RN_GRANT_NS / MS);
}

TEST_WITH(a_claim_hears_that_others_get_places_and_is_still_granted, begin_with_one_place, stop) {
  job(other, "app.echo", 5);
  job(crate, "app.echo", 5);
  const struct heard *c = claim("app.echo", 0);
  turns(300);
  assert_int_equal(c->call->part, PART_HEAD);
  finish();
  turns(150);
  assert_true(c->call->part == PART_ITEMS && c->granted == 0);
  finish();
  assert_int_equal(c->granted, 1);
  rn_rpc_client_cancel(c->call);
  turns(10);
}

TEST_WITH(a_cancelled_claim_frees_its_place, begin_with_one_place, stop) {
  const struct heard *c = claim("app.echo", 0);
  job(other, "app.echo", 5);
  assert_true(c->granted == 1 && app->count == 0);
  rn_rpc_client_cancel(c->call);
  turns(10);
  finish();
  assert_int_equal(rn_rpc_server_stats(w->rpc_server)->cancelled, 0);
}

TEST_WITH(an_unused_grant_expires_and_the_next_reserves_nothing, begin_with_one_place, stop) {
  const struct heard *c = claim("app.echo", 0);
  job(other, "app.echo", 5);
  turns(RN_GRANT_NS / MS);
  assert_true(c->done == 1 && module->admission.stats.unused == 1);
  finish();
  c = claim("app.echo", 0);
  job(other, "app.echo", 5);
  assert_int_equal(c->granted, 1);
  finish();
  rn_rpc_client_cancel(c->call);
}

TEST_WITH(a_claim_says_whether_its_method_is_missing_or_needs_no_place, begin_with_one_place,
          stop) {
  assert_int_equal(claim("nothing", 0)->flags, TURNED_BACK);
  assert_int_equal(claim("echo", 0)->code, RPCNET_CODE_UNIMPLEMENTED);
  close_app(0);
  const struct heard *c = claim("app.echo", 0);
  assert_int_equal(c->done, 0);
  turns(GRACE_MS);
  assert_true(c->done == 1 && c->flags == TURNED_BACK);
}

TEST_WITH(a_cancelled_job_keeps_its_place_until_its_handler_ends, begin_with_one_place, stop) {
  rn_rpc_client_cancel(job(other, "app.echo", 5)->call);
  app->is_deaf = true;
  topo.config.apps.stall_ns = 0;
  assert_int_equal(job(dispatcher, "app.echo", 5)->flags, TURNED_BACK);
  assert_true(stats().places == 1 && stats().places_used == 1);
}

TEST_WITH(an_idempotent_call_goes_back_when_its_application_dies, begin_with_one_place, stop) {
  serve_method(0, 9, RN_ATTACH_UNARY, "app.again", true, RN_OK);
  const struct heard *h = job(dispatcher, "app.again", 5);
  close_app(0);
  assert_true(h->done == 1 && h->code == RPCNET_CODE_UNAVAILABLE && h->is_idempotent);
}

static void on_mark(void *out, struct rn_rpc_client_call *call, const struct rn_rpc_result *r) {
  (void)call;
  assert_true(r->err == RN_OK && r->len < sizeof(RN_MARK_SERVICE));
  memcpy(out, r->data, r->len);
}

static void expect_mark(const char *expected) {
  static const char question[] = "app.again" RN_DESCRIBE_MARK;
  char mark[sizeof(RN_MARK_SERVICE)] = "";
  struct rn_rpc_client_call *call = NULL;
  assert_int_equal(rn_rpc_client_call(w->rpc_client, dispatcher, RN_DESCRIBE_METHOD, question,
                                      strlen(question), 0, on_mark, mark, &call),
                   RN_OK);
  turns(10);
  assert_string_equal(mark, expected);
}

TEST_WITH(a_method_is_idempotent_only_while_all_its_versions_are, begin_with_one_place, stop) {
  serve_method(0, 9, RN_ATTACH_UNARY, "app.again", true, RN_OK);
  expect_mark(RN_MARK_SERVICE);
  open_app(1);
  serve_method(1, 9, RN_ATTACH_UNARY, "app.again", false, RN_OK);
  expect_mark(RN_MARK_NONE);
  close_app(1);
  expect_mark(RN_MARK_SERVICE);
}

TEST_WITH(a_large_request_of_an_unknown_method_is_refused_at_its_head, begin_with_one_place, stop) {
  assert_int_equal(job(dispatcher, "nothing", 1u << 20)->code, RPCNET_CODE_UNIMPLEMENTED);
  assert_in_range(rn_quic_stats(w->server.q)->rx_bytes, 1, 2 * RN_QUIC_FIRST_WINDOW);
  assert_int_equal(rn_rpc_server_stats(w->rpc_server)->requests, 1);
}

static void drain(void) {
  assert_int_equal(tell(&(struct rn_msg){ .type = RN_MSG_CTL_DRAIN }), RN_OK);
  turns(10);
}

static bool is_unavailable(const struct heard *h) {
  return h->done == 1 && h->code == RPCNET_CODE_UNAVAILABLE && h->flags == RN_HAS(NOT_RUN);
}

TEST_WITH(a_draining_node_begins_only_what_cannot_go_elsewhere, begin_with_one_place, stop) {
  const struct heard *begun = job(other, "app.echo", 5), *small = job(other, "app.echo", 5);
  const struct heard *large = job(other, "app.echo", 1u << 20);
  const struct heard *of_crate = job(crate, "app.echo", 5), *c = claim("app.echo", 1000);
  drain();
  assert_true(is_unavailable(small) && is_unavailable(large));
  assert_true(c->done == 1 && c->granted == 0 && c->flags == TURNED_BACK);
  finish();
  finish();
  assert_true(begun->done == 1 && begun->code == RPCNET_CODE_OK);
  assert_true(of_crate->done == 1 && of_crate->code == RPCNET_CODE_OK);
}

TEST_WITH(a_draining_node_refuses_the_calls_that_come_back_to_its_queue, begin_with_one_place,
          stop) {
  topo.config.apps.grace_ns = 1000 * MS;
  serve_method(0, 9, RN_ATTACH_UNARY, "app.again", true, RN_OK);
  const struct heard *h = job(other, "app.again", 5);
  drain();
  close_app(0);
  turns(300);
  assert_true(h->done == 1 && h->code == RPCNET_CODE_UNAVAILABLE && h->flags == 0);
  turns(1000);
}

/* Lets time pass in large steps, and keeps the connections alive. */
static void pass_s(uint32_t seconds) {
  rn_quic_conn_keep_alive(dispatcher, 10000 * MS);
  rn_quic_conn_keep_alive(other, 10000 * MS);
  for (uint32_t i = 0; i < seconds; i++) {
    run_ms(999);
    turns(1);
  }
}

static void redeploy_with_a_gap(void) {
  const struct rn_msg m = { .type = RN_MSG_APP_LEAVE,
                            .app_leave = { .app = 0, .generation = places[0].generation } };
  assert_int_equal(tell(&m), RN_OK);
  turns(10);
  finish();
  hear(RN_MSG_APP_IDLE);
  close_app(0);
}

TEST_WITH(direct_jobs_that_wait_outlast_the_loading_of_a_successor, begin_with_one_place, stop) {
  const struct rn_rpc_server_config untimed = { .max_request_bytes = 4096, .max_item_bytes = 4096 };
  assert_int_equal(rn_rpc_server_configure(w->rpc_server, &untimed), RN_OK);
  topo.config.apps.grace_ns = RN_CONFIG_AUTO_NS;
  job(other, "app.echo", 5);
  const struct heard *waits = job(other, "app.echo", 5);
  redeploy_with_a_gap();
  turns(10000);
  app = attach_app(0);
  turns(20);
  assert_true(waits->done == 1 && waits->code == RPCNET_CODE_OK);

  close_app(0); /* a crash, without a queue */
  pass_s(58);
  waits = job(other, "app.echo", 5);
  assert_int_equal(waits->done, 0);
  pass_s(2);
  assert_true(is_unavailable(waits));
}

TEST_WITH(a_method_is_unavailable_for_ten_minutes_and_then_unknown, begin_with_one_place, stop) {
  close_app(0);
  pass_s(300);
  attach_app(0);
  const struct heard *h = job(other, "app.echo", 5);
  assert_true(h->done == 1 && h->code == RPCNET_CODE_OK);
  close_app(0);
  pass_s(598);
  assert_true(is_unavailable(job(other, "app.echo", 5)));
  assert_true(is_unavailable(job(other, "app.echo", 1u << 20)));
  assert_true(is_unavailable(job(dispatcher, "app.echo", 5)));
  assert_int_equal(claim("app.echo", 0)->flags, TURNED_BACK);
  pass_s(2);
  assert_int_equal(job(other, "app.echo", 5)->code, RPCNET_CODE_UNIMPLEMENTED);
}

TEST_WITH(a_method_that_comes_back_as_a_stream_is_no_longer_unary, begin_with_one_place, stop) {
  close_app(0);
  open_app(0);
  serve_method(0, 1, RN_ATTACH_STREAMING, "app.echo", false, RN_OK);
  pass_s(6);
  assert_int_equal(job(other, "app.echo", 5)->code, RPCNET_CODE_UNIMPLEMENTED);
}

TEST_WITH(a_health_check_does_not_wait_for_a_service, begin_with_one_place, stop) {
  serve_method(0, 9, RN_ATTACH_UNARY, "grpc.health.v1.Health.Check", false, RN_OK);
  close_app(0);
  assert_true(is_unavailable(job(other, "grpc.health.v1.Health.Check", 5)));
}

/* The lcore's count of the abandoned calls of app.echo. */
static uint32_t abandoned(void) {
  uint32_t by_method[RN_ATTACH_METHODS_MAX] = { 0 };
  assert_int_equal(tell(&(struct rn_msg){ .type = RN_MSG_APPS }), RN_OK);
  const struct rn_msg m = hear(RN_MSG_APP);
  hear(RN_MSG_APPS_END);
  memcpy(by_method, m.tail, m.tail_bytes);
  assert_true(m.app.abandoned == by_method[7] && stats().abandoned == by_method[7]);
  return by_method[7];
}

TEST_WITH(a_handler_is_abandoned_ten_seconds_after_its_caller, begin_with_one_place, stop) {
  job(other, "app.echo", 5);
  app->is_deaf = true;
  pass_s(TIMEOUT_MS / 1000 + 9);
  assert_int_equal(abandoned(), 0);
  pass_s(1);
  assert_int_equal(abandoned(), 1);
  finish();
  assert_int_equal(abandoned(), 0);
}

TEST_WITH(the_place_of_a_dead_application_is_free_only_for_the_next, begin_with_one_place, stop) {
  job(other, "app.echo", 5);
  close_app(0);
  assert_int_equal(rn_slots_used(&module->admission.slots, 0), 1);
  attach_app(0);
  const struct heard *h = job(dispatcher, "app.echo", 5);
  assert_true(h->done == 1 && h->code == RPCNET_CODE_OK);
}

/* The limit is as an overload leaves it. The call under it is a subscription, or a long poll. */
TEST_WITH(a_learnt_limit_ends_if_the_calls_under_it_do_not, begin_with_one_place, stop) {
  close_app(0);
  next_places = 0;
  app = attach_app(0);
  app->holds = true;
  const struct rn_rpc_server_config patient = { .max_request_bytes = 1024, .max_item_bytes = 1024 };
  assert_int_equal(rn_rpc_server_configure(w->rpc_server, &patient), RN_OK);
  job(other, "app.echo", 5);
  struct app_call *first = RN_LIST_ENTRY(module->apps[0].calls.next, struct app_call, node);
  first->method->wait.limit = (struct rn_limit){ .most = RN_LIMIT_ONE, .budget_ns = 100 * MS };
  const struct heard *c = claim("app.echo", 0);
  turns(1500);
  assert_int_equal(c->granted, 0);
  turns(1500);
  assert_int_not_equal(c->granted, 0);
  rn_rpc_client_cancel(c->call);
}

/* A handler that blocks answers first, and only then releases its call's slot in the ring. */
TEST_WITH(a_thread_that_has_blocked_gets_the_next_job_at_once, begin_with_one_place, stop) {
  struct rn_ring_msg msg;
  struct rn_attach_head head;
  const uint8_t *bytes;
  (void)state;
  app->is_deaf = true;
  job(other, "app.echo", 5);
  job(other, "app.echo", 5);
  assert_true(module->apps[0].is_stalled);
  assert_int_equal(rn_ring_look(&app->down, &msg, &bytes), RN_OK);
  memcpy(&head, bytes, sizeof(head));
  assert_int_equal(fake_say(app, RN_UP_REPLY, &(struct rn_attach_head){ .call = head.call }, "", 0),
                   RN_OK);
  turn_all();
  rn_ring_release(&app->down);
  turn_all();
  assert_int_equal(stats().calls, 2);
}

/* ---- calls that a dead application has left in its ring ---- */

/* Replaces the application by one that counts the calls that it takes, and reads nothing. */
static struct rn_annex *attach_counting(void) {
  close_app(0);
  next_version = 3;
  next_places = 0;
  topo.config.apps.stall_ns = 0;
  app = attach_app(0);
  next_version = 1;
  app->is_deaf = true;
  rn_annex_count_calls(module->apps[0].annex, 1);
  return module->apps[0].annex;
}

TEST_WITH(a_crash_fails_only_the_calls_that_the_application_has_taken, begin_with_one_place, stop) {
  static const struct rn_rpc_stream_events events = { .item = hear_grant, .done = hear_end };
  (void)state;
  struct rn_annex *annex = attach_counting();
  const struct heard *begun = job(dispatcher, "app.echo", 5),
                     *behind = job(dispatcher, "app.echo", 5),
                     *direct = job(other, "app.echo", 40000); /* too large to be kept */
  struct heard *items = fresh();
  assert_int_equal(rn_rpc_client_stream_with(w->rpc_client, dispatcher, "app.items",
                                             &(struct rn_context){ .has = RN_HAS(NO_QUEUE) }, 0,
                                             &events, items, &items->call),
                   RN_OK);
  turns(10);
  assert_true(rn_annex_take_call(annex, 0));
  close_app(0);
  assert_true(begun->code == RPCNET_CODE_UNAVAILABLE && begun->flags == 0);
  assert_int_equal(behind->flags, TURNED_BACK);
  assert_true(direct->code == RPCNET_CODE_UNAVAILABLE && direct->flags == RN_HAS(NOT_RUN));
  assert_true(items->code == RPCNET_CODE_UNAVAILABLE && items->flags == TURNED_BACK);
}

TEST_WITH(a_direct_job_behind_a_crashed_one_goes_to_the_successor, begin_with_one_place, stop) {
  struct rn_annex *annex = attach_counting();
  const struct heard *begun = job(other, "app.echo", 5), *behind = job(other, "app.echo", 5);
  assert_true(rn_annex_take_call(annex, 0));
  assert_int_equal(close_app(0), 1);
  assert_true(begun->code == RPCNET_CODE_UNAVAILABLE && behind->done == 0);
  attach_app(0);
  turns(10);
  assert_true(behind->done == 1 && behind->code == RPCNET_CODE_OK);
}

TEST_WITH(a_count_that_makes_no_sense_says_that_all_calls_may_have_run, begin_with_one_place,
          stop) {
  static const uint64_t counts[] = { 0, 3, UINT64_MAX };
  (void)state;
  for (size_t i = 0; i < sizeof(counts) / sizeof(counts[0]); i++) {
    attach_counting()->first.taken[0] = counts[i];
    const struct heard *h = job(dispatcher, "app.echo", 5);
    close_app(0);
    assert_true(h->code == RPCNET_CODE_UNAVAILABLE && h->flags == 0);
    attach_app(0);
  }
}
