/* tests/unit/bpf/test_filter.c: the XDP program, frame by frame with BPF_PROG_TEST_RUN; then the
 * loader on a device of its own. Skipped without CAP_SYS_ADMIN (or CAP_BPF and CAP_NET_ADMIN). */
#include <errno.h>
#include <linux/bpf.h>
#include <net/if.h>
#include <sched.h>
#include <sys/wait.h>
#include <unistd.h>

#include <bpf/bpf.h>
#include <bpf/libbpf.h>

#include "../dataplane/frames.h"
#include "control/bpf/loader.h"
#include "rn_test.h"
#include "sys/memfd.h"
#include "topo/blocks.h"
#include "topo/xdp_page.h"
#include "util/err.h"
#include "util/rng.h"

#define SKIPPED 77
#define ANY     (RN_BPF_NATIVE | RN_BPF_GENERIC)
/* Places in the frames of frames.h. */
#define SOURCE4  26
#define PAYLOAD4 42
#define SOURCE6  22
#define PAYLOAD6 62

static struct rn_bpf bpf;
static struct rn_xdp_page *page;
static struct rn_block_table *table;
static struct rn_blocks *list;
static char why[256];

/* The port of frames.h, with the UDP ports 8080 and 8082. */
static int setup(void **state) {
  const struct rn_net_if nif = frames_port(false);
  (void)state;
  assert_int_equal(rn_bpf_load(8080, 5, (struct rn_port_range){ 0 }, &bpf, why, sizeof(why)),
                   RN_OK);
  assert_int_equal(rn_sys_map(bpf.page_fd, sizeof(*page), (void **)&page), RN_OK);
  assert_int_equal(rn_sys_map(bpf.blocks_fd, sizeof(*table), (void **)&table), RN_OK);
  for (; page->addr_count < nif.addr_count; page->addr_count++) {
    const struct rn_addr *a = &nif.addrs[page->addr_count].addr;
    page->addrs[page->addr_count] =
        (struct rn_xdp_addr){ rn_ip_number(a->family, a->ip), a->family };
  }
  list = aligned_alloc(64, sizeof(*list));
  memset(list, 0, sizeof(*list));
  rn_blocks_open(list, (uint64_t[]){ 1, 2 });
  return 0;
}

static int teardown(void **state) {
  (void)state;
  free(list);
  rn_sys_unmap(page, sizeof(*page));
  rn_sys_unmap(table, sizeof(*table));
  rn_bpf_release(&bpf);
  return 0;
}

/* The program never changes a frame. */
static uint32_t verdict_on(const uint8_t *frame, uint32_t len) {
  uint8_t out[FRAMES_MAX];
  LIBBPF_OPTS(bpf_test_run_opts, opts, .data_in = frame, .data_size_in = len, .data_out = out,
              .data_size_out = sizeof(out));
  assert_int_equal(bpf_prog_test_run_opts(bpf.program_fd, &opts), 0);
  assert_int_equal(opts.data_size_out, len);
  assert_memory_equal(out, frame, len);
  return opts.retval;
}

static void block(struct rn_config_prefix p) {
  (void)rn_blocks_trim(&p, &p);
  if (rn_blocks_add(list, &p) == RN_OK)
    rn_blocks_mirror(list, &p, table);
}

static struct rn_xdp_drops drops(void) {
  struct rn_xdp_drops sum = { 0 };
  for (size_t i = 0; i < RN_XDP_CORES; i++) {
    sum.blocked += page->drops[i].blocked;
    sum.prefix_rate += page->drops[i].prefix_rate;
  }
  return sum;
}

