/* sdk/client/failover/detour.h: finds another server for a call or a stream that the retry policy
 * (wait/retry.h) sends elsewhere. The policy counts the refusals.
 *
 *   DRAINING    The director may only have passed on a worker's words. The client asks it, and the
 *               call goes again to whichever server is used then.
 *   UNSERVED    The call is tried at the spare. If the spare answers it, the client moves there.
 *               Else the scout looks for a third director.
 *   NO_METHOD,  A director that the user has not named may no longer be like the named ones. The
 *   DENIED      client finds that out, and the call goes again to whichever server is used then.
 *
 * A call waits for a second at most, and for half of its time. After that it goes to the used
 * server for the last time, to wait there or to fail with that server's own words. */
#pragma once
#include "client/failover/failover.h"
#include "wire/setback.h"

enum rn_detour_state {
  RN_DETOUR_NONE,
  RN_DETOUR_PAUSES, /* in these three states, the call waits for rn_detour_next */
  RN_DETOUR_AWAITS_SPARE,
  RN_DETOUR_AWAITS_GROUP,
  RN_DETOUR_AT_SPARE
};

/* Of one call. It begins as zero. */
struct rn_detour {
  uint64_t until_ns;
  uint32_t used, spare; /* serials: of `used` at the last refusal; of the spare that was tried */
  uint8_t state;        /* enum rn_detour_state */
  bool is_over;         /* no other server was found */
};

enum rn_ruling {
  RN_RULING_FINAL, /* the call fails with this refusal */
  RN_RULING_AGAIN, /* it is sent again: at once, or by rn_detour_next if rn_detour_waits */
  RN_RULING_LEAVE  /* the server cannot be asked: the owner leaves it, and sends the call again */
};

/* serial: of the connection, which may have no role any more. deadline_ns 0: the call has none. */
enum rn_ruling rn_detour_refused(struct rn_failover *f, struct rn_detour *d, uint32_t serial,
                                 enum rn_setback_kind why, uint64_t deadline_ns, uint64_t now_ns);

static inline bool rn_detour_waits(const struct rn_detour *d) {
  return d->state != RN_DETOUR_NONE && d->state != RN_DETOUR_AT_SPARE;
}

/* For a call that waits; call it after each step. RN_USED: the call is as any new one. RN_SPARE:
 * send it on that connection now. RN_ROLES: it goes on waiting. */
enum rn_role rn_detour_next(struct rn_failover *f, struct rn_detour *d, uint64_t now_ns);

/* For a call that goes on waiting: ask again by then. */
uint64_t rn_detour_next_ns(const struct rn_failover *f, const struct rn_detour *d);

/* A call in RN_DETOUR_AT_SPARE has got an answer that is no refusal. */
void rn_detour_served(struct rn_failover *f, const struct rn_detour *d, uint64_t now_ns);
