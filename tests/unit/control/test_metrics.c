#include "fake_node.h"

#include "control/monitor/health.h"
#include "control/monitor/metrics.h"
#include "control/monitor/status.h"
#include "sys/clock.h"
#include "unit/clock.h"
#include "util/err.h"

static struct fake_node f;
static char *text;

static void make(void) {
  size_t len;
  free(text);
  text = rn_metrics_text(&f.node, &len);
  assert_non_null(text);
  assert_int_equal(strlen(text), len);
}

static int setup(void **state) {
  (void)state;
  fake_node_init(&f);
  return 0;
}

static int teardown(void **state) {
  (void)state;
  free(text);
  text = NULL;
  return 0;
}

/* The value of a series (its name and labels, at the start of a line). NULL: there is no such
 * line. */
static const char *find(const char *series) {
  static char value[64];
  size_t n = strlen(series);
  for (const char *line = text; line != NULL && *line != '\0';) {
    if (strncmp(line, series, n) == 0 && line[n] == ' ') {
      snprintf(value, sizeof(value), "%.*s", (int)strcspn(line + n + 1, "\n"), line + n + 1);
      return value;
    }
    line = strchr(line, '\n');
    line += line != NULL;
  }
  return NULL;
}

static void expect(const char *series, const char *value) {
  const char *found = find(series);
  if (found == NULL)
    fail_msg("%s is not there", series);
  else if (strcmp(found, value) != 0)
    fail_msg("%s is %s, not %s", series, found, value);
}

static void a_metric_that_the_data_plane_lacks_is_left_out(void **state) {
  (void)state;
  fake_node_publish(&f, rn_sys_now_ns());
  make();
  assert_non_null(strstr(text, "rpcnet_lcore_busy_turns_total"));
  f.pages[0].ids[offsetof(struct rn_lcore_stats, lcore.busy_turns) / sizeof(uint64_t)] = 1;
  make();
  assert_null(strstr(text, "rpcnet_lcore_busy_turns_total"));
  assert_non_null(strstr(text, "rpcnet_lcore_turns_total"));
}

static void every_metric_of_lcores_is_there(void **state) {
  (void)state;
  for (uint32_t l = 0; l < FAKE_LCORES; l++) {
    uint64_t values[RN_STATS_VALUES];
    for (uint64_t i = 0; i < RN_STATS_VALUES; i++)
      values[i] = (l + 1) * 1000 + i;
    memcpy(&f.stats[l], values, sizeof(values));
  }
  fake_node_publish(&f, rn_sys_now_ns());
  make();
  for (size_t i = 0; i < RN_STATS_VALUES; i++) {
    const struct rn_metric_desc *d = &rn_metric_descs[i];
    const char *format = rn_metric_is_time(d->name) ? "0.%09zu" : "%zu";
    char name[RN_METRIC_EXPOSED_BYTES], series[128], value[64];
    rn_metric_exposed(d->group, d->name, d->kind, name);
    if (strcmp(d->group, "lcore") == 0 || strcmp(d->group, "port") == 0) {
      for (size_t l = 0; l < FAKE_LCORES; l++) {
        snprintf(series, sizeof(series), "%s{lcore=\"%zu\"}", name, l);
        snprintf(value, sizeof(value), format, (l + 1) * 1000 + i);
        expect(series, value);
      }
    } else if (d->kind == RN_METRIC_COUNTER) {
      snprintf(value, sizeof(value), format, 3000 + 2 * i);
      expect(name, value);
    } else {
      assert_non_null(find(name));
    }
  }
}

static void gauges_are_summed_unless_lcores_count_the_same_thing(void **state) {
  (void)state;
  f.stats[0].quic = (struct rn_stats_quic){ .conns = 3, .key_epoch = 8 };
  f.stats[1].quic = (struct rn_stats_quic){ .conns = 4, .key_epoch = 7 };
  fake_node_publish(&f, 1);
  make();
  expect("rpcnet_quic_conns", "7");
  expect("rpcnet_quic_key_epoch", "8");
}

