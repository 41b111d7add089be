/* Methods served by applications: streams, and hostile applications. */
#include "apps_world.h"

/* For a stream that must bring an error and no items. */
static void ignore_item(void *user, struct rn_rpc_client_call *call, const uint8_t *data,
                        size_t len) {
  (void)user, (void)call, (void)data, (void)len;
}
static const struct rn_rpc_stream_events no_items = { .item = ignore_item, .done = on_done };

/* ---- streams ---- */

static void items_go_both_ways_in_order(void **state) {
  static const size_t lengths[] = { 1, 10, 144, 145, 5000, 40000, 300000, 2 };
  static struct outcome o;
  size_t bytes = 0;
  (void)state;
  struct fake_app *f = attach_app(0);
  struct rn_rpc_client_call *c = stream(&o);
  for (uint32_t i = 0; i < 400; i++) {
    const size_t len = lengths[i % 8];
    send_item(c, i, len);
    bytes += len;
  }
  turns(3000);
  assert_int_equal(o.items, 400);
  assert_int_equal(o.len, bytes);
  assert_true(f->open_most < RN_ATTACH_WINDOW + 300000);
  assert_int_equal(rn_rpc_client_send_end(c), RN_OK);
  turns(20);
  assert_int_equal(o.done, 1);
  assert_int_equal(o.err, RN_OK);
  assert_int_equal(f->ends, 1);
}

/* Items that the application does not take stay with the client. */
static void a_slow_application_holds_the_client_up(void **state) {
  static uint8_t item[10000];
  static struct outcome o;
  uint32_t sent = 0;
  (void)state;
  struct fake_app *f = attach_app(0);
  f->holds = true;
  struct rn_rpc_client_call *c = stream(&o);
  item[sizeof(item) - 1] = 0x5a;
  for (uint32_t ms = 0; ms < 500; ms++) {
    item[0] = (uint8_t)sent;
    sent += rn_rpc_client_send(c, item, sizeof(item)) == RN_OK;
    turns(1);
  }
  /* The application gets no item after the one that exceeds the window. */
  assert_int_equal(f->open_most, 7 * sizeof(item));
  f->holds = false;
  assert_int_equal(rn_rpc_client_send_end(c), RN_OK);
  turns(2000);
  assert_int_equal(o.items, sent);
  assert_int_equal(o.done, 1);
}

/* The application reads a full ring in each turn, and the streams have items for many more. */
static void items_that_fill_the_ring_do_not_starve_a_call(void **state) {
  enum { STREAMS = 4, ITEMS = 600 };
  static struct outcome of_streams[STREAMS], o;
  struct rn_rpc_client_call *streams[STREAMS];
  (void)state;
  struct fake_app *f = attach_app(0);
  for (size_t i = 0; i < STREAMS; i++)
    streams[i] = stream(&of_streams[i]);
  f->holds = f->is_deaf = true;
  for (uint32_t i = 0; i < STREAMS * ITEMS; i++)
    send_item(streams[i / ITEMS], i % ITEMS, 2);
  turns(20);
  ask("app.echo", 32, &o);
  turns(10);
  assert_int_equal(f->count, STREAMS);
  f->is_deaf = false;
  for (int i = 0; i < 3; i++)
    turn_all();
  const uint32_t early = f->count;
  f->holds = false;
  for (size_t i = 0; i < STREAMS; i++)
    assert_int_equal(rn_rpc_client_send_end(streams[i]), RN_OK);
  turns(1000);
  for (size_t i = 0; i < STREAMS; i++)
    assert_int_equal(of_streams[i].items, ITEMS);
  assert_int_equal(early, STREAMS + 1);
}

static void a_stream_waits_for_an_application_too(void **state) {
  static struct outcome o;
  (void)state;
  attach_app(0);
  close_app(0);
  struct rn_rpc_client_call *c = stream(&o);
  send_item(c, 0, 10);
  send_item(c, 1, 10);
  assert_int_equal(rn_rpc_client_send_end(c), RN_OK);
  turns(10);
  assert_int_equal(stats().waiting, 1);
  attach_app(1);
  turns(30);
  assert_int_equal(o.items, 2);
  assert_int_equal(o.done, 1);
}

