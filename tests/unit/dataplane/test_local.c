/* tests/unit/dataplane/test_local.c: an lcore's end of the relay and the relay itself, joined by
 * their rings. The sockets are real, and the link is a stand-in. */
#include "dataplane/local.h"

#include <poll.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "control/relay/relay.h"
#include "rn_cases.h"
#include "sys/clock.h"

static struct rn_relay *relay;
static struct rn_local local;
static struct rn_stats_port stats;
static struct rn_net_if nif;
static struct rn_path path; /* of the caller */
static int caller;
static size_t framed_bytes;
static struct rn_addr stray;
static uint32_t questions;

static uint8_t *reserve(void *ctx, size_t cap) {
  static uint8_t buf[1500];
  (void)ctx, (void)cap;
  return buf;
}

static void commit(void *ctx, const struct rn_path *p, uint8_t ecn, size_t len) {
  (void)ctx, (void)p, (void)ecn;
  framed_bytes += len;
}

const struct rn_quic_sink *rn_link_sink(struct rn_link *l) {
  static const struct rn_quic_sink sink = { .reserve = reserve, .commit = commit };
  return (void)l, &sink;
}
struct rn_net_if *rn_link_if(struct rn_link *l) { return (void)l, &nif; }
bool rn_link_admit(struct rn_link *l, const struct rn_dgram *d) { return (void)l, (void)d, true; }
void rn_link_note_sent(struct rn_link *l, const struct rn_dgram *d) { (void)l, (void)d; }

void rn_link_note_stray(struct rn_link *l, const struct rn_addr *to) { (void)l, stray = *to; }
/* The containers have 172.0.0.0/8. */
bool rn_link_leaves_elsewhere(struct rn_link *l, const struct rn_path *p) {
  (void)l;
  questions++;
  return p->remote.ip[0] == 172;
}

static int bound_socket(void) {
  struct sockaddr_storage ss;
  const socklen_t len =
      rn_socket_to_native(&(struct rn_addr){ .family = 4, .ip = { 127, 0, 0, 1 } }, false, &ss);
  const int fd = socket(AF_INET, SOCK_DGRAM, 0);
  if (fd < 0 || bind(fd, (struct sockaddr *)&ss, len) != 0)
    abort();
  return fd;
}

