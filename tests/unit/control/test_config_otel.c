/* OpenTelemetry's environment variables as the defaults of the section tracing. */
#include "rn_cases.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "control/config/config.h"
#include "control/config/otel_env.h"
#include "util/err.h"

#define ENDPOINT "OTEL_EXPORTER_OTLP_ENDPOINT"

static struct rn_config cfg;

static int clear(void **state) {
  (void)state;
  return clearenv();
}

/* Sets a variable, and loads a file with these keys of tracing. Returns the number of warnings. */
static size_t load_with(const char *name, const char *value, const char *keys) {
  char text[512];
  struct rn_config_errors *errs = rn_config_errors_new();
  assert_int_equal(setenv(name, value, 1), 0);
  snprintf(text, sizeof(text), "port: {driver: udp}\ntls: {cert: a, key: b}\ntracing: {%s}\n",
           keys);
  assert_int_equal(rn_config_load_text("test", text, strlen(text), &cfg, errs), RN_OK);
  const size_t warnings = rn_config_errors_warnings(errs)->count;
  rn_config_errors_free(errs);
  return warnings;
}

TEST_WITH(the_file_comes_first_and_then_the_variable_for_traces, clear, NULL) {
  assert_int_equal(load_with(ENDPOINT, "https://a.example/otlp", ""), 0);
  assert_string_equal(cfg.tracing.endpoint, "https://a.example/otlp/v1/traces");
  load_with(ENDPOINT, "http://a.example/", "ca: /unused.crt");
  assert_string_equal(cfg.tracing.endpoint, "http://a.example/v1/traces");
  load_with("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "https://b.example/spans", "");
  assert_string_equal(cfg.tracing.endpoint, "https://b.example/spans");
  load_with("OTEL_RESOURCE_ATTRIBUTES", "a=b, service.name = my%20shop ", "");
  assert_string_equal(cfg.tracing.service_name, "my shop");
  load_with("OTEL_SERVICE_NAME", "shop", "");
  load_with("OTEL_EXPORTER_OTLP_CERTIFICATE", "/ca.crt", "");
  assert_int_equal(load_with("OTEL_EXPORTER_OTLP_TIMEOUT", "2500", ""), 0);
  assert_string_equal(cfg.tracing.service_name, "shop");
  assert_string_equal(cfg.tracing.ca, "/ca.crt");
  assert_int_equal(cfg.tracing.timeout_ns, 2500000000);
  load_with("OTEL_SDK_DISABLED", "true",
            "endpoint: 'http://c.example', service_name: s, timeout: 1s");
  assert_string_equal(cfg.tracing.endpoint, "http://c.example");
  assert_string_equal(cfg.tracing.service_name, "s");
  assert_int_equal(cfg.tracing.timeout_ns, 1000000000);
}

TEST_WITH(a_sampler_sets_which_calls_begin_a_trace, clear, NULL) {
  load_with(ENDPOINT, "http://a.example", "");
  load_with("OTEL_TRACES_SAMPLER", "parentbased_always_on", "");
  assert_int_equal(cfg.tracing.sample_one_in, 1);
  load_with("OTEL_TRACES_SAMPLER", "parentbased_always_off", "");
  assert_true(cfg.tracing.sample_one_in == 0 && cfg.tracing.endpoint[0] != '\0');
  load_with("OTEL_TRACES_SAMPLER", "parentbased_traceidratio", "");
  load_with("OTEL_TRACES_SAMPLER_ARG", "0.05", "");
  assert_int_equal(cfg.tracing.sample_one_in, 20);
  assert_int_equal(load_with("OTEL_TRACES_SAMPLER_ARG", "nan", ""), 1);
  assert_int_equal(cfg.tracing.sample_one_in, 1000);
}

TEST_WITH(a_variable_that_does_not_fit_never_stops_the_node, clear, NULL) {
  static const struct {
    const char *name, *value;
    size_t warnings;
    bool makes_spans;
  } cases[] = {
    { ENDPOINT, "", 0, false },
    { ENDPOINT, "collector:4317", 1, false },
    { ENDPOINT, "http://user:password@a.example", 1, false },
    { ENDPOINT, "http://a.example/\x1b", 1, false },
    { "OTEL_EXPORTER_OTLP_PROTOCOL", "grpc", 1, false },
    { "OTEL_SDK_DISABLED", "TRUE", 0, false },
    { "OTEL_TRACES_EXPORTER", "none", 0, false },
    { "OTEL_TRACES_SAMPLER", "always_off", 0, false },
    { "OTEL_TRACES_SAMPLER", "xray", 1, true },
    { "OTEL_EXPORTER_OTLP_TIMEOUT", "10s", 1, true },
    { "OTEL_EXPORTER_OTLP_TRACES_TIMEOUT", "-1", 1, true },
    { "OTEL_SERVICE_NAME", "0123456789012345678901234567890123456789012345678901234567890123", 1,
      true },
  };
  for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
    clear(state);
    load_with(ENDPOINT, "http://a.example", "");
    if (load_with(cases[i].name, cases[i].value, "") != cases[i].warnings ||
        (cfg.tracing.endpoint[0] != '\0') != cases[i].makes_spans)
      fail_msg("case %zu: %s", i, cases[i].name);
    assert_string_equal(cfg.tracing.service_name, "rpcnet");
  }
}

TEST(lists_are_decoded_and_hold_no_control_character) {
  const char *list = " a = Basic%20eA== ,,b=1%2c2%,c,=d,e=%0D%0AHost: x,f=%00,g=\n";
  char all[128] = "";
  (void)state;
  for (struct rn_otel_pair pair; rn_otel_next_pair(&list, &pair);) {
    const size_t len = strlen(all);
    snprintf(all + len, sizeof(all) - len, "%.8s:%.16s|", pair.valid ? pair.key : "",
             pair.valid ? pair.value : "");
  }
  assert_string_equal(all, "a:Basic eA==|b:1,2%|:|:|:|:|g:|");
}