static void a_stream_ends_with_its_application(void **state) {
  static struct outcome o;
  struct rn_rpc_client_call *c;
  (void)state;
  attach_app(0);
  o = (struct outcome){ 0 };
  assert_int_equal(
      rn_rpc_client_stream(w->rpc_client, w->client.conn, "app.items", 0, &no_items, &o, &c),
      RN_OK);
  send_item(c, 0, 10);
  turns(20);
  assert_int_equal(o.done, 0);
  assert_int_equal(close_app(0), 1);
  assert_int_equal(o.done, 1);
}

static void open_streams(uint32_t count, struct outcome *o, struct rn_rpc_client_call **calls) {
  for (uint32_t i = 0; i < count; i++) {
    o[i] = (struct outcome){ 0 };
    assert_int_equal(rn_rpc_client_stream(w->rpc_client, w->client.conn, "app.items", 0, &no_items,
                                          &o[i], &calls[i]),
                     RN_OK);
  }
}

/* One client opens streams and sends nothing on them. Other clients still find places, and each
 * stream that ends makes room for the next. */
static void silent_streams_leave_places_for_others(void **state) {
  enum { OPENED = 160, SHARE = 120 }; /* 15/16 of the places */
  static struct outcome silent[OPENED], o;
  static struct rn_rpc_client_call *calls[OPENED];
  (void)state;
  struct fake_app *f = attach_app(0);
  open_streams(OPENED, silent, calls);
  turns(20);
  assert_int_equal(f->count, SHARE);
  assert_true(stats().held_back > 0);
  connect_anew();
  struct rn_rpc_client_call *c = stream(&o);
  send_item(c, 0, 10);
  expect_echo("app.echo", 10, 20);
  assert_int_equal(rn_rpc_client_send_end(c), RN_OK);
  turns(20);
  assert_int_equal(o.items, 1);
  assert_int_equal(o.done, 1);
  for (uint32_t i = 0; i < 10; i++)
    rn_rpc_client_cancel(calls[i]);
  turns(20);
  assert_int_equal(f->count, SHARE);
  for (uint32_t i = 10; i < OPENED; i++) {
    if (!silent[i].done)
      rn_rpc_client_cancel(calls[i]);
  }
  turns(20);
}

/* A second application brings new places for streams that were held back. */
static void new_places_are_for_streams_that_were_held_back(void **state) {
  enum { OPENED = 130 };
  static struct outcome o[OPENED];
  static struct rn_rpc_client_call *calls[OPENED];
  (void)state;
  struct fake_app *f = attach_app(0);
  open_streams(OPENED, o, calls);
  turns(20);
  assert_int_equal(stats().held_back, OPENED - f->count);
  const struct fake_app *g = attach_app(1);
  turns(20);
  assert_int_equal(f->count + g->count, OPENED);
  for (uint32_t i = 0; i < OPENED; i++)
    rn_rpc_client_cancel(calls[i]);
  turns(20);
}

/* Otherwise handlers that wait for a lock would hold the memory that its owner needs. */
static void large_items_stay_with_the_client_until_they_are_taken(void **state) {
  enum { STREAMS = 2 };
  static struct outcome o[STREAMS];
  static struct rn_rpc_client_call *calls[STREAMS];
  (void)state;
  struct fake_app *f = attach_app(0);
  f->holds = true;
  for (uint32_t i = 0; i < STREAMS; i++) {
    open_streams(1, &o[i], &calls[i]);
    send_item(calls[i], 0, 3000000); /* the application gets it */
    send_item(calls[i], 1, 3000000);
  }
  turns(300);
  assert_in_range(rn_rpc_server_stats(w->rpc_server)->body_bytes, 1, STREAMS << 20);
  for (uint32_t i = 0; i < STREAMS; i++) {
    assert_int_equal(o[i].done, 0);
    rn_rpc_client_cancel(calls[i]);
  }
  turns(50);
}

/* ---- hostile applications ---- */

/* Each case is one message that our library never sends. It goes to an lcore with calls of
 * "app.echo" and "app.items" in progress. */
