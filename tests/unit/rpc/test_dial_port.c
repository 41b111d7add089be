/* A hash decides which lcore gets a peer's answers. So the lcore probes from several ports, and
 * dials from a port whose answer reached this lcore. */
#include "rn_test.h"

#include "rpc/forward/dial_port.h"
#include "util/err.h"
#include "util/rng.h"

#define MS    UINT64_C(1000000)
#define FIRST 8080

static struct world {
  struct rn_dial_port *d;
  struct rn_path asked[256];
  uint32_t asks;
  uint64_t now_ns;
} w;

static const struct rn_addr peer = { .family = 4, .ip = { 10, 0, 0, 2 }, .port = 8080 };

static void ask(void *ctx, const struct rn_path *path) {
  assert_ptr_equal(ctx, &w);
  assert_true(w.asks < 256);
  w.asked[w.asks++] = *path;
}

static uint32_t own_lcores;
static uint64_t own_ports;
static struct rn_port_range far;  /* own_lcores take them in turn */
static const struct rn_rss *card; /* NULL: the device does not say how it chooses queues */

static void start(uint64_t ports, uint32_t lcore_idx) {
  const struct rn_dial_port_config cfg = { .first_port = FIRST,
                                           .ports = ports,
                                           .own_ports = own_ports,
                                           .far = far,
                                           .far_step = (uint16_t)own_lcores,
                                           .lcore_idx = lcore_idx,
                                           .lcore_count = own_lcores,
                                           .rss = card,
                                           .ask = ask,
                                           .ctx = &w };
  w = (struct world){ .now_ns = 1000 * MS };
  void *mem = test_calloc(1, rn_dial_port_footprint());
  assert_int_equal(rn_dial_port_init(mem, &cfg, &w.d), RN_OK);
}

static int dial_from(const struct rn_addr *to, uint32_t nth, bool urgent, uint16_t *port) {
  struct rn_path path = { .local = { .family = 4, .ip = { 10, 0, 0, 1 }, .port = FIRST },
                          .remote = *to };
  w.now_ns += MS;
  int err = rn_dial_port(w.d, w.now_ns, nth, urgent, &path);
  *port = path.local.port;
  return err;
}

static int dial(const struct rn_addr *to, uint32_t nth, uint16_t *port) {
  return dial_from(to, nth, false, port);
}

/* The peer has two lcores. Its lcore idx answers all probes since number `from` that reach it:
 * those from ports with port / 2 % 2 == idx. Only answers to even ports come back to us. */
static void answer_by(uint8_t idx, uint32_t from) {
  for (uint32_t i = from; i < w.asks; i++) {
    const uint16_t port = w.asked[i].local.port;
    if (port % 2 == 0 && port / 2 % 2 == idx)
      rn_dial_port_heard(w.d, &w.asked[i], (struct rn_vneg_lcore){ idx, 2 });
  }
}

static void answer(uint32_t from) {
  answer_by(0, from);
  answer_by(1, from);
}

static void dials_from_a_port_whose_answers_come_back(void **state) {
  (void)state;
  uint16_t port, seen[4];
  start(0xffff, 0);
  assert_int_equal(dial(&peer, 0, &port), RN_ERR_AGAIN);
  assert_int_equal(w.asks, 8); /* at most 8 packets wait for a neighbour's MAC address */
  answer(0);
  assert_int_equal(dial(&peer, 0, &port), RN_ERR_AGAIN);
  assert_int_equal(w.asks, 16);
  answer(8);
  for (uint32_t nth = 0; nth < 4; nth++) {
    assert_int_equal(dial(&peer, nth, &seen[nth]), RN_OK);
    assert_int_equal(seen[nth] % 2, 0);
    assert_int_equal(seen[nth] / 2 % 2, nth % 2); /* another lcore of the peer each time */
  }
  assert_int_not_equal(seen[0], seen[2]);
  assert_int_equal(w.asks, 16); /* the peer is not probed again */
  assert_int_equal(rn_dial_port_blind(w.d), 0);
  test_free(w.d);
}

