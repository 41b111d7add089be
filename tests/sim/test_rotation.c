/* The secret is rotated while connections exist, handshakes are under way, and packets come back to
 * a server that was restarted. */
#include "rn_test.h"

#include "unit/quic/endpoint_world.h"
#include "quic/crypto/secret.h"

#define S      (1000 * MS)
#define EPOCHS 32 /* epochs whose connection IDs an endpoint understands */

static uint32_t wanted; /* the client's count of FINs, or of ready connections, to wait for */

/* The keys of an epoch; all nodes here share the secret. */
static struct rn_secret_keys keys_of(uint32_t epoch) {
  uint8_t secret[32];
  struct rn_secret_keys k;
  memset(secret, (int)(epoch * 37), sizeof(secret));
  assert_int_equal(rn_secret_derive(secret, sizeof(secret), epoch, &k), RN_OK);
  return k;
}

static void prepare_server(struct world *w, uint32_t epoch, enum rn_quic_retry retry) {
  const struct rn_secret_keys k = keys_of(epoch);
  peer_prepare(&w->server, w->pki, 31);
  w->server.echo = true;
  w->server.params.config.retry = retry;
  w->server.params.config.address_token_ns = 60 * S;
  rn_secret_to_cid(&k, &w->server.params.cid);
}

static void start(struct world *w, enum rn_quic_retry retry) {
  world_prepare_seeded(w, PKI_P256, 1, 31);
  prepare_server(w, 1, retry);
  world_start(w);
}

/* Replaces the server by a new process. epoch: the newest one that it knows. */
static void restart_server(struct world *w, uint32_t epoch) {
  uint8_t starts = w->server.params.cid.epoch;
  enum rn_quic_retry retry = w->server.params.config.retry;
  peer_stop(&w->server);
  prepare_server(w, epoch, retry);
  w->server.params.cid.epoch = (uint8_t)(starts + 1);
  peer_start(&w->server, NULL, NULL);
  w->server_host->q = w->server.q;
}

static void add(struct world *w, uint32_t epoch) {
  const struct rn_secret_keys k = keys_of(epoch);
  assert_int_equal(rn_quic_keys_add(w->server.q, net_now(w->net), &k), RN_OK);
}

static void rotate(struct world *w, uint32_t epoch, uint32_t oldest) {
  add(w, epoch);
  assert_int_equal(rn_quic_keys_use(w->server.q, epoch, oldest), RN_OK);
  assert_int_equal(rn_quic_stats(w->server.q)->key_epoch, epoch);
}

static bool is_ready(void *arg) {
  const struct world *w = arg;
  return w->client.ready == wanted;
}

static bool is_answered(void *arg) {
  const struct world *w = arg;
  return w->client.fins == wanted;
}

/* Dials one more connection, and waits until it is ready. */
static void connect_another(struct world *w) {
  world_dial(w);
  wanted = w->client.ready + 1;
  bool ok = run_ms(w, 5000, is_ready);
  if (!ok)
    net_transcript(w->net);
  assert_true(ok);
  run_ms(w, 200, NULL); /* HANDSHAKE_DONE, NEW_TOKEN */
}

static void call_and_wait(struct world *w) {
  wanted = (uint32_t)w->client.fins + 1;
  call(w, "hello", 5);
  assert_true(run_ms(w, 1000, is_answered));
}

/* ---- connections ---- */

/* As control does it: the epochs that connections still hold are kept. */
static void rotate_and_keep(struct world *w, uint32_t epoch) {
  struct rn_epoch_set held;
  rn_quic_keys_held(w->server.q, &held);
  rn_quic_keys_keep(w->server.q, &held);
  rotate(w, epoch, epoch > 6 ? epoch - 6 : 1);
}

