/* bench/micro/blocks.c: what the block list costs an lcore for a datagram. Parses frames of many
 * clients again and again, with lists of different lengths in turn. Half of the prefixes have 24
 * bits, the others 32. No client is in a list.
 *
 * The second column is the same for the XDP program, if it may be loaded. The kernel repeats each
 * frame many times there, so the list is always in the cache.
 *
 *   blocks [CLIENTS]
 *
 * default: 1000 clients. Prints the median of 9 rounds, and the lowest and highest. */
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include <bpf/bpf.h>

#include "control/bpf/loader.h"
#include "dataplane/net/build.h"
#include "dataplane/net/parse.h"
#include "sys/memfd.h"
#include "topo/blocks.h"
#include "topo/xdp_page.h"
#include "util/err.h"
#include "util/rng.h"

#define ROUNDS      9
#define FRAMES      1000000u
#define XDP_RUNS    4u /* few: the kernel sleeps before and after each */
#define FRAME_BYTES 128u
#define HEAD_BYTES  64u

static const uint32_t sizes[] = { 0, 1, 1000, 100000 };
#define SIZES (sizeof(sizes) / sizeof(sizes[0]))

static uint64_t clock_ns(void) {
  struct timespec ts;
  clock_gettime(CLOCK_MONOTONIC, &ts);
  return (uint64_t)ts.tv_sec * 1000000000u + (uint64_t)ts.tv_nsec;
}

static struct rn_addr addr4(uint32_t ip, uint16_t port) {
  struct rn_addr a = { .port = port, .family = 4 };
  for (int i = 0; i < 4; i++)
    a.ip[i] = (uint8_t)(ip >> (24 - 8 * i));
  return a;
}

/* Blocked prefixes are in 128.0.0.0/1, clients in 10.0.0.0/8. */
static struct rn_blocks *list_of(uint32_t count, struct rn_rng *rng) {
  struct rn_blocks *b = aligned_alloc(64, sizeof(*b));
  memset(b, 0, sizeof(*b));
  rn_blocks_open(b, (uint64_t[]){ rn_rng_next(rng) | 1, rn_rng_next(rng) });
  while (b->count < count) {
    const uint32_t bits = b->count % 2 ? 32 : 24, ip = (uint32_t)rn_rng_next(rng) | 0x80000000u;
    const struct rn_config_prefix p = { addr4(ip & UINT32_MAX << (32 - bits), 0), bits };
    if (rn_blocks_add(b, &p) == RN_ERR_LIMIT)
      exit(1);
  }
  return b;
}

struct frame {
  uint8_t bytes[FRAME_BYTES];
  uint32_t begin;
};

static double parse_all(const struct rn_net_if *nif, const struct frame *frames, uint32_t clients) {
  struct rn_stats_net st = { 0 };
  struct rn_dgram d;
  struct rn_net_meta m;
  const uint64_t begin_ns = clock_ns();
  for (uint32_t i = 0; i < FRAMES; i++) {
    const struct frame *f = &frames[i % clients];
    (void)rn_net_parse(nif, &st, f->bytes + f->begin, FRAME_BYTES - f->begin, &d, &m);
  }
  const uint64_t took_ns = clock_ns() - begin_ns;
  if (st.rx_udp != FRAMES)
    exit(1);
  return (double)took_ns / FRAMES;
}

/* A program for the port that has this list. Its program_fd is 0 if it may not be loaded. */
static struct rn_bpf program_of(const struct rn_net_if *nif, const struct rn_blocks *list) {
  struct rn_bpf bpf = { 0 };
  struct rn_xdp_page *page;
  struct rn_block_table *table;
  char why[256];
  if (rn_bpf_load(nif->udp_port, 1, &bpf, why, sizeof(why)) != RN_OK)
    return bpf;
  if (rn_sys_map(bpf.page_fd, sizeof(*page), (void **)&page) != RN_OK ||
      rn_sys_map(bpf.blocks_fd, sizeof(*table), (void **)&table) != RN_OK)
    exit(1);
  page->addrs[0] = (struct rn_xdp_addr){ rn_ip_number(4, nif->addrs[0].addr.ip), 4 };
  page->addr_count = 1;
  rn_blocks_mirror(list, NULL, table);
  return bpf;
}

static double filter_all(const struct rn_bpf *bpf, const struct frame *frames, uint32_t clients) {
  double sum = 0;
  for (uint32_t i = 0; i < XDP_RUNS && bpf->program_fd != 0; i++) {
    const struct frame *f = &frames[i % clients];
    LIBBPF_OPTS(bpf_test_run_opts, run, .data_in = f->bytes + f->begin,
                .data_size_in = FRAME_BYTES - f->begin, .repeat = FRAMES / XDP_RUNS);
    if (bpf_prog_test_run_opts(bpf->program_fd, &run) != 0 || run.retval != XDP_PASS)
      exit(1);
    sum += run.duration;
  }
  return sum / XDP_RUNS;
}

static int compare(const void *a, const void *b) {
  const double x = *(const double *)a, y = *(const double *)b;
  return (x > y) - (x < y);
}

static void print_spread(double ns[ROUNDS]) {
  qsort(ns, ROUNDS, sizeof(ns[0]), compare);
  printf("  %6.1f (%.1f to %.1f)", ns[ROUNDS / 2], ns[0], ns[ROUNDS - 1]);
}

int main(int argc, char **argv) {
  const uint32_t clients = argc > 1 ? (uint32_t)atoi(argv[1]) : 1000;
  static double ns[SIZES][ROUNDS], xdp_ns[SIZES][ROUNDS];
  struct rn_bpf programs[SIZES];
  struct rn_rng rng;
  struct rn_net_if nif = { .mac = { 2, 1 }, .mtu = 1500, .udp_port = 8080, .udp_ports = 1 };
  const struct rn_blocks *lists[SIZES];
  struct frame *frames = clients > 0 ? calloc(clients, sizeof(*frames)) : NULL;
  if (frames == NULL)
    return 2;
  rn_rng_init(&rng, 1);
  nif.addr_count = 1;
  nif.addrs[0].addr = addr4(0x0a000001, 0);
  for (uint32_t i = 0; i < clients; i++) {
    const struct rn_path path = { .local = addr4(0x0a010000 + i, 50000),
                                  .remote = addr4(0x0a000001, 8080) };
    uint8_t *at = rn_net_build_udp(&nif, nif.mac, &path, 0, frames[i].bytes + HEAD_BYTES,
                                   FRAME_BYTES - HEAD_BYTES);
    at[6] = 2; /* from another machine */
    at[7] = 2;
    frames[i].begin = (uint32_t)(at - frames[i].bytes);
  }
  for (size_t s = 0; s < SIZES; s++) {
    lists[s] = list_of(sizes[s], &rng);
    programs[s] = program_of(&nif, lists[s]);
  }
  for (int r = 0; r < ROUNDS; r++) {
    for (size_t s = 0; s < SIZES; s++) {
      nif.blocks = lists[s];
      ns[s][r] = parse_all(&nif, frames, clients);
      xdp_ns[s][r] = filter_all(&programs[s], frames, clients);
    }
  }
  printf("prefixes  ns for each datagram of %u clients: parser, XDP program\n", clients);
  for (size_t s = 0; s < SIZES; s++) {
    printf("%8u", sizes[s]);
    print_spread(ns[s]);
    if (programs[s].program_fd != 0)
      print_spread(xdp_ns[s]);
    printf("\n");
  }
  return 0;
}
