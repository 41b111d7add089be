/* The window of a stream between lcore and application, and when the application is woken. */
#include "apps_world.h"

#define US         UINT64_C(1000)
#define STEP_NS    (10 * US)
#define ITEM_BYTES 16384U
#define WIDE       196608U

/* An application with one stream. It looks at its ring once in each period. */
static struct service {
  struct fake_app *rings;
  uint64_t period_ns; /* 0: it sleeps until it is woken */
  uint64_t looked_ns;
  bool sends;
  uint64_t call;
  uint64_t sent, window;
  uint64_t most_at_once; /* bytes of items that one look has found */
  uint64_t widest;       /* that a WINDOW has named */
  uint32_t items, wakes;
  uint64_t unrung_ns, unrung_most_ns; /* for which a message has waited for the bell */
} s;
static struct outcome outcome;
static struct rn_rpc_client_call *call;
static const uint8_t zeros[ITEM_BYTES];

static void count_item(void *user, struct rn_rpc_client_call *c, const uint8_t *data, size_t len) {
  (void)c, (void)data, (void)len;
  ((struct outcome *)user)->items++;
}

static void open_stream(struct outcome *o, struct rn_rpc_client_call **out) {
  static const struct rn_rpc_stream_events events = { .item = count_item, .done = on_done };
  *o = (struct outcome){ 0 };
  assert_int_equal(
      rn_rpc_client_stream(w->rpc_client, w->client.conn, "app.items", 0, &events, o, out), RN_OK);
  turns(10);
}

static void attach(uint32_t version, uint64_t period_ns, bool sends) {
  next_version = version;
  s = (struct service){
    .rings = attach_app(0), .period_ns = period_ns, .sends = sends, .window = RN_ATTACH_WINDOW
  };
  s.rings->is_deaf = true;
  w->client_host->link = w->server_host->link =
      (struct net_link){ .delay_ns = 20 * US, .rate_bytes_s = 2000000000, .queue_ns = 10 * MS };
  open_stream(&outcome, &call);
}

static int send_up(void) {
  const struct rn_attach_head head = { .call = s.call, .total = ITEM_BYTES };
  const int err = fake_say(s.rings, RN_UP_ITEM, &head, zeros, ITEM_BYTES);
  s.sent += err == RN_OK ? ITEM_BYTES : 0;
  return err;
}

static void look(void) {
  struct rn_ring_msg msg;
  struct rn_attach_head head;
  const uint8_t *p;
  uint64_t found = 0;
  while (rn_ring_look(&s.rings->down, &msg, &p) == RN_OK) {
    memcpy(&head, p, sizeof(head));
    s.call = s.call == 0 ? head.call : s.call;
    if (msg.type == RN_DOWN_ITEM) {
      found += head.total;
      s.items++;
    } else if (msg.type == RN_DOWN_WINDOW) {
      s.sent -= head.value;
      s.window = head.total != 0 ? head.total : RN_ATTACH_WINDOW;
      s.widest = s.window > s.widest ? s.window : s.widest;
    }
  }
  rn_ring_release(&s.rings->down);
  s.most_at_once = found > s.most_at_once ? found : s.most_at_once;
  head = (struct rn_attach_head){ .call = s.call, .value = found };
  assert_true(found == 0 || fake_say(s.rings, RN_UP_TAKEN, &head, NULL, 0) == RN_OK);
  while (s.sends && s.sent < s.window && send_up() == RN_OK)
    s.items++;
}

static void look_if_woken(void) {
  const struct rn_ring_tx *down = &module->apps[0].down;
  if (rn_ring_sleeps(down)) {
    s.unrung_ns += rn_ring_used(down) > 0 ? STEP_NS : 0;
    s.unrung_most_ns = s.unrung_ns > s.unrung_most_ns ? s.unrung_ns : s.unrung_most_ns;
    return;
  }
  s.wakes++;
  s.unrung_ns = 0;
  rn_ring_awake(&s.rings->down);
  look();
  assert_true(rn_ring_sleep(&s.rings->down));
}

static void step(void) {
  net_run(w->net, net_now(w->net) + STEP_NS, NULL, NULL);
  (void)rn_modules_turn(&modules);
  if (s.period_ns == 0) {
    look_if_woken();
  } else if (net_now(w->net) - s.looked_ns >= s.period_ns) {
    s.looked_ns = net_now(w->net);
    look();
  }
}

/* Items flow in one direction, as fast as they may. */
static void flow(uint64_t ms) {
  for (uint64_t i = 0; i < ms * MS / STEP_NS; i++) {
    while (!s.sends && rn_rpc_client_send(call, zeros, ITEM_BYTES) == RN_OK)
      continue;
    step();
  }
  assert_int_equal(outcome.done, 0);
  assert_true(s.items > 10);
}

static void a_quick_handler_gets_a_wide_window(void **state) {
  (void)state;
  attach(RN_ATTACH_VERSION, 200 * US, false);
  flow(30);
  assert_int_equal(s.most_at_once, WIDE);
}

