/* The search for NDR and PDR against made-up nodes, and the figures and verdicts of its trials. */
#include "rn_cases.h"

#include <math.h>

#include "tools/bench/census.h"
#include "tools/bench/line_rate.h"
#include "tools/bench/loss_search.h"
#include "util/rng.h"

/* ---- the search ---- */

static struct model {
  double most_per_s;   /* above it, calls wait */
  double clean_per_s;  /* above it, the excess is lost */
  double steady_per_s; /* above it, a trial of 60 s loses one packet */
  double noise;        /* chance that a packet is lost */
  enum bench_direction lossy;
} model;
static struct loss_search search;
static struct rn_rng rng;
static uint32_t confirmations;
static double disturbed_per_s;       /* short trials at this load fall behind */
static uint32_t trials, stray_trial; /* this one loses a packet, if it is short */

static double find(double ratio, double lowest_per_s) {
  struct loss_goal goal = { .ratio = ratio, .lowest_per_s = lowest_per_s, .confirms = ratio < 1 };
  for (struct loss_load t; loss_search_next(&search, &goal, &t);) {
    t.packets[BENCH_TX] = t.packets[BENCH_RX] = (uint64_t)(t.per_s * t.trial_s);
    t.overloaded = t.per_s > model.most_per_s || (t.per_s == disturbed_per_s && t.trial_s < 60);
    t.lost[model.lossy] = (uint64_t)ceil(fmax(0, t.per_s - model.clean_per_s) * t.trial_s);
    t.lost[model.lossy] += t.trial_s == 60 && t.per_s > model.steady_per_s;
    t.lost[model.lossy] += ++trials == stray_trial && t.trial_s < search.final_s;
    for (uint64_t i = 0; model.noise > 0 && i < t.packets[0]; i++)
      t.lost[model.lossy] += (double)rn_rng_next(&rng) * 0x1p-64 < model.noise;
    confirmations += t.trial_s == search.final_s;
    assert_true(search.count < 100);
    loss_search_add(&search, &t);
  }
  assert_true(goal.lower == NULL || !goal.confirms || goal.lower->trial_s == search.final_s);
  return goal.lower != NULL ? goal.lower->per_s : 0;
}

/* Both results must be within the width below the true values. */
static void expect(struct model m, double final_s, double ndr, double pdr) {
  model = m;
  confirmations = trials = 0;
  search =
      (struct loss_search){ .first_per_s = 1000, .short_s = 1, .final_s = final_s, .width = 0.005 };
  const double lowest_per_s = fmax(1, find(1, 1) / 20);
  assert_in_range(1000 * find(0.005, lowest_per_s), 995 * pdr, 1000 * pdr);
  assert_in_range(1000 * find(0, lowest_per_s), 995 * ndr, 1000 * ndr);
}

TEST(one_confirmation_of_each_bound_serves_both_goals_if_nothing_is_lost) {
  for (int i = 0; i < 11; i++) {
    const double most = 200 * pow(3, i);
    expect((struct model){ most, 1e9, 1e9, 0, BENCH_TX }, 60, most, most);
    assert_int_equal(confirmations, 2);
  }
}

TEST(each_goal_gets_its_own_rate_in_either_direction) {
  for (enum bench_direction d = 0; d < BENCH_DIRECTIONS; d++)
    expect((struct model){ 2e6, 1e6, 1e9, 0, d }, 60, 1e6, 1e6 / 0.995);
}

TEST(one_packet_lost_in_a_confirmation_lowers_ndr) {
  expect((struct model){ 1e6, 1e9, 7e5, 0, BENCH_RX }, 60, 7e5, 1e6);
  assert_in_range(confirmations, 2, 15);
}

TEST(a_pause_in_a_short_trial_does_not_cap_the_result) {
  disturbed_per_s = 16000;
  expect((struct model){ 1e6, 1e9, 1e9, 0, BENCH_TX }, 60, 1e6, 1e6);
  disturbed_per_s = 0;
}

TEST(one_packet_lost_in_any_short_trial_does_not_cap_ndr) {
  for (stray_trial = 1; stray_trial < 40; stray_trial++) {
    expect((struct model){ 1e6, 1e9, 1e9, 0, BENCH_TX }, 60, 1e6, 1e6);
    expect((struct model){ 2e6, 1e6, 1e9, 0, BENCH_RX }, 60, 1e6, 1e6 / 0.995);
  }
  stray_trial = 0;
}

TEST(a_slow_noisy_link_has_a_pdr_and_no_ndr) {
  for (uint64_t seed = 1; seed <= 100; seed++) {
    rn_rng_init(&rng, seed);
    expect((struct model){ 300, 1e9, 1e9, 0.001, seed % 2 }, 1, 0, 300);
  }
}

TEST(the_search_ends_at_either_end_of_its_range) {
  expect((struct model){ 0, 1e9, 1e9, 0, BENCH_TX }, 60, 0, 0);
  expect((struct model){ 300, 1e9, 1e9, 0.02, BENCH_TX }, 1, 0, 0);
  expect((struct model){ 1e9, 1e9, 1e9, 0, BENCH_TX }, 60, LOSS_MOST_PER_S, LOSS_MOST_PER_S);
}

/* ---- figures and verdicts ---- */

