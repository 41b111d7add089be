/* Workers that fail a method or lack it. Calls arrive at a steady rate; a result takes 20 ms, and
 * an error 1 ms. */
#include "rn_cases.h"

#include "some.h"
#include "util/rng.h"

#define MS       1000000ull
#define WORKERS  4u
#define OPEN_MAX 512u
#define LACKS    UINT32_MAX /* in place of a percentage */

static const char *const names[] = { "Shop.search", "Mail.send" };

static struct farm {
  struct some s;
  struct rn_rng rng;
  uint64_t now_ns, made;
  uint32_t methods;            /* how many of `names` are called, in turn */
  uint32_t errors[WORKERS][2]; /* percent of a worker's answers to a method */
  uint32_t hot_percent;        /* of the calls have one key, which fails everywhere */
  uint32_t got[WORKERS][2], calls, failed;
  struct open {
    struct rn_bal_ticket t;
    enum rn_bal_reply reply;
    uint64_t due_ns;
  } open[OPEN_MAX];
  uint32_t open_count;
} f;

static void start_with(const struct rn_bal_config *cfg, uint32_t workers, uint64_t seed) {
  f = (struct farm){ .now_ns = SECOND, .methods = 1 };
  some_start(&f.s, cfg, workers, seed);
  rn_rng_init(&f.rng, seed + 99);
}

static void start(enum rn_strategy strategy, uint32_t workers, uint64_t seed) {
  const struct rn_bal_config cfg = rn_bal_defaults(rn_bal_strategies[strategy]);
  start_with(&cfg, workers, seed);
}

static void stop(void) {
  assert_int_equal(rn_bal_check(f.s.b), RN_OK);
  some_stop(&f.s);
}

static const struct rn_bal_stats *stats(void) { return rn_bal_stats(f.s.b); }

static void answer(struct rn_bal_ticket *t, enum rn_bal_reply reply, uint64_t now_ns) {
  rn_bal_replied(f.s.b, t, reply, now_ns);
  rn_bal_done(f.s.b, t, RN_BAL_GOOD, now_ns);
}

static uint32_t pick(const char *method, uint64_t affinity, struct rn_bal_ticket *t) {
  const struct rn_bal_ask ask = { .now_ns = f.now_ns,
                                  .affinity = affinity,
                                  .method = method,
                                  .method_bytes = (uint16_t)strlen(method) };
  const uint32_t worker = some_pick(&f.s, &ask, t);
  assert_int_not_equal(worker, UINT32_MAX);
  return worker;
}

static void call(void) {
  struct open *o = &f.open[f.open_count++];
  const uint32_t method = (uint32_t)(f.made++ % f.methods);
  const bool hot = rn_rng_below(&f.rng, 100) < f.hot_percent;
  const uint32_t worker = pick(names[method], hot ? 7 : rn_rng_next(&f.rng), &o->t);
  const uint32_t percent = f.errors[worker][method];
  o->reply = percent == LACKS                             ? RN_BAL_UNKNOWN_METHOD
             : hot || rn_rng_below(&f.rng, 100) < percent ? RN_BAL_ERROR
                                                          : RN_BAL_RESULT;
  o->due_ns = f.now_ns + (o->reply == RN_BAL_RESULT ? 20 * MS : MS);
  f.got[worker][method]++;
  f.calls++;
  f.failed += o->reply != RN_BAL_RESULT;
}

/* The counts are those of this run alone. */
static void run(uint32_t seconds, uint32_t per_s) {
  memset(f.got, 0, sizeof(f.got));
  f.calls = f.failed = 0;
  for (uint32_t n = 0; n < seconds * per_s; n++) {
    f.now_ns += SECOND / per_s;
    for (uint32_t i = f.open_count; i-- > 0;) {
      if (f.open[i].due_ns > f.now_ns)
        continue;
      answer(&f.open[i].t, f.open[i].reply, f.open[i].due_ns);
      f.open[i] = f.open[--f.open_count];
    }
    call();
  }
}

static void all_fail(uint32_t percent) {
  for (uint32_t i = 0; i < WORKERS; i++)
    f.errors[i][0] = percent;
}

#define EACH_STRATEGY(s) for (enum rn_strategy s = 0; (s) < RN_STRATEGY_COUNT; (s)++)

/* ---- errors ---- */

