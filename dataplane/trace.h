/* dataplane/trace.h: measures how long calls take. Counts the time of each answered unary call.
 * From time to time one call is followed through its stages (topo/trace.h).
 *
 * In a turn in which a call is to be followed, the lcore splits its burst at a random datagram. It
 * reads the clock there, when request bytes come, and when the handler starts. The first call that
 * begins after that datagram is followed. The random split gives late calls of a burst a chance,
 * too. All other turns read no clock for this.
 *
 * Owned and called by one lcore. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "rpc/server.h"
#include "topo/stats.h"
#include "util/rng.h"

/* At most this many calls are followed at the same time. */
#define RN_TRACE_OPEN 15u
/* Of these, streaming calls. They may last for hours, and would take all places. */
#define RN_TRACE_STREAMS 5u
/* Room for answers to calls of earlier turns. With more answers, the time until they are sent is
 * not counted. */
#define RN_TRACE_LATE 64u

struct rn_tracer {
  struct rn_rpc_watch watch;
  struct rn_rpc_server *rpc;
  struct rn_stats_page *page;
  uint64_t (*clock_ns)(void *ctx); /* the same clock as now_ns, read anew */
  void *clock_ctx;
  uint64_t interval_ns; /* at least this long between two followed calls; 0: no call is followed */
  uint64_t next_ns;     /* the next call is followed at this time or later */
  struct rn_rng rng;

  bool armed;
  uint64_t turn_ns, datagram_ns, bytes_ns; /* of the turn in which it is armed */
  struct rn_tracer_call {
    enum { TRACE_FREE, TRACE_RUNNING, TRACE_ENDED } state;
    uint64_t mark_ns; /* when the last stage ended */
    struct rn_trace t;
  } calls[RN_TRACE_OPEN];
  uint32_t streams; /* streaming calls in state TRACE_RUNNING */
  uint32_t ended;   /* calls in state TRACE_ENDED */
  uint32_t late_count;
  uint64_t late[RN_TRACE_LATE]; /* when the last byte of each request came */
};

/* Watches rpc's calls from now on. seed: any number. */
void rn_tracer_init(struct rn_tracer *t, struct rn_rpc_server *rpc, struct rn_stats_page *page,
                    uint64_t interval_ns, uint64_t seed);

/* Call before QUIC gets n > 0 datagrams, found in the turn that began at now_ns. RN_TRACE_NO: no
 * call is to be followed now. Else give QUIC only that many of them (0..n-1), call
 * rn_tracer_datagram, and then give QUIC the rest. */
#define RN_TRACE_NO SIZE_MAX
size_t rn_tracer_arm(struct rn_tracer *t, uint64_t now_ns, size_t n);
void rn_tracer_datagram(struct rn_tracer *t);
/* Call when QUIC has read the rest of the datagrams. */
void rn_tracer_disarm(struct rn_tracer *t);

/* Call when bytes of a stream came. */
static inline void rn_tracer_bytes(struct rn_tracer *t) {
  if (t->armed)
    t->bytes_ns = t->clock_ns(t->clock_ctx);
}

/* For a forwarded call that is followed; number: what watch.begun gave it. Call the first before a
 * worker is chosen. Give its result to the second, with the worker's address. */
uint64_t rn_tracer_now(struct rn_tracer *t);
void rn_tracer_selected(struct rn_tracer *t, uint8_t number, uint64_t since_ns,
                        const struct rn_addr *worker);
/* Its answer is complete. watch.ended follows. */
void rn_tracer_forwarded(struct rn_tracer *t, uint8_t number, uint64_t connect_ns,
                         uint64_t worker_ns);

/* Call when the driver has the frames of the turn that began at turn_ns. Counts the calls that
 * ended in this turn. */
void rn_tracer_sent(struct rn_tracer *t, uint64_t turn_ns);
