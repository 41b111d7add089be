/* Which ticket a client offers, how long it keeps it, and how it saves it. */
#include "resume_world.h"

#include "quic/quic_priv.h"
#include "quic/sessions.h"
#include "quic/tls/tls_pvt.h"

static struct rn_kept_tickets *kept(void) { return &w.tls[SERVERS]->kept; }

static SSL_SESSION *newest(void) {
  return RN_LIST_ENTRY(kept()->list.next, struct rn_kept_ticket, node)->session;
}

static void resumes_at_each_node_with_the_same_secret(void **state) {
  (void)state;
  assert_false(visit(HOME));
  assert_true(visit(HOME));
  assert_true(visit(OTHER_NODE));
  assert_false(visit(STRANGER));
  assert_true(visit(HOME));
  assert_true(visit(STRANGER));
  assert_int_equal(kept()->count, 3);
}

static void resumes_while_nobody_signs(void **state) {
  (void)state;
  w.client_cert = w.server_tls.require_client_cert = true;
  world_start();
  assert_false(visit(HOME));
  w.client.base.refuse_sign = w.servers[HOME].base.refuse_sign = true;
  assert_true(visit(HOME));
}

static void dials_that_fail_cost_no_ticket(void **state) {
  (void)state;
  visit(HOME);
  w.client.host->link.loss = 1;
  for (int i = 0; i < 3; i++) {
    dial(HOME);
    run_ms(11000);
  }
  w.client.host->link.loss = 0;
  assert_true(visit(HOME));
}

static void dials_at_the_same_time_all_resume(void **state) {
  (void)state;
  visit(HOME);
  for (int round = 0; round < 3; round++) {
    for (int i = 0; i < 4; i++) {
      dial(HOME);
      assert_int_equal(rn_quic_conn_go_early(w.conn), round > 0 || i == 0);
    }
    run_ms(100);
    rn_quic_close_all(w.client.base.q, net_now(w.net), 0);
    run_ms(1000);
    assert_int_equal(kept()->count, 4);
  }
  assert_int_equal(stats(HOME)->conns_resumed, 12);
  assert_int_equal(stats(HOME)->early_accepted, 9);
}

/* RFC 8446 section 4.6.1. */
static void a_ticket_stands_in_only_for_names_of_its_certificate(void **state) {
  (void)state;
  visit(HOME);
  for (int server = HOME; server <= OTHER_NODE; server++) {
    dial_name(server, "bank.example");
    run_ms(1000);
    assert_int_equal(w.client.base.why.kind, RN_QUIC_CLOSE_HANDSHAKE);
    assert_int_equal(stats(server)->conns_resumed, 0);
  }
  assert_int_equal(w.client.base.ready, 1);
}

static void with_patterns_each_server_shows_its_certificate_once(void **state) {
  (void)state;
  static const char peers[1][RN_IDENTITY_TEXT_BYTES] = { "dns:localhost" };
  w.client_tls.peers = peers;
  w.client_tls.peer_count = 1;
  world_start();
  assert_false(visit(HOME));
  assert_false(visit(OTHER_NODE));
  assert_true(visit(OTHER_NODE));
}

static void client_trusts(const char *ca_pem) {
  char why[256];
  struct rn_quic_tls_config cfg = w.client_tls;
  cfg.ca_pem = ca_pem;
  cfg.ca_pem_bytes = strlen(ca_pem);
  assert_int_equal(rn_quic_tls_prepare(w.tls[SERVERS], &cfg, why, sizeof(why)), RN_OK);
  assert_int_equal(rn_quic_tls_use(w.tls[SERVERS]), RN_OK);
}

static void other_trust_anchors_end_all_sessions(void **state) {
  (void)state;
  size_t bytes;
  struct pki *other = pki_new(PKI_P256);
  visit(HOME);
  client_trusts(pki_cert_pem(w.pki, &bytes));
  assert_true(visit(HOME));
  dial(HOME); /* its ticket comes after the change */
  client_trusts(pki_cert_pem(other, &bytes));
  run_ms(100);
  assert_int_equal(kept()->count, 0);
  pki_free(other);
}

/* The certificates of the harness last a day. */
static void a_session_ends_with_its_certificate_however_often_it_is_resumed(void **state) {
  (void)state;
  for (int i = 0; i < 3; i++) {
    assert_int_equal(visit(HOME), i > 0);
    assert_in_range(SSL_SESSION_get_ticket_lifetime_hint(newest()), 86300, 86400);
  }
  SSL_SESSION_set_time_ex(newest(), SSL_SESSION_get_time_ex(newest()) - 86400);
  dial(HOME);
  assert_false(rn_quic_conn_go_early(w.conn));
  assert_int_equal(kept()->count, 0);
}