TEST(a_failing_worker_is_ejected_and_comes_back) {
  static const uint32_t faults[] = { 100, 60, LACKS };
  EACH_STRATEGY(s) {
    for (uint32_t i = 0; i < 6; i++) {
      start(s, 2 + i % 2, i);
      f.errors[0][0] = faults[i / 2];
      run(2, 300);
      run(10, 300);
      assert_in_range(f.failed, 0, f.calls / 50);
      assert_true((faults[i / 2] == LACKS ? stats()->lacking : stats()->ejected) > 0);
      f.errors[0][0] = 0;
      run(32, 20);
      run(2, 300);
      assert_in_range(f.got[0][0], f.calls / 6, f.calls);
      stop();
    }
  }
}

/* The worker answers its other method meanwhile, so it is not late as a whole. */
TEST(a_worker_at_which_one_method_times_out_is_ejected_from_it) {
  start(RN_STRATEGY_round_robin, 3, 1);
  uint32_t late = 0;
  for (uint32_t i = 0; i < 60; i++) {
    struct rn_bal_ticket t, other;
    const uint32_t worker = pick(names[0], 0, &t);
    for (uint32_t n = 0; n < 3; n++) {
      f.now_ns += worker == 0 ? 30 * MS : MS;
      pick(names[1], 0, &other);
      answer(&other, RN_BAL_RESULT, f.now_ns);
    }
    late += worker == 0;
    if (worker == 0)
      rn_bal_done(f.s.b, &t, RN_BAL_LATE, f.now_ns);
    else
      answer(&t, RN_BAL_RESULT, f.now_ns);
  }
  assert_in_range(late, 5, 8);
  assert_int_equal(stats()->ejected, 1);
  stop();
}

TEST(a_few_calls_are_enough) {
  EACH_STRATEGY(s) {
    for (uint32_t workers = 2; workers <= 3; workers++) {
      start(s, workers, s);
      f.errors[1][0] = 100;
      run(60, 1);
      assert_in_range(f.failed, 5, 18);
      run(300, 1);
      assert_in_range(f.failed, 1, 14);
      stop();
    }
  }
}

TEST(errors_that_all_give_alike_eject_nobody) {
  static const uint32_t percents[] = { 2, 30, 70, 100 };
  EACH_STRATEGY(s) {
    for (uint32_t i = 0; i < 8; i++) {
      start(s, 2 + i % 2, i);
      run(1, 500); /* the errors begin at all workers at once */
      all_fail(percents[i / 2]);
      run(8, 500);
      assert_int_equal(stats()->ejected, 0);
      stop();
    }
  }
}

TEST(a_worker_stands_out_among_common_errors) {
  start(RN_STRATEGY_least_connections, 3, 1);
  all_fail(40);
  run(10, 300);
  f.errors[2][0] = 100;
  run(3, 300);
  run(10, 300);
  assert_in_range(f.got[2][0], 1, f.calls / 50);
  all_fail(40); /* its probes now fail as often as the calls of the others */
  run(62, 30);
  assert_int_equal(stats()->readmitted, 1);
  stop();
}

TEST(a_key_that_fails_everywhere_does_not_eject_its_worker) {
  start(RN_STRATEGY_consistent_hash, 3, 1);
  f.hot_percent = 50;
  run(10, 300);
  assert_int_equal(stats()->ejected, 0);
  stop();
}

/* Half of the workers stay, unless they give no result at all. */
TEST(a_failing_worker_that_stays_gets_no_more_than_its_share) {
  start(RN_STRATEGY_least_connections, 3, 1);
  f.errors[0][0] = f.errors[1][0] = 100;
  run(1, 500);
  run(3, 500);
  assert_int_equal(f.failed, 0);
  stop();
  start(RN_STRATEGY_least_connections, 3, 1);
  f.errors[0][0] = f.errors[1][0] = 70;
  run(2, 500);
  run(2, 500);
  assert_true(stats()->spared > 0);
  assert_in_range(f.got[0][0] + f.got[1][0], f.calls / 5, f.calls * 52 / 100);
  stop();
}

static bool is_first(void *ctx, uint64_t key, uint32_t slot) {
  (void)ctx, (void)key;
  return slot == 0;
}

static bool only_first_is_free(void *ctx, uint64_t key, uint32_t slot, const struct rn_addr *addr) {
  (void)addr;
  return is_first(ctx, key, slot);
}

