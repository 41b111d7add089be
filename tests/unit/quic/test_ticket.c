/* Session tickets across nodes and epochs of their keys. */
#include "rn_test.h"

#include <openssl/ssl.h>

#include "quic/tls/tls_pvt.h"
#include "tls_pair.h"
#include "util/err.h"

static SSL_SESSION *kept; /* the last ticket a client got */

static int keep_session(SSL *ssl, SSL_SESSION *s) {
  (void)ssl;
  SSL_SESSION_free(kept);
  kept = s;
  return 1;
}

/* A node with the ticket keys of these epochs. All bytes of a key are the number of its epoch. New
 * tickets use the first one. */
static struct node node_with_epochs(struct rn_quic_tls_config *cfg, const uint32_t *epochs,
                                    size_t count) {
  uint8_t key[RN_TLS_TICKET_KEY_BYTES];
  struct rn_quic_tls_config clients = { .session_tickets = true };
  memset(key, (int)epochs[0], sizeof(key));
  cfg->session_tickets = true;
  cfg->ticket_keys = key;
  cfg->ticket_epoch = epochs[0];
  struct node n = node_new("P-256", &localhost, cfg, &clients);
  for (size_t i = 1; i < count; i++) {
    memset(key, (int)epochs[i], sizeof(key));
    rn_quic_tls_ticket_key(n.server, epochs[i], key);
  }
  SSL_CTX_sess_set_new_cb(n.client->now.client, keep_session);
  return n;
}

/* Makes a handshake that offers the kept ticket, if any. Returns whether the session was resumed.
 * Afterwards the kept ticket is a new one. */
static bool resumes(struct node *n) {
  struct pair p = { .server_key = n->key, .client_key = n->key };
  assert_true(pair_start(&p, n->client, n->server, "localhost"));
  SSL_SESSION *offered = kept;
  if (kept != NULL) {
    SSL_SESSION_up_ref(kept);
    assert_int_equal(SSL_set_session(p.client.tls.ssl, kept), 1);
  }
  pair_run(&p);
  assert_completed(&p);
  pair_exchange(&p, 5);
  bool yes = rn_tls_conn_resumed(&p.server.tls);
  assert_int_equal(yes, rn_tls_conn_resumed(&p.client.tls));
  assert_int_equal(yes, p.sign_requests == 0);
  assert_true(kept != NULL && kept != offered);
  SSL_SESSION_free(offered);
  pair_end(&p);
  return yes;
}

/* The first octet of the name of the key that the kept ticket is encrypted with. */
static uint8_t kept_under(void) {
  const unsigned char *ticket;
  size_t n;
  SSL_SESSION_get0_ticket(kept, &ticket, &n);
  assert_true(n > 16);
  return ticket[0];
}

static void forget_session(void) {
  SSL_SESSION_free(kept);
  kept = NULL;
}

static void tickets_resume_on_another_node_with_the_same_keys(void **state) {
  (void)state;
  struct rn_quic_tls_config cfg = { 0 };
  const uint32_t one[] = { 1 }, two[] = { 2 };
  struct node a = node_with_epochs(&cfg, one, 1), b = node_with_epochs(&cfg, one, 1),
              stranger = node_with_epochs(&cfg, two, 1);
  assert_false(resumes(&a));
  assert_true(resumes(&a));
  assert_true(resumes(&b));
  assert_int_equal(rn_quic_tls_tickets_unknown(b.server), 0);
  assert_false(resumes(&stranger));
  assert_int_equal(rn_quic_tls_tickets_unknown(stranger.server), 1);
  forget_session();
  node_free(&a);
  node_free(&b);
  node_free(&stranger);
}

static void tickets_of_earlier_epochs_are_taken_and_renewed(void **state) {
  (void)state;
  struct rn_quic_tls_config cfg = { 0 };
  const uint32_t epochs[] = { 1, 2 };
  struct node n = node_with_epochs(&cfg, epochs, 2);
  assert_false(resumes(&n));
  assert_int_equal(kept_under(), 1);
  rn_quic_tls_ticket_use(n.server, 2, 1);
  assert_true(resumes(&n));
  assert_int_equal(kept_under(), 2); /* the new one */
  assert_true(resumes(&n));
  forget_session();
  node_free(&n);
}

static void tickets_of_a_retired_epoch_mean_a_full_handshake(void **state) {
  (void)state;
  struct rn_quic_tls_config cfg = { 0 };
  const uint32_t epochs[] = { 1, 2 };
  struct node n = node_with_epochs(&cfg, epochs, 2);
  assert_false(resumes(&n));
  rn_quic_tls_ticket_use(n.server, 2, 2);
  assert_false(resumes(&n));
  assert_int_equal(rn_quic_tls_tickets_unknown(n.server), 1);
  /* Seven epochs later another key takes the place of the ticket's key. An older key does not
   * replace a newer one. */
  uint8_t key[RN_TLS_TICKET_KEY_BYTES];
  memset(key, 9, sizeof(key));
  rn_quic_tls_ticket_key(n.server, 9, key);
  memset(key, 2, sizeof(key));
  rn_quic_tls_ticket_key(n.server, 2, key);
  assert_int_equal(kept_under(), 2);
  assert_false(resumes(&n));
  assert_int_equal(kept_under(), 9);
  rn_quic_tls_ticket_use(n.server, 9, 3);
  assert_true(resumes(&n));
  forget_session();
  node_free(&n);
}

