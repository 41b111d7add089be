/* Handshakes whose signature comes late, is refused, or never comes (lib/quic/signing.c). */
#include "rn_test.h"

#include "endpoint_world.h"

static void dial_a_server_that_signs_late(struct world *w) {
  w->server.defer_sign = true;
  world_start(w);
  world_dial(w);
}

static void late_signature_resumes_the_handshake(void **state) {
  struct world *w = *state;
  dial_a_server_that_signs_late(w);
  assert_false(run_ms(w, 500, both_ready));
  assert_int_equal(rn_quic_stats(w->server.q)->sign_jobs, 1);
  uint8_t sig[RN_QUIC_SIG_BYTES_MAX];
  size_t n = pki_sign(w->pki, w->server.sign_scheme, w->server.sign_tbs, w->server.sign_tbs_bytes,
                      sig, sizeof(sig));
  rn_quic_sign_done(w->server.q, net_now(w->net), w->server.sign_job, RN_OK, sig, n);
  assert_true(run_ms(w, 2000, both_ready));
  assert_int_equal(rn_quic_stats(w->server.q)->sign_jobs, 0);
  /* A second answer to the same job is ignored. */
  rn_quic_sign_done(w->server.q, net_now(w->net), w->server.sign_job, RN_OK, sig, n);
}

static void refused_or_missing_signature_ends_the_handshake(void **state) {
  struct world *w = *state;
  w->server.refuse_sign = true;
  world_start(w);
  world_dial(w);
  assert_true(run_ms(w, 5000, both_closed));
  assert_int_equal(rn_quic_stats(w->server.q)->sign_failures, 1);
  w->server.refuse_sign = false;
  w->server.defer_sign = true;
  w->server.closed = w->client.closed = 0;
  world_dial(w);
  assert_true(run_ms(w, 30000, both_closed));
  assert_int_equal(rn_quic_stats(w->server.q)->sign_jobs, 0);
}

static void signature_that_never_comes_refuses_the_handshake(void **state) {
  struct world *w = *state;
  w->server.defer_sign = true;
  w->server.params.config.sign_timeout_ns = 2000000000;
  world_start(w);
  world_dial(w);
  assert_false(run_ms(w, 1900, client_closed));
  assert_int_equal(rn_quic_stats(w->server.q)->sign_jobs, 1);
  assert_true(run_ms(w, 300, both_closed));
  assert_int_equal(w->client.why.kind, RN_QUIC_CLOSE_PEER);
  assert_false(w->client.why.app);
  assert_int_equal(w->client.why.code, 0x2); /* CONNECTION_REFUSED, RFC 9000 section 20.1 */
  const struct rn_quic_stats *st = rn_quic_stats(w->server.q);
  assert_int_equal(st->sign_timeouts, 1);
  assert_int_equal(st->closed_handshake, 1);
  assert_int_equal(st->sign_jobs, 0);
  assert_int_equal(rn_quic_check(w->server.q), RN_OK);
}

static bool two_pairs_ready(void *arg) {
  struct world *w = arg;
  return w->client.ready == 2 && w->server.ready == 2;
}

static void signature_is_asked_for_again(void **state) {
  struct world *w = *state;
  dial_a_server_that_signs_late(w);
  world_dial(w);
  assert_false(run_ms(w, 500, two_pairs_ready));
  assert_int_equal(rn_quic_stats(w->server.q)->sign_jobs, 2);
  rn_quic_sign_again(w->server.q, net_now(w->net)); /* asked again, and again there is no answer */
  assert_int_equal(rn_quic_stats(w->server.q)->sign_repeats, 2);
  w->server.refuse_sign = true; /* no room for the request: both handshakes go on waiting */
  rn_quic_sign_again(w->server.q, net_now(w->net));
  assert_int_equal(rn_quic_stats(w->server.q)->sign_jobs, 2);
  w->server.refuse_sign = w->server.defer_sign = false;
  rn_quic_sign_again(w->server.q, net_now(w->net)); /* answered from within the call */
  assert_int_equal(rn_quic_stats(w->server.q)->sign_jobs, 0);
  assert_true(run_ms(w, 2000, two_pairs_ready));
  uint64_t repeats = rn_quic_stats(w->server.q)->sign_repeats;
  rn_quic_sign_again(w->server.q, net_now(w->net));
  assert_int_equal(rn_quic_stats(w->server.q)->sign_repeats, repeats);
  assert_int_equal(rn_quic_check(w->server.q), RN_OK);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    PREPARED(late_signature_resumes_the_handshake),
    PREPARED(refused_or_missing_signature_ends_the_handshake),
    PREPARED(signature_that_never_comes_refuses_the_handshake),
    PREPARED(signature_is_asked_for_again),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
