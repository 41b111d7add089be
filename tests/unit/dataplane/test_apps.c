/* Methods served by applications: calls, waiting calls, and what happens to them when an
 * application ends. */
#include "apps_world.h"

/* ---- unary ---- */

static void calls_of_every_size_come_back(void **state) {
  static const size_t lengths[] = { 0,     1,     100,    144,    145,    1000,    5000,
                                    32744, 32745, 130976, 130977, 300000, 1000000, 7000000 };
  (void)state;
  attach_app(0);
  for (size_t i = 0; i < sizeof(lengths) / sizeof(lengths[0]); i++)
    expect_echo("app.echo", lengths[i], 2000);
  assert_int_equal(stats().calls, sizeof(lengths) / sizeof(lengths[0]));
  assert_int_equal(stats().answered, stats().calls);
  assert_int_equal(rn_rpc_server_stats(w->rpc_server)->body_bytes, 0);
}

static void an_error_is_passed_on_as_text(void **state) {
  static struct outcome o;
  (void)state;
  struct fake_app *f = attach_app(0);
  f->holds = true;
  ask("app.echo", 3, &o);
  turns(10);
  fake_end(f, fake_any(f), RN_UP_ERROR, "no such \xc3\xa9tude");
  turns(10);
  assert_string_equal(o.text, "Stream error: no such \xc3\xa9tude");
  ask("app.echo", 3, &o);
  turns(10);
  fake_end(f, fake_any(f), RN_UP_ERROR, "bad \xff text");
  turns(10);
  assert_string_equal(o.text, "Stream error: bad ? text");
  assert_int_equal(stats().errors, 2);
}

static void the_lcore_awaits_an_application_that_it_has_woken(void **state) {
  static struct outcome o;
  (void)state;
  struct fake_app *f = attach_app(0);
  expect_echo("app.echo", 3, 100);
  assert_false(modules.awaits_process);
  assert_true(rn_ring_sleep(&f->down));
  f->is_deaf = true;
  ask("app.echo", 3, &o);
  turns(10);
  assert_true(modules.awaits_process);

  struct pollfd fds[RN_MODULES_MAX];
  modules.naps = true;
  assert_int_equal(rn_modules_sleep(&modules, fds), 1);
  assert_false(rn_ring_sleeps(&f->up)); /* no bell in the middle of a burst, but at its end */
  assert_true(rn_ring_must_wake(&f->up));
  f->is_deaf = modules.naps = false;
  turns(10);
  assert_int_equal(o.done, 1);
  assert_false(modules.awaits_process);
}

static void many_calls_share_two_applications(void **state) {
  enum { CALLS = 250 };
  static struct outcome o[CALLS];
  (void)state;
  struct fake_app *a = attach_app(0), *b = attach_app(1);
  a->holds = b->holds = true;
  for (uint32_t i = 0; i < CALLS; i++)
    ask("app.echo", i, &o[i]);
  turns(20);
  assert_int_equal(a->count, 125);
  assert_int_equal(b->count, 125);
  a->holds = b->holds = false;
  turns(20);
  for (uint32_t i = 0; i < CALLS; i++)
    assert_true(o[i].done == 1 && o[i].err == RN_OK && o[i].len == i);
}

/* ---- no room ---- */

static void calls_wait_for_room_up_to_a_limit(void **state) {
  enum { CALLS = 50, HAS = 4 };
  static struct outcome o[CALLS];
  int refused = 0;
  (void)state;
  most_calls = HAS;
  struct fake_app *f = attach_app(0);
  f->holds = true;
  for (uint32_t i = 0; i < CALLS; i++)
    ask("app.echo", 10, &o[i]);
  turns(20);
  assert_int_equal(f->count, HAS);
  for (uint32_t i = 0; i < CALLS; i++) {
    refused += o[i].done;
    assert_true(o[i].done == 0 ||
                strcmp(o[i].text, "Stream error: Internal error: server overloaded: too many calls "
                                  "wait (apps.waiting)") == 0);
  }
  assert_int_equal(refused, stats().refused);
  assert_int_equal(refused, CALLS - HAS - WAITING / 2); /* one client may use half of WAITING */
  f->holds = false;
  turns(60);
  for (uint32_t i = 0; i < CALLS; i++)
    assert_int_equal(o[i].done, 1);
  assert_int_equal(stats().answered, CALLS - (uint32_t)refused);
}

/* An application with 2 places has 30 calls of "app.echo". A later call of `method` must be
 * answered after only a few of these 30. anew: another client makes the later call. */
