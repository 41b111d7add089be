/* tests/unit/config/test_check.c: a configuration in shared memory may hold any bytes. Each key of
 * the table gets values that no file can produce. */
#include <stdio.h>

#include "rn_test.h"

#include "config/table.h"
#include "util/err.h"

static char why[256];

/* A valid configuration. Each list has one item, so that every key has a value. */
static struct rn_config sound(void) {
  struct rn_config c;
  rn_config_defaults(&c);
  strcpy(c.tls.cert, "a.crt");
  strcpy(c.tls.key, "a.key");
  c.lcores.count = 1;
  c.limits.half_open = c.limits.signing_queue = c.limits.calls = 1;
  c.cluster.enabled = c.director.enabled = true;
  c.rpc.methods_count = c.rpc.access_count = c.director.routes_count = c.apps.allow_count = 1;
  rn_config_section_defaults(RN_CONFIG_SECTION_method, &c.rpc.methods[0]);
  rn_config_section_defaults(RN_CONFIG_SECTION_route, &c.director.routes[0]);
  strcpy(c.rpc.methods[0].name, "sleep");
  strcpy(c.rpc.access[0].method, "Billing.*");
  strcpy(c.apps.allow[0].user, "billing");
  c.apps.allow[0].methods_count = 1;
  strcpy(c.apps.allow[0].methods[0], "Billing.*");
  strcpy(c.director.routes[0].method, "A.*");
  c.port.routes_count = c.port.routes[0].gateways_count = 1;
  strcpy(c.port.routes[0].prefix, "10.0.0.0/8");
  strcpy(c.port.routes[0].gateways[0], "192.0.2.1");
  c.rpc.rates_count = 1;
  rn_config_section_defaults(RN_CONFIG_SECTION_rate, &c.rpc.rates[0]);
  strcpy(c.rpc.rates[0].method, "Billing.*");
  c.rpc.rates[0].calls_per_second = 1;
  c.plugins.load_count = 1;
  rn_config_section_defaults(RN_CONFIG_SECTION_plugin, &c.plugins.load[0]);
  strcpy(c.plugins.load[0].path, "a.so");
  return c;
}

static uint8_t *section_at(struct rn_config *c, enum rn_config_section_id id) {
  if (id == RN_CONFIG_SECTION_method)
    return (uint8_t *)&c->rpc.methods[0];
  if (id == RN_CONFIG_SECTION_access)
    return (uint8_t *)&c->rpc.access[0];
  if (id == RN_CONFIG_SECTION_rate)
    return (uint8_t *)&c->rpc.rates[0];
  if (id == RN_CONFIG_SECTION_route)
    return (uint8_t *)&c->director.routes[0];
  if (id == RN_CONFIG_SECTION_app_rule)
    return (uint8_t *)&c->apps.allow[0];
  if (id == RN_CONFIG_SECTION_port_route)
    return (uint8_t *)&c->port.routes[0];
  if (id == RN_CONFIG_SECTION_plugin)
    return (uint8_t *)&c->plugins.load[0];
  return (uint8_t *)c + rn_config_sections[id].offset;
}

/* Overwrites a valid value of k with its n-th invalid one. False: there are no more. */
static bool damage(const struct rn_config_key *k, uint8_t *value, uint32_t n) {
  struct rn_addr *addr = (struct rn_addr *)(void *)value;
  uint64_t number = n == 0 ? k->max + 1 : k->min - 1;
  switch (k->type) {
  case RN_CONFIG_TEXT:
  case RN_CONFIG_NAME:
    memset(value, n == 0 ? 'x' : 0, k->bytes); /* not terminated; then a control character */
    value[0] = n == 0 ? 'x' : '\n';
    return n < 2;
  case RN_CONFIG_BOOL:
    value[0] = 2;
    return n < 1;
  case RN_CONFIG_ENUM:
    memset(value, 0x7f, k->bytes);
    return n < 1;
  case RN_CONFIG_UINT:
  case RN_CONFIG_SIZE:
  case RN_CONFIG_RATE:
  case RN_CONFIG_DURATION:
  case RN_CONFIG_DELAY:
    memcpy(value, &number, k->type == RN_CONFIG_DELAY ? sizeof(number) : k->bytes);
    return n == 0 || (n == 1 && (k->min > 1 || (k->min == 1 && k->word[0] == 0)));
  case RN_CONFIG_ADDR:
  case RN_CONFIG_ENDPOINT:
  case RN_CONFIG_TARGET:
  case RN_CONFIG_PREFIX:
    *addr = (struct rn_addr){ .ip = { 192, 0, 2, 1 }, .family = n == 0 ? 5 : 4 };
    /* n = 1: a port where none belongs, or none where one is required. */
    addr->port = (k->type == RN_CONFIG_ENDPOINT || k->type == RN_CONFIG_TARGET) != (n == 1);
    addr->zero[0] = n == 2;
    return n < 3;
  case RN_CONFIG_TAGS:
    memset(value, n == 0 ? 0xff : 1, k->bytes);
    return n < 2;
  case RN_CONFIG_IDENTITY:
    memset(value, n == 0 ? 'a' : 0, k->bytes);
    if (n == 2)
      memcpy(value, "dns:A", 5); /* control writes lower case */
    return n < 3;
  case RN_CONFIG_ITEM:
    break;
  }
  return false;
}