static void each_own_port_is_probed_once(void **state) {
  (void)state;
  uint16_t port;
  const uint64_t ports = 0xfff0f1;
  start(ports, 3);
  while (w.asks < 17)
    assert_int_equal(dial(&peer, 0, &port), RN_ERR_AGAIN);
  uint64_t seen = 0;
  for (uint32_t i = 0; i < w.asks; i++)
    seen |= UINT64_C(1) << (w.asked[i].local.port - FIRST);
  assert_int_equal(seen, ports);
  test_free(w.d);
}

static void a_peer_that_does_not_answer_is_dialled_all_the_same(void **state) {
  (void)state;
  uint16_t port;
  start(0xff, 1);
  const uint64_t began = w.now_ns;
  while (dial(&peer, 0, &port) == RN_ERR_AGAIN)
    assert_true(w.now_ns - began < 110 * MS);
  assert_true(w.now_ns - began > 100 * MS);
  assert_int_equal(port, FIRST + 1);
  assert_int_equal(rn_dial_port_blind(w.d), 1);
  assert_int_equal(dial(&peer, 0, &port), RN_ERR_AGAIN); /* it is asked again next time */
  assert_int_equal(w.asks, 16);
  test_free(w.d);
}

static void a_silent_peer_is_dialled_from_an_own_port_and_then_from_the_first(void **state) {
  (void)state;
  own_ports = 0x10;
  start(0x11, 3);
  for (uint32_t failed = 0; failed < 4; failed++) {
    uint16_t port;
    while (dial(&peer, 0, &port) == RN_ERR_AGAIN) {
    }
    assert_int_equal(port, failed % 2 == 0 ? FIRST + 4 : FIRST);
    assert_int_equal(rn_dial_port_blind(w.d), (failed + 1) / 2);
    rn_dial_port_closed(w.d, &peer);
  }
  own_ports = 0;
  test_free(w.d);
}

static void nothing_is_waited_for_once_all_own_ports_have_answered(void **state) {
  (void)state;
  uint16_t port;
  own_ports = 0x10;
  start(0x11, 1); /* meant for lcore 1 of the peer, which no port reaches */
  assert_int_equal(dial(&peer, 0, &port), RN_ERR_AGAIN);
  rn_dial_port_heard(w.d, &w.asked[w.asked[0].local.port == FIRST], (struct rn_vneg_lcore){ 0, 2 });
  assert_int_equal(dial(&peer, 0, &port), RN_OK);
  assert_int_equal(port, FIRST + 4);
  w.now_ns += UINT64_C(3600000000000); /* the peer restarts */
  for (uint32_t failed = 0; failed < 4; failed++) {
    rn_dial_port_closed(w.d, &peer);
    while (dial(&peer, 0, &port) == RN_ERR_AGAIN) {
    }
    assert_int_equal(port, FIRST + 4);
  }
  own_ports = 0;
  test_free(w.d);
}

static void a_late_answer_counts(void **state) {
  (void)state;
  uint16_t port;
  start(0xff, 0);
  for (int i = 0; i < 80; i++)
    assert_int_equal(dial(&peer, 0, &port), RN_ERR_AGAIN);
  answer(0);
  assert_int_equal(dial(&peer, 0, &port), RN_OK);
  assert_int_equal(port % 2, 0);
  test_free(w.d);
}

/* The peer's lcores answer at different times. Each connection waits for the lcore meant for it. */
static void an_lcore_of_the_peer_that_answers_late_gets_its_connection(void **state) {
  (void)state;
  uint16_t port;
  for (uint8_t late = 0; late < 2; late++) {
    start(0xff, 0);
    assert_int_equal(dial(&peer, 0, &port), RN_ERR_AGAIN);
    answer_by(!late, 0);
    assert_int_equal(dial(&peer, !late, &port), RN_OK);
    assert_int_equal(port / 2 % 2, !late);
    for (int i = 0; i < 90; i++)
      assert_int_equal(dial(&peer, late, &port), RN_ERR_AGAIN);
    answer_by(late, 0);
    assert_int_equal(dial(&peer, late, &port), RN_OK);
    assert_int_equal(port / 2 % 2, late);
    test_free(w.d);
  }
}