static void overtakes(const char *method, bool anew) {
  enum { MANY = 30 };
  static struct outcome many[MANY], o;
  uint32_t before = 0;
  most_calls = 2;
  struct fake_app *f = attach_app(0);
  serve_method(0, 9, RN_ATTACH_UNARY, "app.other", false, RN_OK);
  f->holds = true;
  for (uint32_t i = 0; i < MANY; i++)
    ask("app.echo", 10, &many[i]);
  turns(5);
  if (anew)
    connect_anew();
  ask(method, 10, &o);
  turns(5);
  assert_int_equal(stats().waiting, MANY - 1);
  f->holds = false;
  while (o.done == 0)
    turn_all(), run_ms(1);
  for (uint32_t i = 0; i < MANY; i++)
    before += (uint32_t)many[i].done;
  assert_in_range(before, 1, 10);
  turns(50);
  assert_int_equal(stats().waiting, 0);
}

static void clients_that_wait_take_turns(void **state) {
  (void)state;
  overtakes("app.echo", true);
}

static void methods_that_wait_take_turns(void **state) {
  (void)state;
  overtakes("app.other", false);
}

static void calls_wait_until_an_application_comes_back(void **state) {
  static struct outcome o[3];
  (void)state;
  attach_app(0);
  expect_echo("app.echo", 10, 20);
  assert_int_equal(close_app(0), 0);
  ask("app.echo", 100, &o[0]);
  ask("app.echo", 100000, &o[1]);
  turns(GRACE_MS / 2);
  assert_int_equal(o[0].done + o[1].done, 0);
  attach_app(1);
  turns(30);
  assert_true(o[0].err == RN_OK && o[0].len == 100 && o[1].err == RN_OK && o[1].len == 100000);
  close_app(1);
  ask("app.echo", 100, &o[2]);
  turns(GRACE_MS + 10);
  assert_string_equal(
      o[2].text,
      "Stream error: Internal error: no application serves this method any more (apps.grace)");
  expect_error("app.echo", o[2].text);
  assert_int_equal(stats().given_up, 2);
}

/* ---- the end of an application ---- */

static void its_calls_end_with_an_error_or_go_elsewhere(void **state) {
  enum { CALLS = 100 };
  static struct outcome o[CALLS];
  (void)state;
  struct fake_app *f = open_app(0);
  serve_method(0, 1, RN_ATTACH_UNARY, "once", false, RN_OK);
  serve_method(0, 2, RN_ATTACH_UNARY, "again", true, RN_OK);
  f->holds = true;
  for (uint32_t i = 0; i < CALLS; i++)
    ask(i % 2 ? "again" : "once", i < 90 ? i : 50000, &o[i]);
  turns(20);
  assert_int_equal(f->count, CALLS);
  f = open_app(1);
  serve_method(1, 5, RN_ATTACH_UNARY, "again", true, RN_OK);
  assert_int_equal(close_app(0), CALLS / 2);
  turns(20);
  for (uint32_t i = 0; i < CALLS; i++) {
    assert_int_equal(o[i].done, 1);
    if (i % 2)
      assert_int_equal(o[i].err, RN_OK);
    else
      assert_string_equal(
          o[i].text,
          "Stream error: Internal error: the application that served this call has ended");
  }
  assert_int_equal(stats().repeated, CALLS / 2);
  assert_int_equal(stats().lost, CALLS / 2);
}

static void a_call_does_not_end_one_application_after_the_other(void **state) {
  static struct outcome o;
  (void)state;
  for (uint32_t i = 0; i < 3; i++) {
    struct fake_app *f = open_app(i);
    serve_method(i, 2, RN_ATTACH_UNARY, "again", true, RN_OK);
    f->holds = true;
  }
  ask("again", 10, &o);
  for (uint32_t n = 0; n < 3; n++) {
    turns(10);
    assert_int_equal(o.done, 0);
    for (uint32_t i = 0; i < 3; i++) {
      if (places[i].map != NULL && places[i].app.count == 1) {
        close_app(i);
        break;
      }
    }
  }
  assert_int_equal(o.done, 1);
  assert_int_equal(stats().repeated, 2);
}

static void messages_before_its_end_count(void **state) {
  static struct outcome o;
  (void)state;
  struct fake_app *f = attach_app(0);
  f->holds = true;
  ask("app.echo", 10, &o);
  turns(10);
  f->holds = false;
  fake_step(f); /* the answer is already in the ring */
  assert_int_equal(close_app(0), 0);
  assert_int_equal(o.err, RN_OK);
  assert_int_equal(o.len, 10);
}