/* 812,744 frames of 1,518 bytes fill 10 Gbit/s, and so do 810,636 with a VLAN tag. */
TEST(full_frames_at_line_rate_fill_the_slower_link) {
  struct bench_options o = { .target.family = 4, .link.bits_per_s = 25e9 };
  struct bench_traffic t = { .way[BENCH_RX] = { .frames = 812744,
                                                .udp_bytes = UINT64_C(1472) * 812744 },
                             .node_bits_per_s = 10e9 };
  assert_true(fabs(traffic_peak(&o, &t, 1).link_pct - 100) < 0.001);
  o.target.family = 6;
  o.link.has_vlan = true;
  t.way[BENCH_RX] = (struct bench_way){ .frames = 810636, .udp_bytes = UINT64_C(1452) * 810636 };
  assert_true(fabs(traffic_peak(&o, &t, 1).link_pct - 100) < 0.001);
}

TEST(only_what_can_have_arrived_counts) {
  const struct bench_options o = { .target.family = 4, .link_speed = 10e9 };
  struct bench_traffic t = { .way[BENCH_TX] = { 860000, UINT64_C(1472) * 860000, 1000, 0 } };
  assert_in_range(traffic_peak(&o, &t, 1).frames_per_s, 812743, 812744);
  assert_true(traffic_peak(&o, &t, 1).link_pct <= 100);
  t.way[BENCH_TX].lost = 500;
  assert_in_range(traffic_peak(&o, &t, 1).frames_per_s, 429999, 430000);
  t.way[BENCH_RX] = (struct bench_way){ .udp_bytes = 2500000000 }; /* the speed is wrong */
  assert_true(traffic_peak(&o, &t, 1).bits_per_s == 20e9 &&
              traffic_peak(&o, &t, 1).link_pct == 100);
}

TEST(a_trial_without_loss_fails_if_calls_wait_or_were_not_sent) {
  const struct bench_options o = { .cores = 1 };
  static struct bench_result r = { .seconds = 1, .calls = 100000, .backlog_growth = 400 };
  assert_int_equal(line_fault_of(&o, &r, 100000), LINE_UNCOUNTED);
  r.traffic.counted = true;
  assert_int_equal(line_fault_of(&o, &r, 100000), LINE_NO_FAULT);
  assert_int_equal(line_fault_of(&o, &r, 101000), LINE_BEHIND);
  r.backlog_growth = 600;
  assert_int_equal(line_fault_of(&o, &r, 100000), LINE_BEHIND);
}

TEST(stronger_evidence_of_the_limit_overrides_weaker) {
  const struct bench_options o = { .link_speed = 1e9 };
  struct line_trial lower = { .seconds = 1 };
  struct line_trial t = {
    .offered_per_s = 1, .seconds = 1, .fault = LINE_BEHIND, .traffic.lcore_count = 4
  };
  assert_string_equal(line_limit_of(&o, &lower, &t).side, "unknown");
  t.traffic.way[BENCH_RX].lost = 10; /* perhaps by its own socket */
  assert_string_equal(line_limit_of(&o, &lower, &t).side, "unknown");
  t.traffic.way[BENCH_RX].lost = 0;
  t.traffic.way[BENCH_TX].lost = 10;
  assert_string_equal(line_limit_of(&o, &lower, &t).side, "network");
  t.client_busy_pct = 99;
  assert_string_equal(line_limit_of(&o, &lower, &t).side, "client");
  t.traffic.lcores[3].busy_pct = 99;
  assert_string_equal(line_limit_of(&o, &lower, &t).side, "node");
  t.traffic.client_dropped = 5;
  assert_string_equal(line_limit_of(&o, &lower, &t).side, "client");
  t.traffic.node_dropped = 6;
  assert_string_equal(line_limit_of(&o, &lower, &t).side, "node");
  lower.traffic.way[BENCH_RX].udp_bytes = 120000000;
  assert_string_equal(line_limit_of(&o, &lower, &t).side, "link");
  lower.traffic.way[BENCH_RX].udp_bytes *= 2; /* the speed is wrong */
  assert_string_equal(line_limit_of(&o, &lower, &t).side, "node");
}

TEST(weights_give_each_lcore_the_same_load) {
  static const uint32_t lcores[] = { 0, 0, 0, 1, 0, 1, 1, 2 };
  static struct bench_flow flows[8];
  double of_thread[2] = { 0 }, of_lcore[3] = { 0 };
  for (uint32_t i = 0; i < 8; i++)
    flows[i] = (struct bench_flow){ .thread = i / 4, .now.node.of[RN_COUNTER_LCORE] = lcores[i] };
  census_balance(flows, 8);
  for (uint32_t i = 0; i < 8; i++)
    of_thread[i / 4] += flows[i].weight;
  for (uint32_t i = 0; i < 8; i++)
    of_lcore[lcores[i]] += flows[i].weight / of_thread[i / 4] / 2;
  for (uint32_t i = 0; i < 3; i++)
    assert_in_range(1000 * of_lcore[i], 330, 336);
}

TEST(counters_are_read_only_if_whole) {
  uint8_t bytes[200] = { 7, [56] = 0x10, 0x27, [64] = 3, [72] = 'a', '\033', 'b' };
  struct rn_counters c = { 0 };
  for (size_t len = 0; len < 80; len++)
    assert_int_equal(rn_counters_get(bytes, len, &c), len >= 75);
  assert_int_equal(c.of[RN_COUNTER_SENT], 7);
  assert_int_equal(c.of[RN_COUNTER_LINK_MBIT], 10000);
  assert_string_equal(c.text, "a?b");
  bytes[64] = 128;
  assert_true(rn_counters_get(bytes, sizeof(bytes), &c));
  assert_int_equal(strlen(c.text), RN_COUNTERS_TEXT_BYTES - 1);
}
