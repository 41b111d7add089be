/* Large requests that arrive slowly or pause, while slots are scarce or their service drains. */
#include "rn_cases.h"

#include "apps_one_slot.h"

TEST_WITH(a_large_request_stays_with_its_client_until_it_has_a_place, begin_with_one_place, stop) {
  job(other, "app.echo", 5);
  const struct heard *h = job(other, "app.echo", 1u << 20),
                     *gone = job(other, "app.echo", 1u << 20);
  assert_in_range(rn_rpc_server_stats(w->rpc_server)->body_bytes, 1, 2 * 65536);
  assert_int_equal(stats().waiting, 2);
  rn_rpc_client_cancel(gone->call);
  app->holds = false;
  turns(500);
  assert_true(h->done == 1 && h->code == RPCNET_CODE_OK && stats().calls == 2);
}

TEST_WITH(a_request_that_stops_gives_its_place_back_and_keeps_its_turn, begin_with_one_place,
          stop) {
  enum { PARAMS = 100000 };
  static uint8_t request[RN_WIRE_REQUEST_HEAD_BYTES(8) + PARAMS];
  struct rn_quic_stream *s = NULL;
  rn_wire_request_head(request, 1, "app.echo", 8, PARAMS);
  assert_int_equal(rn_quic_stream_open(crate, &s), RN_OK);
  rn_quic_stream_own(s, &rn_quic_stream_ignored, NULL);
  assert_int_equal(rn_quic_stream_write(s, request, sizeof(request) - 1, false), RN_OK);
  turns(1000);
  assert_true(stats().places_used == 1 && module->admission.stats.paused == 0);
  const struct heard *first = job(other, "app.echo", 5);
  turns(50);
  assert_true(app->count == 1 && module->admission.stats.paused == 1);
  const struct heard *second = job(other, "app.echo", 5);
  assert_int_equal(rn_quic_stream_write(s, "", 1, false), RN_OK);
  turns(20);
  assert_int_equal(stats().waiting, 2);
  finish();
  finish();
  assert_true(first->done == 1 && second->done == 0);
  finish();
  assert_true(second->done == 1 && rn_rpc_server_stats(w->rpc_server)->errors == 0);
}

/* Sends all but the last byte of a request, as far as the node takes it. */
static struct rn_quic_stream *all_but_a_byte(struct rn_quic_conn *conn, size_t params) {
  static uint8_t request[1 + RN_WIRE_REQUEST_HEAD_BYTES(8) + (9u << 20)] = { RN_BLOCK_EMPTY };
  const size_t all = RN_WIRE_REQUEST_HEAD_BYTES(8) + params;
  struct rn_quic_stream *s = NULL;
  rn_wire_request_head(request + 1, 1, "app.echo", 8, params);
  assert_int_equal(rn_quic_stream_open(conn, &s), RN_OK);
  rn_quic_stream_own(s, &rn_quic_stream_ignored, NULL);
  for (size_t sent = 0, waits = 0; sent < all; waits++) {
    const size_t len = all - sent < 65536 ? all - sent : 65536;
    assert_true(waits < 5000);
    sent += rn_quic_stream_write(s, request + sent, len, false) == RN_OK ? len : 0;
    turns(2);
  }
  turns(300);
  return s;
}

static void allow_large_and_slow(void) {
  const struct rn_rpc_server_config cfg = { .max_request_bytes = 16u << 20,
                                            .max_item_bytes = 8u << 20,
                                            .request_timeout_ns = 35000 * MS };
  assert_int_equal(rn_rpc_server_configure(w->rpc_server, &cfg), RN_OK);
}

static void leave(void) {
  const struct rn_msg m = { .type = RN_MSG_APP_LEAVE, .app_leave = { 0, places[0].generation, 0 } };
  assert_int_equal(tell(&m), RN_OK);
}

static void whole_requests_beside_one_without_memory(bool drains) {
  enum { PAUSED = 3 }; /* their blocks fill three quarters of the memory */
  struct rn_quic_stream *paused[PAUSED];
  allow_large_and_slow();
  for (int i = 0; i < PAUSED; i++)
    paused[i] = all_but_a_byte(dial_from((uint16_t)(5000 + i)), 9u << 20);
  const struct heard *h = job(other, "app.echo", 9u << 20);
  turns(300);
  assert_int_equal(module->admission.stats.paused, PAUSED);
  assert_int_equal(rn_rpc_server_stats(w->rpc_server)->body_waiting, 1);
  if (drains)
    leave();
  for (int i = 0; i < PAUSED; i++)
    assert_int_equal(rn_quic_stream_write(paused[i], "", 1, false), RN_OK);
  for (int i = 0; i <= PAUSED; i++) {
    for (int ms = 0; ms < 3000 && app->count == 0; ms++)
      turns(1);
    turns(500);
    finish();
  }
  assert_true(h->done == 1 && rn_rpc_server_stats(w->rpc_server)->errors == 0);
}

