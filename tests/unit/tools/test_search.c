#include "rn_test.h"

#include "tools/bench/search.h"
#include "util/rng.h"

#define CAPACITY_PER_S 1e6
#define LATENCY_SHARE  0.93 /* share of the capacity at which p99 exceeds the goal */

/* A simulated server whose capacity varies from trial to trial, on a machine where other processes
 * spoil some trials. */
struct server {
  struct rn_rng rng;
  double spoilt;       /* share of trials with a late p99 at any load */
  double jitter;       /* of the capacity, up and down */
  double client_per_s; /* what the client can send; 0: any load */
  double slow;         /* share of the capacity that is missing in slow spells */
  uint32_t left;       /* trials until the next spell, slow or fast */
  bool is_slow;
};

/* Half of the spells are slow. Each takes 5 to 50 trials: seconds. */
static double spell(struct server *m) {
  if (m->left-- == 0) {
    m->is_slow = !m->is_slow;
    m->left = 5 + (uint32_t)(45 * rn_rng_unit(&m->rng));
  }
  return m->is_slow ? 1 - m->slow : 1;
}

static struct search_trial run_trial(struct server *m, double per_s) {
  double capacity = CAPACITY_PER_S * (1 + m->jitter * (2 * rn_rng_unit(&m->rng) - 1)) * spell(m);
  bool client = m->client_per_s > 0 && per_s > m->client_per_s;
  bool failed = per_s > capacity || client;
  bool late = per_s > capacity * LATENCY_SHARE || rn_rng_unit(&m->rng) < m->spoilt;
  return (struct search_trial){ .bad = { failed, late }, .client = client };
}

#define LOWEST_PER_S 1e4
#define TIME_TRIALS  100 /* trials that fit in the default --time */

static uint32_t search(struct search *s, struct server *m, double guess_per_s) {
  search_init(s, guess_per_s, LOWEST_PER_S);
  for (double per_s; (per_s = search_next(s)) > 0;) {
    const struct search_trial t = run_trial(m, per_s);
    search_add(s, &t);
    assert_true(s->trials <= 200);
  }
  return s->trials;
}

static void assert_near(double found, double expected, double share) {
  if (found < expected * (1 - share) || found > expected * (1 + share))
    fail_msg("found %.0f, expected %.0f within %.0f %%", found, expected, share * 100);
}

static void a_quiet_server_is_found_whatever_the_guess(void **state) {
  (void)state;
  static struct search s;
  static const double guesses[] = { 0, 1, 1000, 9e5, 1e6, 3e6, 1e9 };
  for (size_t i = 0; i < sizeof(guesses) / sizeof(*guesses); i++) {
    struct server m = { 0 };
    assert_in_range(search(&s, &m, guesses[i]), 10, TIME_TRIALS);
    const struct search_result all = search_result(&s, SEARCH_NO_FAILURE),
                               fast = search_result(&s, SEARCH_LATENCY);
    assert_near(all.per_s, CAPACITY_PER_S, 0.04);
    assert_near(fast.per_s, CAPACITY_PER_S * LATENCY_SHARE, 0.04);
    assert_int_equal(all.end, SEARCH_FOUND);
    assert_int_equal(fast.end, SEARCH_FOUND);
  }
}

static void a_good_guess_saves_trials(void **state) {
  (void)state;
  static struct search s;
  struct server m = { 0 };
  assert_in_range(search(&s, &m, 1.05e6), 12, 50);
}

static void one_wrong_trial_does_not_decide(void **state) {
  (void)state;
  static struct search s;
  /* Each trial in turn has the wrong result. */
  for (uint32_t wrong = 0; wrong < 40; wrong++) {
    search_init(&s, 1e6, LOWEST_PER_S);
    for (double per_s; (per_s = search_next(&s)) > 0;) {
      bool bad = (per_s > CAPACITY_PER_S) != (s.trials == wrong);
      search_add(&s, &(struct search_trial){ .bad = { bad, bad } });
    }
    assert_near(search_result(&s, SEARCH_LATENCY).per_s, CAPACITY_PER_S, 0.04);
  }
}

