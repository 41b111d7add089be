/* control/members/resolver.c */
#include "control/members/resolver.h"

#include <stdio.h>
#include <string.h>

#include "control/shared/parent_msg.h"
#include "control/shared/resolve_msg.h"
#include "sys/channel.h"
#include "sys/clock.h"
#include "sys/log.h"
#include "util/err.h"
#include "util/text.h"

#define START_EVERY_NS (2 * RN_NS_PER_S)

void rn_resolver_init(struct rn_resolver *r, int parent, struct rn_control_stats *stats) {
  *r = (struct rn_resolver){ .parent = parent, .fd = -1, .stats = stats };
}

void rn_resolver_fini(struct rn_resolver *r) {
  if (r->fd >= 0)
    rn_sys_close_untrusted(r->fd);
  r->fd = -1;
  r->asked_ns = 0;
}

void rn_resolver_started(struct rn_resolver *r, int fd) {
  rn_resolver_fini(r);
  r->starting = false;
  r->fd = fd;
}

static void start_process(struct rn_resolver *r, uint64_t now_ns) {
  const struct rn_parent_msg m = { .type = RN_PARENT_RESOLVE };
  if (r->starting || now_ns < r->start_from_ns)
    return;
  r->start_from_ns = now_ns + START_EVERY_NS;
  r->starting = rn_sys_send(r->parent, &m, sizeof(m), NULL, 0) == RN_OK;
}

/* False: no answer has come, but there is time left. A process that is dead, late or sends nonsense
 * is dropped, and *a is then a failure. */
static bool receive(struct rn_resolver *r, uint64_t now_ns, struct rn_resolve_answer *a) {
  size_t len = 0;
  const int err = rn_sys_recv_untrusted(r->fd, a, sizeof(*a), &len);
  if (err == RN_ERR_AGAIN && now_ns - r->asked_ns < RN_RESOLVER_LOOKUP_NS)
    return false;
  r->asked_ns = 0;
  if (err != RN_OK || len != sizeof(*a) || a->count > RN_CLUSTER_SEEDS_MAX) {
    *a = (struct rn_resolve_answer){ .status = RN_ERR_SYS, .why = "rpcnet-resolve gave no answer" };
    rn_resolver_fini(r);
  }
  a->why[sizeof(a->why) - 1] = '\0';
  rn_text_mask(a->why, strlen(a->why), '?');
  return true;
}

static bool take_answer(struct rn_resolver *r, struct rn_seeds *seeds, uint64_t now_ns) {
  struct rn_resolve_answer a;
  if (!rn_resolver_busy(r) || !receive(r, now_ns, &a))
    return false;
  r->stats->lookups++;
  r->stats->lookups_failed += a.status != RN_OK;
  if (!rn_seeds_found(seeds, &r->asked, a.status, a.addrs, a.count))
    return true;
  if (a.status == RN_OK)
    rn_info("cluster: the seed %s has an address now", r->asked.name);
  else
    rn_warn("cluster: the seed %s cannot be looked up: %s; trying again", r->asked.name, a.why);
  return true;
}

static void ask_next(struct rn_resolver *r, struct rn_seed *seed, uint64_t now_ns) {
  if (r->fd >= 0 && rn_sys_send(r->fd, &seed->target, sizeof(seed->target), NULL, 0) == RN_OK) {
    rn_seed_asked(seed, now_ns);
    r->asked = seed->target;
    r->asked_ns = now_ns;
    return;
  }
  rn_resolver_fini(r);
  start_process(r, now_ns);
}

bool rn_resolver_tick(struct rn_resolver *r, struct rn_seeds *seeds, bool alone, uint64_t now_ns) {
  const bool answered = take_answer(r, seeds, now_ns);
  struct rn_seed *due = rn_seeds_due(seeds, alone, now_ns);
  if (!rn_seeds_have_names(seeds))
    rn_resolver_fini(r);
  else if (due != NULL && !rn_resolver_busy(r))
    ask_next(r, due, now_ns);
  return answered;
}
