/* tools/ctl/doctor/check_port.c: the worst finding of `rpcnetctl port check`: NUMA, huge
 * pages, queues, the link and so on. */
#include "tools/ctl/doctor/check.h"

void rn_doctor_port(const struct rn_span *s, struct rn_finding *f) {
  struct rn_finding all[RN_FINDINGS_MAX];
  const struct rn_finding *worst = NULL;
  struct rn_host h = *s->host;
  if (h.cfg == NULL) {
    rn_found(f, RN_CHECK_UNKNOWN, "the configuration file was not read");
    return;
  }
  h.node_runs = rn_span_status(s, "") != NULL || s->last->is_denied;
  const size_t count = rn_host_check_all(&h, all);
  if (h.node_runs && h.card.kind == RN_CARD_MISSING) {
    rn_found(f, RN_CHECK_UNKNOWN, "the node's port is not visible from here");
    return;
  }
  for (const struct rn_finding *one = all; one < all + count; one++) {
    /* A node that runs has the privileges that it needs, whatever this process has. */
    if ((one->verdict != RN_CHECK_SLOW && one->verdict != RN_CHECK_BROKEN) ||
        (h.node_runs && one->check->of_process))
      continue;
    if (worst == NULL || one->verdict > worst->verdict)
      worst = one;
  }
  if (worst == NULL) {
    rn_found(f, RN_CHECK_FINE, "the machine has what the port needs");
    return;
  }
  rn_found(f, worst->verdict, "%s%s%s: %s", worst->name, worst->card[0] != '\0' ? " of " : "",
           worst->card, worst->found);
  rn_wanted(f, "%s", worst->wanted);
  rn_command(f, "rpcnetctl port %s", worst->by_init ? "init" : "check");
}