/* Offers a waiting call in each millisecond. Returns how many the first worker has got. */
static uint32_t offer_waiting(uint32_t ms, enum rn_bal_reply reply) {
  static const struct rn_bal_filter filter = { only_first_is_free, is_first, NULL };
  uint32_t got = 0;
  for (; ms > 0; ms--, f.now_ns += MS) {
    const struct rn_bal_ask ask = {
      .now_ns = f.now_ns, .method = "job", .method_bytes = 3, .filter = &filter
    };
    struct rn_bal_ticket t;
    if (rn_bal_pick(f.s.b, &ask, &t) != RN_OK)
      continue;
    answer(&t, reply, f.now_ns);
    got++;
  }
  return got;
}

/* Another worker returns a result. */
static void peer_succeeds(void) {
  struct rn_bal_ticket t;
  while (pick("job", 0, &t) == 0)
    rn_bal_done(f.s.b, &t, RN_BAL_CANCELLED, f.now_ns);
  answer(&t, RN_BAL_RESULT, f.now_ns);
}

/* The others run long jobs, so there are no results to compare with. */
TEST(bad_inputs_idle_a_worker_only_for_a_moment) {
  start(RN_STRATEGY_least_connections, 3, 1);
  assert_in_range(offer_waiting(5000, RN_BAL_ERROR), 12, 14);
  assert_true(offer_waiting(1000, RN_BAL_RESULT) >= 499);
  stop();
}

TEST(a_probe_that_outlasts_the_errors_has_passed) {
  struct rn_bal_ticket probes[3], t;
  start(RN_STRATEGY_round_robin, 2, 1);
  f.errors[0][0] = 100;
  run(2, 20);
  assert_int_equal(stats()->ejected, 1);
  f.now_ns += 6 * SECOND;
  for (uint32_t i = 0; i < 3; i++, f.now_ns += SECOND) {
    for (uint32_t tries = 0; pick(names[0], 0, &probes[i]) != 0; tries++) {
      answer(&probes[i], RN_BAL_RESULT, f.now_ns);
      assert_true(tries < 2);
    }
  }
  assert_int_equal(stats()->readmitted, 0);
  (void)pick(names[0], 0, &t);
  assert_int_equal(stats()->readmitted, 1);
  stop();
}

TEST(a_worker_that_fails_at_once_does_not_empty_the_queue) {
  uint32_t failed = 0;
  start(RN_STRATEGY_least_connections, 3, 1);
  for (uint32_t i = 0; i < 20; i++) {
    failed += offer_waiting(2000, RN_BAL_ERROR);
    peer_succeeds();
  }
  assert_in_range(failed, 6, 16);
  stop();
  start(RN_STRATEGY_least_connections, 1, 1);
  assert_int_equal(offer_waiting(100, RN_BAL_ERROR), 100);
  stop();
}

TEST(the_other_methods_of_the_worker_go_on) {
  EACH_STRATEGY(s) {
    for (uint32_t i = 0; i < 4; i++) {
      start(s, 2 + i % 2, i);
      f.methods = 2;
      f.errors[0][0] = i < 2 ? 100 : LACKS;
      run(2, 300);
      run(5, 300);
      assert_in_range(f.failed, 0, 8);
      assert_in_range(f.got[0][1], f.calls / 10, f.calls / 2);
      stop();
    }
  }
}

/* ---- methods that workers lack ---- */

static void count_trouble(void *count, const struct rn_bal_worker *w, const char *method,
                          bool lacks) {
  assert_int_equal(w->slot, 0);
  assert_string_equal(method, names[0]);
  assert_true(lacks);
  ++*(uint32_t *)count;
}

static uint32_t troubles(void) {
  uint32_t count = 0;
  rn_bal_troubles(f.s.b, f.now_ns, count_trouble, &count);
  return count;
}

TEST(a_method_that_nobody_has_still_gets_a_worker) {
  start(RN_STRATEGY_round_robin, 3, 1);
  all_fail(LACKS);
  run(10, 100);
  assert_int_equal(stats()->ejected, 0);
  assert_int_equal(troubles(), 0);
  all_fail(0);
  run(7, 100);
  run(1, 99);
  assert_int_equal(f.got[0][0], 33);
  stop();
}