static uint8_t hashed_to(uint16_t port, uint32_t salt, uint32_t lcores) {
  struct rn_rng rng;
  rn_rng_init(&rng, (uint64_t)salt << 16 | port);
  return (uint8_t)rn_rng_below(&rng, lcores);
}

/* The lcores of the peer that one lcore's connections reach, a bit for each. */
static uint64_t reached_by_far_ports(uint32_t idx, uint32_t salt, uint32_t theirs) {
  uint64_t reached = 0;
  far = (struct rn_port_range){ (uint16_t)(RN_FAR_PORTS_FROM + idx),
                                (uint16_t)(RN_FAR_PORTS_MAX - idx) };
  start(1, idx);
  for (uint32_t nth = 0, heard = 0; nth < rn_dial_port_spread(w.d, &peer); nth++) {
    uint16_t port;
    while (dial(&peer, nth, &port) != RN_OK) {
      for (; heard < w.asks; heard++) {
        const uint16_t from = w.asked[heard].local.port;
        const struct rn_vneg_lcore at = { hashed_to(from, salt, theirs), (uint8_t)theirs };
        if (from != FIRST)
          rn_dial_port_heard(w.d, &w.asked[heard], at);
      }
    }
    assert_int_equal((port - RN_FAR_PORTS_FROM) % own_lcores, idx);
    reached |= UINT64_C(1) << hashed_to(port, salt, theirs);
  }
  test_free(w.d);
  return reached;
}

static void far_ports_reach_all_lcores_of_a_large_peer(void **state) {
  (void)state;
  for (own_lcores = 16; own_lcores <= 64; own_lcores *= 2) {
    for (uint32_t theirs = 16; theirs <= 64; theirs *= 2) {
      for (uint32_t salt = 0; salt < 3; salt++) {
        uint64_t reached = 0;
        for (uint32_t idx = 0; idx < own_lcores; idx++)
          reached |= reached_by_far_ports(idx, salt, theirs);
        assert_int_equal(__builtin_popcountll(reached), theirs);
      }
    }
  }
  own_lcores = far.count = 0;
}

/* The peer has eight lcores. Those in `lcores` answer the probes that reach them. */
static void answer_of_eight(uint32_t lcores) {
  for (uint32_t i = 0; i < w.asks; i++) {
    const uint8_t idx = w.asked[i].local.port % 8;
    if ((lcores >> idx & 1) != 0)
      rn_dial_port_heard(w.d, &w.asked[i], (struct rn_vneg_lcore){ idx, 8 });
  }
}

/* The lcore of those eight that a connection reaches, as a bit. It waits only for its probes. */
static uint32_t reached_by(uint32_t nth, uint32_t lcores) {
  uint16_t port;
  for (int waits = 0; dial(&peer, nth, &port) != RN_OK; waits++) {
    assert_in_range(waits, 0, 3);
    answer_of_eight(lcores);
  }
  return 1u << port % 8;
}

static void the_lcores_of_a_node_together_reach_all_of_a_peer(void **state) {
  (void)state;
  for (own_lcores = 1; own_lcores <= 9; own_lcores++) {
    uint32_t reached = 0, conns = 0;
    for (uint32_t idx = 0; idx < own_lcores; idx++) {
      start(UINT32_MAX, idx);
      assert_int_equal(rn_dial_port_spread(w.d, &peer), 1);
      for (uint32_t nth = 0; nth < rn_dial_port_spread(w.d, &peer); nth++, conns++)
        reached |= reached_by(nth, 0xff);
      test_free(w.d);
    }
    assert_int_equal(reached, 0xff);
    assert_true(conns < 8 + own_lcores);
  }
  own_lcores = 0;
}

