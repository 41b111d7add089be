/* A draining application as the last resort of its methods. */
#include "rn_cases.h"

#include "apps_world.h"

#define HOUR_MS 3600000U

static struct outcome watched, asked;

static void leave(uint32_t last_resort_ms) {
  const struct rn_msg m = { .type = RN_MSG_APP_LEAVE,
                            .app_leave = { 0, places[0].generation, last_resort_ms } };
  assert_int_equal(tell(&m), RN_OK);
  turns(10);
}

static int begin_with_one(void **state) {
  const int err = begin(state);
  (void)attach_app(0);
  return err;
}

TEST_WITH(beside_a_subscription_it_answers_until_a_successor_comes, begin_with_one, stop) {
  struct rn_rpc_client_call *watch = stream(&watched);
  leave(HOUR_MS);
  expect_echo("app.echo", 5, 50);
  struct rn_rpc_client_call *later = stream(&asked);
  turns(200);
  assert_int_equal(module->apps[0].given, 2);
  (void)attach_app(1);
  expect_echo("app.echo", 5, 50);
  assert_int_equal(module->apps[0].given, 2);
  assert_int_equal(module->apps[1].given, 2);
  hear_nothing();
  rn_rpc_client_cancel(watch);
  rn_rpc_client_cancel(later);
  turns(100);
  (void)hear(RN_MSG_APP_IDLE);
}

TEST_WITH(a_plain_stop_takes_no_call, begin_with_one, stop) {
  struct rn_rpc_client_call *watch = stream(&watched);
  leave(0);
  (void)ask("app.echo", 5, &asked);
  turns(200);
  assert_int_equal(asked.done, 0);
  rn_rpc_client_cancel(watch);
  turns(100);
  (void)hear(RN_MSG_APP_IDLE);
}

TEST_WITH(later_calls_do_not_prolong_the_drain, begin_with_one, stop) {
  places[0].app.holds = true;
  (void)ask("app.echo", 5, &watched);
  turns(100);
  leave(HOUR_MS);
  (void)ask("app.echo", 5, &asked);
  turns(100);
  places[0].app.holds = false;
  turns(100);
  (void)hear(RN_MSG_APP_IDLE);
  assert_true(watched.done == 1 && asked.done == 0);
}
