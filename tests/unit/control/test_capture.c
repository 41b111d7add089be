/* tests/unit/control/test_capture.c: control's side of a capture. The test plays two lcores, honest
 * or hostile, and the client. */
#include "node_fix.h"

#include "control/shared/pcapng.h"
#include "topo/capture.h"

#define MARK "0123456789abcdef0123456789abcdef" /* the bytes of each secret */

static struct fix *fx;
static struct rn_node *n;
static struct rn_ring_tx rings[2];
static struct rn_capture_head head; /* of the next record */
static uint32_t client_number;      /* the start of the next secret's client random */

static struct {
  uint8_t bytes[3 * RN_CAPTURE_BACKLOG_BYTES]; /* it never reads: all of them are backlog */
  size_t len;
  uint32_t dones;
  struct rn_capture_result result;
} reader;

static void on_write(void *arg, const void *blocks, size_t len) {
  (void)arg;
  assert_true(reader.len + len <= sizeof(reader.bytes));
  memcpy(reader.bytes + reader.len, blocks, len);
  reader.len += len;
}

static size_t on_backlog(void *arg) {
  (void)arg;
  return reader.len;
}

static void on_done(void *arg, const struct rn_capture_result *r) {
  (void)arg;
  reader.dones++;
  reader.result = *r;
}

static const struct rn_capture_client client = { on_write, on_backlog, on_done, &reader };
static struct rn_capture_request request;

static int setup(void **state) {
  (void)state;
  fx = serving("EC", 0, "P-256");
  n = &fx->node;
  reader.len = reader.dones = 0;
  head = (struct rn_capture_head){ 0 };
  client_number = 0xab;
  request = (struct rn_capture_request){ .seconds = 5, .count = UINT32_MAX, .snap_bytes = 2000 };
  return rn_topo_capture_tx(&fx->view, 0, &rings[0]) | rn_topo_capture_tx(&fx->view, 1, &rings[1]);
}

static int teardown(void **state) {
  (void)state;
  fix_free(fx);
  return 0;
}

static void expect_told(uint32_t what) {
  struct rn_msg m;
  for (uint32_t i = 0; i < 2; i++) {
    assert_int_equal(rn_msg_pop(&fx->rx[i], RN_MSG_TO_LCORE, &m), RN_OK);
    rn_ring_release(&fx->rx[i]);
    assert_int_equal(m.type, RN_MSG_CAPTURE);
    assert_int_equal(m.capture.what, what);
    head.job = m.capture.job;
  }
}

static void push(uint32_t lcore, uint16_t type, const void *data, uint32_t len) {
  const struct rn_ring_part parts[] = { { &head, sizeof(head) }, { data, len } };
  assert_int_equal(rn_ring_push(&rings[lcore], type, parts, 2), RN_OK);
}

static void begin(void) {
  assert_int_equal(rn_capture_begin(n, &request, &client, 0), RN_OK);
  expect_told(request.secrets ? RN_MSG_CAPTURE_SECRETS : RN_MSG_CAPTURE_FRAMES);
  const size_t len = reader.len;
  for (uint32_t i = 0; i < 2; i++) {
    assert_int_equal(reader.len, len); /* the file starts when all lcores have begun */
    push(i, RN_CAPTURE_BEGIN, NULL, 0);
    assert_true(rn_capture_turn(n, 0));
  }
  assert_true(reader.len > len);
}

static void push_frame(uint32_t lcore, uint32_t len) {
  static const uint8_t frame[4000];
  head.frame_bytes = len;
  push(lcore, RN_CAPTURE_RECEIVED, frame, len);
}

static void push_secret(uint32_t kind, uint32_t bytes) {
  const struct rn_quic_secret s = {
    kind, bytes, { (uint8_t)client_number, (uint8_t)(client_number >> 8) }, MARK
  };
  push(0, RN_CAPTURE_SECRET, &s, sizeof(s));
}

static bool region_has_secret(void) {
  return memmem(fx->view.base, fx->view.bytes, MARK, strlen(MARK)) != NULL;
}

/* The lcores get STOP at this time, and answer. */
static void end_at(uint64_t now_ns) {
  assert_true(rn_capture_turn(n, now_ns));
  expect_told(RN_MSG_CAPTURE_STOP);
  push(0, RN_CAPTURE_END, NULL, 0);
  push(1, RN_CAPTURE_END, NULL, 0);
  assert_false(rn_capture_turn(n, now_ns));
}