/* Otherwise a client without a certificate could get its ticket at a node that does not ask for
 * one. */
static void tickets_do_not_pass_for_client_certificates(void **state) {
  (void)state;
  const uint32_t one[] = { 1 };
  struct rn_quic_tls_config open = { 0 }, strict = { .require_client_cert = true };
  struct node a = node_with_epochs(&open, one, 1), b = node_with_epochs(&strict, one, 1);
  struct pair p = { .server_key = b.key };
  assert_false(resumes(&a));
  assert_true(pair_start(&p, a.client, b.server, "localhost"));
  assert_int_equal(SSL_set_session(p.client.tls.ssl, kept), 1);
  pair_run(&p);
  assert_int_not_equal(p.client.error | p.server.error, 0);
  assert_false(p.server.completed);
  pair_end(&p);
  forget_session();
  node_free(&a);
  node_free(&b);
}

/* ---- who the client is ---- */

/* Connects a client with this certificate, then connects it again with the ticket of the first
 * connection. fits: whether the client's names must match the pattern, both times. */
static void client_fits(const struct pair_cert_opt *cert, const char *pattern, bool fits) {
  uint8_t ticket_keys[RN_TLS_TICKET_KEY_BYTES] = { 7 };
  EVP_PKEY *key = pair_key("P-256");
  char *pem = pair_cert(key, cert), patterns[1][RN_IDENTITY_TEXT_BYTES];
  const struct rn_quic_tls_config cfg = { .cert_pem = pem,
                                          .cert_pem_bytes = strlen(pem),
                                          .ca_pem = pem,
                                          .ca_pem_bytes = strlen(pem),
                                          .session_tickets = true,
                                          .ticket_keys = ticket_keys };
  struct rn_quic_tls *tls = tls_new(&cfg);
  SSL_CTX_sess_set_new_cb(tls->now.client, keep_session);
  assert_null(rn_identity_pattern(pattern, strlen(pattern), patterns[0]));
  for (int resumed = 0; resumed <= 1; resumed++) {
    struct pair p = { .server_key = key, .client_key = key };
    assert_true(pair_start(&p, tls, tls, NULL));
    if (resumed)
      assert_int_equal(SSL_set_session(p.client.tls.ssl, kept), 1);
    pair_run(&p);
    assert_completed(&p);
    pair_exchange(&p, 5);
    assert_int_equal(rn_tls_conn_resumed(&p.server.tls), resumed);
    rn_tls_conn_release(&p.server.tls);
    assert_non_null(p.server.tls.peer);
    if (rn_identity_fits(p.server.tls.peer, (const char(*)[256])patterns, 1) != fits)
      fail_msg("%s, resumed %d: %s", pattern, resumed, cert->san);
    pair_end(&p);
  }
  forget_session();
  rn_quic_tls_free(tls);
  EVP_PKEY_free(key);
  free(pem);
}

static void a_client_has_the_same_names_with_a_ticket(void **state) {
  (void)state;
  static const struct {
    struct pair_cert_opt cert;
    const char *pattern;
    bool fits;
  } cases[] = {
    { { "x", "URI:spiffe://a.org/b/c", NULL, NULL }, "spiffe://a.org/b/*", true },
    { { "x", "DNS:x.a.org,URI:spiffe://a.org/b/c", NULL, NULL }, "spiffe://a.org/b/c", true },
    { { "x", "DNS:x.a.org,URI:spiffe://a.org/b/c,DNS:Y.a.org", NULL, NULL }, "dns:y.a.org", true },
    /* X509-SVID sections 2 and 5.2 */
    { { "x", "URI:spiffe://a.org/b/c,URI:https://a.org", NULL, NULL }, "spiffe://a.org/*", false },
    { { "x", "URI:spiffe://a.org/b,URI:spiffe://a.org/b", NULL, NULL }, "spiffe://a.org/b", false },
    { { "x", "URI:spiffe://a.org/b", "digitalSignature", NULL }, "spiffe://a.org/b", true },
    { { "x", "URI:spiffe://a.org/b", "digitalSignature,keyCertSign", NULL },
      "spiffe://a.org/b",
      false },
    /* Only the subjectAltName counts, and there only names of the right type. */
    { { "x.a.org", NULL, NULL, NULL }, "dns:x.a.org", false },
    { { "x.a.org", "IP:192.0.2.1,email:x@a.org", NULL, NULL }, "dns:x.a.org", false },
    { { "x", "DNS:spiffe://a.org/b", NULL, NULL }, "spiffe://a.org/b", false },
    { { "x", "URI:dns:x.a.org", NULL, NULL }, "dns:x.a.org", false },
    /* "a\0b" and "a" */
    { { "x", "DER:30058203610062", NULL, NULL }, "dns:a", false },
    { { "x", "DER:3003820161", NULL, NULL }, "dns:a", true },
  };
  for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
    client_fits(&cases[i].cert, cases[i].pattern, cases[i].fits);
}

