/* tests/unit/dataplane/test_capture.c: the lcore's side of a capture. The test plays the link, the
 * endpoint and control. */
#include "rn_test.h"

#include "dataplane/capture.h"
#include "frames.h"
#include "sys/clock.h"
#include "util/err.h"

#define JOB 7u

static struct rn_capturer cap;
static struct rn_stats_lcore stats;
static struct rn_ring_rx rx;
static rn_link_watch_fn *on_frame;
static rn_quic_secret_fn *on_secret;

void rn_link_watch(struct rn_link *l, rn_link_watch_fn *fn, void *ctx) {
  (void)l;
  assert_ptr_equal(ctx, fn != NULL ? &cap : NULL);
  on_frame = fn;
}

void rn_quic_watch_secrets(struct rn_quic *q, rn_quic_secret_fn *fn, void *ctx) {
  (void)q;
  assert_ptr_equal(ctx, fn != NULL ? &cap : NULL);
  on_secret = fn;
}

static int setup(void **state) {
  const struct rn_ring_size *size = RN_CAPTURE_RING_SIZE;
  *state = aligned_alloc(64, rn_ring_footprint(size));
  cap = (struct rn_capturer){ .stats = &stats };
  stats = (struct rn_stats_lcore){ 0 };
  on_frame = NULL;
  on_secret = NULL;
  return rn_ring_format(*state, size, 1, 1) | rn_ring_tx_attach(&cap.ring, *state, size, 1) |
         rn_ring_rx_attach(&rx, *state, size, 1);
}

static int teardown(void **state) {
  free(*state);
  return 0;
}

static struct rn_addr addr_of(const char *text) {
  struct rn_addr a = { 0 };
  if (text != NULL)
    assert_int_equal(rn_addr_parse(text, &a), RN_OK);
  return a;
}

static struct {
  struct rn_capture_head head;
  uint8_t data[16384];
} got;
static uint32_t got_len;

/* The type of the next record; 0: there is none. */
static uint16_t pop(void) {
  struct rn_ring_msg m;
  if (rn_ring_pop(&rx, &m, &got, sizeof(got)) != RN_OK)
    return 0;
  rn_ring_release(&rx);
  got_len = m.len - (uint32_t)sizeof(got.head);
  return m.type;
}

/* Ends the capture that runs, and leaves the ring empty. */
static void start(uint32_t what, uint32_t snap_bytes, const char *peer) {
  const struct rn_msg_capture m = {
    .job = JOB, .what = what, .seconds = 2, .snap_bytes = snap_bytes, .peer = addr_of(peer)
  };
  const bool ran = stats.capturing != 0;
  assert_int_equal(rn_capturer_take(&cap, &m, RN_NS_PER_S), RN_OK);
  if (ran)
    assert_int_equal(pop(), RN_CAPTURE_END);
  assert_int_equal(pop(), RN_CAPTURE_BEGIN);
}

/* The filter gets a copy of the exact size, so that ASan sees a read past the end. */
static bool passes(const char *peer, bool sent, const uint8_t *frame, uint32_t len) {
  uint8_t *copy = malloc(len);
  memcpy(copy, frame, len);
  start(RN_MSG_CAPTURE_FRAMES, 64, peer);
  on_frame(&cap, sent, copy, len, len);
  free(copy);
  return pop() != 0;
}

static void frames_are_cut_and_keep_their_length(void **state) {
  (void)state;
  static uint8_t jumbo[9234];
  for (size_t i = 0; i < sizeof(jumbo); i++)
    jumbo[i] = (uint8_t)(i % 251);
  const uint64_t before_ns = rn_sys_wall_ns();
  start(RN_MSG_CAPTURE_FRAMES, 100, NULL);
  on_frame(&cap, false, jumbo, sizeof(jumbo), sizeof(jumbo));
  assert_int_equal(pop(), RN_CAPTURE_RECEIVED);
  assert_int_equal(got.head.job, JOB);
  assert_int_equal(got.head.frame_bytes, sizeof(jumbo));
  assert_in_range(got.head.wall_ns, before_ns, rn_sys_wall_ns());
  assert_int_equal(got_len, 100);
  start(RN_MSG_CAPTURE_FRAMES, RN_CAPTURE_SNAP_MAX, NULL);
  on_frame(&cap, true, jumbo, sizeof(jumbo), sizeof(jumbo));
  assert_int_equal(pop(), RN_CAPTURE_SENT);
  assert_int_equal(got_len, sizeof(jumbo));
  assert_memory_equal(got.data, jumbo, sizeof(jumbo));
}

static void the_filter_looks_at_the_peer(void **state) {
  (void)state;
  uint8_t f[FRAMES_MAX], tagged[FRAMES_MAX];
  uint32_t len = frames_udp4(f);
  assert_true(passes("10.0.0.9", false, f, len));
  assert_true(passes("10.0.0.9:40000", false, f, len));
  assert_true(passes("10.0.0.2:8080", true, f, len));
  assert_false(passes("10.0.0.9:40001", false, f, len));
  assert_false(passes("10.0.0.9", true, f, len));
  assert_false(passes("a00:9::", false, f, len));
  memcpy(tagged, f, 12);
  memcpy(tagged + 12, "\x81\x00\x00\x05", 4);
  memcpy(tagged + 16, f + 12, len - 12);
  assert_true(passes("10.0.0.9:40000", false, tagged, len + 4));
  for (uint32_t cut = 1; cut < 46; cut++)
    assert_false(passes("10.0.0.9:40000", false, tagged, cut));
  len = frames_udp6(f);
  assert_true(passes("[2001:db8::9]:40000", false, f, len));
  assert_true(passes("2001:db8::2", true, f, len));
  assert_false(passes("2001:db8::8", false, f, len));
  for (uint32_t cut = 1; cut < 62; cut++)
    assert_false(passes("[2001:db8::9]:40000", false, f, cut));
}