static void an_application_cannot_delay_its_end(void **state) {
  (void)state;
  const struct rn_attach_head nothing = { 0 };
  struct fake_app *f = attach_app(0);
  tell_close(0);
  for (uint32_t i = 0; i < 20; i++) { /* whenever the lcore looks, there is another message */
    (void)fake_say(f, RN_UP_ROOM, &nothing, NULL, 0);
    (void)rn_modules_turn(&modules);
  }
  assert_int_equal(hear(RN_MSG_APP_CLOSED).app_closed.generation, places[0].generation);
  unmap(0);
}

static void an_application_that_leaves_finishes_its_calls(void **state) {
  static struct outcome o;
  (void)state;
  struct fake_app *f = attach_app(0);
  const struct rn_msg m = { .type = RN_MSG_APP_LEAVE,
                            .app_leave = { .app = 0, .generation = places[0].generation } };
  f->holds = true;
  ask("app.echo", 10, &o);
  turns(10);
  assert_int_equal(tell(&m), RN_OK);
  turns(10);
  hear_nothing();
  attach_app(1);
  expect_echo("app.echo", 20, 20);
  assert_int_equal(f->count, 1);
  f->holds = false;
  turns(10);
  assert_int_equal(o.err, RN_OK);
  assert_int_equal(hear(RN_MSG_APP_IDLE).app_idle.app, 0);
  assert_int_equal(close_app(0), 0);
  expect_echo("app.echo", 20, 20);
}

static void a_new_control_process_ends_old_attachments(void **state) {
  static struct outcome o;
  (void)state;
  struct fake_app *f = attach_app(0);
  f->holds = true;
  ask("app.echo", 10, &o);
  turns(10);
  const struct rn_msg hello = { .type = RN_MSG_CTL_HELLO };
  assert_int_equal(tell(&hello), RN_OK);
  assert_int_equal(maps->places[0].users, 0); /* its memory may be unmapped now */
  struct rn_attach_map answer;
  assert_false(rn_app_maps_handle(maps, &(struct rn_attach_map){ .type = RN_ATTACH_UNMAP_ALL },
                                  NULL, 0, &answer));
  fake_die(f);
  rn_sys_unmap(places[0].map, places[0].bytes);
  places[0].map = NULL;
  attach_app(0); /* before the old application's calls have ended */
  turns(10);
  assert_int_equal(o.done, 1);
  expect_echo("app.echo", 10, 20);
}

static void attachments_that_a_new_control_process_knows_go_on(void **state) {
  (void)state;
  struct rn_attach_map answer;
  attach_app(0);
  attach_app(1);
  static const uint64_t known[RN_BITSET_WORDS] = { 1U << 1 };
  struct rn_msg hello = { .type = RN_MSG_CTL_HELLO, .tail_bytes = sizeof(known) };
  memcpy(hello.tail, known, sizeof(known));
  assert_int_equal(tell(&hello), RN_OK);
  assert_int_equal(maps->places[0].users, 0);
  assert_int_not_equal(maps->places[1].users, 0);
  assert_false(rn_app_maps_handle(maps, &(struct rn_attach_map){ .type = RN_ATTACH_UNMAP_ALL },
                                  NULL, 0, &answer));
  assert_int_not_equal(maps->places[1].generation, 0); /* still mapped */
  fake_die(&places[0].app);
  rn_sys_unmap(places[0].map, places[0].bytes);
  places[0].map = NULL;
  expect_echo("app.echo", 10, 20);
}

/* ---- methods ---- */

static void unserved_methods_end_one_per_turn(void **state) {
  enum { METHODS = 20 };
  uint64_t left = METHODS;
  (void)state;
  open_app(0);
  for (uint32_t i = 0; i < METHODS; i++) {
    char name[16];
    snprintf(name, sizeof(name), "app.%u", i);
    serve_method(0, i, RN_ATTACH_UNARY, name, false, RN_OK);
  }
  assert_int_equal(close_app(0), 0);
  turns(GRACE_MS - 21); /* close_app took 20 ms */
  assert_int_equal(stats().methods, METHODS);
  for (uint64_t ns = 0; ns < 2 * MS; ns += RN_WHEEL_TICK_NS) {
    net_run(w->net, net_now(w->net) + RN_WHEEL_TICK_NS, NULL, NULL);
    assert_true(left - stats().methods <= 1);
    left = stats().methods;
  }
  assert_int_equal(left, 0);
}

static int begin_with_room(void **state) {
  server_methods = 1024;
  const int err = begin(state);
  server_methods = 64;
  return err;
}