/* The connection is packed between two rotations, and the link loses a tenth of the packets. */
static void a_connection_outlives_a_year_of_rotations(void **state) {
  (void)state;
  struct world w;
  world_prepare_seeded(&w, PKI_P256, 1, 31);
  prepare_server(&w, 1, RN_QUIC_RETRY_NEVER);
  w.server.params.config.pack_after_ns = S;
  world_start(&w);
  connect_another(&w);
  w.client_host->link.loss = w.server_host->link.loss = 0.1;
  for (uint32_t epoch = 2; epoch <= 365; epoch++) {
    rotate(&w, epoch, epoch > 6 ? epoch - 6 : 1);
    run_ms(&w, 3000, NULL);
    wanted = (uint32_t)w.client.fins + 1;
    call(&w, "hello", 5);
    assert_true(run_ms(&w, 20000, is_answered));
    run_ms(&w, 3000, NULL);
  }
  const struct rn_quic_stats *s = rn_quic_stats(w.server.q);
  assert_int_equal(w.client.closed + s->closed_epoch + s->protocol_errors, 0);
  assert_in_range(s->ids_renewed, 40, 46);
  assert_in_range(s->unpacked, 300, UINT32_MAX);
  assert_int_equal(s->not_packed, 0);
  world_end(&w);
}

/* keeps: the test does what control does. */
static void rotate_while_the_client_stands_still(struct world *w, bool keeps) {
  start(w, RN_QUIC_RETRY_NEVER);
  connect_another(w);
  w->client_host->still_until_ns = net_now(w->net) + 5 * S;
  for (uint32_t epoch = 2; epoch <= 100; epoch++) {
    if (keeps)
      rotate_and_keep(w, epoch);
    else
      rotate(w, epoch, epoch);
    run_ms(w, 20, NULL);
  }
  run_ms(w, 10000, NULL);
}

static void a_silent_client_keeps_its_epochs_until_it_answers(void **state) {
  (void)state;
  struct world w;
  struct rn_epoch_set held;
  rotate_while_the_client_stands_still(&w, true);
  call_and_wait(&w);
  for (uint32_t epoch = 101; epoch <= 104; epoch++) {
    rotate_and_keep(&w, epoch);
    run_ms(&w, 1000, NULL);
  }
  rn_quic_keys_held(w.server.q, &held);
  assert_int_equal(held.count + w.client.closed, 0);
  call_and_wait(&w);
  world_end(&w);
}

static void a_connection_whose_epoch_is_not_kept_is_closed(void **state) {
  (void)state;
  struct world w;
  rotate_while_the_client_stands_still(&w, false);
  assert_int_equal(rn_quic_stats(w.server.q)->closed_epoch, 1);
  assert_true(w.server.closed == 1 && w.server.why.app && w.server.why.code == 0);
  world_end(&w);
}

/* Checks the errors for keys that conflict with the endpoint's present keys. */
static void keys_come_once_and_only_forward(void **state) {
  (void)state;
  struct world w;
  start(&w, RN_QUIC_RETRY_NEVER);
  add(&w, 5);
  add(&w, 5);
  struct rn_secret_keys other = keys_of(5);
  other.reset[31] ^= 1;
  assert_int_equal(rn_quic_keys_add(w.server.q, 0, &other), RN_ERR_EXIST);
  assert_int_equal(rn_quic_keys_use(w.server.q, 4, 4), RN_ERR_NOENT);
  assert_int_equal(rn_quic_keys_use(w.server.q, 5, 6), RN_ERR_STATE);
  assert_int_equal(rn_quic_keys_use(w.server.q, 5, 1), RN_OK);
  assert_int_equal(rn_quic_keys_use(w.server.q, 1, 1), RN_ERR_STATE);
  for (uint32_t epoch = 100; epoch < 100 + EPOCHS - 2; epoch++)
    add(&w, epoch);
  other = keys_of(4);                                               /* older than all */
  assert_int_equal(rn_quic_keys_add(w.server.q, 0, &other), RN_OK); /* epoch 1 is evicted */
  other = keys_of(3);
  assert_int_equal(rn_quic_keys_add(w.server.q, 0, &other), RN_ERR_LIMIT);
  assert_int_equal(rn_quic_check(w.server.q), RN_OK);
  world_end(&w);
}

/* ---- stateless resets ---- */

/* Whether the restarted server's stateless reset ends the client's connection. made: the epoch
 * under which the connection was made. known: the epochs that the server has after its
 * restart, the newest last. */
