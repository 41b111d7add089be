/* A node compares the outcomes of a method among the processes that serve it. */
#include "rn_cases.h"

#include "apps_world.h"

#include <stdio.h>

static struct fake_app *apps[APPS];
static uint32_t failing; /* a bit for each application */

static int begin_with_three(void **state) {
  const int err = begin(state);
  for (uint32_t i = 0; i < APPS; i++) {
    apps[i] = attach_app(i);
    apps[i]->holds = true;
  }
  return err;
}

/* Makes three calls at a time, one round in 100 ms. Returns how many have failed. */
static uint32_t failures_in(const char *method, uint32_t rounds) {
  static struct outcome outcomes[APPS];
  uint32_t failures = 0;
  for (uint32_t round = 0; round < rounds; round++) {
    for (uint32_t i = 0; i < APPS; i++)
      ask(method, 5, &outcomes[i]);
    turns(10);
    for (uint32_t i = 0; i < APPS; i++) {
      while (apps[i]->count > 0)
        fake_end(apps[i], fake_any(apps[i]), failing >> i & 1U ? RN_UP_ERROR : RN_UP_REPLY, "");
    }
    turns(10);
    run_ms(80);
    for (uint32_t i = 0; i < APPS; i++)
      failures += outcomes[i].done != 1 || outcomes[i].err != RN_OK;
  }
  return failures;
}

TEST_WITH(a_broken_process_gets_few_calls_until_it_has_recovered, begin_with_three, stop) {
  failing = 1;
  assert_in_range(failures_in("app.echo", 100), 3, 12);
  assert_true(stats().ejected > 0);
  failing = 0;
  assert_int_equal(failures_in("app.echo", 350), 0);
  const uint64_t before = module->apps[0].given;
  assert_int_equal(failures_in("app.echo", 10), 0);
  assert_int_equal(module->apps[0].given - before, 10);
}

/* Each pause is over before the next call comes. */
TEST_WITH(rare_calls_reach_the_peers_of_a_broken_process, begin_with_three, stop) {
  static struct outcome outcome;
  uint32_t failures = 0;
  for (uint32_t i = 0; i < 30; i++) {
    ask("app.echo", 5, &outcome);
    turns(10);
    for (uint32_t app = 0; app < APPS; app++) {
      if (apps[app]->count > 0)
        fake_end(apps[app], fake_any(apps[app]), app == 0 ? RN_UP_ERROR : RN_UP_REPLY, "");
    }
    run_ms(1000);
    failures += outcome.done != 1 || outcome.err != RN_OK;
  }
  assert_in_range(failures, 3, 12);
}

TEST_WITH(an_error_of_all_processes_ejects_none, begin_with_three, stop) {
  failing = 7;
  assert_int_equal(failures_in("app.echo", 50), 150);
  assert_int_equal(stats().ejected, 0);
  assert_int_equal(module->apps[0].given, 50);
}

TEST_WITH(errors_of_many_other_methods_leave_an_ejection_alone, begin_with_three, stop) {
  char name[32];
  failing = 1;
  while (stats().ejected == 0)
    assert_int_not_equal(failures_in("app.echo", 1), APPS);
  failing = 7;
  for (uint32_t i = 0; i < APPS_TROUBLES + 2; i++) {
    (void)snprintf(name, sizeof(name), "app.other%u", i);
    for (uint32_t app = 0; app < APPS; app++)
      serve_method(app, 10 + i, RN_ATTACH_UNARY, name, false, RN_OK);
    assert_int_equal(failures_in(name, 1), APPS);
  }
  failing = 1;
  assert_in_range(failures_in("app.echo", 10), 0, 1);
}

/* The application of three slots crashes at this age. Its successor is idle for idle_ms, and then
 * three calls come together. Returns how many of them it has after after_ms. */
static uint32_t calls_of_successor(uint64_t age_ms, uint64_t idle_ms, uint64_t after_ms) {
  static struct outcome outcomes[3];
  next_places = 3;
  (void)attach_app(0);
  run_ms(age_ms);
  (void)close_app(0);
  for (uint32_t i = 0; i < 3 && idle_ms == 0; i++)
    ask("app.echo", 5, &outcomes[i]);
  turns(10);
  next_places = 3;
  struct fake_app *successor = attach_app(1);
  successor->holds = true;
  for (uint64_t ms = 0; ms < idle_ms; ms += 1000) {
    ask("no.such.method", 5, &outcomes[0]); /* keeps the connection open */
    run_ms(1000);
  }
  for (uint32_t i = 0; i < 3 && idle_ms != 0; i++)
    ask("app.echo", 5, &outcomes[i]);
  turns(after_ms);
  const uint32_t count = successor->count;
  while (successor->count > 0) {
    fake_end(successor, fake_any(successor), RN_UP_REPLY, "");
    turns(10);
  }
  return count;
}

TEST_WITH(a_successor_in_a_crash_loop_begins_with_one_call, begin, stop) {
  assert_int_equal(calls_of_successor(100, 0, 500), 1);
}