static void repeated_searches_on_a_noisy_machine_agree(void **state) {
  (void)state;
  static struct search s;
  struct server m = { .spoilt = 0.15, .jitter = 0.05 };
  uint64_t trials = 0;
  rn_rng_init(&m.rng, 1);
  for (int i = 0; i < 200; i++) {
    trials += search(&s, &m, CAPACITY_PER_S * (0.8 + 0.4 * rn_rng_unit(&m.rng)));
    assert_near(search_result(&s, SEARCH_NO_FAILURE).per_s, CAPACITY_PER_S, 0.05);
    assert_near(search_result(&s, SEARCH_LATENCY).per_s, CAPACITY_PER_S * LATENCY_SHARE, 0.08);
  }
  assert_in_range(trials / 200, 20, 120);
}

/* Searches as long as the default --time allows. A result that is called exact must be the capacity
 * during the fast spells. */
static void slow_spells_do_not_change_the_result(void **state) {
  (void)state;
  static struct search s;
  struct server m = { .slow = 0.3, .jitter = 0.02 };
  int found = 0, near = 0;
  rn_rng_init(&m.rng, 1);
  for (int i = 0; i < 200; i++) {
    search_init(&s, CAPACITY_PER_S * (0.7 + 0.3 * rn_rng_unit(&m.rng)), LOWEST_PER_S);
    for (double per_s; (per_s = search_next(&s)) > 0 && s.trials < TIME_TRIALS;) {
      const struct search_trial t = run_trial(&m, per_s);
      search_add(&s, &t);
    }
    const struct search_result r = search_result(&s, SEARCH_NO_FAILURE);
    near += r.per_s > 0.95 * CAPACITY_PER_S;
    if (r.end != SEARCH_FOUND)
      continue;
    found++;
    assert_near(r.per_s, CAPACITY_PER_S, 0.05);
  }
  assert_true(found >= 40);
  assert_true(near >= 190);
}

/* The machine itself spoils the latency of all trials, or of most. */
static void a_goal_that_the_machine_cannot_meet_is_given_up(void **state) {
  (void)state;
  static struct search s;
  struct server m = { .spoilt = 1, .jitter = 0.05 };
  rn_rng_init(&m.rng, 1);
  for (int i = 0; i < 50; i++) {
    assert_in_range(search(&s, &m, CAPACITY_PER_S), 20, TIME_TRIALS);
    assert_near(search_result(&s, SEARCH_NO_FAILURE).per_s, CAPACITY_PER_S, 0.05);
    assert_int_equal(search_result(&s, SEARCH_LATENCY).end, SEARCH_BELOW_LOWEST);
    assert_true(search_result(&s, SEARCH_LATENCY).per_s == 0);
  }
  m.spoilt = 0.9;
  for (int i = 0; i < 50; i++) {
    search_init(&s, CAPACITY_PER_S, LOWEST_PER_S);
    while (search_next(&s) > 0 && s.trials < TIME_TRIALS) {
      const struct search_trial t = run_trial(&m, search_next(&s));
      search_add(&s, &t);
    }
    assert_int_not_equal(search_result(&s, SEARCH_LATENCY).end, SEARCH_FOUND);
  }
}

static void a_search_that_is_stopped_tells_what_it_knows(void **state) {
  (void)state;
  static struct search s;
  struct server m = { 0 };
  search_init(&s, 8e5, LOWEST_PER_S);
  for (int i = 0; i < 6; i++) {
    const struct search_trial t = run_trial(&m, search_next(&s));
    search_add(&s, &t);
    const struct search_result r = search_result(&s, SEARCH_NO_FAILURE);
    assert_int_equal(r.end, SEARCH_UNSURE);
    assert_true(r.per_s <= CAPACITY_PER_S);
  }
}

