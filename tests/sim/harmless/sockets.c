/* tests/sim/harmless/sockets.c: the UDP sockets of librpcnet, on a simulated machine. The linker
 * takes this file in place of sdk/client/socket/udp.c and sdk/client/refusal.c. */
#include <stdlib.h>

#include "client/refusal.h"
#include "client/socket/io.h"
#include "client/socket/udp.h"
#include "harness/tap.h"
#include "machine.h"
#include "util/err.h"

#define SHARED_PORT 30000u
#define PORTS       4096u

struct rn_udp {
  struct machine *machine;
  uint16_t last_port;
  uint32_t users[PORTS]; /* from SHARED_PORT on */
  struct rn_dgram dgrams[MACHINE_BURST];
};

int rn_udp_open(const struct rn_addr *local, struct rn_udp **out) {
  struct rn_ciphers of_library;
  (void)local;
  if (rn_ciphers_open(&of_library))
    tap_attach(of_library);
  *out = must_alloc(sizeof(**out));
  (*out)->machine = machine_running;
  (*out)->last_port = SHARED_PORT;
  return RN_OK;
}

int rn_udp_take(struct rn_udp *u, const struct rn_addr *peer, uint32_t scope,
                struct rn_addr *local) {
  (void)scope;
  *local = u->machine->addr;
  local->port =
      peer != NULL && u->last_port < SHARED_PORT + PORTS - 1 ? ++u->last_port : SHARED_PORT;
  u->users[local->port - SHARED_PORT]++;
  return RN_OK;
}

void rn_udp_give(struct rn_udp *u, const struct rn_addr *local) {
  u->users[local->port - SHARED_PORT]--;
}

static size_t receive(void *ctx, uint64_t now_ns, const struct rn_dgram **out) {
  struct rn_udp *u = ctx;
  const struct rn_dgram *all;
  size_t count = 0;
  (void)now_ns;
  for (size_t i = 0, n = machine_receive(u->machine, &all); i < n; i++) {
    if (u->users[all[i].path.local.port - SHARED_PORT] > 0)
      u->dgrams[count++] = all[i];
  }
  *out = u->dgrams;
  return count;
}

static const struct rn_quic_sink *sink_of(void *ctx) {
  return &((struct rn_udp *)ctx)->machine->sink;
}

/* A client runs as soon as a datagram arrives. */
static uint64_t arrived_ns(void *ctx, size_t idx) {
  (void)ctx, (void)idx;
  return machine_now_ns;
}

/* ---- what only the kernel's sockets need ---- */

static void nothing(void *ctx) { (void)ctx; }
static void nothing_at(void *ctx, uint64_t now_ns) { (void)ctx, (void)now_ns; }

const struct rn_client_io rn_client_io_udp = { .rx = receive,
                                               .rx_done = nothing,
                                               .sink = sink_of,
                                               .flush = nothing_at,
                                               .compare_clocks = nothing_at,
                                               .arrived_ns = arrived_ns,
                                               .close = free };

void rn_udp_flush(struct rn_udp *u) { (void)u; }
void rn_udp_abandon(struct rn_udp *u) { (void)u; }
void rn_udp_watch(struct rn_udp *u, int epoll) { (void)u, (void)epoll; }
void rn_udp_tell_mtu(struct rn_udp *u, struct rn_quic *q) { (void)u, (void)q; }
void rn_udp_follow_host(struct rn_udp *u, const struct rn_addr *local) { (void)u, (void)local; }
size_t rn_udp_poll_fds(const struct rn_udp *u, struct pollfd out[RN_UDP_SOCKETS]) {
  return (void)u, (void)out, 0;
}

/* The simulated network carries no ICMP. */
int rn_refusal_ask(const struct rn_addr *to, uint32_t scope, bool *no_route) {
  (void)to, (void)scope;
  *no_route = false;
  return -1;
}
bool rn_refusal_came(int fd) { return (void)fd, false; }
bool rn_refusal_is_own(int fd) { return (void)fd, false; }
