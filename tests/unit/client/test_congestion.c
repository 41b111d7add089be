/* tests/unit/client/test_congestion.c: the option `congestion` of librpcnet, on a simulated
 * clock. */
#include "rn_cases.h"

#include "simulated.h"

#include "client/socket/congestion.h"

#define ROUNDS   60
#define ROUND_MS 20

/* The server runs only once in a round, so that is the round trip. */
static void round_trip(struct fix *f, struct rpcnet_stream *s) {
  static const uint8_t item[16000];
  for (const uint64_t end_ms = now_ms() + ROUND_MS; now_ms() < end_ms; ahead_ms++) {
    (void)rpcnet_stream_send(s, item, sizeof(item), 0);
    rpcnet_client_process(f->cl);
  }
  server_pause(f->server, false);
  server_catch_up(f->server);
  server_pause(f->server, true);
}

/* The bytes that an upload moves over a link that loses 2 % of its datagrams. */
static uint32_t uploaded_with(const char *congestion) {
  const struct rpcnet_client_options o = { RPCNET_SIZE(o), .congestion = congestion };
  void *state;
  setup(&state);
  struct fix *f = state;
  server_pause(f->server, true);
  f->cl = rpcnet_client_open(f->at, &o);
  struct rpcnet_stream *s = rpcnet_stream_open(f->cl, "sink", NULL, NULL);
  for (int i = 0; server_sunk(f->server) == 0; i++) {
    assert_in_range(i, 0, ROUNDS);
    round_trip(f, s);
  }
  server_lose(f->server, 2);
  for (int i = 0; i < ROUNDS; i++)
    round_trip(f, s);
  const uint32_t bytes = server_sunk(f->server);
  print_message("%s: %u bytes\n", congestion != NULL ? congestion : "default", bytes);
  server_pause(f->server, false);
  rpcnet_stream_close(s);
  teardown(&state);
  return bytes;
}

TEST_WITH(bbr_uploads_more_over_a_lossy_link, simulate, stop_simulating) {
  const uint32_t by_default = uploaded_with(NULL), newreno = uploaded_with("newreno");
  assert_in_range(uploaded_with("bbr") / 2, by_default > newreno ? by_default : newreno,
                  UINT32_MAX);
}

TEST(a_wrong_name_is_refused_with_the_right_ones) {
  const struct rpcnet_client_options o = { RPCNET_SIZE(o), .unverified = 1, .congestion = "reno" };
  struct rpcnet_client *cl = rpcnet_client_open("localhost", &o);
  expect(rpcnet_client_call(cl, "echo", "", 0, WAIT_MS), RPCNET_ANSWER_MISUSE, 0,
         "congestion is \"reno\": it has to be one of cubic, newreno, bbr");
  rpcnet_client_close(cl);
}

TEST(the_names_are_those_of_the_node) {
  static const char *const words[][3] = {
#define RN_CHOICE(set, word, value, help) { #set, word, #value },
#include "schema/choices.def"
  };
  static const char *const values[] = { [RN_QUIC_CC_CUBIC] = "RN_QUIC_CC_CUBIC",
                                        [RN_QUIC_CC_NEWRENO] = "RN_QUIC_CC_NEWRENO",
                                        [RN_QUIC_CC_BBR] = "RN_QUIC_CC_BBR" };
  for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
    enum rn_quic_cc cc = RN_QUIC_CC_CUBIC;
    if (strcmp(words[i][0], "CC") != 0)
      continue;
    assert_true(rn_congestion_parse(words[i][1], &cc));
    assert_string_equal(values[cc], words[i][2]);
  }
}