static void refused(const struct rn_config *c, const struct rn_config_key *k) {
  char name[64];
  snprintf(name, sizeof(name), ".%s is ", k->name);
  if (rn_config_check(c, why, sizeof(why)) != RN_ERR_INVAL || strstr(why, name) == NULL)
    fail_msg("\"%s\" for %s.%s", why, rn_config_sections[k->section].name, k->name);
}

static void each_key_is_checked(void **state) {
  (void)state;
  struct rn_config c = sound();
  uint32_t tried = 0;
  assert_int_equal(rn_config_check(&c, why, sizeof(why)), RN_OK);
  for (const struct rn_config_key *k = rn_config_keys; k < rn_config_keys + RN_CONFIG_KEY_COUNT;
       k++) {
    c = sound();
    uint8_t *base = section_at(&c, k->section);
    uint32_t count = k->count_max + 1;
    for (uint32_t n = 0; damage(k, base + k->offset, n); n++, tried++) {
      if (k->count_max > 0)
        memcpy(base + k->count_offset, &(uint32_t){ 1 }, sizeof(count));
      refused(&c, k);
      c = sound();
    }
    if (k->count_max > 0) {
      memcpy(base + k->count_offset, &count, sizeof(count));
      refused(&c, k);
    }
  }
  assert_true(tried > RN_CONFIG_KEY_COUNT);
}

static void errors_name_the_element(void **state) {
  (void)state;
  struct rn_config c = sound();
  c.director.routes_count = 3;
  c.director.routes[1] = c.director.routes[2] = c.director.routes[0];
  c.director.routes[2].method[0] = 0;
  assert_int_equal(rn_config_check(&c, why, sizeof(why)), RN_ERR_INVAL);
  assert_string_equal(why, "director.routes[2].method is empty");
}

static void percentiles_and_prefixes_have_a_range(void **state) {
  (void)state;
  struct rn_config c = sound();
  struct rn_config_delay *hedge = &c.director.routes[0].hedge;
  *hedge = (struct rn_config_delay){ .percentile = 95 };
  assert_int_equal(rn_config_check(&c, why, sizeof(why)), RN_OK);
  hedge->ns = 1000000;
  assert_int_equal(rn_config_check(&c, why, sizeof(why)), RN_ERR_INVAL);
  *hedge = (struct rn_config_delay){ .percentile = 49 };
  assert_int_equal(rn_config_check(&c, why, sizeof(why)), RN_ERR_INVAL);
  *hedge = (struct rn_config_delay){ 0 };
  c.port.addresses_count = 1;
  c.port.addresses[0] = (struct rn_config_prefix){ { .ip = { 192, 0, 2, 1 }, .family = 4 }, 32 };
  assert_int_equal(rn_config_check(&c, why, sizeof(why)), RN_OK);
  c.port.addresses[0].prefix_bits = 33;
  assert_int_equal(rn_config_check(&c, why, sizeof(why)), RN_ERR_INVAL);
}