/* The 32-bit word at this offset of the nth block of a type; UINT32_MAX: there is no such block. */
static uint32_t word_of(uint32_t type, uint32_t nth, size_t offset) {
  uint32_t block[2], word;
  for (size_t at = 0; at < reader.len; at += block[1]) {
    memcpy(block, reader.bytes + at, sizeof(block));
    assert_in_range(block[1], 12, reader.len - at);
    if (block[0] != type || nth-- > 0)
      continue;
    memcpy(&word, reader.bytes + at + offset, sizeof(word));
    return word;
  }
  return UINT32_MAX;
}

static void frames_of_all_lcores_come_in_the_order_of_time(void **state) {
  (void)state;
  begin();
  for (head.wall_ns = 1; head.wall_ns <= 6; head.wall_ns++)
    push_frame(head.wall_ns % 3 != 0, 60);
  assert_true(rn_capture_turn(n, 5 * RN_NS_PER_S - 1));
  expect_silence(fx);
  head.frames_lost = 9;
  end_at(5 * RN_NS_PER_S);
  for (uint32_t i = 0; i < 6; i++) {
    assert_int_equal(word_of(RN_PCAPNG_FRAME, i, 8), (i + 1) % 3 != 0);
    assert_int_equal(word_of(RN_PCAPNG_FRAME, i, 16), i + 1);
  }
  assert_int_equal(word_of(RN_PCAPNG_STATISTICS, 1, 60), 9);
  assert_int_equal(reader.dones, 1);
  assert_int_equal(reader.result.end, RN_CAPTURE_BY_TIME);
  assert_int_equal(reader.result.frames_lost, 18);
}

static void the_count_is_for_all_lcores_together(void **state) {
  (void)state;
  request.count = 3;
  begin();
  for (uint32_t i = 0; i < 8; i++)
    push_frame(i % 2, 60);
  end_at(1);
  assert_int_equal(reader.result.end, RN_CAPTURE_BY_COUNT);
  assert_int_equal(reader.result.frames, 3);
  assert_int_equal(word_of(RN_PCAPNG_FRAME, 3, 0), UINT32_MAX);
}

static void a_stopped_reader_loses_frames_before_secrets(void **state) {
  (void)state;
  request.secrets = true;
  begin();
  for (uint32_t i = 1; i <= 10000; i++) {
    push_frame(0, 2000);
    if (i % 100 == 0)
      rn_capture_turn(n, 1);
  }
  assert_in_range(reader.len, RN_CAPTURE_BACKLOG_BYTES, RN_CAPTURE_BACKLOG_BYTES + 2100);
  for (uint32_t i = 1; i <= 30000; i++) {
    client_number = i;
    push_secret(RN_QUIC_SECRET_SERVER_HANDSHAKE, 48);
    if (i % 1000 == 0)
      rn_capture_turn(n, 1);
  }
  assert_in_range(reader.len, 2 * RN_CAPTURE_BACKLOG_BYTES, 2 * RN_CAPTURE_BACKLOG_BYTES + 300);
  rn_capture_stop(n, &reader);
  end_at(1);
  const struct rn_capture_result *r = &reader.result;
  assert_int_equal(r->frames + r->frames_lost, 10000);
  assert_int_equal(r->secrets + r->secrets_lost, 30000);
  assert_int_equal(n->stats.capture_lost, r->frames_lost + r->secrets_lost);
  assert_false(region_has_secret());
}

static void a_turn_does_not_read_a_whole_ring_of_large_frames(void **state) {
  (void)state;
  begin();
  for (uint32_t i = 0; i < 1800; i++)
    push_frame(0, 2000);
  rn_capture_turn(n, 1);
  assert_in_range(reader.len, 1u << 20, 1100000);
  rn_feature_capture.lost(n);
  assert_int_equal(reader.result.end, RN_CAPTURE_BY_DATAPLANE);
  assert_int_equal(reader.result.frames, 1800);
  assert_false(rn_capture_turn(n, 1));
}

static void a_secret_becomes_a_line_and_is_wiped(void **state) {
  (void)state;
  static const char line[] = "CLIENT_TRAFFIC_SECRET_0 "
                             "ab00000000000000000000000000000000000000000000000000000000000000 "
                             "3031323334353637383961626364656630313233343536373839616263646566\n";
  request.secrets = true;
  begin();
  push_secret(RN_QUIC_SECRET_CLIENT_TRAFFIC, 32);
  assert_true(region_has_secret());
  rn_capture_turn(n, 1);
  assert_false(region_has_secret());
  assert_int_equal(word_of(RN_PCAPNG_SECRETS, 0, 12), strlen(line));
  assert_non_null(memmem(reader.bytes, reader.len, line, strlen(line)));
}