/* With all sources blocked, the verdict shows what the program takes for ours. */
static void only_our_datagrams_are_touched(void **state) {
  static const struct {
    const char *name;
    uint8_t family, at, byte;
    uint32_t verdict;
  } rows[] = {
    { "ours", 4, 0, 2, XDP_DROP },
    { "our other port", 4, 37, 0x92, XDP_DROP },
    { "the port between", 4, 37, 0x91, XDP_PASS },
    { "the port below", 4, 37, 0x8f, XDP_PASS },
    { "64 ports above", 4, 37, 0xd0, XDP_PASS },
    { "another address", 4, 33, 3, XDP_PASS },
    { "TCP", 4, 23, 6, XDP_PASS },
    { "ICMP", 4, 23, 1, XDP_PASS },
    { "ARP", 4, 13, 6, XDP_PASS },
    { "a VLAN tag", 4, 12, 0x81, XDP_PASS },
    { "IP options", 4, 14, 0x46, XDP_PASS },
    { "a first fragment", 4, 20, 0x20, XDP_PASS },
    { "a later fragment", 4, 21, 1, XDP_PASS },
    { "IPv6: ours", 6, 0, 2, XDP_DROP },
    { "IPv6: another port", 6, 57, 0x91, XDP_PASS },
    { "IPv6: another address", 6, 53, 3, XDP_PASS },
    { "IPv6: another network", 6, 45, 1, XDP_PASS },
    { "IPv6: neighbour discovery", 6, 20, 58, XDP_PASS },
    { "IPv6: an extension header", 6, 20, 60, XDP_PASS },
  };
  uint8_t frame[FRAMES_MAX];
  (void)state;
  assert_int_equal(verdict_on(frame, frames_udp4(frame)), XDP_PASS);
  block((struct rn_config_prefix){ { .family = 4 }, 1 });
  block((struct rn_config_prefix){ { .family = 6 }, 1 });
  for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
    const uint32_t len = rows[i].family == 4 ? frames_udp4(frame) : frames_udp6(frame);
    frame[rows[i].at] = rows[i].byte;
    if (verdict_on(frame, len) != rows[i].verdict)
      fail_msg("%s", rows[i].name);
  }
  assert_int_equal(drops().blocked, 3);
  frames_udp6(frame);
  for (uint32_t len = 14; len < PAYLOAD6; len++)
    assert_int_equal(verdict_on(frame, len), XDP_PASS);
}

/* Prefixes of every length, and sources that differ from one of them in one bit. */
static void blocks_what_the_parser_blocks(void **state) {
  struct rn_rng rng;
  uint32_t dropped = 0;
  uint8_t frame[FRAMES_MAX];
  (void)state;
  rn_rng_init(&rng, 7);
  for (uint32_t i = 0; i < 2000; i++) {
    const uint8_t family = i % 2 != 0 ? 4 : 6;
    const uint32_t bytes = family == 4 ? 4 : 16, bit = (uint32_t)rn_rng_next(&rng) % (8 * bytes);
    struct rn_config_prefix p = { { .family = family }, 8 * bytes - i / 2 % (8 * bytes - 11) };
    for (uint32_t k = 0; k < bytes; k++)
      p.addr.ip[k] = (uint8_t)rn_rng_next(&rng);
    block(p);
    p.addr.ip[bit / 8] ^= (uint8_t)(0x80 >> bit % 8);
    const uint32_t len = family == 4 ? frames_udp4(frame) : frames_udp6(frame);
    memcpy(frame + (family == 4 ? SOURCE4 : SOURCE6), p.addr.ip, bytes);
    const bool listed = rn_blocks_has(list, family, p.addr.ip);
    assert_true(listed || bit < p.prefix_bits);
    assert_int_equal(verdict_on(frame, len), listed ? XDP_DROP : XDP_PASS);
    dropped += listed;
  }
  assert_in_range(dropped, 400, 1400);
  assert_int_equal(drops().blocked, dropped);
}

/* How many of 20 such datagrams pass. */
static uint32_t passing(uint8_t network, const char *head, uint32_t bytes) {
  uint8_t frame[FRAMES_MAX] = { 0 };
  const uint32_t len = PAYLOAD4 + bytes;
  uint32_t count = 0;
  frames_udp4(frame);
  memcpy(frame + PAYLOAD4, head, 5);
  frame[SOURCE4 + 2] = network;
  for (uint8_t host = 1; host <= 20; host++) {
    frame[SOURCE4 + 3] = host;
    count += verdict_on(frame, len) == XDP_PASS;
  }
  return count;
}

static void drops_initials_of_a_network_above_its_rate(void **state) {
  (void)state;
  assert_int_equal(passing(1, "\xc0\0\0\0\1", 1200), 20);
  page->rate.cost_ns = RN_PREFIX_RATE_SECOND;
  page->rate.spare_full_ns = UINT64_MAX / 2; /* used up */
  assert_in_range(passing(1, "\xc0\0\0\0\1", 1200), 1, 3);
  assert_in_range(passing(2, "\xc0\0\0\0\2", 1200), 1, 3); /* another network, another version */
  assert_int_equal(passing(1, "\xe0\0\0\0\1", 1200), 20);  /* Handshake */
  assert_int_equal(passing(1, "\x40\0\0\0\1", 1200), 20);  /* a short header */
  assert_int_equal(passing(1, "\xc0\0\0\0\1", 1199), 20);
  assert_in_range(drops().prefix_rate, 34, 38);
  page->rate.spare_full_ns = 0;
  assert_int_equal(passing(1, "\xc0\0\0\0\1", 1200), 20);
}