/* A second connection to an lcore would give that lcore twice the calls of the others. */
static void each_lcore_within_reach_gets_one_connection(void **state) {
  (void)state;
  for (own_lcores = 1; own_lcores <= 2; own_lcores++) {
    const uint32_t ours = own_lcores == 1 ? 0xff : 0xf0;
    for (uint32_t lcores = 0x10; lcores <= 0xff; lcores++) {
      uint32_t reached = 0, nth = 0;
      start(UINT32_MAX, own_lcores - 1);
      for (; nth < rn_dial_port_spread(w.d, &peer); nth++)
        reached |= reached_by(nth, lcores);
      assert_int_equal(reached, lcores & ours);
      assert_int_equal(nth, __builtin_popcount(reached));
      test_free(w.d);
    }
  }
  own_lcores = 0;
}

static void a_later_connection_takes_the_lcore_that_has_none(void **state) {
  (void)state;
  uint32_t reached[7];
  own_lcores = 1;
  start(0xffff, 0);
  for (uint32_t nth = 0; nth < 6; nth++)
    reached[nth] = reached_by(nth, 0xee);
  assert_int_equal(rn_dial_port_spread(w.d, &peer), 6);
  answer_of_eight(0xef); /* lcore 0 was only late */
  assert_int_equal(rn_dial_port_spread(w.d, &peer), 7);
  reached[6] = reached_by(6, 0xef);
  assert_int_equal(reached[6], 1);
  for (uint32_t nth = 0; nth < 7; nth++) { /* each is lost, when the probes have grown old */
    rn_dial_port_closed(w.d, &peer);
    w.now_ns += 60000 * MS;
    w.asks = 0;
    assert_int_equal(reached_by(nth, 0xef), reached[nth]);
  }
  own_lcores = 0;
  test_free(w.d);
}

/* It can happen that no port reaches one of the peer's lcores. The connection meant for that lcore
 * then goes to another lcore: after a second, or after 20 ms if calls wait for it. */
static void an_lcore_that_no_port_reaches_is_not_waited_for_long(void **state) {
  (void)state;
  uint16_t port;
  for (int urgent = 0; urgent < 2; urgent++) {
    for (uint32_t missing = 0; missing < 2; missing++) {
      start(0xff, 0);
      assert_int_equal(dial(&peer, 0, &port), RN_ERR_AGAIN);
      answer_by(!missing, 0);
      const uint64_t asked = w.now_ns;
      while (dial_from(&peer, missing, urgent, &port) == RN_ERR_AGAIN) {
      }
      assert_int_equal(port % 2, 0);
      assert_int_equal(port / 2 % 2, !missing);
      assert_int_equal((w.now_ns - asked) / MS, urgent ? 20 : 1000);
      assert_int_equal(dial(&peer, !missing, &port), RN_OK);
      test_free(w.d);
    }
  }
}

/* Calls do not wait for probes that are not needed. Later connections use the results of these
 * probes. */
static void an_urgent_connection_takes_the_first_port_that_will_do(void **state) {
  (void)state;
  uint16_t port;
  start(0xffff, 0);
  assert_int_equal(dial_from(&peer, 0, true, &port), RN_ERR_AGAIN);
  answer(0);
  assert_int_equal(dial_from(&peer, 0, true, &port), RN_OK);
  assert_int_equal(w.asks, 8);
  assert_int_equal(dial(&peer, 1, &port), RN_ERR_AGAIN);
  assert_int_equal(w.asks, 16);
  assert_int_equal(dial(&peer, 1, &port), RN_OK);
  test_free(w.d);
}

static void unexpected_answers_are_ignored(void **state) {
  (void)state;
  uint16_t port;
  struct rn_path path = { .local = { .family = 4, .ip = { 10, 0, 0, 1 }, .port = FIRST + 3 },
                          .remote = peer };
  start(0xf7, 0);
  /* from a peer that we do not dial */
  rn_dial_port_heard(w.d, &path, (struct rn_vneg_lcore){ 0, 1 });
  assert_int_equal(dial(&peer, 0, &port), RN_ERR_AGAIN);
  static const uint16_t others[] = { FIRST + 3, FIRST + 8, FIRST + 64, FIRST - 1 };
  for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
    path.local.port = others[i];
    rn_dial_port_heard(w.d, &path, (struct rn_vneg_lcore){ 0, 1 });
  }
  path.local = w.asked[0].local;
  path.local.ip[3] = 9;
  rn_dial_port_heard(w.d, &path, (struct rn_vneg_lcore){ 0, 1 });
  assert_int_equal(dial(&peer, 0, &port), RN_ERR_AGAIN);
  test_free(w.d);
}

