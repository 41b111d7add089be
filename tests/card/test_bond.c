/* tests/card/test_bond.c: a bond of two imitated cards. tests/guest/bond.sh has a partner for
 * LACP. */
#include <string.h>
#include <unistd.h>

#include <rte_eth_bond.h>
#include <rte_mbuf.h>

#include "card.h"
#include "dataplane/port/bond.h"
#include "dataplane/port/eal.h"
#include "rn_test.h"
#include "sys/clock.h"

#define QUEUES 2
#define BURST  32

enum { ACTIVE = RN_BOND_MEMBER_ACTIVE, STANDBY, NEGOTIATING, DOWN, LOST };

static struct rn_config_port profile;
static struct rn_port *port;
static struct rn_stats_port stats;
static uint16_t cards[RN_CONFIG_MEMBERS_MAX];
static char why[512];

#define WAIT_FOR(condition)                                                                        \
  for (const uint64_t end_ns = rn_sys_now_ns() + 30 * RN_NS_PER_S;                                 \
       port->driver->stats(port, 0, &stats), !(condition); usleep(2000)) {                         \
    if (rn_sys_now_ns() > end_ns)                                                                  \
      fail_msg("%s: never: %s", profile.members[1], #condition);                                   \
  }

static int close_bond(void **state) {
  (void)state;
  rn_port_close(port);
  port = NULL;
  return 0;
}

/* first, second: the arguments of the cards, such as "model=ice". */
static int try_bond(enum rn_config_bond mode, const char *first, const char *second) {
  const struct rn_port_config cfg = {
    .profile = &profile, .queues = QUEUES, .rx_descs = 64, .tx_descs = 64, .mbufs = 1200
  };
  close_bond(NULL);
  profile = (struct rn_config_port){ .driver = RN_CONFIG_DRIVER_nic,
                                     .mode = RN_CONFIG_MODE_OWNED,
                                     .bond = mode,
                                     .vlan = 7,
                                     .members_count = 2,
                                     .addresses_count = 1 };
  profile.addresses[0].addr = (struct rn_addr){ .family = 4, .ip = { 10, 0, 0, 2 } };
  (void)snprintf(profile.members[0], sizeof(profile.members[0]), "net_tap_card0,%s", first);
  (void)snprintf(profile.members[1], sizeof(profile.members[1]), "net_tap_card1,%s", second);
  return rn_port_open(&cfg, &port, why, sizeof(why));
}

static void open_bond(enum rn_config_bond mode, const char *first, const char *second) {
  if (try_bond(mode, first, second) != RN_OK)
    fail_msg("%s: %s", second, why);
  assert_true(rte_eth_bond_members_get(port->ethdev, cards, RTE_DIM(cards)) > 0);
}

static enum rn_port_state port_state(void) { return port->driver->state(port); }

/* A tagged datagram for the bond comes to this card. Each of the 32 flows has a bit of its own in
 * the source's address or port. DPDK draws the RSS key of some cards at random, and flows that
 * differ in only n bits would all share a queue with one key of 2^n. */
static void comes(uint16_t card, uint8_t flow) {
  static const uint8_t varied[] = { 32, 33, 38, 39 };
  uint8_t frame[64] = { [12] = 0x81, 0, 0,  7, 8, 0, 0x45, [27] = 17, [30] = 10, 0,
                        0,           9, 10, 0, 0, 2, 0x9c, 0,         0x1f,      0x90 };
  frame[varied[flow / 8]] ^= (uint8_t)(1u << flow % 8);
  memcpy(frame, port->info.mac, 6);
  imitated_card_receive(card, frame, sizeof(frame));
}

static uint16_t take(uint16_t queue) {
  struct rte_mbuf *m[BURST];
  const uint16_t n = port->driver->rx_burst(port, queue, m, BURST);
  rte_pktmbuf_free_bulk(m, n);
  return n;
}

/* Bit i: the datagrams of flow i come to queue 1. All of them must arrive. */
static uint32_t queues_of_flows(uint16_t card) {
  uint32_t bits = 0;
  for (uint8_t i = 0; i < 32; i++) {
    comes(card, i);
    const uint16_t second = take(1);
    if (take(0) + second != 1)
      fail_msg("%s: a datagram is lost", profile.members[1]);
    bits |= (uint32_t)second << i;
  }
  return bits;
}

static void the_standby_takes_over_with_the_same_queues(void **state) {
  char args[64];
  (void)state;
  for (const struct card_model *m = card_models; m->name != NULL; m++) {
    (void)snprintf(args, sizeof(args), "model=%s", m->name);
    open_bond(RN_CONFIG_BOND_ACTIVE_BACKUP, args, args);
    WAIT_FOR(stats.member_0 == ACTIVE && stats.member_1 == STANDBY && stats.members_up == 2);
    const uint32_t queues = queues_of_flows(cards[0]);
    assert_true(queues != 0 && queues != UINT32_MAX);
    imitated_card_break(cards[0], CARD_no_link);
    WAIT_FOR(stats.member_0 == DOWN && stats.member_1 == ACTIVE && stats.failovers == 1);
    assert_int_equal(queues_of_flows(cards[1]), queues);
    assert_int_equal(port_state(), RN_PORT_UP);
  }
}

static void a_failover_is_announced_and_brings_no_old_frames(void **state) {
  (void)state;
  open_bond(RN_CONFIG_BOND_ACTIVE_BACKUP, "model=ice", "model=ice");
  WAIT_FOR(port->announce_wanted >= 3 && stats.member_1 == STANDBY);
  comes(cards[1], 1);
  for (uint16_t queue = 0; queue < QUEUES; queue++)
    (void)port->driver->missed(port, queue);
  imitated_card_break(cards[0], CARD_no_link);
  WAIT_FOR(port->announce_wanted >= 6);
  assert_int_equal(take(0) + take(1), 0);
  imitated_card_break(cards[1], CARD_no_link);
  WAIT_FOR(port_state() == RN_PORT_DOWN && stats.members_up == 0);
  assert_int_equal(stats.failovers, 1);
}

static void a_reset_card_is_left_while_another_has_a_link(void **state) {
  (void)state;
  open_bond(RN_CONFIG_BOND_ACTIVE_BACKUP, "model=iavf", "model=iavf");
  WAIT_FOR(stats.member_0 == ACTIVE && stats.member_1 == STANDBY);
  imitated_card_break(cards[0], CARD_reset);
  WAIT_FOR(stats.member_0 == LOST && stats.member_1 == ACTIVE && stats.failovers == 1);
  assert_int_equal(port_state(), RN_PORT_UP);
  (void)queues_of_flows(cards[1]);
  imitated_card_break(cards[1], CARD_no_link);
  WAIT_FOR(port_state() == RN_PORT_LOST);
}

static void one_card_that_opens_is_enough(void **state) {
  (void)state;
  open_bond(RN_CONFIG_BOND_ACTIVE_BACKUP, "model=none", "model=ice");
  WAIT_FOR(stats.member_0 == LOST && stats.member_1 == ACTIVE && port_state() == RN_PORT_UP);
  (void)queues_of_flows(cards[0]);
  assert_int_equal(try_bond(RN_CONFIG_BOND_ACTIVE_BACKUP, "model=none", "model=none"), RN_ERR_SYS);
}

static uint64_t sent_by(uint16_t card) {
  struct rte_eth_stats st;
  (void)take(0); /* all that an idle lcore does */
  return rte_eth_stats_get(card, &st) == 0 ? st.opackets : 0;
}

static void without_an_answer_lacp_goes_on_asking_and_the_port_is_down(void **state) {
  (void)state;
  open_bond(RN_CONFIG_BOND_LACP, "model=ice", "model=ice");
  WAIT_FOR(sent_by(cards[0]) > 0 && sent_by(cards[1]) > 0);
  WAIT_FOR(stats.member_0 == NEGOTIATING && stats.member_1 == NEGOTIATING);
  assert_int_equal(port_state(), RN_PORT_DOWN);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test_teardown(the_standby_takes_over_with_the_same_queues, close_bond),
    cmocka_unit_test_teardown(a_failover_is_announced_and_brings_no_old_frames, close_bond),
    cmocka_unit_test_teardown(a_reset_card_is_left_while_another_has_a_link, close_bond),
    cmocka_unit_test_teardown(without_an_answer_lacp_goes_on_asking_and_the_port_is_down,
                              close_bond),
    cmocka_unit_test_teardown(one_card_that_opens_is_enough, close_bond),
  };
  const struct rn_eal_config eal = { .lcore_count = 1, .cpus = { -1 }, .memory_mb = 128 };
  if (rn_eal_init(&eal, why, sizeof(why)) != RN_OK) {
    (void)fprintf(stderr, "%s\n", why);
    return 1;
  }
  const int failed = cmocka_run_group_tests(tests, NULL, NULL);
  rn_eal_fini();
  return failed;
}