/* tests/unit/dataplane/test_af_packet.c tests the rest of the socket filter, on a real socket. */
static void the_socket_filter_drops_joined_sctp(void **state) {
  const uint8_t arp[60] = { [12] = 0x08, 0x06 };
  struct __sk_buff skb = { 0 };
  struct rn_bpf b;
  LIBBPF_OPTS(bpf_test_run_opts, opts, .data_in = arp, .data_size_in = sizeof(arp), .ctx_in = &skb,
              .ctx_size_in = sizeof(skb));
  (void)state;
  assert_int_equal(
      rn_bpf_load_for_socket(1, 1, (struct rn_port_range){ 0 }, false, &b, why, sizeof(why)),
      RN_OK);
  for (; skb.gso_size <= 0xffff; skb.gso_size += 0xffff) {
    assert_int_equal(bpf_prog_test_run_opts(b.filter_fd, &opts), 0);
    assert_int_equal(opts.retval > 0, skb.gso_size == 0);
  }
  rn_bpf_release(&b);
}

/* ---- the loader ---- */

/* The id of the interface's XDP program; 0: none. */
static uint32_t program_on(const char *interface) {
  LIBBPF_OPTS(bpf_xdp_query_opts, opts);
  assert_int_equal(bpf_xdp_query((int)if_nametoindex(interface), 0, &opts), 0);
  return opts.prog_id;
}

static void stays_while_its_descriptor_is_open(void **state) {
  (void)state;
  assert_int_equal(rn_bpf_attach(&bpf, "rnt0", ANY, why, sizeof(why)), RN_OK);
  assert_int_equal(bpf.mode, RN_BPF_NATIVE);
  int kept = dup(bpf.link_fd);
  rn_bpf_release(&bpf);
  assert_int_not_equal(program_on("rnt0"), 0);
  close(kept);
  assert_int_equal(program_on("rnt0"), 0);
}

static void a_driver_without_xdp_gets_the_generic_mode(void **state) {
  (void)state;
  assert_int_equal(rn_bpf_attach(&bpf, "lo", RN_BPF_NATIVE, why, sizeof(why)), RN_ERR_SYS);
  assert_int_equal(rn_bpf_attach(&bpf, "lo", ANY, why, sizeof(why)), RN_OK);
  assert_int_equal(bpf.mode, RN_BPF_GENERIC);
}

static void another_program_is_named(void **state) {
  struct rn_bpf other;
  char id[32];
  (void)state;
  assert_int_equal(rn_bpf_attach(&bpf, "rnt0", ANY, why, sizeof(why)), RN_OK);
  assert_int_equal(rn_bpf_load(1, 1, (struct rn_port_range){ 0 }, &other, why, sizeof(why)), RN_OK);
  assert_int_equal(rn_bpf_attach(&other, "rnt0", ANY, why, sizeof(why)), RN_ERR_EXIST);
  snprintf(id, sizeof(id), "id %u)", program_on("rnt0"));
  assert_non_null(strstr(why, id));
  rn_bpf_release(&other);
}

static void no_interface_is_said(void **state) {
  (void)state;
  assert_int_equal(rn_bpf_attach(&bpf, "rnt9", ANY, why, sizeof(why)), RN_ERR_NOENT);
  assert_non_null(strstr(why, "rnt9"));
}

/* Runs in a child without privileges. */
static void names_the_capability_when_not_allowed(void **state) {
  (void)state;
  pid_t pid = fork();
  if (pid == 0)
    _exit(setresuid(65534, 65534, 65534) != 0 ||
          rn_bpf_load(1, 1, (struct rn_port_range){ 0 }, &bpf, why, sizeof(why)) !=
              RN_ERR_REFUSED ||
          strstr(why, "CAP_BPF") == NULL);
  int status = -1;
  assert_int_equal(waitpid(pid, &status, 0), pid);
  assert_int_equal(status, 0);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void) {
  if (unshare(CLONE_NEWNET) != 0 || system("ip link add rnt0 type veth peer name rnt1 && ip link "
                                           "set rnt0 up && ip link set rnt1 up") != 0) {
    fprintf(stderr, "skipped: network namespaces need CAP_SYS_ADMIN\n");
    return SKIPPED;
  }
  if (rn_bpf_load(1, 1, (struct rn_port_range){ 0 }, &bpf, why, sizeof(why)) == RN_ERR_REFUSED) {
    fprintf(stderr, "skipped: BPF may not be loaded here\n");
    return SKIPPED;
  }
  rn_bpf_release(&bpf);
  const struct CMUnitTest tests[] = {
    CASE(only_our_datagrams_are_touched),
    CASE(blocks_what_the_parser_blocks),
    CASE(drops_initials_of_a_network_above_its_rate),
    cmocka_unit_test(the_socket_filter_drops_joined_sctp),
    CASE(stays_while_its_descriptor_is_open),
    CASE(a_driver_without_xdp_gets_the_generic_mode),
    CASE(another_program_is_named),
    CASE(no_interface_is_said),
    CASE(names_the_capability_when_not_allowed),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