static void names_say_seconds_and_total(void **state) {
  (void)state;
  char name[RN_METRIC_EXPOSED_BYTES];
  assert_string_equal(rn_metric_exposed("rpc", "requests", RN_METRIC_COUNTER, name),
                      "rpcnet_rpc_requests_total");
  assert_string_equal(rn_metric_exposed("quic", "conns", RN_METRIC_GAUGE, name),
                      "rpcnet_quic_conns");
  assert_string_equal(rn_metric_exposed("lcore", "busy_ns", RN_METRIC_COUNTER, name),
                      "rpcnet_lcore_busy_seconds_total");
  f.stats[0].lcore.busy_ns = 12345678901234567891u; /* a double has 53 bits */
  fake_node_publish(&f, 1);
  make();
  expect("rpcnet_lcore_busy_seconds_total{lcore=\"0\"}", "12345678901.234567891");
}

static void counters_of_control_are_exposed(void **state) {
  (void)state;
  f.node.stats.sign_done = 7;
  f.node.stats.dataplane_starts = 3;
  make();
  expect("rpcnet_control_sign_done_total", "7");
  expect("rpcnet_control_dataplane_starts", "3");
  expect("rpcnet_build_info{version=\"" RN_VERSION "\",node=\"n1\"}", "1");
}

static void calls_and_errors_are_of_all_lcores(void **state) {
  (void)state;
  f.stats[0].rpc = (struct rn_stats_rpc){ .requests = 10, .streams = 1, .errors_timeout = 2 };
  f.stats[1].rpc = (struct rn_stats_rpc){ .requests = 5, .errors_timeout = 1, .bad_requests = 4 };
  fake_node_publish(&f, 1);
  make();
  expect("rpc_requests_total", "16");
  expect("rpc_errors_total{type=\"timeout\"}", "3");
  expect("rpc_errors_total{type=\"bad_request\"}", "4");
  expect("rpc_errors_total{type=\"unknown\"}", "0");
}

static void a_histogram_is_cumulative(void **state) {
  (void)state;
  rn_stats_hist_add(&f.pages[0], RN_HIST_call_ns, 2560, 1);
  rn_stats_hist_add(&f.pages[0], RN_HIST_call_ns, 2561, 1);
  rn_stats_hist_add(&f.pages[1], RN_HIST_call_ns, 10485760, 2);
  rn_stats_hist_add(&f.pages[1], RN_HIST_call_ns, UINT64_C(20000000000), 1);
  make();
  expect("rpc_latency_seconds_bucket{le=\"2.56e-06\"}", "1");
  expect("rpc_latency_seconds_bucket{le=\"5.12e-06\"}", "2");
  expect("rpc_latency_seconds_bucket{le=\"0.00524288\"}", "2");
  expect("rpc_latency_seconds_bucket{le=\"0.01048576\"}", "4");
  expect("rpc_latency_seconds_bucket{le=\"2.68435456\"}", "4");
  expect("rpc_latency_seconds_bucket{le=\"+Inf\"}", "5");
  expect("rpc_latency_seconds_count", "5");
  expect("rpc_latency_seconds_sum", "20.020976641");
}

static void histograms_are_of_all_lcores_and_name_their_stage(void **state) {
  (void)state;
  rn_stats_hist_add(&f.pages[0], RN_HIST_stage_tx_ns, 100, 1);
  rn_stats_hist_add(&f.pages[1], RN_HIST_stage_tx_ns, 100, 2);
  rn_stats_hist_add(&f.pages[1], RN_HIST_turn_ns, 100, 4);
  make();
  expect("rpcnet_stage_seconds_bucket{stage=\"tx\",le=\"3.2e-07\"}", "3");
  expect("rpcnet_stage_seconds_count{stage=\"tx\"}", "3");
  expect("rpcnet_stage_seconds_count{stage=\"rx\"}", "0");
  expect("rpcnet_turn_seconds_bucket{le=\"+Inf\"}", "4");
}

