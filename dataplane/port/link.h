/* dataplane/port/link.h: one queue of a port, with the addresses and neighbours that its frames
 * need. The caller sends and receives datagrams; the link itself handles ARP, neighbour discovery
 * and echo.
 *
 *   rn_link_rx -> datagrams -> the endpoint        rn_link_rx_done gives the buffers back
 *   the endpoint -> rn_link_sink -> frames         rn_link_flush hands them to the driver
 *
 * If the MAC address of a neighbour is not known, the link asks for it, and the datagram waits. At
 * most RN_LINK_PARKED_MAX datagrams wait for each peer, and RN_LINK_PARKED_ALL in all: beyond that
 * the oldest is dropped. dataplane/net/hop.h chooses the neighbour.
 *
 * With port.driver udp the kernel does all this, and a "frame" is one datagram of a socket.
 *
 * One lcore owns each link and calls everything here. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "dataplane/net/net.h"
#include "dataplane/net/parse.h"
#include "dataplane/port/port.h"
#include "quic/quic.h"
#include "topo/stats.h"

#define RN_LINK_BURST      64u
#define RN_LINK_PARKED_MAX 8u
#define RN_LINK_PARKED_ALL 64u
/* Twice the packet buffers that a link can hold: received, to send, in stock, and parked. */
#define RN_LINK_BUFFERS (2 * (3 * RN_LINK_BURST + RN_LINK_PARKED_ALL))

struct rn_kernel;
struct rn_link;

struct rn_link_config {
  struct rn_port *port; /* outlives the link */
  uint16_t queue;
  struct rn_net_if nif;
  /* Shared mode: the link follows this watch, and asks it for routes. It outlives the link, and
   * serves no other one. NULL: nif decides. */
  struct rn_kernel *kernel;
  uint32_t neighbours;              /* capacity: a power of two, 4..65,536 */
  uint64_t seed;                    /* random */
  struct rn_stats_port *port_stats; /* the link's counters */
  struct rn_stats_net *net_stats;
  /* Called with every ARP packet and neighbour discovery message, for the other lcores. One of them
   * may have asked: the driver brings the answer to any lcore. NULL: there is only one lcore. */
  void (*overhear)(void *ctx, enum rn_net_kind kind, const struct rn_dgram *d,
                   const struct rn_net_meta *m);
  void *overhear_ctx;
  /* Gets what rn_icmp_too_big reads from a message, which `overhear` gets too. May be NULL. */
  void (*too_big)(void *ctx, const struct rn_dgram *quoted, uint32_t most_bytes);
  /* With sockets: gets the arguments for rn_quic_mtu_refused. Both it and too_big must be set. */
  void (*refused)(void *ctx, const struct rn_addr *remote, uint32_t len, bool shortest);
  void *too_big_ctx; /* for both */
};

/* Bytes needed, 64-byte aligned; 0 if neighbours is out of range. */
size_t rn_link_footprint(uint32_t neighbours);
/* Formats mem, which stays the caller's. RN_OK, RN_ERR_INVAL or RN_ERR_SYS. */
int rn_link_init(void *mem, const struct rn_link_config *cfg, struct rn_link **out);
/* Gives all buffers back. NULL is fine. */
void rn_link_fini(struct rn_link *l);

/* Receives one burst. Sets *out to its datagrams, valid until rn_link_rx_done, and *frames to the
 * number of frames from the driver, with or without a datagram. Returns the number of datagrams, at
 * most RN_LINK_BURST. */
size_t rn_link_rx(struct rn_link *l, uint64_t now_ns, const struct rn_dgram **out, size_t *frames);
/* Call after each rn_link_rx. */
void rn_link_rx_done(struct rn_link *l);

/* The address to dial peer from: rn_hops_source. */
int rn_link_source(struct rn_link *l, const struct rn_addr *peer, struct rn_addr *out);