static void a_second_handshake_with_the_same_random_is_ignored(void **state) {
  (void)state;
  request.secrets = true;
  begin();
  push_secret(RN_QUIC_SECRET_SERVER_HANDSHAKE, 32);
  push_secret(RN_QUIC_SECRET_SERVER_TRAFFIC, 32);
  push_secret(RN_QUIC_SECRET_SERVER_HANDSHAKE, 32);
  client_number++;
  push_secret(RN_QUIC_SECRET_SERVER_HANDSHAKE, 32);
  end_at(5 * RN_NS_PER_S);
  assert_int_equal(reader.result.secrets, 3);
  assert_false(region_has_secret());
}

static void hostile_records_are_counted_and_not_written(void **state) {
  (void)state;
  begin();
  push_secret(RN_QUIC_SECRET_CLIENT_TRAFFIC, 32); /* nobody asked for it */
  push_frame(0, request.snap_bytes + 1);
  head.frame_bytes = 3;
  push(0, RN_CAPTURE_SENT, "more", 4);
  push(0, RN_CAPTURE_END, "x", 1);
  push(0, RN_CAPTURE_END + 1, NULL, 0);
  assert_int_equal(rn_ring_push(&rings[0], RN_CAPTURE_SENT, &(struct rn_ring_part){ "x", 1 }, 1),
                   RN_OK);
  end_at(5 * RN_NS_PER_S);
  assert_int_equal(n->stats.ring_corrupt, 6);
  push_frame(0, 60); /* of the capture that is over */
  request.secrets = true;
  begin();
  push_secret(RN_QUIC_SECRET_KINDS, 32);
  push_secret(RN_QUIC_SECRET_CLIENT_TRAFFIC, 49);
  push(0, RN_CAPTURE_SECRET, "short", 5);
  end_at(5 * RN_NS_PER_S);
  assert_int_equal(n->stats.ring_corrupt, 9);
  assert_int_equal(word_of(RN_PCAPNG_FRAME, 0, 0), UINT32_MAX);
  assert_int_equal(word_of(RN_PCAPNG_SECRETS, 0, 0), UINT32_MAX);
  assert_false(region_has_secret());
}

static void one_at_a_time_and_only_its_client_ends_it(void **state) {
  (void)state;
  begin();
  assert_int_equal(rn_capture_begin(n, &request, &client, 0), RN_ERR_EXIST);
  rn_capture_forget(n, &request);
  rn_capture_turn(n, 1);
  expect_silence(fx);
  const size_t len = reader.len;
  rn_capture_forget(n, &reader);
  push_frame(0, 60);
  end_at(1);
  assert_true(reader.dones == 0 && reader.len == len);
  n->state = RN_NODE_STARTING;
  assert_int_equal(rn_capture_begin(n, &request, &client, 0), RN_ERR_STATE);
}

static void a_silent_lcore_does_not_hold_up_the_client(void **state) {
  (void)state;
  request.secrets = true;
  begin();
  rn_capture_turn(n, 5 * RN_NS_PER_S);
  expect_told(RN_MSG_CAPTURE_STOP);
  assert_true(rn_capture_turn(n, 6 * RN_NS_PER_S));
  assert_int_equal(reader.dones, 1);
  push_secret(RN_QUIC_SECRET_CLIENT_TRAFFIC, 32);
  assert_true(rn_capture_turn(n, 7 * RN_NS_PER_S));
  assert_false(region_has_secret());
  assert_int_equal(word_of(RN_PCAPNG_SECRETS, 0, 0), UINT32_MAX);
  assert_int_equal(reader.dones, 1);
  begin();
}

static void secrets_that_a_dead_control_left_are_wiped(void **state) {
  (void)state;
  push_secret(RN_QUIC_SECRET_CLIENT_TRAFFIC, 32);
  ready(fx, 0);
  assert_false(region_has_secret());
}

#define CASE(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void) {
  const struct CMUnitTest tests[] = {
    CASE(frames_of_all_lcores_come_in_the_order_of_time),
    CASE(the_count_is_for_all_lcores_together),
    CASE(a_stopped_reader_loses_frames_before_secrets),
    CASE(a_turn_does_not_read_a_whole_ring_of_large_frames),
    CASE(a_secret_becomes_a_line_and_is_wiped),
    CASE(a_second_handshake_with_the_same_random_is_ignored),
    CASE(hostile_records_are_counted_and_not_written),
    CASE(one_at_a_time_and_only_its_client_ends_it),
    CASE(a_silent_lcore_does_not_hold_up_the_client),
    CASE(secrets_that_a_dead_control_left_are_wiped),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
