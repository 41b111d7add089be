/* Another certificate and key for a TLS object that is in use. */
#include "rn_test.h"

#include <stdlib.h>
#include <string.h>

#include "tls_pair.h"
#include "util/err.h"

/* A server with the first of two certificates, and a client that trusts both. */
struct two {
  EVP_PKEY *key[2];
  char *pem[2];
  char *both;
  struct rn_quic_tls *server, *client;
};

static struct rn_quic_tls_config config_of(const struct two *w, int i) {
  return (struct rn_quic_tls_config){ .cert_pem = w->pem[i],
                                      .cert_pem_bytes = strlen(w->pem[i]),
                                      .key = 101 + (uint32_t)i };
}

static void two_make(struct two *w) {
  static const char *const types[] = { "P-256", "RSA" };
  for (int i = 0; i < 2; i++) {
    w->key[i] = pair_key(types[i]);
    w->pem[i] = pair_cert(w->key[i], &localhost);
  }
  const size_t room = strlen(w->pem[0]) + strlen(w->pem[1]) + 1;
  w->both = malloc(room);
  assert_non_null(w->both);
  snprintf(w->both, room, "%s%s", w->pem[0], w->pem[1]);
  const struct rn_quic_tls_config first = config_of(w, 0);
  w->server = tls_new(&first);
  w->client =
      tls_new(&(struct rn_quic_tls_config){ .ca_pem = w->both, .ca_pem_bytes = strlen(w->both) });
}

static void two_free(struct two *w) {
  rn_quic_tls_free(w->server);
  rn_quic_tls_free(w->client);
  free(w->both);
  for (int i = 0; i < 2; i++) {
    free(w->pem[i]);
    EVP_PKEY_free(w->key[i]);
  }
}

/* Makes a handshake in which key i has to sign. */
static void handshake_with(struct two *w, int i) {
  struct pair p = { .server_key = w->key[i] };
  handshake_try(&p, w->client, w->server, "localhost");
  assert_completed(&p);
  assert_int_equal(p.server.tls.key, 101 + i);
  pair_end(&p);
}

static void a_new_certificate_is_for_new_connections(void **state) {
  (void)state;
  struct two w;
  char err[200];
  two_make(&w);
  const struct rn_quic_tls_config second = config_of(&w, 1);
  assert_int_equal(rn_quic_tls_use(w.server), RN_ERR_STATE);
  handshake_with(&w, 0);
  assert_int_equal(rn_quic_tls_prepare(w.server, &second, err, sizeof(err)), RN_OK);
  handshake_with(&w, 0);

  /* This handshake has already shown the first certificate when the second certificate replaces
   * it. */
  struct pair p = { .server_key = w.key[0], .hold_signatures = true };
  handshake_try(&p, w.client, w.server, "localhost");
  assert_int_equal(p.sign_requests, 0);
  assert_int_equal(rn_quic_tls_use(w.server), RN_OK);
  handshake_with(&w, 1);
  assert_int_equal(p.server.tls.key, 101);
  pair_sign(&p);
  pair_run(&p);
  assert_completed(&p);
  pair_end(&p);
  handshake_with(&w, 1);
  assert_int_equal(rn_quic_tls_use(w.server), RN_ERR_STATE);
  two_free(&w);
}

static void unusable_certificates_change_nothing(void **state) {
  (void)state;
  struct two w;
  char err[200];
  two_make(&w);
  const struct rn_quic_tls_config second = config_of(&w, 1);
  struct rn_quic_tls_config half = second;
  half.cert_pem_bytes /= 2;
  assert_int_equal(rn_quic_tls_prepare(w.server, &second, err, sizeof(err)), RN_OK);
  assert_int_equal(rn_quic_tls_prepare(w.server, &half, err, sizeof(err)), RN_ERR_INVAL);
  assert_non_null(strstr(err, "certificate"));
  assert_int_equal(rn_quic_tls_use(w.server), RN_ERR_STATE); /* the prepared certificate is gone */
  handshake_with(&w, 0);
  two_free(&w);
}

/* Returns how many anchors it has read. */
static int prepare_in_steps(struct rn_quic_tls *t, const char *anchors, int outcome) {
  const struct rn_quic_tls_config cfg = { .ca_pem = anchors, .ca_pem_bytes = strlen(anchors) };
  char err[200];
  int count = 0, last;
  assert_int_equal(rn_quic_tls_prepare_begin(t, &cfg, err, sizeof(err)), RN_OK);
  for (; (last = rn_quic_tls_prepare_step(t, err, sizeof(err))) == RN_ERR_AGAIN; count++)
    assert_int_equal(rn_quic_tls_use(t), RN_ERR_STATE);
  assert_int_equal(last, outcome);
  assert_int_equal(rn_quic_tls_use(t), outcome == RN_OK ? RN_OK : RN_ERR_STATE);
  return count;
}

static void anchors_are_read_one_at_a_time_if_they_have_changed(void **state) {
  (void)state;
  struct two w;
  two_make(&w);
  assert_int_equal(prepare_in_steps(w.client, w.both, RN_OK), 0);
  handshake_with(&w, 0);
  assert_int_equal(prepare_in_steps(w.client, w.pem[1], RN_OK), 1);
  assert_false(rn_quic_tls_free_some(w.client));
  struct pair p = { .server_key = w.key[0] };
  handshake_try(&p, w.client, w.server, "localhost");
  assert_string_not_equal(rn_quic_tls_refused(w.client), "");
  pair_end(&p);
  assert_int_equal(prepare_in_steps(w.client, w.both, RN_OK), 2);
  handshake_with(&w, 0);

  w.both[strlen(w.both) - 100] = '\0';
  assert_int_equal(prepare_in_steps(w.client, w.both, RN_ERR_INVAL), 1);
  assert_int_equal(prepare_in_steps(w.client, "no certificate", RN_ERR_INVAL), 0);
  handshake_with(&w, 0);
  two_free(&w);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(a_new_certificate_is_for_new_connections),
    cmocka_unit_test(unusable_certificates_change_nothing),
    cmocka_unit_test(anchors_are_read_one_at_a_time_if_they_have_changed),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