/* The Prometheus format wants one HELP and one TYPE, then all lines of a family together. */
static void families_stand_together_and_are_described_once(void **state) {
  (void)state;
  char *save = NULL, family[RN_METRIC_EXPOSED_BYTES] = "", seen[65536] = "\n", name[200];
  unsigned int families = 0;
  fake_node_publish(&f, 1);
  make();
  for (char *line = strtok_r(text, "\n", &save); line; line = strtok_r(NULL, "\n", &save)) {
    if (sscanf(line, "# HELP %95s", family) == 1) {
      assert_true(strlen(line) > strlen("# HELP  ") + strlen(family));
      assert_null(strchr(line, '\\'));
      snprintf(name, sizeof(name), "\n%s\n", family);
      if (strstr(seen, name) != NULL)
        fail_msg("%s is described twice", family);
      strcat(seen, name + 1);
      families++;
    } else if (line[0] == '#') {
      char kind[16];
      assert_int_equal(sscanf(line, "# TYPE %199s %15s", name, kind), 2);
      assert_string_equal(name, family);
    } else if (strncmp(line, family, strlen(family)) != 0) {
      fail_msg("'%s' stands among the lines of %s", line, family);
    }
  }
  assert_true(families > RN_STATS_VALUES);
}

/* Deprecated names cannot be left out, so they have a limit of their own. */
static uint32_t series_with(uint32_t lcores) {
  uint32_t series = 0, deprecated = 0;
  bool is_deprecated = false;
  /* The further lcores have the offset 0: they share the first page. */
  f.node.topo.lcore_count = f.node.view.topo.lcore_count = lcores;
  make();
  for (const char *line = text; *line != '\0'; line = strchr(line, '\n') + 1) {
    if (strncmp(line, "# HELP ", 7) == 0)
      is_deprecated = strncmp(strchr(line + 7, ' '), " Deprecated", 11) == 0;
    *(is_deprecated ? &deprecated : &series) += *line != '#';
  }
  assert_in_range(deprecated, 1, 25 * lcores);
  print_message("%u lcores: %u series\n", lcores, series);
  return series;
}

/* Each series costs memory in Prometheus. A new metric of the whole node adds one, and needs no
 * bound. Those of methods and lcores multiply, so their bounds leave no room. */
static void twenty_methods_make_few_series(void **state) {
  enum { PER_METHOD = 21, PER_LCORE = 61 };
  (void)state;
  fake_node_publish(&f, 1);
  const uint32_t bare = series_with(1), bare_16 = series_with(16);
  assert_in_range(bare_16 - bare, 15, 15 * PER_LCORE);
  for (uint32_t i = 0; i < 20; i++) {
    const char name = (char)('a' + i);
    const struct rn_meter_label label = rn_meter_label(RN_METER_UNARY, &name, 1);
    rn_meter_set(&f.pages[0].methods.of[i], &label);
    rn_meter_begin(&f.pages[0].methods.of[i]);
  }
  fake_node_publish(&f, 1);
  const uint32_t of_methods = series_with(1) - bare;
  assert_in_range(of_methods, 20, 20 * PER_METHOD);
  expect("rpcnet_method_calls_total{method=\"t\",kind=\"unary\"}", "1");
  assert_int_equal(series_with(16) - bare_16, of_methods);
}

static void deprecated_names_have_the_values_of_the_new_ones(void **state) {
  struct rn_log_limit limit = { 0 };
  uint64_t held_back;
  (void)state;
  for (int i = 0; i < 3; i++)
    (void)rn_log_may(&limit, 1, RN_NS_PER_S, 1, &held_back);
  f.stats[1].call_all = (struct rn_stats_call_all){ .calls = 7, .in_flight = 2 };
  fake_node_publish(&f, 1);
  make();
  expect("rpcnet_fanout_calls_total{lcore=\"0\"}", "0");
  expect("rpcnet_fanout_calls_total{lcore=\"1\"}", "7");
  expect("rpcnet_fanout_in_flight{lcore=\"1\"}", "2");
  expect("rpcnet_quic_path_unstuck_total{lcore=\"1\"}", "0");
  expect("rpcnet_control_log_held_back_total", "2");
  expect("rpcnet_control_log_suppressed_total", "2");
  assert_non_null(strstr(
      text, "# HELP rpcnet_fanout_calls_total Deprecated: use rpcnet_call_all_calls_total\n"));
  size_t len;
  char *json = rn_stats_json(&f.node, &len);
  assert_non_null(strstr(json, "\"fanout\":{\"calls\":7,"));
  assert_non_null(strstr(json, "\"log_suppressed\":2"));
  free(json);
}