TEST(made_up_names_do_not_displace_what_is_known) {
  start(RN_STRATEGY_round_robin, 3, 1);
  f.errors[0][0] = LACKS;
  run(1, 30);
  for (uint32_t i = 0; i < 20 * RN_BAL_METHODS; i++) {
    struct rn_bal_ticket t;
    char name[16];
    snprintf(name, sizeof(name), "made.up%u", i);
    pick(name, 0, &t);
    answer(&t, RN_BAL_UNKNOWN_METHOD, f.now_ns);
  }
  run(1, 30);
  assert_int_equal(f.failed, 0);
  assert_int_equal(troubles(), 1);
  assert_int_equal(stats()->forgotten, 0);
  f.now_ns += 301 * SECOND;
  assert_int_equal(troubles(), 0);
  stop();
}

TEST(too_many_methods_with_errors_are_counted) {
  start(RN_STRATEGY_round_robin, 3, 1);
  for (uint32_t i = 0; i < RN_BAL_METHODS + 1; i++) {
    struct rn_bal_ticket t;
    char name[16];
    snprintf(name, sizeof(name), "real%u", i);
    pick(name, 0, &t);
    answer(&t, RN_BAL_ERROR, f.now_ns);
  }
  assert_true(stats()->forgotten > 0);
  stop();
}

static bool first_is_near(struct rn_bal_spec *s, uint32_t i) {
  s->worker.zone = i == 0 ? 5 : 6;
  return true;
}

TEST(a_method_leaves_a_zone_that_lacks_it) {
  struct rn_bal_config cfg = rn_bal_defaults(&rn_bal_round_robin);
  cfg.near_first = true;
  start_with(&cfg, 3, 1);
  some_adopt(&f.s, 3, 5, first_is_near);
  f.methods = 2;
  f.errors[0][0] = LACKS;
  run(2, 100);
  assert_int_equal(f.failed, 1);
  assert_int_equal(f.got[0][1], 100);
  stop();
}

static uint32_t offering; /* a bit for each worker that offers the first method */

static bool offers(struct rn_bal_spec *s, uint32_t i) {
  struct rn_offer offer = { 0 };
  char text[RN_OFFER_TEXT_BYTES + 1];
  for (uint32_t method = (offering >> i & 1) == 0; method < 2; method++)
    rn_offer_add(&offer, rn_bal_key(names[method], strlen(names[method])));
  rn_offer_write(&offer, text);
  s->worker.offer = rn_offer_read(text, strlen(text));
  assert_memory_equal(&s->worker.offer, &offer, sizeof(offer));
  return true;
}

static void let_offer(uint32_t workers) {
  offering = workers;
  some_adopt(&f.s, 3, 0, offers);
}

TEST(a_worker_gets_only_what_it_offers) {
  EACH_STRATEGY(s) {
    start(s, 3, 1);
    f.methods = 2;
    let_offer(6);
    run(2, 300);
    assert_int_equal(f.got[0][0], 0);
    assert_in_range(f.got[0][1], f.calls / 10, f.calls / 2);
    assert_int_equal(troubles(), 1);
    let_offer(7);
    run(2, 300);
    assert_in_range(f.got[0][0], f.calls / 20, f.calls / 2);
    assert_int_equal(troubles(), 0);
    stop();
  }
}

/* The offer of a new method is still on its way. A mistyped name must come to an end, too. */
TEST(a_call_that_seeks_its_method_asks_every_worker) {
  EACH_STRATEGY(s) {
    for (uint32_t count = 2; count <= 30; count += 7) {
      start(s, count, count);
      offering = 1;
      some_adopt(&f.s, count, 0, offers);
      struct rn_bal_tried tried = { .seeks = true };
      const struct rn_bal_ask ask = {
        .now_ns = f.now_ns, .tried = &tried, .method = "New.call", .method_bytes = 8
      };
      struct rn_bal_ticket t;
      uint32_t asked = 0;
      for (uint32_t tries = 1; rn_bal_pick(f.s.b, &ask, &t) == RN_OK; tries++) {
        assert_in_range(tries, 1, count + 1);
        asked |= 1u << t.idx;
        rn_bal_tried_add(&tried, t.key);
        answer(&t, RN_BAL_UNKNOWN_METHOD, f.now_ns);
      }
      assert_int_equal(asked, (1u << count) - 1);
      tried = (struct rn_bal_tried){ .count = 1, .key = { tried.key[0] } };
      assert_int_equal(rn_bal_pick(f.s.b, &ask, &t), RN_ERR_NOENT);
      stop();
    }
  }
}