static void it_narrows_when_the_handler_becomes_slow(void **state) {
  (void)state;
  attach(RN_ATTACH_VERSION, 200 * US, false);
  flow(30);
  s.period_ns = 2 * MS;
  flow(5);
  s.most_at_once = 0;
  flow(30);
  assert_int_equal(s.most_at_once, RN_ATTACH_WINDOW);
}

static void a_second_call_keeps_the_windows_narrow(void **state) {
  static struct outcome other;
  struct rn_rpc_client_call *second;
  (void)state;
  attach(RN_ATTACH_VERSION, 200 * US, false);
  open_stream(&other, &second);
  flow(30);
  assert_int_equal(s.most_at_once, RN_ATTACH_WINDOW);
  s.sends = true;
  flow(30);
  assert_int_equal(s.widest, RN_ATTACH_WINDOW);
}

static void an_older_library_keeps_its_window(void **state) {
  (void)state;
  attach(7, 200 * US, false);
  flow(30);
  assert_int_equal(s.most_at_once, RN_ATTACH_WINDOW);
  s.sends = true;
  flow(30);
  assert_int_equal(s.widest, RN_ATTACH_WINDOW);
}

static void the_same_holds_for_a_handler_that_sends(void **state) {
  (void)state;
  attach(RN_ATTACH_VERSION, 200 * US, true);
  flow(30);
  assert_int_equal(s.widest, WIDE);
  s.period_ns = 2 * MS;
  flow(30);
  assert_int_equal(s.window, RN_ATTACH_WINDOW);
  assert_int_equal(stats().corrupt, 0);
}

/* It has not read yet that its window has narrowed, and the client has stopped reading. */
static void an_application_may_still_fill_a_window_that_has_narrowed(void **state) {
  (void)state;
  attach(RN_ATTACH_VERSION, 200 * US, true);
  flow(30);
  w->server_host->link.loss = w->client_host->link.loss = 1;
  struct app_call *c = RN_LIST_ENTRY(module->apps[0].calls.next, struct app_call, node);
  for (uint32_t i = 0; i < 100000 && c->up_open < WIDE; i++)
    step();
  c->is_wide = false;
  c->up_open -= ITEM_BYTES;
  assert_true(c->up_open >= RN_ATTACH_WINDOW);
  assert_int_equal(send_up(), RN_OK);
  (void)rn_modules_turn(&modules);
  assert_int_equal(stats().corrupt, 0);
  w->server_host->link.loss = w->client_host->link.loss = 0;
  turns(2000);
}

static void an_application_that_exceeds_a_wide_window_is_ended(void **state) {
  (void)state;
  attach(RN_ATTACH_VERSION, 200 * US, true);
  flow(30);
  assert_int_equal(s.widest, WIDE);
  w->server_host->link.loss = w->client_host->link.loss = 1;
  for (uint32_t i = 0; i < 10000 && stats().corrupt == 0; i++) {
    (void)send_up();
    (void)rn_modules_turn(&modules);
  }
  assert_int_equal(stats().corrupt, 1);
  w->server_host->link.loss = w->client_host->link.loss = 0;
  turns(100);
  assert_int_equal(hear(RN_MSG_APP_CLOSED).app_closed.status, RN_ERR_CORRUPT);
  unmap(0);
}

static void one_wake_serves_several_items_of_a_quick_stream(void **state) {
  (void)state;
  attach(RN_ATTACH_VERSION, 0, false);
  flow(30);
  s.items = s.wakes = 0;
  flow(10);
  assert_true(s.items > 3 * s.wakes);
  assert_in_range(s.unrung_most_ns, STEP_NS, 50 * US);
}

static void with_a_tick_each_item_wakes_at_once(void **state) {
  (void)state;
  topo.config.lcores.tick_ns = 200 * US;
  attach(RN_ATTACH_VERSION, 0, false);
  flow(30);
  assert_int_equal(s.unrung_most_ns, 0);
}

static void an_item_of_a_slow_stream_wakes_at_once(void **state) {
  (void)state;
  attach(RN_ATTACH_VERSION, 0, false);
  w->server_host->link.rate_bytes_s = w->client_host->link.rate_bytes_s = 50000000;
  flow(30);
  assert_int_equal(s.unrung_most_ns, 0);
}

int main(void) {
#define T(name) cmocka_unit_test_setup_teardown(name, begin, stop)
  const struct CMUnitTest tests[] = {
    T(a_quick_handler_gets_a_wide_window),
    T(it_narrows_when_the_handler_becomes_slow),
    T(a_second_call_keeps_the_windows_narrow),
    T(an_older_library_keeps_its_window),
    T(the_same_holds_for_a_handler_that_sends),
    T(an_application_may_still_fill_a_window_that_has_narrowed),
    T(an_application_that_exceeds_a_wide_window_is_ended),
    T(one_wake_serves_several_items_of_a_quick_stream),
    T(with_a_tick_each_item_wakes_at_once),
    T(an_item_of_a_slow_stream_wakes_at_once),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