/* There are more peers than places. A peer whose place is taken waits, and in the end all peers get
 * a port. */
static void peers_that_share_a_place_take_turns(void **state) {
  (void)state;
  uint32_t left = 0;
  static bool done[8192];
  memset(done, 0, sizeof(done));
  start(0xff, 0);
  for (int round = 0; round < 60 && (round == 0 || left > 0); round++) {
    left = 0;
    for (uint32_t i = 0; i < 8192; i++) {
      struct rn_addr to = peer;
      uint16_t port;
      to.ip[1] = (uint8_t)(i >> 8);
      to.ip[2] = (uint8_t)i;
      w.asks = 0;
      if (done[i])
        continue;
      w.now_ns -= MS; /* all of them within a moment */
      done[i] = dial(&to, 0, &port) == RN_OK;
      left += !done[i];
      answer(0);
      assert_true(!done[i] || port % 2 == 0);
    }
    w.now_ns += MS;
  }
  assert_int_equal(left, 0);
  assert_int_equal(rn_dial_port_blind(w.d), 0);
  test_free(w.d);
}

static void one_port_needs_no_question(void **state) {
  (void)state;
  uint16_t port;
  start(1, 5);
  assert_int_equal(dial(&peer, 7, &port), RN_OK);
  assert_int_equal(port, FIRST);
  assert_int_equal(w.asks, 0);
  test_free(w.d);
}

static void a_peer_with_another_number_of_lcores_is_noticed(void **state) {
  (void)state;
  uint16_t port;
  start(0xff, 0);
  assert_int_equal(dial(&peer, 0, &port), RN_ERR_AGAIN);
  answer(0);
  assert_int_equal(dial(&peer, 0, &port), RN_OK);
  w.now_ns += 60000 * MS;
  assert_int_equal(dial(&peer, 0, &port), RN_ERR_AGAIN);
  assert_int_equal(w.asks, 16);
  test_free(w.d);
}

/* The lcore probes only from ports whose answers the card puts into our queue. It uses one of these
 * ports even if the peer does not answer. */
static void the_settings_of_the_card_are_enough(void **state) {
  (void)state;
  struct rn_rss rss = { .entries = 128 };
  uint16_t port;
  uint64_t all = 0;
  for (uint32_t i = 0; i < RN_RSS_KEY_MIN; i++)
    rss.key[i] = (uint8_t)(i * 37 + 11);
  for (uint16_t i = 0; i < 128; i++)
    rss.table[i] = i % 4;
  card = &rss;
  for (uint16_t queue = 0; queue < 4; queue++) {
    struct rn_path path = { .local = { .family = 4, .ip = { 10, 0, 0, 1 } }, .remote = peer };
    const uint64_t good = rn_dial_port_good(&rss, queue, FIRST, 0xffffffff, &path);
    assert_int_not_equal(good, 0);
    assert_int_equal(all & good, 0);
    all |= good;
    start(0xffffffff, queue);
    while (dial(&peer, 0, &port) == RN_ERR_AGAIN)
      assert_true(w.asks <= 32);
    assert_true(good >> (port - FIRST) & 1);
    assert_int_equal(w.asks, __builtin_popcountll(good));
    assert_int_equal(rn_dial_port_blind(w.d), 0);
    for (uint32_t i = 0; i < w.asks; i++) {
      assert_int_equal(rn_rss_queue(&rss, &w.asked[i]), queue);
      assert_true(good >> (w.asked[i].local.port - FIRST) & 1);
    }
    test_free(w.d);
  }
  assert_int_equal(all, 0xffffffff);
  card = NULL;
}

