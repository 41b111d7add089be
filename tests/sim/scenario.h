/* tests/sim/scenario.h: a client, a server and the trouble on the network between them. A scenario,
 * a role and a seed define one run. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "harness/link.h"

#define MS UINT64_C(1000000)

/* The side whose datagrams get the trouble. With an even seed its peer's datagrams get it too. */
enum role { ROLE_CLIENT, ROLE_SERVER, ROLES };
extern const char *const role_names[ROLES];

struct scenario {
  const char *name;
  uint64_t delay_ns;       /* one way; 0: 10 ms */
  struct net_link trouble; /* its chances, jitter and lateness */
  double handshake_loss;   /* in place of trouble.loss until both sides are ready */
  uint64_t hole_ns;        /* length of a hole in the transfer: nothing gets through */
  /* Interval at which the client's NAT gives it another port (role client) or another
   * address (role server). */
  uint64_t rebind_ns;
  uint64_t limit_ns;  /* time limit for all calls, without the hole */
  double goodput_min; /* share of what the network lets through; see below */
};

/* goodput = bytes / (transfer - hole - recovery). Each run must have
 *
 *   goodput >= goodput_min * goodput of the lossless run of the seed * (1 - loss - corruption)
 *
 * and a recovery that is no longer than the hole plus RECOVERY_NS. Each probe waits twice as long
 * as the previous one (RFC 9002 section 6.2.1). So the wait in which the hole ends is no longer
 * than all waits before it together and one more PTO. */
struct run {
  uint64_t handshake_ns, transfer_ns;
  uint64_t bytes;          /* of requests and answers */
  uint64_t datagrams, hit; /* sent; lost, damaged or sent into a hole */
  uint64_t digest, lines;  /* of the transcript */
  /* From the end of the hole until stream data gets through again in both directions. */
  uint64_t recovery_ns;
  double goodput; /* bytes/s of the time outside of the hole and of the recovery from it */
};

/* Once per process, before the first run, and after the last. */
void scenario_setup(void);
void scenario_teardown(void);

/* Makes one run and asserts what must hold. A failure prints the transcript and ends the program.
 * lossless: without the trouble, for comparison. */
struct run scenario_run(const struct scenario *sc, enum role role, uint64_t seed, bool lossless);

/* Ends the program after a failure that the caller found by comparing runs. */
_Noreturn void scenario_fail(const struct scenario *sc, enum role role, uint64_t seed,
                             const char *why);