/* Gives the meter a label and a number of calls. */
static void meter(struct rn_meter *m, enum rn_meter_kind kind, const char *name, uint32_t calls) {
  const struct rn_meter_label label = rn_meter_label(kind, name, strlen(name));
  rn_meter_set(m, &label);
  while (calls-- > 0)
    rn_meter_begin(m);
}

static void no_two_names_share_a_series_or_a_row(void **state) {
  static const struct rn_config director = { .director.enabled = true };
  char a[RN_METER_NAME_BYTES + 8] = "x", b[sizeof(a)], id[RN_METER_NAME_BYTES], series[400];
  char like_a[RN_METER_NAME_BYTES], id_2[sizeof(id)];
  (void)state;
  for (size_t i = 1; i < RN_METER_NAME_BYTES; i += 2)
    memcpy(a + i, "\xc3\xa9", 2); /* the cut falls into a character */
  snprintf(b, sizeof(b), "%.260sb", a);
  memcpy(like_a, rn_meter_label(RN_METER_UNARY, a, strlen(a)).name, sizeof(like_a));
  snprintf(id, sizeof(id), "%0255d", 1); /* as long as the id of a member can be */
  snprintf(id_2, sizeof(id_2), "%0255d", 2);
  const char *const names[] = { "other", "other+", a, id, id_2, b, like_a };
  f.node.cfg = &director;
  meter(&f.pages[0].workers.of[0], RN_METER_REST, "other", 9);
  meter(&f.pages[0].methods.of[0], RN_METER_REST, "other", 9);
  for (uint32_t i = 0; i < 7; i++) {
    meter(&f.pages[0].workers.of[i + 1], RN_METER_WORKER, names[i], i + 1);
    meter(&f.pages[0].methods.of[i + 1], RN_METER_UNARY, names[i], i + 1);
  }
  make();
  expect("rpcnet_worker_calls_total{worker=\"other\"}", "1");
  expect("rpcnet_worker_calls_total{worker=\"other++\"}", "9");
  expect("rpcnet_method_calls_total{method=\"other++\",kind=\"other\"}", "9");
  snprintf(series, sizeof(series), "rpcnet_worker_calls_total{worker=\"%s\"}", like_a);
  expect(series, "3");
  snprintf(series, sizeof(series), "rpcnet_worker_calls_total{worker=\"%s\"}", id_2);
  expect(series, "5");
  for (enum rn_meter_table t = 0; t < RN_METER_TABLES; t++) {
    struct rn_meter_rows *rows = rn_meters_read(&f.node, t);
    assert_int_equal(rows->count, 8);
    for (uint32_t i = 0; i < 8; i++)
      for (uint32_t j = 0; j < i; j++)
        assert_string_not_equal(rows->of[i].total.label.name, rows->of[j].total.label.name);
    free(rows);
  }
}

static void a_text_that_was_cut_within_a_character_leaves_the_answer_whole(void **state) {
  size_t len;
  (void)state;
  char *json = rn_status_error_json("Z\xc3\xbc\xc3", &len);
  assert_non_null(json);
  assert_string_equal(json, "{\"ok\":false,\"error\":\"Z\xc3\xbc?\"}");
  free(json);
}

static void without_a_data_plane_only_control_speaks(void **state) {
  (void)state;
  f.node.state = RN_NODE_NONE;
  f.node.view.base = NULL; /* its memory is gone */
  make();
  assert_null(find("rpcnet_lcore_turns_total{lcore=\"0\"}"));
  assert_null(find("rpc_requests_total"));
  expect("rpcnet_ready", "0");
  expect("rpcnet_control_sign_done_total", "0");
  expect("rpc_throughput_rps", "0");
}

static void another_data_plane_counts_from_zero(void **state) {
  (void)state;
  f.stats[0].rpc.requests = 1000;
  fake_node_publish(&f, 1);
  make();
  expect("rpc_requests_total", "1000");
  fake_node_restart(&f);
  make();
  expect("rpc_requests_total", "0");
}

/* ---- rates ---- */