TEST_WITH(whole_requests_and_one_without_memory_do_not_wait_for_each_other, begin_with_one_place,
          stop) {
  whole_requests_beside_one_without_memory(false);
}

TEST_WITH(nor_do_they_while_their_service_drains, begin_with_one_place, stop) {
  whole_requests_beside_one_without_memory(true);
  (void)hear(RN_MSG_APP_IDLE);
}

TEST_WITH(a_drain_finishes_a_request_that_has_paused, begin_with_one_place, stop) {
  struct rn_quic_stream *s = all_but_a_byte(dispatcher, 100000);
  job(other, "app.echo", 5);
  turns(50);
  assert_int_equal(module->admission.stats.paused, 1);
  module->is_draining = true;
  assert_int_equal(rn_quic_stream_write(s, "", 1, false), RN_OK);
  turns(20);
  finish();
  turns(20);
  finish();
  assert_int_equal(rn_rpc_server_stats(w->rpc_server)->errors, 0);
}

/* An upload gives its slot to another call, and then the only application begins to drain. */
static struct rn_quic_stream *pause_then_leave(void) {
  allow_large_and_slow();
  struct rn_quic_stream *s = all_but_a_byte(dispatcher, 100000);
  job(other, "app.echo", 5);
  turns(50);
  assert_int_equal(module->admission.stats.paused, 1);
  leave();
  return s;
}

TEST_WITH(a_draining_service_finishes_a_request_that_has_paused, begin_with_one_place, stop) {
  struct rn_quic_stream *s = pause_then_leave();
  const struct heard *later = job(other, "app.echo", 5);
  finish();
  turns(2000);
  hear_nothing();
  assert_int_equal(app->count, 0);
  assert_int_equal(rn_quic_stream_write(s, "", 1, false), RN_OK);
  turns(20);
  finish();
  (void)hear(RN_MSG_APP_IDLE);
  assert_true(later->done == 0 && rn_rpc_server_stats(w->rpc_server)->errors == 0);
}

TEST_WITH(such_a_request_waits_for_a_slot_of_the_draining_service, begin_with_one_place, stop) {
  assert_int_equal(rn_quic_stream_write(pause_then_leave(), "", 1, false), RN_OK);
  turns(200);
  finish();
  hear_nothing();
  finish();
  (void)hear(RN_MSG_APP_IDLE);
}

TEST_WITH(a_request_that_waits_for_a_successor_does_not_hold_the_drain, begin_with_one_place,
          stop) {
  struct rn_quic_stream *s = pause_then_leave();
  finish();
  next_places = 1;
  app = attach_app(1);
  app->holds = true;
  job(other, "app.echo", 5);
  assert_int_equal(rn_quic_stream_write(s, "", 1, false), RN_OK);
  turns(7000);
  (void)hear(RN_MSG_APP_IDLE);
  finish();
  finish();
}

TEST_WITH(a_request_for_a_paused_method_does_not_hold_the_drain, begin_with_one_place, stop) {
  topo.config.apps.grace_ns = RN_CONFIG_AUTO_NS;
  allow_large_and_slow();
  struct rn_quic_stream *s = all_but_a_byte(dispatcher, 100000);
  job(other, "app.echo", 5);
  turns(50);
  assert_int_equal(module->admission.stats.paused, 1);
  const struct rn_msg pause = {
    .type = RN_MSG_APP_FORGET,
    .app_forget = { .generation = places[0].generation, .number = 7, .pauses = 1 }
  };
  assert_int_equal(tell(&pause), RN_OK);
  hear_done(7, RN_OK);
  leave();
  finish();
  assert_int_equal(rn_quic_stream_write(s, "", 1, false), RN_OK);
  turns(7000);
  (void)hear(RN_MSG_APP_IDLE);
  close_app(0);
  app = attach_app(0);
  app->holds = true;
  turns(20);
  finish();
  topo.config.apps.grace_ns = GRACE_MS * MS; /* `stop` waits for it */
}

TEST_WITH(a_frozen_request_is_left_to_the_next_service, begin_with_one_place, stop) {
  struct rn_quic_stream *s = pause_then_leave();
  finish();
  turns(3000);
  hear_nothing();
  turns(3000);
  (void)hear(RN_MSG_APP_IDLE);
  close_app(0);
  app = attach_app(0);
  app->holds = true;
  assert_int_equal(rn_quic_stream_write(s, "", 1, false), RN_OK);
  turns(20);
  finish();
}

