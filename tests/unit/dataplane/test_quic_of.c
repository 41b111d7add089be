/* Settings of the endpoint that are derived from the configuration, not copied from it. */
#include "rn_test.h"

#include "dataplane/quic_of.h"

static uint64_t own_window(bool director, uint64_t stream_window) {
  static struct rn_config cfg;
  struct rn_quic_limits limits;
  struct rn_quic_config quic;
  cfg.director.enabled = director;
  cfg.quic.stream_window = stream_window;
  rn_quic_of_config(&cfg, &limits, &quic);
  assert_int_equal(quic.stream_window, stream_window);
  return quic.own_stream_window;
}

static void a_director_keeps_little_of_an_answer(void **state) {
  (void)state;
  assert_int_equal(own_window(true, 1u << 20), 256u << 10);
  assert_int_equal(own_window(true, 64u << 10), 0); /* 0: use stream_window, which is less */
  assert_int_equal(own_window(false, 1u << 20), 0);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(a_director_keeps_little_of_an_answer),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