static void a_slow_client_is_named_as_the_limit(void **state) {
  (void)state;
  static struct search s;
  struct server m = { .client_per_s = 2e5 };
  assert_in_range(search(&s, &m, 2e5), 5, 50);
  for (enum search_goal goal = 0; goal < SEARCH_GOAL_COUNT; goal++) {
    assert_int_equal(search_result(&s, goal).end, SEARCH_CLIENT);
    assert_near(search_result(&s, goal).per_s, 2e5, 0.1);
  }
  /* A client that can send more than the server can answer is not named as the limit. */
  m.client_per_s = 1.5e6;
  search(&s, &m, 2e6);
  assert_int_equal(search_result(&s, SEARCH_NO_FAILURE).end, SEARCH_FOUND);
  assert_int_equal(search_result(&s, SEARCH_LATENCY).end, SEARCH_FOUND);
}

static void a_client_that_spoils_each_trial_ends_the_search(void **state) {
  (void)state;
  static struct search s;
  /* The client's answers are late at any load. In one trial (each trial in turn) that does not look
   * like the client's fault. */
  for (uint32_t odd = 0; odd < 20; odd++) {
    search_init(&s, 1.2e5, 1e3);
    for (double per_s; (per_s = search_next(&s)) > 0;) {
      const struct search_trial t = { .bad = { per_s > 1e5, true }, .client = s.trials != odd };
      search_add(&s, &t);
      assert_true(s.trials < 70);
    }
    assert_int_equal(search_result(&s, SEARCH_NO_FAILURE).end, SEARCH_CLIENT);
    assert_int_equal(search_result(&s, SEARCH_LATENCY).end, SEARCH_CLIENT);
    assert_true(search_result(&s, SEARCH_LATENCY).per_s == 0);
  }
}

static void a_client_with_late_answers_does_not_hide_the_servers_limit(void **state) {
  (void)state;
  static struct search s;
  search_init(&s, 1.2e6, LOWEST_PER_S);
  for (double per_s; (per_s = search_next(&s)) > 0;) {
    bool failed = per_s > CAPACITY_PER_S;
    search_add(&s, &(struct search_trial){ .bad = { failed, per_s > 2e4 }, .client = !failed });
    assert_true(s.trials < 200);
  }
  assert_int_equal(search_result(&s, SEARCH_NO_FAILURE).end, SEARCH_FOUND);
  assert_near(search_result(&s, SEARCH_NO_FAILURE).per_s, CAPACITY_PER_S, 0.04);
  assert_int_equal(search_result(&s, SEARCH_LATENCY).end, SEARCH_CLIENT);
}

static void the_ends_of_the_scale_end_the_search(void **state) {
  (void)state;
  static struct search s;
  for (int bad = 0; bad < 2; bad++) {
    search_init(&s, 1e5, LOWEST_PER_S);
    while (search_next(&s) > 0) {
      assert_true(search_next(&s) > LOWEST_PER_S / 1.02);
      search_add(&s, &(struct search_trial){ .bad = { bad, bad } });
      assert_true(s.trials < 50);
    }
    const struct search_result r = search_result(&s, SEARCH_NO_FAILURE);
    assert_int_equal(r.end, bad ? SEARCH_BELOW_LOWEST : SEARCH_ABOVE_HIGHEST);
    assert_true(bad ? r.per_s == 0 : r.per_s > 9e7);
  }
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(a_quiet_server_is_found_whatever_the_guess),
    cmocka_unit_test(a_good_guess_saves_trials),
    cmocka_unit_test(one_wrong_trial_does_not_decide),
    cmocka_unit_test(repeated_searches_on_a_noisy_machine_agree),
    cmocka_unit_test(slow_spells_do_not_change_the_result),
    cmocka_unit_test(a_goal_that_the_machine_cannot_meet_is_given_up),
    cmocka_unit_test(a_search_that_is_stopped_tells_what_it_knows),
    cmocka_unit_test(a_slow_client_is_named_as_the_limit),
    cmocka_unit_test(a_client_that_spoils_each_trial_ends_the_search),
    cmocka_unit_test(a_client_with_late_answers_does_not_hide_the_servers_limit),
    cmocka_unit_test(the_ends_of_the_scale_end_the_search),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
