/* control/bpf/filter.bpf.c: the XDP program on the node's interface.
 *
 *   frame --> not UDP to our address and port --> the kernel, unchanged
 *         --> source in the block list, or an Initial of a flood --> dropped and counted
 *         --> the AF_XDP socket of its queue; without one the kernel, and so a packet socket
 *
 * It looks only at plain headers. A frame with a VLAN tag, IP options or extension headers passes.
 * The lcore's parser makes the same checks for all frames that reach it.
 *
 * While an XDP program is on one end of a veth, the kernel cuts the joined frames of the other end
 * (dataplane/net/joined.h), which is slow. So for af_packet on a veth, two other programs do the
 * same work with the same maps:
 *
 *   frame --> rn_socket, on each packet socket: makes the checks above for each datagram
 *         --> rn_ingress, after the packet sockets: keeps our datagrams from the kernel's IP stack
 */
#include <linux/bpf.h>
#include <linux/if_packet.h>
#include <linux/in6.h>

#include <bpf/bpf_helpers.h>

#include "topo/xdp_page.h"

#define ETH_BYTES  14
#define IP4_BYTES  20
#define IP6_BYTES  40
#define UDP_BYTES  8
#define PROTO_ICMP 1
#define PROTO_UDP  17
#define QUEUES_MAX 64 /* RN_CONFIG_LCORES_MAX */

/* Set by the loader. Bit i of udp_ports: udp_port + i is ours. */
const volatile __u64 udp_port, udp_ports;
const volatile __u64 far_first, far_count; /* util/port_range.h */
const volatile __u64 owned;                /* port.mode is owned */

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

static __always_inline bool is_our_port(const __u8 *udp) {
  const __u64 port = (__u64)(udp[2] << 8 | udp[3]), at = port - udp_port;
  return (at < 64 && (udp_ports >> at & 1) != 0) || port - far_first < far_count;
}

static __always_inline bool is_plain_udp4(const __u8 *ip) {
  const bool fragment = ((ip[6] & 0x3f) | ip[7]) != 0;
  return ip[0] == 0x45 && ip[9] == PROTO_UDP && !fragment;
}

/* udp[0..UDP_BYTES) lies within the frame, which ends at end. */
static __always_inline int datagram(struct xdp_md *ctx, uint8_t family, const __u8 *from,
                                    const __u8 *to, const __u8 *udp, const __u8 *end) {
  const struct rn_ip_number source = rn_ip_number(family, from), dest = rn_ip_number(family, to);
  const bool initial =
      udp + UDP_BYTES + RN_PREFIX_RATE_BYTES <= end && rn_prefix_rate_counts(udp + UDP_BYTES);
  if (!is_our_port(udp) || !is_our_address(family, dest.hi, dest.lo))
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
  if (type == 0x0800 && is_plain_udp4(ip))
    return datagram(ctx, 4, ip + 12, ip + 16, ip + IP4_BYTES, end);
  if (type == 0x86dd && ip + IP6_BYTES + UDP_BYTES <= end && ip[6] == PROTO_UDP)
    return datagram(ctx, 6, ip + 8, ip + 24, ip + IP6_BYTES, end);
  return XDP_PASS;
}

/* ---- a frame that may be joined ---- */

#define WHOLE         0x7fffffff /* a socket filter returns how many bytes the socket gets */
#define GSO_SIZE_SCTP 0xffff     /* the kernel's GSO_BY_FRAGS */
#define INITIALS_MAX  55         /* datagrams of RN_PREFIX_RATE_BYTES in 64 KiB, rounded up */

/* A copy of a frame's headers: a socket filter may not read the frame itself. */
struct headers {
  _Alignas(8) __u8 ip[IP6_BYTES + UDP_BYTES];
};

/* Returns the family; 0: the frame is not IP, or too short for UDP or ICMP. */
static __always_inline uint8_t load_headers(struct __sk_buff *skb, struct headers *h) {
  const __u32 type = skb->protocol;
  if (type == __builtin_bswap16(0x0800))
    return bpf_skb_load_bytes(skb, ETH_BYTES, h->ip, IP4_BYTES + UDP_BYTES) == 0 ? 4 : 0;
  if (type == __builtin_bswap16(0x86dd))
    return bpf_skb_load_bytes(skb, ETH_BYTES, h->ip, IP6_BYTES + UDP_BYTES) == 0 ? 6 : 0;
  return 0;
}

/* True for the frames that the XDP program would check. */
static __always_inline bool is_ours(struct __sk_buff *skb, uint8_t family, const __u8 *ip) {
  struct rn_ip_number dest;
  if (family == 4 && is_plain_udp4(ip) && is_our_port(ip + IP4_BYTES))
    dest = rn_ip_number(4, ip + 16);
  else if (family == 6 && ip[6] == PROTO_UDP && is_our_port(ip + IP6_BYTES))
    dest = rn_ip_number(6, ip + 24);
  else
    return false;
  return !skb->vlan_present && is_our_address(family, dest.hi, dest.lo);
}

