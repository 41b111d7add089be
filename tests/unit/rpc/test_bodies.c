/* Large requests and answers: how their memory grows, and params that are lent. */
#include "rn_cases.h"

#include "world.h"

#define POOL_BYTES (64u << 20) /* of world.h */

static uint8_t params[13000000];
static int answers, released;

static void on_release(void *arg) {
  (void)arg;
  released++;
}

static void on_echo(void *user, struct rn_rpc_client_call *call, const struct rn_rpc_result *r) {
  (void)user, (void)call;
  for (size_t i = 0; i < r->len; i++) {
    if (r->data[i] != i % 251 || params[i] != i % 251)
      fail_msg("byte %zu has changed", i);
  }
  answers += r->err == RN_OK;
}

static int lend(size_t len, struct rn_rpc_client_call **out) {
  const struct rn_quic_loan loan = { params, len, on_release, NULL };
  return rn_rpc_client_call_lent(w->rpc_client, w->client.conn, "echo", &loan, 0, on_echo, NULL,
                                 out);
}

TEST_WITH(lent_params_come_back_unchanged_and_are_released_once, setup, teardown) {
  answers = released = 0;
  for (size_t i = 0; i < 3000000; i++)
    params[i] = (uint8_t)(i % 251);
  assert_int_equal(lend(100, NULL), RN_OK);
  assert_int_equal(released, 1);
  assert_int_equal(lend(3000000, NULL), RN_OK); /* more than a stream's send buffer */
  assert_int_equal(released, 1);
  run_ms(300);
  assert_int_equal(answers, 2);
  assert_int_equal(released, 2);
}

/* Otherwise a client would begin more large calls at a time than a server has room for. */
TEST_WITH(lent_params_count_against_the_send_buffers, setup, teardown) {
  enum { CALLS = 256 }; /* 128 KiB of each count, and world.h has 32 MiB */
  struct rn_rpc_client_call *calls[CALLS];
  for (int round = 1; round <= 2; round++) {
    int begun = released = 0;
    while (begun < CALLS && lend(sizeof(params), &calls[begun]) == RN_OK)
      begun++;
    assert_in_range(begun, CALLS - 8, CALLS - 1);
    for (int i = 0; i < begun; i++)
      rn_rpc_client_abandon(calls[i]);
    assert_int_equal(released, begun + 1);
  }
}

/* Begins a request that claims to be large. Returns the memory that the server then holds. */
static uint64_t claim(size_t sent, struct rn_quic_stream **s) {
  uint8_t bytes[1100] = { 0 };
  rn_wire_request_head(bytes, 1, "echo", 4, 10000000);
  assert_int_equal(rn_quic_stream_open(w->client.conn, s), RN_OK);
  assert_int_equal(rn_quic_stream_write(*s, bytes, sent, false), RN_OK);
  run_ms(2);
  return rn_rpc_server_stats(w->rpc_server)->body_bytes;
}

TEST_WITH(false_lengths_take_an_eighth_of_the_pool_and_then_little, setup, teardown) {
  struct rn_quic_stream *s[200];
  uint64_t held = claim(100, &s[0]);
  assert_in_range(held, 100, 512);
  assert_int_equal(claim(1100, &s[1]) - held, 64u << 10);
  for (int i = 2; i < 200; i++)
    held = claim(1100, &s[i]);
  assert_in_range(held, POOL_BYTES / 9, POOL_BYTES / 8 + 200 * 4096);
  for (int i = 0; i < 200; i++)
    rn_quic_stream_reset(s[i], 0);
  run_ms(20);
}