TEST_WITH(it_has_all_slots_after_a_second_although_that_call_goes_on, begin, stop) {
  assert_int_equal(calls_of_successor(100, 0, 1300), 3);
}

TEST_WITH(a_successor_that_has_been_idle_begins_with_one_call_too, begin, stop) {
  assert_int_equal(calls_of_successor(100, 2000, 500), 1);
}

TEST_WITH(a_method_that_it_adds_later_does_not_prolong_its_trial, begin, stop) {
  static struct outcome outcomes[3];
  next_places = 3;
  (void)attach_app(0);
  (void)close_app(0);
  for (uint32_t i = 0; i < 3; i++)
    ask("app.echo", 5, &outcomes[i]);
  next_places = 3;
  struct fake_app *successor = open_app(1);
  successor->holds = true;
  serve_method(1, 7, RN_ATTACH_UNARY, "app.echo", false, RN_OK);
  turns(100);
  assert_int_equal(successor->count, 1);
  serve_method(1, 8, RN_ATTACH_STREAMING, "app.items", false, RN_OK);
  turns(1300);
  assert_int_equal(successor->count, 3);
  while (successor->count > 0) {
    fake_end(successor, fake_any(successor), RN_UP_REPLY, "");
    turns(10);
  }
}

TEST_WITH(an_upload_that_holds_its_slot_is_no_part_of_the_trial, begin, stop) {
  static struct outcome outcomes[3];
  next_places = 3;
  (void)attach_app(0);
  (void)close_app(0);
  next_places = 3;
  struct fake_app *successor = attach_app(1);
  successor->holds = true;
  w->client_host->link.rate_bytes_s = 200000;
  w->client_host->link.queue_ns = 100 * MS;
  struct rn_rpc_client_call *upload = ask("app.echo", 1000000, &outcomes[0]);
  turns(100);
  for (uint32_t i = 1; i < 3; i++)
    ask("app.echo", 5, &outcomes[i]);
  turns(1500);
  assert_int_equal(successor->count, 0);
  rn_rpc_client_abandon(upload);
  turns(500);
  assert_int_equal(successor->count, 1);
  while (successor->count > 0) {
    fake_end(successor, fake_any(successor), RN_UP_REPLY, "");
    turns(10);
  }
}

TEST_WITH(on_another_lcore_a_call_begins_the_trial_and_an_upload_does_not, begin, stop) {
  static struct outcome outcomes[2];
  next_places = 3;
  (void)attach_app(0);
  (void)close_app(0);
  next_places = 3;
  struct fake_app *successor = attach_app(1);
  successor->holds = true;
  assert_true(rn_slots_take(&module->admission.slots, 1, 1));
  for (uint32_t i = 0; i < 2; i++)
    ask("app.echo", 5, &outcomes[i]);
  turns(950);
  assert_int_equal(successor->count, 0);
  atomic_store(&module->called[1], places[1].generation);
  turns(500);
  assert_int_equal(successor->count, 0);
  turns(450);
  assert_int_equal(successor->count, 2);
  rn_slots_give(&module->admission.slots, 1);
  while (successor->count > 0) {
    fake_end(successor, fake_any(successor), RN_UP_REPLY, "");
    turns(10);
  }
}

TEST_WITH(a_crash_loop_is_forgotten_after_a_minute, begin, stop) {
  assert_int_equal(calls_of_successor(100, 61000, 50), 3);
}

TEST_WITH(one_crash_of_an_old_process_costs_its_successor_nothing, begin, stop) {
  assert_int_equal(calls_of_successor(11000, 0, 50), 3);
}

static void attach_with_three_slots(uint32_t i) {
  next_places = 3;
  apps[i] = attach_app(i);
  apps[i]->holds = true;
}

/* It crashes 5 s into its jobs, which is longer than three probes take after a quick error. */
TEST_WITH(a_probe_does_not_pass_before_its_process_would_crash, begin, stop) {
  static struct outcome outcomes[8192];
  const struct rn_rpc_server_config cfg = { .max_request_bytes = 4096,
                                            .max_item_bytes = 4096,
                                            .request_timeout_ns = 30000 * MS };
  uint32_t asked = 0, busy_rounds = 0, most_after_ejection = 0;
  assert_int_equal(rn_rpc_server_configure(w->rpc_server, &cfg), RN_OK);
  attach_with_three_slots(0);
  attach_with_three_slots(1);
  for (uint32_t round = 0; round < 900; round++) {
    for (uint32_t i = 0; i < 6; i++)
      ask("app.echo", 5, &outcomes[asked++]);
    for (uint32_t step = 0; step < 4; step++) {
      turns(25);
      while (apps[1]->count > 0)
        fake_end(apps[1], fake_any(apps[1]), RN_UP_REPLY, "");
    }
    if (stats().ejected > 0 && apps[0]->count > most_after_ejection)
      most_after_ejection = apps[0]->count;
    if (apps[0]->count > 0 && ++busy_rounds % 50 == 0) {
      (void)close_app(0);
      attach_with_three_slots(0);
    }
  }
  assert_int_equal(most_after_ejection, 1);
}