struct wrong {
  const char *what;
  uint16_t type;
  enum { UNARY, STREAM, NO_CALL } call;
  struct rn_attach_head head;
  uint32_t len;
};

static const struct wrong wrongs[] = {
  { "an unknown type", RN_UP_COUNT, UNARY, { 0 }, 0 },
  { "type 0", 0, UNARY, { 0 }, 0 },
  { "no such call", RN_UP_REPLY, NO_CALL, { .call = 5 }, 0 },
  { "no such place", RN_UP_REPLY, NO_CALL, { .call = UINT32_MAX }, 0 },
  { "another use of the place", RN_UP_REPLY, NO_CALL, { .call = UINT64_C(77) << 32 }, 0 },
  { "more than it said", RN_UP_REPLY, UNARY, { .total = 5 }, 6 },
  { "an answer that never begins", RN_UP_REPLY, UNARY, { .total = 5 }, 0 },
  { "an item of a unary call", RN_UP_ITEM, UNARY, { .total = 5 }, 5 },
  { "an item that failed of a unary call", RN_UP_ITEM_ERROR, UNARY, { 0 }, 0 },
  { "the end of a stream for a unary call", RN_UP_END, UNARY, { 0 }, 0 },
  { "items taken of a unary call", RN_UP_TAKEN, UNARY, { 0 }, 0 },
  { "more of nothing", RN_UP_MORE, UNARY, { .total = 5 }, 5 },
  { "a long error", RN_UP_ERROR, UNARY, { .total = 1001 }, 1001 },
  { "an error in pieces", RN_UP_ERROR, UNARY, { .total = 10 }, 5 },
  { "a result for a stream", RN_UP_REPLY, STREAM, { .total = 5 }, 5 },
  { "an empty piece of an item", RN_UP_ITEM, STREAM, { .total = 1 }, 0 },
  { "more taken than was sent", RN_UP_TAKEN, STREAM, { .value = 1 }, 0 },
  { "an end with bytes", RN_UP_END, STREAM, { .total = 1 }, 1 },
  { "a piece that is too long", RN_UP_ITEM, STREAM, { .total = 40000 }, 40000 },
};

static void invalid_messages_end_that_application_alone(void **state) {
  static struct outcome o, s;
  static const uint8_t bytes[40000];
  (void)state;
  attach_app(1);
  for (size_t i = 0; i < sizeof(wrongs) / sizeof(wrongs[0]); i++) {
    const struct wrong *x = &wrongs[i];
    struct fake_app *f = open_app(0);
    serve_method(0, 1, RN_ATTACH_UNARY, "hostile", false, RN_OK);
    serve_method(0, 2, RN_ATTACH_STREAMING, "hostile.items", false, RN_OK);
    f->holds = true;
    struct rn_rpc_client_call *c;
    s = (struct outcome){ 0 };
    assert_int_equal(
        rn_rpc_client_stream(w->rpc_client, w->client.conn, "hostile.items", 0, &no_items, &s, &c),
        RN_OK);
    turns(10);
    struct fake_call *stream_call = fake_any(f);
    ask("hostile", 10, &o);
    turns(10);
    assert_int_equal(f->count, 2);
    struct rn_attach_head head = x->head;
    if (x->call == STREAM)
      head.call = stream_call->number;
    for (uint32_t k = 0; k < FAKE_CALLS && x->call == UNARY; k++)
      head.call =
          f->calls[k].number != 0 && !f->calls[k].is_stream ? f->calls[k].number : head.call;
    assert_int_equal(fake_say(f, x->type, &head, bytes, x->len), RN_OK);
    turns(10);
    const struct rn_msg closed = hear(RN_MSG_APP_CLOSED);
    if (closed.app_closed.status != RN_ERR_CORRUPT || closed.app_closed.calls != 2)
      fail_msg("%s: status %d, %u calls", x->what, closed.app_closed.status,
               closed.app_closed.calls);
    unmap(0);
    assert_true(o.done == 1 && s.done == 1);
    expect_echo("app.echo", 100, 20);
  }
  assert_int_equal(stats().corrupt, sizeof(wrongs) / sizeof(wrongs[0]));
}