static void many_names_leave_room_for_the_uri(void **state) {
  (void)state;
  char san[16000];
  size_t len = 0;
  for (int i = 0; i < 400; i++)
    len += (size_t)snprintf(san + len, sizeof(san) - len, "DNS:long-name-%d.example.org,", i);
  snprintf(san + len, sizeof(san) - len, "URI:spiffe://example.org/last");
  const struct pair_cert_opt cert = { "x", san, NULL, NULL };
  client_fits(&cert, "spiffe://example.org/last", true);
  client_fits(&cert, "dns:long-name-0.example.org", true);
  client_fits(&cert, "dns:long-name-399.example.org", false);
}

/* ---- who gets a ticket ---- */

static uint32_t tickets_sent;

static void count_tickets(int write, int version, int type, const void *data, size_t bytes,
                          SSL *ssl, void *arg) {
  (void)version, (void)ssl, (void)arg;
  if (write && type == SSL3_RT_HANDSHAKE && bytes > 0 &&
      *(const uint8_t *)data == SSL3_MT_NEWSESSION_TICKET)
    tickets_sent++;
}

static void only_clients_that_want_a_ticket_get_one(void **state) {
  (void)state;
  const struct rn_quic_tls_config with = { .session_tickets = true }, without = { 0 };
  for (int want = 0; want < 2; want++) {
    struct node n = node_new("P-256", &localhost, &with, want ? &with : &without);
    SSL_CTX_set_msg_callback(n.server->now.server, count_tickets);
    struct pair p;
    tickets_sent = 0;
    handshake_ok(&n, "localhost", &p);
    pair_exchange(&p, 5);
    assert_completed(&p);
    assert_int_equal(tickets_sent, want);
    pair_end(&p);
    node_free(&n);
  }
}

/* How many tickets the server is about to send after a ClientHello with these extensions. */
static size_t tickets_after_hello(struct rn_quic_tls *server, const char *extensions) {
  uint8_t ext[100], record[200] = { 22, 3, 1, 0, 0, SSL3_MT_CLIENT_HELLO, 0, 0, 0, 3, 3 };
  size_t n = rn_test_unhex(extensions, ext, sizeof(ext)), len = 11 + 32; /* random: zeros */
  static const uint8_t rest[] = { 0, 0, 2, 0x13, 0x01, 1, 0, 0 }; /* session, suite, compression */
  memcpy(record + len, rest, sizeof(rest));
  len += sizeof(rest);
  record[len++] = (uint8_t)n;
  memcpy(record + len, ext, n);
  len += n;
  record[4] = (uint8_t)(len - 5);
  record[8] = (uint8_t)(len - 9);
  SSL *ssl = SSL_new(server->now.server);
  SSL_set_app_data(ssl, (&(struct rn_tls_conn){ .ssl = ssl }));
  BIO *in = BIO_new_mem_buf(record, (int)len);
  SSL_set_bio(ssl, in, BIO_new(BIO_s_null()));
  SSL_set_accept_state(ssl);
  assert_true(SSL_do_handshake(ssl) <= 0); /* there are no key shares */
  size_t count = SSL_get_num_tickets(ssl);
  SSL_free(ssl);
  return count;
}

#define TLS13    "002b0003020304" /* supported_versions */
#define PSK_MODE "002d00020101"   /* psk_key_exchange_modes: psk_dhe_ke */

static void clients_that_cannot_use_a_ticket_get_none(void **state) {
  (void)state;
  const struct rn_quic_tls_config cfg = { .session_tickets = true };
  struct node n = node_new("P-256", &localhost, &cfg, NULL);
  assert_int_equal(tickets_after_hello(n.server, TLS13 PSK_MODE), 1);
  assert_int_equal(tickets_after_hello(n.server, TLS13), 0);
  /* ticket_request (RFC 9149) has two counts: tickets after a full handshake, and after a resumed
   * one. */
  assert_int_equal(tickets_after_hello(n.server, TLS13 PSK_MODE "003a00020100"), 1);
  assert_int_equal(tickets_after_hello(n.server, TLS13 PSK_MODE "003a00020001"), 0);
  node_free(&n);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(tickets_resume_on_another_node_with_the_same_keys),
    cmocka_unit_test(tickets_of_earlier_epochs_are_taken_and_renewed),
    cmocka_unit_test(tickets_of_a_retired_epoch_mean_a_full_handshake),
    cmocka_unit_test(tickets_do_not_pass_for_client_certificates),
    cmocka_unit_test(a_client_has_the_same_names_with_a_ticket),
    cmocka_unit_test(many_names_leave_room_for_the_uri),
    cmocka_unit_test(only_clients_that_want_a_ticket_get_one),
    cmocka_unit_test(clients_that_cannot_use_a_ticket_get_none),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
