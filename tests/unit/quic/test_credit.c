/* Credit for a connection's window and for a stream's can be given separately. So a stream whose
 * bytes are kept stops, but other streams go on. */
#include "rn_test.h"

#include "endpoint_world.h"

#define WINDOW 65536u

static struct rn_quic_events events; /* the server's */
static struct rn_quic_stream *first; /* the first on which the server got bytes */
static uint64_t on_first, on_others;

static void keeps_the_first(void *app, struct rn_quic_stream *s, const uint8_t *data, size_t len,
                            bool fin) {
  (void)app, (void)data, (void)fin;
  if (first == NULL)
    first = s;
  rn_quic_stream_consume_conn(s, len);
  if (s == first) {
    on_first += len;
  } else {
    rn_quic_stream_consume_own(s, len);
    on_others += len;
  }
}

static int setup(void **state) {
  static struct world world;
  struct world *w = *state = &world;
  world_prepare_seeded(w, PKI_P256, 1, 1);
  w->server.echo = false;
  events = *w->server.params.events;
  w->server.params.config.stream_window = WINDOW;
  w->server.params.config.conn_window = 2 * WINDOW;
  w->client.params.config.first_stream_window = WINDOW / 2;
  w->server.params.events = &events;
  world_start(w);
  w->client_host->link.delay_ns = w->server_host->link.delay_ns = MS;
  world_dial(w);
  run_ms(w, 100, NULL);
  return 0;
}

static void send_some(struct world *w, size_t len) {
  static const uint8_t bytes[8 * WINDOW];
  call(w, bytes, len);
  run_ms(w, 2000, NULL);
}

static void kept_bytes_hold_up_their_own_stream_only(void **state) {
  struct world *w = *state;
  events.stream.data = keeps_the_first;
  send_some(w, 2 * WINDOW);
  assert_int_equal(on_first, WINDOW);
  send_some(w, 8 * WINDOW); /* four times the connection's window */
  assert_int_equal(on_others, 8 * WINDOW);
  assert_int_equal(on_first, WINDOW);
  rn_quic_stream_consume_own(first, WINDOW);
  run_ms(w, 2000, NULL);
  assert_int_equal(on_first, 2 * WINDOW);
}

static void streams_that_we_open_may_have_a_window_of_their_own(void **state) {
  struct world *w = *state;
  w->server.echo = true;
  w->client.no_credit = true;
  send_some(w, WINDOW);
  assert_int_equal(w->client.bytes, WINDOW / 2);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup_teardown(kept_bytes_hold_up_their_own_stream_only, setup,
                                    world_teardown),
    cmocka_unit_test_setup_teardown(streams_that_we_open_may_have_a_window_of_their_own, setup,
                                    world_teardown),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