/* Its node keeps the calls for apps.grace. The others would answer Unknown method. */
TEST(the_only_worker_of_a_method_keeps_it_through_a_restart) {
  start(RN_STRATEGY_round_robin, 3, 1);
  let_offer(2);
  let_offer(0);
  run(1, 30);
  assert_int_equal(f.got[1][0], 30);
  stop();
}

/* A stream to an unknown method fails like any other stream: its answer names no cause. */
TEST(no_worker_is_blamed_for_a_method_that_none_offers) {
  start(RN_STRATEGY_round_robin, 3, 1);
  let_offer(0);
  all_fail(100);
  run(1, 30);
  assert_int_equal(troubles(), 0);
  stop();
}

/* Each crash takes the method out of the offer, and each successor puts it back. */
TEST(an_ejection_outlasts_the_offers_of_a_crash_loop) {
  start(RN_STRATEGY_round_robin, 3, 1);
  let_offer(7);
  f.errors[0][0] = 100;
  for (uint32_t crash = 0; crash < 12 && stats()->ejected == 0; crash++) {
    while (f.open_count == 0 || f.open[f.open_count - 1].reply != RN_BAL_ERROR)
      run(1, 1);
    let_offer(crash % 2 == 0 ? 6 : 7); /* the error comes before or after the next offer */
    run(1, 1);
    let_offer(7);
  }
  assert_int_equal(stats()->ejected, 1);
  run(1, 30);
  assert_int_equal(f.failed, 0);
  stop();
}

TEST(all_workers_are_back_at_once_after_none_had_the_method) {
  start(RN_STRATEGY_round_robin, 3, 1);
  let_offer(7);
  let_offer(0);
  all_fail(LACKS);
  run(1, 30);
  for (; f.open_count > 0; f.open_count--)
    answer(&f.open[f.open_count - 1].t, RN_BAL_UNKNOWN_METHOD, f.now_ns);
  all_fail(0);
  let_offer(7);
  run(1, 30);
  for (uint32_t i = 0; i < 3; i++)
    assert_in_range(f.got[i][0], 9, 11);
  stop();
}

TEST(a_new_offer_ends_what_was_learned) {
  start(RN_STRATEGY_round_robin, 3, 1);
  f.errors[0][0] = LACKS;
  run(1, 30);
  f.errors[0][0] = 0;
  let_offer(7);
  run(1, 30);
  assert_int_equal(f.got[0][0], 10);
  stop();
}

TEST(a_text_that_is_no_offer_says_nothing) {
  static const char *const texts[] = { "", "yes", "BBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBB!" };
  for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
    const struct rn_offer offer = rn_offer_read(texts[i], strlen(texts[i]));
    assert_false(rn_offer_lacks(&offer, rn_bal_key("echo", 4)));
  }
}

TEST(a_probe_that_is_given_up_is_made_again) {
  struct rn_bal_ticket t;
  start(RN_STRATEGY_round_robin, 2, 1);
  f.errors[0][0] = LACKS;
  run(1, 10);
  f.now_ns += 6 * SECOND;
  while (pick(names[0], 0, &t) != 0)
    answer(&t, RN_BAL_RESULT, f.now_ns);
  f.errors[0][0] = 0;
  run(1, 10);
  assert_int_equal(f.got[0][0], 0);
  rn_bal_done(f.s.b, &t, RN_BAL_CANCELLED, f.now_ns);
  run(1, 10);
  assert_int_equal(f.got[0][0], 5);
  stop();
}

TEST(only_the_calls_own_name_counts_as_unknown) {
  static const struct {
    const char *text;
    enum rn_bal_reply reply;
  } rows[] = {
    { "Unknown method: Shop.search", RN_BAL_UNKNOWN_METHOD },
    { "Unknown method: Shop.search (it is a streaming method)", RN_BAL_UNKNOWN_METHOD },
    { "Stream error: Unknown method: Shop.search", RN_BAL_ERROR },
    { "Unknown method: Shop.searcher", RN_BAL_ERROR },
    { "Unknown method: Shop.select", RN_BAL_ERROR },
    { "Unknown method: Shop", RN_BAL_ERROR },
    { "", RN_BAL_ERROR },
  };
  struct rn_bal_ticket t;
  start(RN_STRATEGY_round_robin, 2, 1);
  pick(names[0], 0, &t);
  for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
    assert_int_equal(rn_bal_reply_of_error(f.s.b, &t, rows[i].text, strlen(rows[i].text)),
                     rows[i].reply);
  stop();
}