static bool is_reset(uint32_t made, const uint32_t *known, size_t count) {
  struct world w;
  start(&w, RN_QUIC_RETRY_NEVER);
  for (uint32_t epoch = 2; epoch <= made; epoch++)
    rotate(&w, epoch, 1);
  connect_another(&w);
  restart_server(&w, known[count - 1]);
  for (size_t i = 0; i + 1 < count; i++)
    add(&w, known[i]);
  call(&w, "hello", 5);
  bool closed = run_ms(&w, 5000, client_closed);
  assert_true(rn_quic_stats(w.server.q)->reset_sent > 0);
  bool reset = closed && w.client.why.kind == RN_QUIC_CLOSE_RESET;
  world_end(&w);
  return reset;
}

static void resets_match_across_restart_and_rotation(void **state) {
  (void)state;
  const uint32_t one[] = { 1 }, two[] = { 2 }, both[] = { 1, 2 }, same_id[] = { 1, 8 };
  assert_true(is_reset(1, one, 1));
  assert_true(is_reset(2, two, 1));
  assert_true(is_reset(1, both, 2));
  assert_true(is_reset(2, both, 2));
  assert_true(is_reset(1, same_id, 2)); /* two epochs with one config id */
  assert_false(is_reset(1, two, 1));    /* keys that are gone */
}

/* ---- Retry ---- */

/* Rotates the secret while the Retry is in flight to the client. Returns the server's
 * counters after that. */
static const struct rn_quic_stats *rotate_in_retry(struct world *w, uint32_t epoch,
                                                   uint32_t oldest) {
  start(w, RN_QUIC_RETRY_ALWAYS);
  world_dial(w);
  run_ms(w, 7, NULL);
  assert_int_equal(rn_quic_stats(w->server.q)->retry_sent, 1);
  rotate(w, epoch, oldest);
  wanted = 1;
  if (run_ms(w, 1000, is_ready))
    run_ms(w, 50, NULL);
  return rn_quic_stats(w->server.q);
}

static void a_retry_from_before_the_rotation_is_taken(void **state) {
  (void)state;
  struct world w;
  const struct rn_quic_stats *s = rotate_in_retry(&w, 2, 1);
  assert_int_equal(s->conns_ready, 1);
  assert_int_equal(s->retry_sent, 1);
  world_end(&w);
}

static void a_retry_of_a_retired_epoch_is_refused(void **state) {
  (void)state;
  struct world w;
  const struct rn_quic_stats *s = rotate_in_retry(&w, 2, 2);
  assert_int_equal(s->conns_ready, 0);
  assert_true(s->drop_bad_token >= 1);
  world_end(&w);
}

/* Epochs 1 and 8 have the same config id. So the token is read with the key of the
 * wrong epoch, and refused. */
static void a_retry_is_refused_when_seven_epochs_came(void **state) {
  (void)state;
  struct world w;
  const struct rn_quic_stats *s = rotate_in_retry(&w, 8, 1);
  assert_int_equal(s->conns_ready, 0);
  assert_true(s->drop_bad_token >= 1);
  world_end(&w);
}

/* ---- address tokens ---- */

/* A first connection: the client gets a Retry, and then an address token. */
static const struct rn_quic_stats *first_visit(struct world *w) {
  start(w, RN_QUIC_RETRY_ALWAYS);
  rn_quic_set_wall(w->server.q, net_now(w->net), 1000 * S);
  connect_another(w);
  const struct rn_quic_stats *s = rn_quic_stats(w->server.q);
  assert_int_equal(s->retry_sent, 1);
  assert_int_equal(s->address_token_sent, 1);
  w->path.local.port = 4001;
  return s;
}

static void a_returning_client_needs_no_retry(void **state) {
  (void)state;
  struct world w;
  const struct rn_quic_stats *s = first_visit(&w);
  connect_another(&w);
  assert_int_equal(s->retry_sent, 1);
  assert_int_equal(s->address_token_accepted, 1);
  assert_int_equal(s->address_token_sent, 2);
  call_and_wait(&w);
  rotate(&w, 2, 1); /* the token in hand is of epoch 1 */
  w.path.local.port = 4002;
  connect_another(&w);
  assert_int_equal(s->retry_sent, 1);
  assert_int_equal(s->address_token_accepted, 2);
  assert_int_equal(s->address_token_expired + s->address_token_refused, 0);
  world_end(&w);
}

