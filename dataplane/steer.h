/* dataplane/steer.h: datagrams that arrived at the wrong lcore.
 *
 * The kernel, or a network card's hash, brings a packet to some lcore. Its connection ID may name
 * another lcore, after a client changed its port. Then the bytes go to that lcore over a ring. Each
 * pair of lcores has a ring in each direction, so each ring has one producer and one consumer.
 *
 * The producer makes its ring for the first datagram. Until then the ring takes no memory, and the
 * consumer does not look at it. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "dataplane/net/parse.h"
#include "quic/quic.h"
#include "ring/ring.h"
#include "topo/topo.h"

#define RN_STEER_BURST         16u
#define RN_STEER_PAYLOAD_BYTES 9216u /* longer datagrams are not handed over */
#define RN_STEER_HEAD_BYTES    64u
#define RN_STEER_SLOT_BYTES    (RN_STEER_HEAD_BYTES + RN_STEER_PAYLOAD_BYTES)

/* One lcore's ends of the rings. After rn_steer_attach only that lcore uses it. */
struct rn_steer {
  uint32_t idx;
  uint32_t count;
  uint32_t first;    /* the lcore whose ring is read first next time */
  uint64_t made;     /* bit i: to[i] is attached */
  uint64_t attached; /* bit i: from[i] is attached */
  void *mem;
  struct rn_ring_tx to[RN_TOPO_LCORES_MAX];
  struct rn_ring_rx from[RN_TOPO_LCORES_MAX];
  struct rn_dgram dgrams[RN_STEER_BURST];
  struct rn_net_meta metas[RN_STEER_BURST]; /* of each frame */
  uint8_t kinds[RN_STEER_BURST];            /* enum rn_net_kind */
  uint8_t *slots;                           /* RN_STEER_BURST of RN_STEER_SLOT_BYTES */
};

/* Bytes of memory for the rings between count lcores, 1..RN_TOPO_LCORES_MAX; 64-byte aligned. */
size_t rn_steer_footprint(uint32_t count);
/* Attaches lcore idx to mem, which is all zeros before any lcore sends.
 * slots: RN_STEER_BURST * RN_STEER_SLOT_BYTES bytes. mem and slots stay the caller's. */
void rn_steer_attach(struct rn_steer *s, void *mem, uint32_t count, uint32_t idx, uint8_t *slots);

/* Hands a parsed frame to lcore `to`, which is never idx itself. RN_NET_UDP: a datagram for one of
 * that lcore's connections. RN_NET_ARP or RN_NET_NDP: maybe the answer to a request of that lcore,
 * which learns from it. RN_OK, with *wake true if the lcore may sleep and its bell must be rung.
 * Else the frame is dropped: RN_ERR_AGAIN: the ring is full; RN_ERR_TOOBIG; RN_ERR_INVAL: there is
 * no such lcore. */
int rn_steer_send(struct rn_steer *s, uint32_t to, enum rn_net_kind kind, const struct rn_dgram *d,
                  const struct rn_net_meta *m, bool *wake);

/* Takes up to RN_STEER_BURST frames from the other lcores and returns how many. s->dgrams, s->kinds
 * and s->metas are valid until the next call. */
size_t rn_steer_receive(struct rn_steer *s);

/* As rn_ring_sleep, for all rings: true if they are empty and a frame from now on rings the
 * bell. */
bool rn_steer_sleep(struct rn_steer *s);
void rn_steer_awake(struct rn_steer *s);