static void relations_are_checked(void **state) {
  (void)state;
  struct rn_config c = sound();
  c.limits.half_open = c.limits.connections + 1;
  assert_int_equal(rn_config_check(&c, why, sizeof(why)), RN_ERR_INVAL);
  assert_string_equal(why, "limits.half_open: does not fit limits.connections");
  c = sound();
  c.port.rx_descriptors = 1000;
  assert_int_equal(rn_config_check(&c, why, sizeof(why)), RN_ERR_INVAL);
  assert_string_equal(why, "port.rx_descriptors: not a power of two");
  c = sound();
  c.cluster.enabled = false;
  assert_int_equal(rn_config_check(&c, why, sizeof(why)), RN_ERR_INVAL);
  assert_non_null(strstr(why, "director.enabled: needs cluster.enabled"));
  c = sound();
  c.quic.keep_alive_interval_ns = c.quic.max_idle_timeout_ns;
  assert_int_equal(rn_config_check(&c, why, sizeof(why)), RN_ERR_INVAL);
  c.quic.max_idle_timeout_ns = 0; /* no idle timeout, so no upper bound */
  assert_int_equal(rn_config_check(&c, why, sizeof(why)), RN_OK);
}

static void rules_for_methods_are_patterns(void **state) {
  (void)state;
  struct rn_config c = sound();
  c.rpc.access_count = 2;
  strcpy(c.rpc.access[1].method, "Billing.charge");
  assert_int_equal(rn_config_check(&c, why, sizeof(why)), RN_OK);
  strcpy(c.rpc.access[1].method, "Billing.*");
  assert_int_equal(rn_config_check(&c, why, sizeof(why)), RN_ERR_INVAL);
  assert_string_equal(why, "rpc.access[1].method is no pattern, or given twice");
  strcpy(c.rpc.access[1].method, "*.charge");
  assert_int_equal(rn_config_check(&c, why, sizeof(why)), RN_ERR_INVAL);
}

static void a_port_is_one_word_on_a_command_line(void **state) {
  (void)state;
  static const struct {
    const char *text, *place; /* NULL: the text is refused */
  } cases[] = {
    { "af_packet:eth0", "eth0" },
    { "vhost_user:/run/a.sock", "frontend:/run/a.sock" }, /* frontend is the default role */
    { "vhost_user:frontend_client:/a", "frontend_client:/a" },
    { "vhost_user:backend:/run/a:b", "backend:/run/a:b" },
    { "dpdk:net_memif0,role=server", "net_memif0,role=server" },
    { "nic:ens1f0+0000:3b:00.1,x=1", "ens1f0+0000:3b:00.1,x=1" },
    { "nic:a+b+c+d", "a+b+c+d" },
    { "nic:a+b+c+d+e", NULL },
    { "nic:a+", NULL },
    { "null:", "" },
    { "null:eth0", NULL },
    { "af_packet:", NULL },
    { "af_packet:sixteen_letters_", NULL },
    { "af_packet", NULL },
    { "eth0", NULL },
    { "pigeon:eth0", NULL },
  };
  for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
    char place[RN_CONFIG_PLACE_BYTES];
    struct rn_config_port p = { .driver = RN_CONFIG_DRIVER_null, .role = RN_CONFIG_ROLE_FRONTEND };
    const struct rn_config_port before = p;
    assert_int_equal(rn_config_port_parse(cases[i].text, &p),
                     cases[i].place != NULL ? RN_OK : RN_ERR_INVAL);
    if (cases[i].place != NULL)
      assert_string_equal(rn_config_port_place(&p, place), cases[i].place);
    else
      assert_memory_equal(&p, &before, sizeof(p));
  }
}

static void each_member_of_a_bond_adds_packet_memory(void **state) {
  (void)state;
  static struct rn_config one, two;
  assert_int_equal(rn_config_of_port("nic:a", &one), RN_OK);
  assert_int_equal(rn_config_of_port("nic:a+b", &two), RN_OK);
  assert_int_equal(rn_config_packet_buffers(&one), 4096);
  assert_int_equal(rn_config_packet_buffers(&two), 4096 + 1024 + 1024);
  const uint32_t active_backup_mb = rn_config_packet_memory_mb(&two);
  assert_true(active_backup_mb > rn_config_packet_memory_mb(&one));
  two.port.bond = RN_CONFIG_BOND_LACP;
  assert_true(rn_config_packet_memory_mb(&two) > active_backup_mb);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(each_key_is_checked),
    cmocka_unit_test(errors_name_the_element),
    cmocka_unit_test(percentiles_and_prefixes_have_a_range),
    cmocka_unit_test(relations_are_checked),
    cmocka_unit_test(rules_for_methods_are_patterns),
    cmocka_unit_test(a_port_is_one_word_on_a_command_line),
    cmocka_unit_test(each_member_of_a_bond_adds_packet_memory),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