static void sample(uint64_t now_ns) {
  fake_node_publish(&f, now_ns);
  rn_node_sample(&f.node, false);
  rn_feature_rates.tick(&f.node, now_ns);
}

static void rates_are_of_the_time_between_two_samples(void **state) {
  (void)state;
  const struct rn_rates *r = &f.node.rates;
  f.stats[0].rpc.requests = 5000; /* before the first sample */
  rn_stats_hist_add(&f.pages[0], RN_HIST_call_ns, 1000000, 5000);
  sample(RN_NS_PER_S);
  assert_true(r->throughput_rps == 0);
  f.stats[0].rpc.requests += 300;
  f.stats[1].rpc.streams += 100;
  rn_stats_hist_add(&f.pages[1], RN_HIST_call_ns, 2000, 98);
  rn_stats_hist_add(&f.pages[1], RN_HIST_call_ns, 400000, 2);
  sample(3 * RN_NS_PER_S);
  assert_true(r->throughput_rps == 200);
  assert_true(r->latency_p50_us > 1.7 && r->latency_p50_us <= 2.1);
  assert_true(r->latency_p99_us > 350 && r->latency_p99_us <= 450);
  assert_true(r->memory_mb > 1);
  make();
  expect("rpc_throughput_rps", "200");
  sample(4 * RN_NS_PER_S);
  assert_true(r->throughput_rps == 0 && r->latency_p99_us == 0);
}

static void forwarded_calls_count(void **state) {
  (void)state;
  const struct rn_rates *r = &f.node.rates;
  sample(RN_NS_PER_S);
  assert_true(r->hit_rate == 1);
  f.stats[0].rpc.requests = 10;
  f.stats[0].forward.calls = 30;
  f.stats[0].forward.errors_no_worker = 7;
  f.stats[0].pool.hits = 27;
  f.stats[1].pool.misses = 3;
  f.node.healthy_workers = 5;
  sample(2 * RN_NS_PER_S);
  assert_true(r->throughput_rps == 40);
  make();
  expect("rpc_requests_total", "40");
  expect("rpc_errors_total{type=\"no_worker\"}", "7");
  expect("pool_hit_rate", "0.9");
  expect("cluster_healthy_workers", "5");
}

static void rates_do_not_compare_two_data_planes(void **state) {
  (void)state;
  f.stats[0].rpc.requests = 5000;
  rn_stats_hist_add(&f.pages[0], RN_HIST_call_ns, 1000000, 10);
  sample(RN_NS_PER_S);
  fake_node_restart(&f);
  f.stats[0].rpc.requests = 6000; /* more than the old data plane had */
  rn_stats_hist_add(&f.pages[0], RN_HIST_call_ns, 1000000, 20);
  rn_stats_hist_add(&f.pages[0], RN_HIST_call_ns, 1000, 15);
  sample(2 * RN_NS_PER_S);
  assert_true(f.node.rates.throughput_rps == 6000);
  assert_true(f.node.rates.latency_p50_us > 900); /* of the 35 new calls, not of 35 - 10 */
}

/* ---- health ---- */

static char why[128];

static bool ready_at(uint64_t now_ns) {
  why[0] = '\0';
  return rn_health_ready(&f.node, now_ns, why, sizeof(why));
}

static void a_node_is_ready_while_all_lcores_publish(void **state) {
  (void)state;
  fake_node_publish(&f, 5 * RN_NS_PER_S);
  assert_true(ready_at(5 * RN_NS_PER_S));
  assert_true(ready_at(5 * RN_NS_PER_S + RN_HEALTH_SILENT_NS));
  assert_true(ready_at(4 * RN_NS_PER_S)); /* published after we read the clock */
  rn_stats_publish(&f.pages[0], &f.stats[0], 7 * RN_NS_PER_S);
  assert_false(ready_at(7 * RN_NS_PER_S));
  assert_string_equal(why, "lcore 1 has not responded for 2000 ms");
}

static void a_node_is_not_ready_before_each_lcore_has_published(void **state) {
  (void)state;
  rn_stats_publish(&f.pages[0], &f.stats[0], 5 * RN_NS_PER_S);
  assert_false(ready_at(5 * RN_NS_PER_S));
  assert_string_equal(why, "lcore 1 has not started");
}