/* Tests only the choice of a port. Each lcore of a node has good ports of its own, and dials a peer
 * that has several lcores. */
static void connections_are_spread_over_the_lcores_of_the_peer(void **state) {
  (void)state;
  struct rn_dial_lcores peer_lcores;
  for (uint32_t ours = 1; ours <= 8; ours *= 2) {
    for (uint32_t theirs = 1; theirs <= 8; theirs *= 2) {
      uint32_t conns[8] = { 0 };
      peer_lcores.count = (uint8_t)theirs;
      for (uint32_t i = 0; i < RN_DIAL_PORTS_MAX; i++)
        peer_lcores.reached[i] = (uint8_t)(i / ours % theirs);
      for (uint32_t lcore = 0; lcore < ours; lcore++) {
        uint64_t good = 0;
        for (uint32_t i = lcore; i < RN_DIAL_PORTS_MAX; i += ours)
          good |= UINT64_C(1) << i;
        for (uint32_t nth = 0; nth < 8; nth++) {
          const uint32_t port = rn_dial_port_choose(good, &peer_lcores, lcore + nth);
          assert_true(good >> port & 1);
          conns[peer_lcores.reached[port]]++;
        }
      }
      for (uint32_t i = 0; i < theirs; i++)
        assert_int_equal(conns[i], ours * 8 / theirs);
    }
  }
}

/* The good ports reach only some of the peer's four lcores. These lcores get the same number of
 * connections, to within one. */
static void lcores_that_no_port_reaches_leave_their_share_to_all_others(void **state) {
  (void)state;
  struct rn_dial_lcores peer_lcores = { .count = 4 };
  for (uint32_t i = 0; i < RN_DIAL_PORTS_MAX; i++)
    peer_lcores.reached[i] = i % 4;
  for (uint64_t reached = 1; reached < 16; reached++) {
    const uint32_t count = (uint32_t)__builtin_popcountll(reached);
    uint32_t conns[4] = { 0 };
    for (uint32_t turn = 0; turn < 12; turn++)
      conns[rn_dial_port_choose(reached * 0x11, &peer_lcores, turn) % 4]++;
    for (uint32_t i = 0; i < 4; i++)
      assert_int_equal(conns[i], reached >> i & 1 ? 12 / count : 0);
  }
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(dials_from_a_port_whose_answers_come_back),
    cmocka_unit_test(each_own_port_is_probed_once),
    cmocka_unit_test(a_peer_that_does_not_answer_is_dialled_all_the_same),
    cmocka_unit_test(a_silent_peer_is_dialled_from_an_own_port_and_then_from_the_first),
    cmocka_unit_test(nothing_is_waited_for_once_all_own_ports_have_answered),
    cmocka_unit_test(a_late_answer_counts),
    cmocka_unit_test(an_lcore_of_the_peer_that_answers_late_gets_its_connection),
    cmocka_unit_test(the_lcores_of_a_node_together_reach_all_of_a_peer),
    cmocka_unit_test(far_ports_reach_all_lcores_of_a_large_peer),
    cmocka_unit_test(each_lcore_within_reach_gets_one_connection),
    cmocka_unit_test(a_later_connection_takes_the_lcore_that_has_none),
    cmocka_unit_test(an_lcore_that_no_port_reaches_is_not_waited_for_long),
    cmocka_unit_test(an_urgent_connection_takes_the_first_port_that_will_do),
    cmocka_unit_test(unexpected_answers_are_ignored),
    cmocka_unit_test(peers_that_share_a_place_take_turns),
    cmocka_unit_test(one_port_needs_no_question),
    cmocka_unit_test(a_peer_with_another_number_of_lcores_is_noticed),
    cmocka_unit_test(the_settings_of_the_card_are_enough),
    cmocka_unit_test(connections_are_spread_over_the_lcores_of_the_peer),
    cmocka_unit_test(lcores_that_no_port_reaches_leave_their_share_to_all_others),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