/* Another node, or the same one after a restart: its monotonic clock differs, but the wall clock
 * is the same for all. */
static void a_token_is_good_at_another_node_with_the_secret(void **state) {
  (void)state;
  struct world w;
  (void)first_visit(&w);
  restart_server(&w, 1);
  rn_quic_set_wall(w.server.q, net_now(w.net), 1010 * S);
  connect_another(&w);
  const struct rn_quic_stats *s = rn_quic_stats(w.server.q);
  assert_int_equal(s->retry_sent, 0);
  assert_int_equal(s->address_token_accepted, 1);
  world_end(&w);
}

/* A token says that the client had this address once, not that the client is there now. So a server
 * that hears nothing more sends at most three times the bytes that it received. */
static void a_token_does_not_lift_the_limit(void **state) {
  (void)state;
  struct world w;
  const struct rn_quic_stats *s = first_visit(&w);
  const uint64_t got = s->rx_bytes, sent = s->tx_bytes;
  world_dial(&w);
  run_ms(&w, 2, NULL); /* the first flight is under way */
  w.client_host->link.loss = 1;
  run_ms(&w, 15000, NULL);
  assert_int_equal(s->address_token_accepted, 1);
  assert_in_range(s->tx_bytes - sent, 1000, 3 * (s->rx_bytes - got));
  world_end(&w);
}

static void a_token_that_is_no_good_means_a_retry(void **state) {
  (void)state;
  struct world w;
  const struct rn_quic_stats *s = first_visit(&w);
  rn_quic_set_wall(w.server.q, net_now(w.net), 1062 * S);
  connect_another(&w);
  assert_int_equal(s->retry_sent, 2);
  assert_int_equal(s->address_token_expired, 1);

  rotate(&w, 2, 2); /* retired */
  w.path.local.port++;
  connect_another(&w);
  assert_int_equal(s->retry_sent, 3);
  assert_int_equal(s->address_token_refused, 1);

  w.path.local.port++;
  net_rebind(w.net, w.client_host, true); /* the client has another address */
  connect_another(&w);
  assert_int_equal(s->retry_sent, 4);
  assert_int_equal(s->address_token_refused, 2);
  assert_int_equal(s->address_token_accepted, 0);
  assert_int_equal(s->drop_bad_token, 0);
  world_end(&w);
}

static void without_a_lifetime_there_are_no_tokens(void **state) {
  (void)state;
  struct world w;
  start(&w, RN_QUIC_RETRY_ALWAYS);
  struct rn_quic_config cfg = w.server.params.config;
  cfg.address_token_ns = 0;
  assert_int_equal(rn_quic_configure(w.server.q, &cfg), RN_OK);
  connect_another(&w);
  w.path.local.port++;
  connect_another(&w);
  assert_int_equal(rn_quic_stats(w.server.q)->retry_sent, 2);
  assert_int_equal(rn_quic_stats(w.server.q)->address_token_sent, 0);
  world_end(&w);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(a_connection_outlives_a_year_of_rotations),
    cmocka_unit_test(a_silent_client_keeps_its_epochs_until_it_answers),
    cmocka_unit_test(a_connection_whose_epoch_is_not_kept_is_closed),
    cmocka_unit_test(keys_come_once_and_only_forward),
    cmocka_unit_test(resets_match_across_restart_and_rotation),
    cmocka_unit_test(a_retry_from_before_the_rotation_is_taken),
    cmocka_unit_test(a_retry_of_a_retired_epoch_is_refused),
    cmocka_unit_test(a_retry_is_refused_when_seven_epochs_came),
    cmocka_unit_test(a_returning_client_needs_no_retry),
    cmocka_unit_test(a_token_is_good_at_another_node_with_the_secret),
    cmocka_unit_test(a_token_does_not_lift_the_limit),
    cmocka_unit_test(a_token_that_is_no_good_means_a_retry),
    cmocka_unit_test(without_a_lifetime_there_are_no_tokens),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
