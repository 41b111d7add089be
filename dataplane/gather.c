/* dataplane/gather.c */
#include "dataplane/gather.h"

#include "quic/quic.h"

#define CERTAIN 65536u
/* A wait in vain costs about two thirds of what a wait with success saves. */
#define WORTH_IT (CERTAIN * 3 / 8)
/* How many outcomes the odds remember. Outcomes without a wait count little, because they may be
 * wrong: a datagram that came during a slow send may be the reaction to that send. */
#define MEMORY_WAITED   16u
#define MEMORY_UNWAITED 128u

#define PART_BYTES 1200u /* a large message fills its datagrams, and each path carries this much */

static void learn(struct rn_gather *g, bool followed) {
  const uint32_t memory = g->waits ? MEMORY_WAITED : MEMORY_UNWAITED;
  g->odds = g->odds - g->odds / memory + (followed ? CERTAIN / memory : 0);
  g->expects = false;
}

static bool is_in_time(const struct rn_gather *g, uint64_t turn_ns) {
  return turn_ns <= g->last_ns + RN_GATHER_WAIT_NS;
}

void rn_gather_came(struct rn_gather *g, uint64_t turn_ns, uint64_t done_ns, uint32_t last_bytes) {
  if (g->expects) /* after a send, the first look may be late although the datagrams were not */
    learn(g, !g->looked || g->waits || is_in_time(g, turn_ns));
  if (!g->waits)
    g->first_ns = done_ns;
  g->last_ns = done_ns;
  g->expects = last_bytes >= RN_GATHER_FULL_BYTES;
  g->looked = false;
}

void rn_gather_none(struct rn_gather *g, uint64_t turn_ns) {
  g->looked = true;
  g->reads_on = false;
  if (g->expects && !is_in_time(g, turn_ns))
    learn(g, false);
}

bool rn_gather_waits(struct rn_gather *g, bool pending) {
  const bool may = g->waits || !g->looked; /* what timers and applications send goes at once */
  g->waits = pending && may && g->expects && g->odds >= WORTH_IT &&
             g->last_ns + RN_GATHER_WAIT_NS <= g->first_ns + RN_GATHER_MOST_NS;
  return g->waits;
}

void rn_gather_weigh(struct rn_gather *g, const struct rn_dgram *d, size_t n) {
  uint32_t bytes = 0;
  for (size_t i = 0; i < n; i++)
    bytes += d[i].len >= PART_BYTES ? d[i].len : 0;
  g->bulk_bytes += bytes;
  g->reads_on = bytes >= RN_GATHER_BULK_BYTES && g->bulk_bytes < RN_GATHER_BULK_MOST_BYTES;
}