static void a_node_that_does_not_serve_is_not_ready(void **state) {
  (void)state;
  fake_node_publish(&f, 1);
  f.node.state = RN_NODE_STARTING;
  assert_false(ready_at(1));
  assert_string_equal(why, "the data plane is starting");
  f.node.state = RN_NODE_NONE;
  assert_false(ready_at(1));
  assert_string_equal(why, "the data plane is not running");
}

static void a_node_whose_certificate_has_expired_is_not_ready(void **state) {
  (void)state;
  fake_node_publish(&f, 1);
  f.node.certs.verdict.ends_s = INT32_MAX;
  assert_true(ready_at(1));
  f.node.certs.verdict.ends_s = 1;
  assert_false(ready_at(1));
  assert_string_equal(why, "the certificate has expired");
}

static bool published_and_ready_at(uint64_t s) {
  fake_node_publish(&f, s * RN_NS_PER_S);
  return ready_at(s * RN_NS_PER_S);
}

static void a_new_director_is_ready_when_it_knows_its_workers(void **state) {
  (void)state;
  static struct rn_config cfg = {
    .director.enabled = true, .cluster = { .seeds_count = 1, .gossip_interval_ns = RN_NS_PER_S }
  };
  f.node.cfg = &cfg;
  f.node.started_ns = 100 * RN_NS_PER_S;
  assert_false(published_and_ready_at(104));
  assert_string_equal(why, "the director is finding its workers");
  f.node.healthy_workers = 1;
  f.node.workers_changed_ns = 104 * RN_NS_PER_S;
  assert_false(published_and_ready_at(105));
  assert_true(published_and_ready_at(106));
  f.node.healthy_workers = 0; /* only the start counts */
  assert_true(published_and_ready_at(107));
  f.node.has_found_workers = false;
  assert_false(published_and_ready_at(114));
  assert_true(published_and_ready_at(115)); /* there may be no workers at all */
}

static void a_node_that_drains_is_ready_but_accepts_nothing(void **state) {
  (void)state;
  fake_node_publish(&f, 1);
  assert_true(rn_health_accepts(&f.node, 1, why, sizeof(why)));
  f.node.stopping = true;
  for (f.node.drain.phase = RN_DRAIN_ANNOUNCING; f.node.drain.phase != RN_DRAIN_OVER;
       f.node.drain.phase++) {
    assert_true(ready_at(1));
    assert_false(rn_health_accepts(&f.node, 1, why, sizeof(why)));
  }
  assert_false(ready_at(1));
  assert_string_equal(why, "the node is shutting down");
}

int main(void) {
  frozen_s = 1000;
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
  const struct CMUnitTest tests[] = {
    TEST(every_metric_of_lcores_is_there),
    TEST(a_metric_that_the_data_plane_lacks_is_left_out),
    TEST(gauges_are_summed_unless_lcores_count_the_same_thing),
    TEST(names_say_seconds_and_total),
    TEST(counters_of_control_are_exposed),
    TEST(calls_and_errors_are_of_all_lcores),
    TEST(a_histogram_is_cumulative),
    TEST(histograms_are_of_all_lcores_and_name_their_stage),
    TEST(families_stand_together_and_are_described_once),
    TEST(twenty_methods_make_few_series),
    TEST(deprecated_names_have_the_values_of_the_new_ones),
    TEST(no_two_names_share_a_series_or_a_row),
    TEST(a_text_that_was_cut_within_a_character_leaves_the_answer_whole),
    TEST(without_a_data_plane_only_control_speaks),
    TEST(another_data_plane_counts_from_zero),
    TEST(rates_are_of_the_time_between_two_samples),
    TEST(forwarded_calls_count),
    TEST(rates_do_not_compare_two_data_planes),
    TEST(a_node_is_ready_while_all_lcores_publish),
    TEST(a_node_is_not_ready_before_each_lcore_has_published),
    TEST(a_node_that_does_not_serve_is_not_ready),
    TEST(a_node_whose_certificate_has_expired_is_not_ready),
    TEST(a_new_director_is_ready_when_it_knows_its_workers),
    TEST(a_node_that_drains_is_ready_but_accepts_nothing),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
