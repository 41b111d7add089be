/* Which ALPN name a connection gets, and what a ticket of one name is good for under the other. */
#include "rn_cases.h"

#include "../rpc/resume_world.h"

#include "quic/sessions.h"

static void accept_blocks(bool on) {
  struct rn_quic_config *cfg = &w.servers[HOME].base.params.config;
  cfg->accept_blocks = on;
  assert_int_equal(rn_quic_configure(w.servers[HOME].base.q, cfg), RN_OK);
}

struct seen {
  bool resumed, went_early, early_blocks, early_accepted, blocks;
};

static struct seen connect_once(bool offer) {
  const struct rn_quic_stats before = *stats(HOME);
  const struct rn_path path = { .local = host(1, ++w.port), .remote = w.servers[HOME].host->addr };
  const struct rn_quic_dial dial = { .path = &path,
                                     .server_name = "localhost",
                                     .offer_blocks = offer };
  assert_int_equal(rn_quic_connect_with(w.client.base.q, net_now(w.net), &dial, &w.conn), RN_OK);
  struct seen s = { .went_early = rn_quic_conn_go_early(w.conn) };
  s.early_blocks = rn_quic_conn_has_blocks(w.conn);
  run_ms(100);
  assert_int_equal(stats(HOME)->conns_ready, before.conns_ready + 1);
  s.blocks = rn_quic_conn_has_blocks(w.conn);
  assert_int_equal(rn_quic_conn_has_blocks(w.servers[HOME].base.conn), s.blocks);
  s.resumed = stats(HOME)->conns_resumed > before.conns_resumed;
  s.early_accepted = stats(HOME)->early_accepted > before.early_accepted;
  hang_up();
  return s;
}

TEST_WITH(both_sides_have_to_want_the_new_name, setup, teardown) {
  for (int i = 0; i < 4; i++) {
    accept_blocks(i & 1);
    assert_int_equal(connect_once(i & 2).blocks, i == 3);
  }
}

/* RFC 8446 section 4.2.10. */
TEST_WITH(early_data_belongs_to_the_name_of_its_ticket, setup, teardown) {
  accept_blocks(false);
  connect_once(true);
  for (int i = 0; i < 4; i++) { /* the server is upgraded, and rolled back, twice */
    const bool blocks = i % 2 == 0;
    accept_blocks(blocks);
    struct seen s = connect_once(true);
    assert_true(s.resumed && s.went_early && !s.early_accepted);
    assert_true(s.early_blocks != blocks && s.blocks == blocks);
    s = connect_once(true);
    assert_true(s.resumed && s.early_accepted);
    assert_true(s.early_blocks == blocks && s.blocks == blocks);
  }
}

TEST_WITH(a_dial_without_the_new_name_resumes_but_is_not_early, setup, teardown) {
  accept_blocks(true);
  connect_once(true);
  const struct seen s = connect_once(false);
  assert_true(s.resumed && !s.went_early && !s.blocks);
  assert_true(connect_once(false).early_accepted);
}

TEST_WITH(saved_sessions_keep_their_name, setup, teardown) {
  static uint8_t saved[8192];
  for (int blocks = 0; blocks < 2; blocks++) {
    accept_blocks(blocks);
    connect_once(true);
    const size_t len = rn_quic_sessions_save(w.client.base.q, saved, sizeof(saved));
    assert_in_range(len, 100, sizeof(saved));
    /* The loaded copy of the ticket is the newest, so it is used next. */
    assert_int_equal(rn_quic_sessions_load(w.client.base.q, saved, len), RN_OK);
    const struct seen s = connect_once(true);
    assert_true(s.early_accepted);
    assert_int_equal(s.early_blocks, blocks);
  }
}
