#include "rn_test.h"

#include <stdio.h>
#include <unistd.h>

#include "tools/bench/bench.h"

/* What report_result prints. */
static void print(const struct bench_options *o, const struct bench_result *r, char *out,
                  size_t cap) {
  FILE *f = tmpfile();
  assert_non_null(f);
  fflush(stdout);
  const int before = dup(STDOUT_FILENO);
  dup2(fileno(f), STDOUT_FILENO);
  report_result(o, r);
  fflush(stdout);
  dup2(before, STDOUT_FILENO);
  close(before);
  rewind(f);
  out[fread(out, 1, cap - 1, f)] = '\0';
  fclose(f);
}

/* JSON has no "nan". */
static void a_run_that_ended_early_has_numbers(void **state) {
  (void)state;
  static struct bench_result r;
  static char text[4096];
  struct bench_options o = { .target_text = "a", .method = "echo", .cores = 1, .quiet = true };
  r.errors = 1;
  for (int json = 0; json < 2; json++) {
    o.json = json;
    print(&o, &r, text, sizeof(text));
    assert_non_null(strstr(text, json ? "\"errors\": 1" : "errors "));
    assert_null(strstr(text, "nan"));
    assert_null(strstr(text, "inf"));
  }
}

static void a_client_without_idle_time_was_the_limit(void **state) {
  (void)state;
  static const enum bench_mode modes[] = { BENCH_THROUGHPUT, BENCH_LOAD };
  static struct bench_result r = { .seconds = 2, .calls = 1, .client_cpu_s = 3.5 };
  static char text[4096];
  struct bench_options o = { .target_text = "a", .method = "echo", .cores = 2, .quiet = true };
  for (int i = 0; i < 2; i++) {
    o.mode = modes[i];
    r.client_idle_s = 0.3; /* of the 4 s of two threads */
    print(&o, &r, text, sizeof(text));
    assert_non_null(strstr(text, "this client was the limit"));
    r.client_idle_s = 0.5;
    print(&o, &r, text, sizeof(text));
    assert_null(strstr(text, "limit"));
  }
}

/* On a loaded machine each short sleep lasts long, and that does not count as idle time. */
static void a_client_that_hardly_ran_was_not_the_limit(void **state) {
  (void)state;
  static struct bench_result r = { .seconds = 10, .calls = 20, .client_idle_s = 1 };
  static char text[4096];
  const struct bench_options o = {
    .target_text = "a", .method = "echo", .cores = 2, .quiet = true
  };
  r.client_cpu_s = 0.1;
  print(&o, &r, text, sizeof(text));
  assert_null(strstr(text, "limit"));
  assert_non_null(strstr(text, " 1 % of a core: the machine is busy"));
  r.client_cpu_s = 9; /* one core for two threads */
  print(&o, &r, text, sizeof(text));
  assert_null(strstr(text, "limit"));
  r.client_idle_s = 19; /* the same service on an idle machine */
  r.client_cpu_s = 0.1;
  print(&o, &r, text, sizeof(text));
  assert_non_null(strstr(text, " 1 % of a core\n"));
}

int main(void) {
  const struct CMUnitTest tests[] = { cmocka_unit_test(a_run_that_ended_early_has_numbers),
                                      cmocka_unit_test(a_client_without_idle_time_was_the_limit),
                                      cmocka_unit_test(
                                          a_client_that_hardly_ran_was_not_the_limit) };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