/* Sends a request for twice the server's timeout, and then restarts the application. */
static struct rn_quic_stream *outlast_the_application(bool waits_first) {
  enum { PIECE = 2000, PIECES = 100, PARAMS = PIECE * PIECES };
  static uint8_t request[1 + RN_WIRE_REQUEST_HEAD_BYTES(8) + PARAMS] = { RN_BLOCK_EMPTY };
  const struct rn_rpc_server_config cfg = { .max_request_bytes = 1u << 20,
                                            .max_item_bytes = 4096,
                                            .request_timeout_ns = 1000 * MS };
  struct rn_quic_stream *s = NULL;
  assert_int_equal(rn_rpc_server_configure(w->rpc_server, &cfg), RN_OK);
  if (waits_first)
    job(other, "app.echo", 5);
  rn_wire_request_head(request + 1, 1, "app.echo", 8, PARAMS);
  assert_int_equal(rn_quic_stream_open(dispatcher, &s), RN_OK);
  rn_quic_stream_own(s, &rn_quic_stream_ignored, NULL);
  for (size_t i = 0; i <= PIECES; i++) {
    const size_t len = i < PIECES ? PIECE : sizeof(request) - 1 - i * PIECE;
    assert_int_equal(rn_quic_stream_write(s, request + i * PIECE, len, false), RN_OK);
    turns(20);
    if (waits_first && i == 0)
      finish();
  }
  const struct app_call *c = RN_LIST_ENTRY(module->apps[0].coming.next, struct app_call, node);
  close_app(0);
  turns(20);
  assert_int_equal(stats().waiting, 1);
  assert_true(c->entry.w.deadline_ns > apps_now(module)); /* or a queue that moves would shed it */
  return s;
}

static void serve_after_restart(struct rn_quic_stream *s) {
  assert_int_equal(rn_quic_stream_write(s, "", 1, false), RN_OK);
  turns(20);
  assert_false(rn_list_empty(&module->whole)); /* so that a request without memory gives way */
  app = attach_app(0);
  app->holds = true;
  turns(20);
  finish();
  assert_int_equal(rn_rpc_server_stats(w->rpc_server)->errors, 0);
}

TEST_WITH(the_time_of_an_upload_does_not_count_when_it_queues, begin_with_one_place, stop) {
  serve_after_restart(outlast_the_application(false));
}

TEST_WITH(the_time_of_an_upload_does_not_count_when_it_queues_again, begin_with_one_place, stop) {
  serve_after_restart(outlast_the_application(true));
}

/* A director's uploads wait whole when an old process ends. Their client keeps them. */
static void strand_whole_requests(uint32_t count) {
  enum { PARAMS = 100000, MOST = 8 };
  static uint8_t request[64 + RN_WIRE_REQUEST_HEAD_BYTES(8) + PARAMS];
  const struct rn_context x = { .has = RN_HAS(NO_QUEUE) | RN_HAS(ATTEMPTS), .attempts = 1 };
  const size_t block = rn_context_put(&x, request, 64);
  struct rn_quic_stream *s[MOST];
  assert_true(block != 0 && count <= MOST);
  rn_wire_request_head(request + block, 1, "app.echo", 8, PARAMS);
  allow_large_and_slow();
  for (uint32_t i = 0; i < count; i++) {
    const size_t len = block + RN_WIRE_REQUEST_HEAD_BYTES(8) + PARAMS - 1;
    if (i > 0)
      finish();
    assert_int_equal(rn_quic_stream_open(dispatcher, &s[i]), RN_OK);
    rn_quic_stream_own(s[i], &rn_quic_stream_ignored, NULL);
    assert_int_equal(rn_quic_stream_write(s[i], request, len, false), RN_OK);
    turns(300);
    job(other, "app.echo", 5); /* takes the upload's slot */
    turns(50);
  }
  for (uint32_t i = 0; i < count; i++)
    assert_int_equal(rn_quic_stream_write(s[i], "", 1, false), RN_OK);
  turns(10000);
  (void)close_app(0);
  assert_int_equal(stats().waiting, count);
}

/* Each thread is an attachment with one slot, and ends by itself. */
static void crash_young_process(uint32_t threads) {
  next_places = 1;
  for (uint32_t i = 0; i < threads; i++)
    attach_app(i)->holds = true;
  turns(20);
  for (uint32_t i = 0; i < threads; i++)
    (void)close_app(i);
}

TEST_WITH(whole_requests_go_back_after_two_crashes_but_not_after_one_of_two_threads,
          begin_with_one_place, stop) {
  strand_whole_requests(6);
  crash_young_process(2);
  assert_int_equal(module->admission.stats.turned_back, 0);
  assert_int_equal(stats().waiting, 4);
  crash_young_process(1);
  assert_int_equal(module->admission.stats.turned_back, 3);
  assert_int_equal(stats().waiting, 0);
}