static void the_filter_passes_questions_for_the_peers_mac_address(void **state) {
  (void)state;
  uint8_t f[FRAMES_MAX] = { [12] = 0x08, 0x06, [28] = 10, 0, 0, 2, [38] = 10, 0, 0, 9 };
  assert_true(passes("10.0.0.9", true, f, 42));
  assert_true(passes("10.0.0.2", false, f, 42));
  assert_false(passes("10.0.0.9", false, f, 42));
  assert_false(passes("10.0.0.9", true, f, 41));
  frames_udp6(f);
  f[20] = RN_IPPROTO_ICMP6;
  f[54] = 135;
  memcpy(f + 62, addr_of("2001:db8::7").ip, 16);
  assert_true(passes("2001:db8::7", true, f, 78));
  assert_false(passes("2001:db8::7", true, f, 77));
}

static void secrets_are_taken_only_on_request_and_of_the_peer(void **state) {
  (void)state;
  const struct rn_quic_secret s = { .bytes = 32, .secret = "abc" };
  const struct rn_addr peer = addr_of("10.0.0.9:40000"), other = addr_of("10.0.0.8:40000");
  start(RN_MSG_CAPTURE_SECRETS, 64, "10.0.0.9");
  on_secret(&cap, &other, &s);
  assert_int_equal(pop(), 0);
  on_secret(&cap, &peer, &s);
  assert_int_equal(pop(), RN_CAPTURE_SECRET);
  assert_memory_equal(got.data, &s, sizeof(s));
  start(RN_MSG_CAPTURE_SECRETS, 64, "10.0.0.9:40001");
  on_secret(&cap, &peer, &s);
  assert_int_equal(pop(), 0);
  start(RN_MSG_CAPTURE_FRAMES, 64, NULL);
  assert_null(on_secret);
}

/* Small frames use up the slots, large ones the byte area. */
static void a_full_ring_loses_frames_first_and_never_the_end(void **state) {
  (void)state;
  static const uint8_t frame[9000];
  const struct rn_quic_secret s = { .bytes = 32 };
  const struct rn_addr peer = addr_of("10.0.0.9:40000");
  for (uint32_t len = 60; len <= sizeof(frame); len += sizeof(frame) - 60) {
    uint32_t counts[RN_CAPTURE_END + 1] = { 0 };
    stats.capture_lost = 0;
    start(RN_MSG_CAPTURE_SECRETS, RN_CAPTURE_SNAP_MAX, NULL);
    for (uint32_t i = 0; i < 5000; i++)
      on_frame(&cap, false, frame, len, len);
    for (uint32_t i = 0; i < 5000; i++)
      on_secret(&cap, &peer, &s);
    rn_capturer_stop(&cap);
    for (uint16_t type; (type = pop()) != 0;)
      counts[type]++;
    assert_int_equal(counts[RN_CAPTURE_END], 1);
    assert_in_range(counts[RN_CAPTURE_RECEIVED], 400, 4999);
    assert_in_range(counts[RN_CAPTURE_SECRET], 500, 4999);
    assert_int_equal(got.head.frames_lost, 5000 - counts[RN_CAPTURE_RECEIVED]);
    assert_int_equal(got.head.secrets_lost, 5000 - counts[RN_CAPTURE_SECRET]);
    assert_int_equal(stats.capture_lost, got.head.frames_lost + got.head.secrets_lost);
  }
}

static void it_ends_in_time_without_control(void **state) {
  (void)state;
  start(RN_MSG_CAPTURE_SECRETS, 64, NULL);
  rn_capturer_tidy(&cap, 3 * RN_NS_PER_S - 1);
  assert_int_equal(stats.capturing, 1);
  rn_capturer_tidy(&cap, 3 * RN_NS_PER_S);
  assert_true(on_frame == NULL && on_secret == NULL && stats.capturing == 0);
  rn_capturer_tidy(&cap, 4 * RN_NS_PER_S);
  assert_int_equal(pop(), RN_CAPTURE_END);
  assert_int_equal(pop(), 0);
}

static void wrong_messages_change_nothing(void **state) {
  (void)state;
  const struct rn_msg_capture wrong[] = {
    { .job = 1, .what = RN_MSG_CAPTURE_SECRETS + 1 },
    { .job = 0, .what = RN_MSG_CAPTURE_FRAMES },
    { .job = 1, .what = RN_MSG_CAPTURE_FRAMES, .snap_bytes = RN_CAPTURE_SNAP_MAX + 1 },
  };
  start(RN_MSG_CAPTURE_FRAMES, 64, NULL);
  for (size_t i = 0; i < 3; i++)
    assert_int_equal(rn_capturer_take(&cap, &wrong[i], 0), RN_ERR_INVAL);
  assert_int_equal(rn_capturer_take(&cap, &(struct rn_msg_capture){ .job = JOB + 1 }, 0), RN_OK);
  assert_int_equal(pop(), 0);
  assert_int_equal(rn_capturer_take(&cap, &(struct rn_msg_capture){ .job = JOB }, 0), RN_OK);
  assert_int_equal(pop(), RN_CAPTURE_END);
}

#define CASE(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void) {
  const struct CMUnitTest tests[] = {
    CASE(frames_are_cut_and_keep_their_length),
    CASE(the_filter_looks_at_the_peer),
    CASE(the_filter_passes_questions_for_the_peers_mac_address),
    CASE(secrets_are_taken_only_on_request_and_of_the_peer),
    CASE(a_full_ring_loses_frames_first_and_never_the_end),
    CASE(it_ends_in_time_without_control),
    CASE(wrong_messages_change_nothing),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