static void deploy(uint32_t version, uint32_t methods) {
  open_app(0);
  for (uint32_t i = 0; i < methods; i++) {
    char name[24];
    snprintf(name, sizeof(name), "v%u.m%u", version, i);
    serve_method(0, i, RN_ATTACH_UNARY, name, false, RN_OK);
  }
  assert_int_equal(close_app(0), 0);
  turns(GRACE_MS + 50);
}

static void many_names_of_old_deployments_give_way(void **state) {
  static const char gone[] =
      "Stream error: Internal error: no application serves this method any more (apps.grace)";
  (void)state;
  deploy(0, 1);
  deploy(1, 128);
  deploy(2, 127);
  expect_error("v0.m0", gone);
  deploy(3, 1);
  expect_error("v0.m0", "Stream error: Unknown method: v0.m0");
  expect_error("v1.m0", gone);
}

static void a_forgotten_method_is_unknown_at_once(void **state) {
  static struct outcome o, other;
  (void)state;
  struct fake_app *f = attach_app(0);
  const struct rn_msg m = { .type = RN_MSG_APP_FORGET,
                            .app_forget = {
                                .app = 0, .generation = places[0].generation, .number = 7 } };
  f->holds = true;
  ask("app.echo", 10, &o);
  turns(10);
  assert_int_equal(tell(&m), RN_OK);
  hear_done(7, RN_OK);
  expect_error("app.echo", "Stream error: Unknown method: app.echo");
  assert_int_equal(tell(&m), RN_OK);
  hear_done(7, RN_ERR_NOENT);
  serve_method(0, 7, RN_ATTACH_UNARY, "app.echo", false, RN_OK);
  ask("app.echo", 11, &other);
  turns(10);
  f->holds = false;
  turns(10);
  assert_true(o.done == 1 && o.len == 10 && other.done == 1 && other.len == 11);
}

/* No application will serve a method of this name again. */
static void a_call_of_a_forgotten_method_ends_with_its_application(void **state) {
  static struct outcome o;
  (void)state;
  struct fake_app *f = open_app(0);
  serve_method(0, 2, RN_ATTACH_UNARY, "again", true, RN_OK);
  const struct rn_msg m = { .type = RN_MSG_APP_FORGET,
                            .app_forget = {
                                .app = 0, .generation = places[0].generation, .number = 2 } };
  f->holds = true;
  ask("again", 10, &o);
  turns(10);
  assert_int_equal(tell(&m), RN_OK);
  hear_done(2, RN_OK);
  close_app(0);
  turns(10);
  assert_string_equal(
      o.text, "Stream error: Internal error: the application that served this call has ended");
  assert_int_equal(stats().repeated, 0);
}

static void limits_of_a_method_change_at_once(void **state) {
  static struct outcome o[2];
  (void)state;
  struct fake_app *f = attach_app(0);
  topo.config.rpc.methods_count = 1;
  topo.config.rpc.methods[0] = (struct rn_config_method){ .name = "app.echo",
                                                          .request_timeout_ns = 50 * MS,
                                                          .max_request_bytes = 100 };
  rn_modules_configure(&modules);
  ask("app.echo", 101, &o[0]);
  f->holds = true;
  ask("app.echo", 100, &o[1]);
  turns(70);
  assert_non_null(strstr(o[0].text, "larger than the server allows"));
  assert_string_equal(
      o[1].text,
      "Stream error: Request timeout: no answer within 50 ms (rpc.methods[].request_timeout)");
  f->holds = false;
  topo.config.rpc.methods_count = 0;
  rn_modules_configure(&modules);
  expect_echo("app.echo", 101, 20);
}

static void names_that_cannot_be_are_refused(void **state) {
  char longest[1024] = "";
  (void)state;
  attach_app(0);
  memset(longest, 'x', 1023);
  serve_method(0, 1, RN_ATTACH_UNARY, "", false, RN_ERR_INVAL);
  serve_method(0, 1, RN_ATTACH_UNARY, "a\nb", false, RN_ERR_INVAL);
  serve_method(0, 1, RN_ATTACH_UNARY, "\xff", false, RN_ERR_INVAL);
  serve_method(0, 1, RN_ATTACH_STREAMING, "ab", false, RN_ERR_INVAL);
  serve_method(0, 256, RN_ATTACH_UNARY, "ab", false, RN_ERR_INVAL);
  serve_method(0, 1, 2, "ab", false, RN_ERR_INVAL);
  serve_method(0, 1, RN_ATTACH_UNARY, "health", false, RN_ERR_EXIST); /* built in */
  serve_method(0, 1, RN_ATTACH_UNARY, "app.echo", false, RN_ERR_EXIST);
  serve_method(0, 7, RN_ATTACH_UNARY, "app.echo", false, RN_OK); /* repeated after a crash */
  serve_method(0, 1, RN_ATTACH_UNARY, longest, false, RN_OK);
  expect_echo(longest, 10, 20);
  serve_method(0, 2, RN_ATTACH_UNARY, "a", false, RN_OK);
  expect_echo("a", 10, 20);
}

