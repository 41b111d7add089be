/* control/bpf/filter.bpf.c: the XDP program on the node's interface.
 *
 *   frame --> not UDP to our address and port --> the kernel, unchanged
 *         --> source in the block list, or an Initial of a flood --> dropped and counted
 *         --> the AF_XDP socket of its queue; without one the kernel, and so a packet socket
 *
 * It looks only at plain headers. A frame with a VLAN tag, IP options or extension headers passes.
 * The lcore's parser makes the same checks for all frames that reach it.
 *
 * The program also has a side effect. While it is on one end of a veth, the kernel switches off the
 * segmentation offloads of the other end. So the kernel cuts a peer's large sends into single
 * datagrams, and the node need not do it. */
#include <linux/bpf.h>

#include <bpf/bpf_helpers.h>

#include "topo/xdp_page.h"

#define ETH_BYTES  14
#define IP4_BYTES  20
#define IP6_BYTES  40
#define UDP_BYTES  8
#define PROTO_UDP  17
#define QUEUES_MAX 32 /* RN_CONFIG_LCORES_MAX */

/* Set by the loader. Bit i of udp_ports: udp_port + i is ours. */
const volatile __u64 udp_port, udp_ports;

/* Control keeps this copy of the block list up to date. */
struct {
  __uint(type, BPF_MAP_TYPE_ARRAY);
  __uint(map_flags, BPF_F_MMAPABLE);
  __uint(max_entries, 1);
  __uint(key_size, sizeof(__u32));
  __uint(value_size, sizeof(struct rn_block_table));
} rn_blocks SEC(".maps");

struct {
  __uint(type, BPF_MAP_TYPE_ARRAY);
  __uint(map_flags, BPF_F_MMAPABLE);
  __uint(max_entries, 1);
  __uint(key_size, sizeof(__u32));
  __uint(value_size, sizeof(struct rn_xdp_page));
} rn_page SEC(".maps");

struct {
  __uint(type, BPF_MAP_TYPE_XSKMAP);
  __uint(max_entries, QUEUES_MAX);
  __uint(key_size, sizeof(__u32));
  __uint(value_size, sizeof(__u32));
} rn_sockets SEC(".maps");

static __always_inline void *value_of(void *map) {
  const __u32 zero = 0;
  return bpf_map_lookup_elem(map, &zero);
}

/* ---- the block list ----
 *
 * The verifier checks a function that is not static once, by itself. Otherwise it would follow each
 * probe for each length. */

__noinline __attribute__((flatten)) int has_length(__u64 family, __u64 hi, __u64 lo, __u64 bits) {
  const struct rn_block_table *t = value_of(&rn_blocks);
  return t != NULL &&
         rn_block_table_has(t, (uint8_t)family, (struct rn_ip_number){ hi, lo }, (uint32_t)bits);
}

/* The position of the lowest bit that is set. BPF has no instruction for it. */
static __always_inline __u64 lowest_bit(__u64 word) {
  __u64 n = ~word & (word - 1); /* the bits below it, which are counted now */
  n -= n >> 1 & 0x5555555555555555u;
  n = (n & 0x3333333333333333u) + (n >> 2 & 0x3333333333333333u);
  return ((n + (n >> 4)) & 0x0f0f0f0f0f0f0f0fu) * 0x0101010101010101u >> 56;
}

/* lengths: bit i stands for prefixes of first + i bits. */
__noinline int has_lengths(__u64 family, __u64 hi, __u64 lo, __u64 lengths, __u64 first) {
  for (int i = 0; i < 64 && lengths != 0; i++, lengths &= lengths - 1) {
    if (has_length(family, hi, lo, first + lowest_bit(lengths)))
      return 1;
  }
  return 0;
}

static __always_inline bool is_blocked(uint8_t family, struct rn_ip_number n) {
  const struct rn_block_table *t = value_of(&rn_blocks);
  if (t == NULL)
    return false;
  if (family == 4)
    return has_lengths(4, n.hi, n.lo, t->lengths4, 0);
  return has_lengths(6, n.hi, n.lo, t->lengths6[0], 0) ||
         has_lengths(6, n.hi, n.lo, t->lengths6[1], 64) ||
         has_lengths(6, n.hi, n.lo, t->lengths6[2], 128);
}

/* ---- a frame ---- */

__noinline int is_our_address(__u64 family, __u64 hi, __u64 lo) {
  const struct rn_xdp_page *page = value_of(&rn_page);
  for (__u64 i = 0; page != NULL && i < RN_XDP_ADDRS_MAX && i < page->addr_count; i++) {
    const struct rn_xdp_addr *a = &page->addrs[i];
    if (a->number.hi == hi && a->number.lo == lo && a->family == family)
      return 1;
  }
  return 0;
}

static __always_inline struct rn_xdp_drops *drops_of(struct rn_xdp_page *page) {
  return &page->drops[bpf_get_smp_processor_id() % RN_XDP_CORES];
}

/* udp[0..UDP_BYTES) lies within the frame, which ends at end. */
static __always_inline int datagram(struct xdp_md *ctx, uint8_t family, const __u8 *from,
                                    const __u8 *to, const __u8 *udp, const __u8 *end) {
  const __u64 at = (__u64)(udp[2] << 8 | udp[3]) - udp_port;
  const struct rn_ip_number source = rn_ip_number(family, from), dest = rn_ip_number(family, to);
  const bool initial =
      udp + UDP_BYTES + RN_PREFIX_RATE_BYTES <= end && rn_prefix_rate_counts(udp + UDP_BYTES);
  if (at >= 64 || (udp_ports >> at & 1) == 0 || !is_our_address(family, dest.hi, dest.lo))
    return XDP_PASS;
  struct rn_xdp_page *page = value_of(&rn_page);
  if (page == NULL)
    return XDP_PASS;
  if (is_blocked(family, source)) {
    __sync_fetch_and_add(&drops_of(page)->blocked, 1);
    return XDP_DROP;
  }
  if (initial && page->rate.cost_ns != 0 &&
      !rn_prefix_rate_passes(&page->rate, family, source, bpf_ktime_get_ns())) {
    __sync_fetch_and_add(&drops_of(page)->prefix_rate, 1);
    return XDP_DROP;
  }
  return (int)bpf_redirect_map(&rn_sockets, ctx->rx_queue_index, XDP_PASS);
}

SEC("xdp")
__attribute__((flatten)) int rn_filter(struct xdp_md *ctx) {
  const __u8 *frame = (const __u8 *)(long)ctx->data, *end = (const __u8 *)(long)ctx->data_end;
  const __u8 *ip = frame + ETH_BYTES;
  if (ip + IP4_BYTES + UDP_BYTES > end)
    return XDP_PASS;
  const int type = frame[12] << 8 | frame[13];
  const bool fragment = ((ip[6] & 0x3f) | ip[7]) != 0;
  if (type == 0x0800 && ip[0] == 0x45 && ip[9] == PROTO_UDP && !fragment)
    return datagram(ctx, 4, ip + 12, ip + 16, ip + IP4_BYTES, end);
  if (type == 0x86dd && ip + IP6_BYTES + UDP_BYTES <= end && ip[6] == PROTO_UDP)
    return datagram(ctx, 6, ip + 8, ip + 24, ip + IP6_BYTES, end);
  return XDP_PASS;
}

/* No helper that the program calls is reserved for the GPL. */
char LICENSE[] SEC("license") = "Dual BSD/GPL";
