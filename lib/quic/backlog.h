/* lib/quic/backlog.h: no probes for acknowledgements that may wait in a receive queue.
 *
 * When thousands of clients call at once, a datagram waits in that queue for longer than the probe
 * timeout. Each connection would then send two probes, and their answers would lengthen the queue,
 * until both ends do little else. So the owner reports whether it has emptied its queue, and a
 * probe waits until the datagrams that arrived before its time were read.
 *
 * Drivers do not say when a datagram arrived. The queue is taken to hold at most two datagrams of
 * each connection, so an endpoint with few connections probes on time under any load.
 *
 * The queue may also be the peer's. A standing queue makes round trips long and even, so the probe
 * timeout has hardly any margin, and a short pause of the peer starts all probes at once. The first
 * probe of a lone packet therefore waits for the time in that queue once more. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct rn_quic;
struct rn_quic_conn;

#define RN_QUIC_BACKLOG_MOST_NS UINT64_C(2000000000) /* no probe is later than this */

/* Call after a read of `frames` that has left more in the queue, before timers fire. Frames that
 * were not for the endpoint count too. */
void rn_quic_behind(struct rn_quic *q, uint64_t now_ns, size_t frames);

/* Call after a read that has emptied the queue. */
void rn_quic_caught_up(struct rn_quic *q);

/* ---- private to lib/quic ---- */

/* A lap is as many frames as the queue is taken to hold. */
struct backlog {
  uint64_t read_to_ns; /* what arrived before this time was read; 0: the queue is empty */
  uint64_t lap_ns;     /* when this lap began */
  uint64_t lap_frames;
};

struct backlog_probe {
  uint64_t due_ns;    /* by RFC 9002 */
  uint64_t in_flight; /* bytes */
  uint64_t rtt_ns, min_rtt_ns;
  bool is_first;
};

/* The time to which a probe is put off; 0: it goes now. */
uint64_t backlog_later_ns(const struct rn_quic *q, const struct backlog_probe *p);

/* Call before ngtcp2 handles c's timers. Puts off a probe that is due too early. */
void backlog_defer_probe(struct rn_quic_conn *c);
