/* tests/harness/net.h: endpoints on simulated links, one fake clock, one seeded random source.
 *
 * Nothing sleeps: time jumps to the next arrival or expiry. The same seed gives the same run. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "harness/link.h"
#include "quic/quic.h"
#include "util/rng.h"

#define NET_HOSTS_MAX 72
#define NET_DGRAM_MAX 9216

/* A module on top of an endpoint, such as RPC, with invariants of its own. Its timers are on
 * the endpoint's wheel. */
struct net_layer {
  /* Called after each step. Returns false if an invariant is broken, and explains it on stderr.
   * NULL: there are no invariants. */
  bool (*check)(void *ctx);
  void *ctx;
};

struct net_host {
  struct rn_quic *q;
  struct rn_addr addr;
  struct net_link link; /* carries what this host sends */
  struct net_layer layer;
  uint16_t open_port;       /* not 0: datagrams to any other port are lost */
  uint8_t open_ip;          /* not 0: others see this as the last octet of its IPv4 address */
  bool nat;                 /* others see open_port, whatever the host sends from */
  uint64_t rebind_every_ns; /* not 0: interval of net_rebind, from rebind_at_ns on */
  uint64_t rebind_at_ns;
  bool rebind_ip;
  uint64_t still_until_ns; /* until then the host stands still, and datagrams for it are lost */
  uint32_t rebindings;     /* kept by net.c, like own_port */
  uint16_t own_port;       /* the port that it sent from last */
};

struct net; /* opaque */

/* Also begins the check of packet numbers (tap.h). */
struct net *net_new(uint64_t seed);
void net_free(struct net *n);
uint64_t net_now(const struct net *n);
struct rn_rng *net_rng(struct net *n);
/* Adds a host with this endpoint and address. Its link starts perfect. */
struct net_host *net_add(struct net *n, struct rn_quic *q, const struct rn_addr *addr);
/* A NAT gives the host another port, and another IPv4 address if new_ip. Datagrams sent to the old
 * address from now on are lost; those already in flight arrive. */
void net_rebind(struct net *n, struct net_host *h, bool new_ip);
/* Sends and receives until until_ns, or until done(arg) is true. Returns whether done(arg) was
 * true. Checks the invariants after every step: if one is broken, prints the transcript and
 * aborts. */
bool net_run(struct net *n, uint64_t until_ns, bool (*done)(void *arg), void *arg);
/* For benches: stops checking the invariants. The checks take most of a run's time. */
void net_unchecked(struct net *n);

/* The host whose endpoint or layer the simulation is calling now. NULL: no host, as during the
 * test's own calls. */
const struct net_host *net_at_work(const struct net *n);

/* Adds a line to the transcript (transcript.h). h: NULL for the whole simulation. */
void net_event(struct net *n, const struct net_host *h, const char *what, int64_t id,
               uint64_t value);
/* Sets the command that runs this simulation again. It is printed with the transcript. The text is
 * copied, and cut at 255 characters. */
void net_set_replay(struct net *n, const char *command);
/* For a failed test: prints the last lines of the transcript, newest last, and the command that
 * runs the simulation again. */
void net_transcript(const struct net *n);
/* A digest of all lines so far: two runs of a seed must agree. */
uint64_t net_digest(const struct net *n);
/* Datagrams and events so far. */
uint64_t net_lines(const struct net *n);