static void each_side_ends_a_session_with_an_intermediate_certificate(void **state) {
  (void)state;
  struct pki *root = pki_new(PKI_P256), *intermediate = pki_new(PKI_P256);
  pki_issue(root, root, true, 86400);
  pki_issue(intermediate, root, true, 1000);
  pki_issue(w.pki, intermediate, false, 86400);
  w.ca = root;
  w.client_cert = w.server_tls.require_client_cert = true;
  world_start();
  visit(HOME);
  assert_in_range(SSL_SESSION_get_ticket_lifetime_hint(newest()), 900, 1000);
  /* A server that lets its sessions last for ever. */
  SSL_CTX_set_session_ticket_cb(w.tls[STRANGER]->now.server, NULL, NULL, NULL);
  for (int i = 0; i < 3; i++) {
    assert_int_equal(visit(STRANGER), i > 0);
    assert_true(SSL_SESSION_get_ticket_lifetime_hint(newest()) > 1000);
    assert_in_range(SSL_SESSION_get_timeout(newest()), 900, 1000);
  }
  pki_free(root);
  pki_free(intermediate);
}

static void tls_is_freed_with_a_ticket_or_without(void **state) {
  (void)state;
  for (int tickets = 1; tickets >= 0; tickets--) {
    SSL_CTX_set_num_tickets(w.tls[HOME]->now.server, (size_t)tickets);
    dial(HOME);
    run_ms(100);
    assert_int_equal(w.conn->tls.ssl == NULL, tickets);
    run_ms(1000);
    assert_null(w.conn->tls.ssl);
    hang_up();
  }
}

static void no_server_pushes_out_the_tickets_of_others(void **state) {
  (void)state;
  SSL_CTX_set_num_tickets(w.tls[HOME]->now.server, 20);
  visit(HOME);
  assert_int_equal(kept()->count, 1);
  for (uint32_t i = 0; i < RN_TLS_KEPT_TICKETS + 5; i++)
    rn_kept_tickets_add(kept(), rn_kept_ticket_new(&(struct rn_addr){ 0 }, ""));
  assert_int_equal(kept()->count, RN_TLS_KEPT_TICKETS);
}

static void saved_sessions_serve_the_next_run(void **state) {
  (void)state;
  static uint8_t saved[4096];
  struct rn_quic *q = w.client.base.q;
  struct answer a = { 0 };
  visit(HOME);
  const size_t len = rn_quic_sessions_save(q, saved, sizeof(saved));
  assert_in_range(len, 500, sizeof(saved));
  assert_int_equal(rn_quic_sessions_save(q, NULL, 0), len);
  rn_kept_tickets_clear(kept());
  q->kept_count = 0;
  assert_int_equal(rn_quic_sessions_load(q, (const uint8_t *)"-----BEGIN PRIVATE KEY", 22),
                   RN_ERR_INVAL);
  saved[20] ^= 1; /* the digest of the trust anchors */
  assert_int_equal(rn_quic_sessions_load(q, saved, len), RN_ERR_STATE);
  saved[20] ^= 1;
  assert_int_equal(rn_quic_sessions_load(q, saved, len - 1), RN_ERR_PROTO);
  assert_int_equal(kept()->count, 0);
  assert_int_equal(rn_quic_sessions_load(q, saved, len), RN_OK);
  dial_early(HOME);
  call("marked", "a", &a);
  run_ms(100);
  assert_int_equal(round_trips(&a), 1);
}

/* Each byte is changed once. A ticket that still loads has to survive a dial. */
static void damaged_sessions_do_no_harm(void **state) {
  (void)state;
  static uint8_t saved[4096];
  struct rn_quic *q = w.client.base.q;
  uint32_t refused = 0;
  visit(HOME);
  const size_t len = rn_quic_sessions_save(q, saved, sizeof(saved));
  w.client.host->link.loss = 1;
  net_unchecked(w.net);
  for (size_t i = 0; i < len; i++) {
    const uint8_t flip = (uint8_t)(1u << rn_rng_below(net_rng(w.net), 8));
    rn_kept_tickets_clear(kept());
    saved[i] ^= flip;
    refused += rn_quic_sessions_load(q, saved, len) != RN_OK;
    saved[i] ^= flip;
    dial(HOME);
    (void)rn_quic_conn_go_early(w.conn);
    run_ms(1);
    hang_up();
  }
  assert_in_range(refused, 50, len - 50);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    CASE(resumes_at_each_node_with_the_same_secret),
    OWN_START(resumes_while_nobody_signs),
    CASE(dials_that_fail_cost_no_ticket),
    CASE(dials_at_the_same_time_all_resume),
    CASE(a_ticket_stands_in_only_for_names_of_its_certificate),
    OWN_START(with_patterns_each_server_shows_its_certificate_once),
    CASE(other_trust_anchors_end_all_sessions),
    CASE(a_session_ends_with_its_certificate_however_often_it_is_resumed),
    OWN_START(each_side_ends_a_session_with_an_intermediate_certificate),
    CASE(tls_is_freed_with_a_ticket_or_without),
    CASE(no_server_pushes_out_the_tickets_of_others),
    CASE(saved_sessions_serve_the_next_run),
    CASE(damaged_sessions_do_no_harm),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