/* For rn_quic_tx. now_ns is that of the last rn_link_rx. */
const struct rn_quic_sink *rn_link_sink(struct rn_link *l);

/* Hands the written frames to the driver. Returns the number of frames taken. The others wait for
 * the next flush, or are dropped if the driver has taken nothing for 10 ms. */
size_t rn_link_flush(struct rn_link *l, uint64_t now_ns);
/* True while frames wait for the driver. */
bool rn_link_waiting(const struct rn_link *l);

/* The MAC address of a datagram's sender, while its burst is being handled. Another lcore that gets
 * the datagram learns the address with rn_link_learn. False: it is not known. Sockets need none,
 * and leave mac as it is. */
bool rn_link_mac(struct rn_link *l, const struct rn_addr *remote, uint8_t mac[6]);
void rn_link_learn(struct rn_link *l, const struct rn_addr *remote, const uint8_t mac[6]);
/* Learns from an ARP, NDP or ICMP message that another lcore received; answers nothing. */
void rn_link_overheard(struct rn_link *l, enum rn_net_kind kind, const struct rn_dgram *d,
                       const struct rn_net_meta *m);

/* Housekeeping, a few times a second: reads the driver's counter, follows the kernel's changes,
 * drops frames that waited too long for a neighbour. */
void rn_link_tidy(struct rn_link *l, uint64_t now_ns);

/* From now on drops floods of Initials, here and in the XDP program (topo/prefix_rate.h).
 * handshakes_per_s: limits.handshakes_per_prefix; 0: no limit. */
void rn_link_limit(struct rn_link *l, uint32_t handshakes_per_s);

/* Owned mode: announces our addresses to the neighbours (RFC 5227 section 3, RFC 4861 section
 * 7.2.6). */
void rn_link_announce(struct rn_link *l, uint64_t now_ns);
/* The same, if the driver has asked for it since the last call. Cheap otherwise. */
void rn_link_announce_if_wanted(struct rn_link *l, uint64_t now_ns);

/* Gets frame[0..len), the part in the first buffer, of a frame of frame_bytes. */
typedef void rn_link_watch_fn(void *ctx, bool sent, const uint8_t *frame, uint32_t len,
                              uint32_t frame_bytes);
/* From now on calls fn once with each frame; NULL: no more. A received frame comes before it is
 * parsed, a sent frame when it is first offered to the driver. Both are then as on the wire. */
void rn_link_watch(struct rn_link *l, rn_link_watch_fn *fn, void *ctx);

/* For a datagram that came without a frame: counts it, shows it to the watcher, and applies the
 * block list and the limit on floods. False: it is dropped and counted. Any bytes are safe. */
bool rn_link_admit(struct rn_link *l, const struct rn_dgram *d);
/* Counts a datagram that leaves without a frame, and shows it to the watcher. */
void rn_link_note_sent(struct rn_link *l, const struct rn_dgram *d);
/* Such a datagram came for an address that the node does not serve: the log may say so. */
void rn_link_note_stray(struct rn_link *l, const struct rn_addr *to);
/* Whether the kernel's route for this path leaves by another interface than the port's. A few
 * system calls. */
bool rn_link_leaves_elsewhere(struct rn_link *l, const struct rn_path *path);

/* The port's addresses. The caller may change them between two turns. */
struct rn_net_if *rn_link_if(struct rn_link *l);
/* Readable when frames wait, between rn_link_sleep and rn_link_awake; -1: cannot be waited for. */
int rn_link_fd(const struct rn_link *l);
/* Call before waiting for the descriptor. False: there are frames, do not wait. */
bool rn_link_sleep(struct rn_link *l);
/* Call after rn_link_sleep returned true. */
void rn_link_awake(struct rn_link *l);
/* Call after poll() returned POLLERR for the descriptor, for example because the interface went
 * down. Clears the error, so that the next poll() waits. */
void rn_link_clear_error(struct rn_link *l);
