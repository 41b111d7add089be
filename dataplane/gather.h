/* dataplane/gather.h: decides whether an lcore sends its answers now, or waits for more datagrams.
 *
 * Where the kernel owns the port, each send is a system call, which costs as much as twenty small
 * calls. The datagrams of a burst arrive a microsecond or two apart. An lcore that answers each one
 * at once pays for a send each time, and the client pays for a read.
 *
 *   full datagram | wait | full datagram | wait | shorter datagram | one send
 *                 |<--------- at most RN_GATHER_MOST_NS ---------->|
 *
 * So after a full datagram the lcore waits, because its sender probably had more to send. But a
 * client may also make one large call at a time. So the lcore keeps the odds that more datagrams
 * follow within RN_GATHER_WAIT_NS, and waits only while the odds are good.
 *
 * Large messages arrive faster than a turn reads them. A send after each turn would mostly carry an
 * acknowledgement or credit, which the next one replaces. So after a turn with much of such bulk,
 * the lcore reads on. That costs no wait: it sends as soon as a turn finds less.
 *
 * Time is an argument. One lcore owns each object; all zeros is a valid start. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct rn_dgram;

#define RN_GATHER_WAIT_NS    UINT64_C(3000)  /* for the next datagram */
#define RN_GATHER_MOST_NS    UINT64_C(15000) /* for all waits after the first answer was ready */
#define RN_GATHER_FULL_BYTES 1000u           /* each path carries 1,200 (RFC 9000 section 14) */

#define RN_GATHER_BULK_BYTES      (20u << 10)  /* in one turn, for the lcore to read on */
#define RN_GATHER_BULK_MOST_BYTES (256u << 10) /* between two sends: they are still in the cache */

struct rn_gather {
  uint64_t first_ns;   /* when the oldest of the waiting answers was ready */
  uint64_t last_ns;    /* when the last datagram was handled */
  uint32_t odds;       /* that more datagrams follow a full one in time, 0..65,536 */
  uint32_t bulk_bytes; /* since the last send */
  bool reads_on;       /* the last turn has found bulk, and leaves the send to the next one */
  bool expects;        /* the last datagram was full, and there is still time for the next one */
  bool looked;         /* a turn has found no datagram since last_ns */
  bool waits;          /* the last turn did not send */
};

/* A turn that began at turn_ns has found datagrams, and has handled them at done_ns. last_bytes:
 * the UDP payload of the last one. */
void rn_gather_came(struct rn_gather *g, uint64_t turn_ns, uint64_t done_ns, uint32_t last_bytes);

/* A turn that began at turn_ns has found no datagram. */
void rn_gather_none(struct rn_gather *g, uint64_t turn_ns);

/* Call once in each turn, after one of the two above. pending: there is something to send. True: do
 * not send it in this turn, and do not sleep or yield before the next turn. */
bool rn_gather_waits(struct rn_gather *g, bool pending);

/* Sets g->reads_on by the datagrams of a turn. Call it with rn_gather_came. */
void rn_gather_weigh(struct rn_gather *g, const struct rn_dgram *d, size_t n);

/* The lcore has sent what it could. */
static inline void rn_gather_sent(struct rn_gather *g) { g->bulk_bytes = 0; }