static int setup(void **state) {
  (void)state;
  relay = calloc(1, sizeof(*relay));
  relay->page =
      mmap(NULL, rn_relay_footprint(1), PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  relay->lcore_count = relay->socket_count = 1;
  relay->sockets[0] = bound_socket();
  (void)rn_sys_udp_tune(relay->sockets[0], 4, 1 << 16, 1 << 16);
  rn_sys_udp_ask_destination(relay->sockets[0], 4);
  rn_relay_format(relay->page, 1);
  assert_true(rn_relay_init(relay));
  caller = bound_socket();
  path = (struct rn_path){ rn_sys_udp_local(relay->sockets[0]), rn_sys_udp_local(caller) };
  nif.udp_port = path.local.port;
  memset(&local, 0, sizeof(local));
  memset(&stats, 0, sizeof(stats));
  framed_bytes = questions = 0;
  nif.addrs[0].addr = (struct rn_addr){ .family = 4, .ip = { 192, 0, 2, 7 } };
  nif.addr_count = 1;
  return rn_local_init(&local, &(struct rn_local_relay){ .page = relay->page }, 0, NULL, &stats);
}

static int teardown(void **state) {
  (void)state;
  close(caller);
  close(relay->sockets[0]);
  munmap(relay->page, rn_relay_footprint(1));
  free(relay);
  return 0;
}

static void await_datagram(int fd) {
  assert_int_equal(poll(&(struct pollfd){ .fd = fd, .events = POLLIN }, 1, 20000), 1);
}

/* Sends "abc", "def" and "g" in one message, with ECN. */
static void caller_sends(void) {
  const struct rn_sys_udp_batch b = { .path.remote = path.local,
                                      .data = (uint8_t[]){ "abcdefg" },
                                      .bytes = 7,
                                      .seg_bytes = 3,
                                      .segs = 3,
                                      .ecn = 2 };
  struct rn_sys_udp_room room;
  struct msghdr m;
  rn_sys_udp_message(&b, RN_SYS_UDP_TO, &room, &m);
  assert_int_equal(sendmsg(caller, &m, 0), 7);
  await_datagram(relay->sockets[0]);
  rn_relay_inwards(relay, relay->sockets[0]);
}

/* The path as the endpoint has it. */
static struct rn_path relayed(struct rn_path p) {
  p.local.port = 0;
  return p;
}

static void lcore_sends(struct rn_path to, size_t len) {
  memset(local.sink.reserve(&local, len), (int)len, len);
  local.sink.commit(&local, &to, 0, len);
}

static void caller_gets(size_t len) {
  uint8_t buf[256] = { 0 };
  await_datagram(caller);
  assert_int_equal(recv(caller, buf, sizeof(buf), 0), len);
  assert_true(buf[0] == len && buf[len - 1] == len);
}

TEST_WITH(datagrams_keep_their_bounds_both_ways, setup, teardown) {
  static const size_t sizes[] = { 20, 20, 10, 10, 30 };
  (void)state;
  caller_sends();
  assert_int_equal(rn_local_rx(&local, 1), 3);
  assert_memory_equal(local.dgrams[1].data, "def", 3);
  assert_true(local.dgrams[2].len == 1 && local.dgrams[2].ecn == 2);
  const struct rn_path expected = relayed(path);
  assert_true(rn_path_eq(&local.dgrams[0].path, &expected));
  for (size_t i = 0; i < 5; i++)
    lcore_sends(relayed(path), sizes[i]);
  lcore_sends(path, 99);
  assert_int_equal(framed_bytes, 99);
  rn_relay_outwards(relay);
  for (size_t i = 0; i < 5; i++)
    caller_gets(sizes[i]);
}

TEST_WITH(relay_sends_only_to_a_socket_that_has_called, setup, teardown) {
  lcore_sends(relayed(path), 11);
  rn_relay_outwards(relay);
  caller_sends();
  struct rn_path other = path;
  other.local.ip[3] = 2;
  lcore_sends(relayed(other), 12);
  lcore_sends(relayed(path), 13);
  rn_relay_outwards(relay);
  caller_gets(13);
  rn_local_tidy(&local, 1, 0);
  assert_int_equal(stats.local_refused, 2);
}

TEST_WITH(lcore_takes_only_paths_within_the_machine, setup, teardown) {
  static const uint8_t bytes[RN_RELAY_PAYLOAD_BYTES + 1];
  struct rn_path wrong[] = { path, path, path, path };
  (void)state;
  wrong[0].remote.ip[0] = wrong[1].local.ip[0] = 10;
  wrong[2].local.port++;
  wrong[3].remote.family = wrong[3].local.family = 9;
  for (size_t i = 0; i < 4; i++)
    assert_true(rn_relay_push(relay->lcores, &wrong[i], 0, bytes, 1));
  assert_true(rn_relay_push(relay->lcores, &path, 4, bytes, 1));
  assert_true(rn_relay_push(relay->lcores, &path, 0, bytes, 0));
  assert_true(rn_relay_push(relay->lcores, &path, 0, bytes, sizeof(bytes)));
  assert_int_equal(rn_local_rx(&local, 1), 0);
  assert_int_equal(stats.local_refused, 7);
}

/* Whether the lcore takes a datagram from first.0.high.low for the port's address. */
static bool takes(uint8_t first, uint32_t number, uint64_t now_ns) {
  struct rn_path p = { .local = nif.addrs[0].addr,
                       .remote = { .family = 4,
                                   .ip = { first, 0, (uint8_t)(number >> 8), (uint8_t)number },
                                   .port = 8080 } };
  p.local.port = nif.udp_port;
  assert_true(rn_relay_push(relay->lcores, &p, 0, (uint8_t[]){ 0 }, 1));
  return rn_local_rx(&local, now_ns) == 1 && rn_local_has(&local.dgrams[0].path);
}

TEST_WITH(containers_call_the_port_but_cannot_pose_as_its_peers, setup, teardown) {
  struct rn_path p = path;
  (void)state;
  assert_true(takes(172, 1, 1) && takes(172, 1, 2));
  assert_false(takes(198, 1, 3));
  assert_int_equal(questions, 2);
  p.remote.ip[0] = 172; /* for localhost */
  assert_true(rn_relay_push(relay->lcores, &p, 0, (uint8_t[]){ 0 }, 1));
  p.local.ip[0] = 172; /* for the address of their bridge */
  assert_true(rn_relay_push(relay->lcores, &p, 0, (uint8_t[]){ 0 }, 1));
  assert_int_equal(rn_local_rx(&local, 4), 0);
  assert_true(rn_addr_eq(&stray, &p.local));
}

TEST_WITH(new_sources_cost_few_questions_and_known_ones_go_on, setup, teardown) {
  assert_true(takes(172, 0, 1));
  for (uint32_t i = 1; i <= 1000; i++)
    assert_false(takes(198, i, 2 * RN_NS_PER_S));
  assert_int_equal(questions, 1 + RN_LOCAL_QUESTIONS_BURST);
  assert_true(takes(172, 0, 2 * RN_NS_PER_S));
  assert_false(takes(172, 1, 2 * RN_NS_PER_S));
  assert_true(takes(172, 1, 3 * RN_NS_PER_S));
}

TEST_WITH(many_callers_may_have_the_same_port, setup, teardown) {
  struct sockaddr_storage ss;
  struct rn_path p = path;
  int fds[32];
  (void)state;
  for (uint8_t i = 0; i < 32; i++) {
    p.remote.ip[3] = 2 + i;
    fds[i] = socket(AF_INET, SOCK_DGRAM, 0);
    if (fds[i] < 0)
      abort();
    assert_int_equal(
        bind(fds[i], (struct sockaddr *)&ss, rn_socket_to_native(&p.remote, false, &ss)), 0);
    assert_int_equal(sendto(fds[i], "x", 1, 0, (struct sockaddr *)&ss,
                            rn_socket_to_native(&p.local, false, &ss)),
                     1);
    await_datagram(relay->sockets[0]);
    rn_relay_inwards(relay, relay->sockets[0]);
  }
  for (uint8_t i = 0; i < 32; i++) {
    p.remote.ip[3] = 2 + i;
    lcore_sends(relayed(p), 1);
    rn_relay_outwards(relay);
    assert_int_equal(relay->page->refused, 0);
    await_datagram(fds[i]);
    close(fds[i]);
  }
}

TEST_WITH(full_rings_drop_and_count, setup, teardown) {
  for (uint32_t i = 0; i <= RN_RELAY_RING_SIZE->slot_count; i++) {
    lcore_sends(relayed(path), 1);
    (void)rn_relay_push(relay->lcores, &path, 0, (uint8_t[]){ 0 }, 1);
  }
  caller_sends();
  rn_local_tidy(&local, 1, 0);
  rn_local_tidy(&local, 2, 0);
  assert_int_equal(stats.local_full, 1 + 3);
}

TEST_WITH(callers_are_forgotten_only_after_their_connections, setup, teardown) {
  caller_sends();
  (void)rn_local_rx(&local, 1);
  rn_local_tidy(&local, 2000 * RN_NS_PER_S, 1000 * RN_NS_PER_S);
  assert_int_equal(local.heard_ns, 1);
  rn_local_tidy(&local, 3000 * RN_NS_PER_S, 1000 * RN_NS_PER_S);
  assert_int_equal(local.heard_ns, 0);
}