/* ---- an application that reads nothing ---- */

static void a_stalled_application_gets_no_calls_until_it_reads(void **state) {
  static struct outcome o[4];
  (void)state;
  struct fake_app *f = attach_app(0);
  f->is_deaf = true;
  ask("app.echo", 1, &o[0]);
  turns(STALL_MS + STALL_MS / 2);
  assert_int_equal(stats().stalls, 1);
  struct fake_app *g = attach_app(1);
  g->holds = true;
  for (uint32_t i = 1; i < 4; i++)
    ask("app.echo", 1, &o[i]);
  turns(10);
  assert_int_equal(g->count, 3);
  f->is_deaf = false;
  turns(STALL_MS);
  assert_int_equal(o[0].done, 1);
  ask("app.echo", 1, &o[0]);
  turns(10);
  assert_int_equal(o[0].done, 1); /* f answers again: it has the most room */
  g->holds = false;
  turns(10);
}

/* ---- callers that go ---- */

static void a_caller_that_leaves_is_told_of(void **state) {
  static struct outcome o[3];
  (void)state;
  most_calls = 1;
  struct fake_app *f = attach_app(0);
  f->holds = true;
  struct rn_rpc_client_call *given = ask("app.echo", 200000, &o[0]),
                            *waits = ask("app.echo", 10, &o[1]);
  turns(30);
  assert_int_equal(f->count, 1);
  rn_rpc_client_cancel(waits);
  rn_rpc_client_cancel(given);
  turns(10);
  assert_int_equal(f->cancels, 1);
  assert_int_equal(f->count, 0);
  assert_int_equal(stats().cancelled, 2);
  assert_int_equal(rn_rpc_server_stats(w->rpc_server)->calls, 0);
  ask("app.echo", 10, &o[2]);
  turns(TIMEOUT_MS + 20);
  assert_string_equal(o[2].text,
                      "Stream error: Request timeout: no answer within 2 s (rpc.request_timeout)");
  assert_int_equal(f->cancels, 2);
}

/* ---- control asks ---- */

static void attachments_are_described(void **state) {
  (void)state;
  for (uint32_t i = 0; i < APPS; i++)
    attach_app(i);
  expect_echo("app.echo", 10, 20);
  const struct rn_msg m = { .type = RN_MSG_APPS, .apps.job = 5 };
  assert_int_equal(tell(&m), RN_OK);
  turns(2);
  uint64_t calls = 0;
  for (uint32_t i = 0; i < APPS; i++) {
    const struct rn_msg answer = hear(RN_MSG_APP);
    assert_int_equal(answer.app.app, i);
    assert_int_equal(answer.app.job, 5);
    calls += answer.app.calls;
  }
  assert_int_equal(calls, 1);
  assert_int_equal(hear(RN_MSG_APPS_END).apps_end.job, 5);
}

int main(void) {
#define T(name) cmocka_unit_test_setup_teardown(name, begin, stop)
  const struct CMUnitTest tests[] = {
    T(calls_of_every_size_come_back),
    T(an_error_is_passed_on_as_text),
    T(many_calls_share_two_applications),
    T(the_lcore_awaits_an_application_that_it_has_woken),
    T(calls_wait_for_room_up_to_a_limit),
    T(clients_that_wait_take_turns),
    T(methods_that_wait_take_turns),
    T(calls_wait_until_an_application_comes_back),
    T(its_calls_end_with_an_error_or_go_elsewhere),
    T(a_call_does_not_end_one_application_after_the_other),
    T(messages_before_its_end_count),
    T(an_application_cannot_delay_its_end),
    T(an_application_that_leaves_finishes_its_calls),
    T(a_new_control_process_ends_old_attachments),
    T(attachments_that_a_new_control_process_knows_go_on),
    T(unserved_methods_end_one_per_turn),
    cmocka_unit_test_setup_teardown(many_names_of_old_deployments_give_way, begin_with_room, stop),
    T(a_forgotten_method_is_unknown_at_once),
    T(a_call_of_a_forgotten_method_ends_with_its_application),
    T(limits_of_a_method_change_at_once),
    T(names_that_cannot_be_are_refused),
    T(a_stalled_application_gets_no_calls_until_it_reads),
    T(a_caller_that_leaves_is_told_of),
    T(attachments_are_described),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