/* A socket has only one filter, so this repeats the one of dataplane/port/packet_socket.c. */
static __always_inline bool parser_can_use(struct __sk_buff *skb, uint8_t family, const __u8 *ip) {
  __u8 ports[4];
  if (family == 4 && ip[9] == PROTO_UDP)
    return owned || (bpf_skb_load_bytes(skb, ETH_BYTES + (ip[0] & 0x0f) * 4, ports, 4) == 0 &&
                     is_our_port(ports));
  if (family == 4) /* type 3, codes 3 and 4: the port is closed, or the packet was too big */
    return ip[9] == PROTO_ICMP &&
           (owned || (ip[IP4_BYTES] == 3 && (ip[IP4_BYTES + 1] == 3 || ip[IP4_BYTES + 1] == 4)));
  if (family == 6 && ip[6] == PROTO_UDP)
    return owned || is_our_port(ip + IP6_BYTES);
  if (family == 6)
    return ip[6] == IPPROTO_ICMPV6 || ip[6] == IPPROTO_HOPOPTS || ip[6] == IPPROTO_ROUTING ||
           ip[6] == IPPROTO_FRAGMENT || ip[6] == IPPROTO_DSTOPTS;
  return skb->protocol == __builtin_bswap16(0x0806); /* ARP */
}

__noinline __attribute__((flatten)) int initial_passes(__u64 family, __u64 hi, __u64 lo) {
  struct rn_xdp_page *page = value_of(&rn_page);
  return page == NULL || rn_prefix_rate_passes(&page->rate, (uint8_t)family,
                                               (struct rn_ip_number){ hi, lo }, bpf_ktime_get_ns());
}

/* Charges each Initial of the frame. Its payloads start at `at`, and have `each` bytes. If these
 * are too short for Initials, the frame counts as one datagram: `each` may be a lie. */
static __always_inline bool is_flood(struct __sk_buff *skb, uint8_t family,
                                     struct rn_ip_number source, __u32 at, __u32 each) {
  if (each < RN_PREFIX_RATE_BYTES)
    each = skb->len;
  for (int i = 0; i < INITIALS_MAX && at + RN_PREFIX_RATE_BYTES <= skb->len; i++, at += each) {
    __u8 head[8];
    if (bpf_skb_load_bytes(skb, at, head, sizeof(head)) == 0 && rn_prefix_rate_counts(head) &&
        !initial_passes(family, source.hi, source.lo))
      return true;
  }
  return false;
}

/* A filter cannot take datagrams out of a frame. So one Initial above the limit drops them all. */
static __always_inline int datagrams(struct __sk_buff *skb, uint8_t family,
                                     struct rn_ip_number source, __u32 hdr_bytes) {
  struct rn_xdp_page *page = value_of(&rn_page);
  if (page == NULL)
    return WHOLE;
  const __u32 bytes = skb->len - hdr_bytes, gso_size = skb->gso_size;
  const __u32 each = gso_size != 0 ? gso_size : bytes;
  uint64_t *reason;
  if (is_blocked(family, source))
    reason = &drops_of(page)->blocked;
  else if (page->rate.cost_ns != 0 && is_flood(skb, family, source, hdr_bytes, each))
    reason = &drops_of(page)->prefix_rate;
  else
    return WHOLE;
  __sync_fetch_and_add(reason, bytes > each ? (bytes + each - 1) / each : 1);
  return 0;
}

SEC("socket")
__attribute__((flatten)) int rn_socket(struct __sk_buff *skb) {
  struct headers h = { 0 };
  /* A joined frame of SCTP, even inside a tunnel, stops the ring of some kernels for good. */
  if (skb->pkt_type == PACKET_OUTGOING || skb->gso_size == GSO_SIZE_SCTP)
    return 0;
  const uint8_t family = load_headers(skb, &h);
  if (!is_ours(skb, family, h.ip))
    return parser_can_use(skb, family, h.ip) ? WHOLE : 0;
  if (family == 4)
    return datagrams(skb, 4, rn_ip_number(4, h.ip + 12), ETH_BYTES + IP4_BYTES + UDP_BYTES);
  return datagrams(skb, 6, rn_ip_number(6, h.ip + 8), ETH_BYTES + IP6_BYTES + UDP_BYTES);
}

/* Without this, a flood that rn_socket drops would still fill the kernel's connection tracking. */
SEC("tc")
__attribute__((flatten)) int rn_ingress(struct __sk_buff *skb) {
  struct headers h = { 0 };
  return is_ours(skb, load_headers(skb, &h), h.ip) ? TCX_DROP : TCX_NEXT;
}

/* No helper that the program calls is reserved for the GPL. */
char LICENSE[] SEC("license") = "Dual BSD/GPL";
