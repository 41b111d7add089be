/* tests/unit/topo/test_mandate.c */
#include <stdio.h>

#include "rn_test.h"
#include "topo/mandate.h"
#include "unit/topo/sample.h"
#include "util/err.h"

static const struct rn_mandate sample = { .uid = 59802,
                                          .gid = 59803,
                                          .sandbox = 1,
                                          .driver = RN_CONFIG_DRIVER_af_packet,
                                          .udp_ports = 0xfb,
                                          .place = "eth0" };

static struct rn_topo obedient(void) {
  struct rn_topo t = sample_topo();
  t.uid = sample.uid;
  t.gid = sample.gid;
  t.config.node.sandbox = sample.sandbox != 0;
  return t;
}

static void goes_through_a_command_line(void **state) {
  (void)state;
  struct rn_mandate m = sample, back;
  char text[RN_MANDATE_TEXT_BYTES];
  rn_mandate_text(&m, text);
  assert_string_equal(text, "59802:59803:1:0:0:251:0:0:eth0");
  assert_int_equal(rn_mandate_parse(text, &back), RN_OK);
  assert_memory_equal(&back, &m, sizeof(m));

  /* the longest possible text */
  m.uid = m.gid = m.sandbox = m.driver = m.mode = UINT32_MAX;
  m.udp_ports = UINT64_MAX;
  m.far_ports = (struct rn_port_range){ 61000, 960 };
  memset(m.place, ':', sizeof(m.place) - 1);
  rn_mandate_text(&m, text);
  assert_int_equal(rn_mandate_parse(text, &back), RN_OK);
  assert_memory_equal(&back, &m, sizeof(m));
}

static void any_other_text_is_refused(void **state) {
  (void)state;
  static const char *const texts[] = {
    "",
    "1",
    "1:2:3",
    "1:2:3:4",
    ":2:1:0:0:1:0:0:eth0",
    "1::1:0:0:1:0:0:eth0",
    "-1:2:1:0:0:1:0:0:eth0",
    "1:2:1:0x0:0:1:0:0:eth0",
    " 1:2:1:0:0:1:0:0:eth0",
    "4294967296:2:1:0:0:1:0:0:eth0",
    "99999999999999999999999:2:1:0:0:1:0:0:eth0",
    "1:2:1:0:0:1:eth0",
    "1:2:1:0:0:1:65000:960:eth0",
    "1:2:1:0:0:2:0:0:eth0",
    "1:2:1:0:0:18446744073709551617:0:0:eth0",
  };
  struct rn_mandate m = sample;
  for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
    assert_int_equal(rn_mandate_parse(texts[i], &m), RN_ERR_INVAL);
    assert_memory_equal(&m, &sample, sizeof(m));
  }
  char too_long[16 + RN_CONFIG_PLACE_BYTES + 1] = "1:2:1:0:0:1:0:0:";
  memset(too_long + 16, 'a', RN_CONFIG_PLACE_BYTES);
  assert_int_equal(rn_mandate_parse(too_long, &m), RN_ERR_INVAL);
  assert_memory_equal(&m, &sample, sizeof(m));
}

static void a_description_that_keeps_to_it_passes(void **state) {
  (void)state;
  char why[256] = "";
  struct rn_topo t = obedient();
  assert_int_equal(rn_mandate_check(&sample, &t, why, sizeof(why)), RN_OK);
  assert_string_equal(why, "");
}

/* What a compromised control process would ask for: a data plane that stays root, has no filter, or
 * opens another interface. */
static void each_thing_that_differs_is_refused_and_named(void **state) {
  (void)state;
  char why[256];
  for (int what = 0; what < 6; what++) {
    static const char *const names[] = {
      "uid is 0, but the configuration says 59802",
      "gid is 0, but the configuration says 59803",
      "sandbox is 0, but the configuration says 1",
      "the port is eth1, but the configuration says eth0",
      "the port is nothing, but the configuration says eth0, by another driver",
      "mode is 1, but the configuration says 0",
    };
    struct rn_topo t = obedient();
    t.uid = what == 0 ? 0 : t.uid;
    t.gid = what == 1 ? 0 : t.gid;
    t.config.node.sandbox = what != 2;
    t.config.port.mode = what == 5;
    if (what == 3)
      strcpy(t.config.port.interface, "eth1");
    if (what == 4)
      t.config.port.driver = RN_CONFIG_DRIVER_null;
    assert_int_equal(rn_mandate_check(&sample, &t, why, sizeof(why)), RN_ERR_REFUSED);
    assert_string_equal(why, names[what]);
  }
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(goes_through_a_command_line),
    cmocka_unit_test(any_other_text_is_refused),
    cmocka_unit_test(a_description_that_keeps_to_it_passes),
    cmocka_unit_test(each_thing_that_differs_is_refused_and_named),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
