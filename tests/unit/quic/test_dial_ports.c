/* UDP ports that a node uses only to dial: which clients are accepted there, and how the node finds
 * out where answers arrive. */
#include "rn_test.h"

#include "endpoint_world.h"
#include "quic/packet/retry.h"

static void clients_are_accepted_at_one_port(void **state) {
  (void)state;
  struct world w;
  for (uint16_t port = 8079; port <= 8080; port++) {
    world_prepare(&w, PKI_P256);
    w.server.params.config.listen_port = port;
    world_start(&w);
    assert_int_equal(
        rn_quic_connect(w.client.q, net_now(w.net), &w.path, "localhost", &w.client.conn), RN_OK);
    run_ms(&w, 200, NULL);
    assert_int_equal(w.client.ready, port == 8080);
    assert_int_equal(rn_quic_stats(w.server.q)->drop_not_listening > 0, port != 8080);
    world_end(&w);
  }
}

#define QUESTION 4711

static uint32_t answers;
static struct rn_vneg_lcore answered_by;

static void note_versions(void *app, const struct rn_dgram *d) {
  (void)app;
  answers++;
  assert_true(rn_version_answers(QUESTION, d->data, d->len));
  answered_by = rn_vneg_read(d->data, d->len);
}

static void the_answer_to_a_question_for_versions_is_an_event(void **state) {
  (void)state;
  struct world w;
  uint8_t pkt[RN_VERSION_ASK_BYTES];
  for (int wanted = 0; wanted < 2; wanted++) {
    world_prepare(&w, PKI_P256);
    struct rn_quic_events events = *w.client.params.events;
    events.versions = wanted ? note_versions : NULL;
    w.client.params.events = &events;
    w.server.params.cid.lcore_count = 12;
    w.server.params.cid.lcore_idx = 11;
    world_start(&w);
    rn_version_ask_write(QUESTION, pkt);
    struct rn_dgram d = { .data = pkt,
                          .len = sizeof(pkt),
                          .path = { .local = w.path.remote, .remote = w.path.local } };
    answers = 0;
    rn_quic_rx(w.server.q, net_now(w.net), &d, 1);
    run_ms(&w, 1000, NULL);
    assert_int_equal(answers, wanted);
    assert_int_equal(rn_quic_stats(w.client.q)->drop_not_listening, !wanted);
    world_end(&w);
  }
  assert_int_equal(answered_by.idx, 11);
  assert_int_equal(answered_by.count, 12);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(clients_are_accepted_at_one_port),
    cmocka_unit_test(the_answer_to_a_question_for_versions_is_an_event),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