/* The lcore may report the end twice: when it ended the attachment itself, and when control asked
 * for it. */
static void hear_closed(uint32_t app) {
  static struct rn_msg m;
  uint32_t n = 0;
  for (; rn_msg_pop(&from_lcore, RN_MSG_TO_CONTROL, &m) == RN_OK; n++) {
    assert_int_equal(m.type, RN_MSG_APP_CLOSED);
    assert_int_equal(m.app_closed.app, app);
  }
  rn_ring_release(&from_lcore);
  assert_in_range(n, 1, 2);
}

/* The application overwrites its whole region with random bytes, at any moment. */
static void random_memory_harms_no_other_application(void **state) {
  static struct outcome o[20];
  uint64_t x = 88172645463325252u;
  (void)state;
  attach_app(1);
  for (uint32_t round = 0; round < 60; round++) {
    struct fake_app *f = open_app(0);
    serve_method(0, 1, RN_ATTACH_UNARY, "hostile", round % 2, RN_OK);
    f->holds = f->is_deaf = true;
    for (uint32_t i = 0; i < 20; i++)
      ask("hostile", i * 500, &o[i]);
    for (uint32_t step = 0; step < 20; step++) {
      for (uint32_t n = 0; n < 2000; n++) {
        x ^= x << 13, x ^= x >> 7, x ^= x << 17;
        /* Mostly overwrite the ring's positions and its first slots. */
        const size_t reach = x & 7 ? 4096 : places[0].bytes;
        uint8_t *ring = rn_attach_up(places[0].map, &size, 0);
        if (x & 8)
          ring = places[0].map;
        const size_t left = (size_t)((uint8_t *)places[0].map + places[0].bytes - ring);
        ring[(x >> 16) % (reach < left ? reach : left)] = (uint8_t)((x >> 8) & (x & 16 ? 255 : 3));
      }
      turns(1);
    }
    expect_echo("app.echo", 100, 20);
    tell_close(0);
    turns(20);
    hear_closed(0);
    unmap(0);
  }
  turns(TIMEOUT_MS + 10);
}

/* The application starts answers and never finishes them. Other clients must still get memory. */
static void answers_that_never_end_take_half_of_the_memory(void **state) {
  enum { CALLS = 20 };
  static struct outcome o[CALLS];
  int failed = 0;
  (void)state;
  struct fake_app *f = attach_app(0);
  attach_app(1);
  serve_method(0, 1, RN_ATTACH_UNARY, "hostile", false, RN_OK);
  f->holds = true;
  for (uint32_t i = 0; i < CALLS; i++)
    ask("hostile", 10, &o[i]);
  turns(10);
  for (uint32_t i = 0; i < FAKE_CALLS; i++) {
    const struct rn_attach_head head = { .call = f->calls[i].number, .total = 8u << 20 };
    if (f->calls[i].number != 0)
      assert_int_equal(fake_say(f, RN_UP_REPLY, &head, "x", 1), RN_OK);
  }
  turns(20);
  for (uint32_t i = 0; i < CALLS; i++)
    failed += o[i].done;
  assert_true(failed >= CALLS - 4 && failed < CALLS);
  assert_true(rn_rpc_server_stats(w->rpc_server)->body_bytes <= 64u << 20);
  connect_anew();
  expect_echo("app.echo", 1000000, 200);
}

int main(void) {
#define T(name) cmocka_unit_test_setup_teardown(name, begin, stop)
  const struct CMUnitTest tests[] = {
    T(items_go_both_ways_in_order),
    T(a_slow_application_holds_the_client_up),
    T(items_that_fill_the_ring_do_not_starve_a_call),
    T(a_stream_waits_for_an_application_too),
    T(a_stream_ends_with_its_application),
    T(silent_streams_leave_places_for_others),
    T(new_places_are_for_streams_that_were_held_back),
    T(large_items_stay_with_the_client_until_they_are_taken),
    T(invalid_messages_end_that_application_alone),
    T(random_memory_harms_no_other_application),
    T(answers_that_never_end_take_half_of_the_memory),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
