/* tools/port_test/carry.c: each queue sends, and the largest frames pass in both directions. */
#include "tools/port_test/trial.h"

#define GRACE_NS   (20 * RN_NS_PER_MS) /* a long frame may be slower than a short one */
#define FULL_TRIES 3u
#define LEAST_MTU  1280u /* of port.mtu */

/* A probe that the port sends, and that is seen again. */
static struct rn_ask outward_ask(const struct rn_trial *t) {
  struct rn_ask ask = rn_trial_best_ask(t);
  if (ask.way == RN_WAY_FROM_PEER)
    ask.way = RN_WAY_TO_PEER;
  return ask;
}

void rn_test_send(struct rn_trial *t, struct rn_result *r) {
  struct rn_ask ask = outward_ask(t);
  for (; ask.queue < t->port->queues; ask.queue++) {
    const struct rn_sighting *s = rn_trial_repeat(t, &ask, RN_TRIAL_ANSWER_NS);
    if (s != NULL && s->fate == RN_PROBE_WHOLE)
      continue;
    rn_result_set(r, RN_FAILED, "what queue %u sends %s", ask.queue,
                  s == NULL ? "does not arrive" : "has a wrong checksum");
    if (s == NULL && ask.queue > 0)
      rn_result_wanted(r, "lcores.count: %u; or %s", ask.queue, rn_trial_other_driver(t));
    else
      rn_result_wanted(r, "%s", rn_trial_other_driver(t));
    return;
  }
  rn_result_set(r, RN_PASSED, "each queue sends");
  if (ask.way == RN_WAY_ECHO && t->port->makes_sums && t->cfg->port.driver == RN_CONFIG_DRIVER_nic)
    rn_result_more(r, "; ping does not show whether the card's UDP checksums are right");
}

/* Short probes follow the long one. Once they are back, the long one will not come any more. */
static enum rn_probe_fate fate_of_size(struct rn_trial *t, struct rn_ask ask, uint16_t ip_bytes) {
  ask.ip_bytes = ip_bytes;
  const struct rn_sighting *s = rn_trial_send(t, &ask);
  ask.ip_bytes = 0;
  (void)rn_trial_repeat(t, &ask, RN_TRIAL_ANSWER_NS);
  struct rn_wait w = rn_wait_for(GRACE_NS);
  while (s->fate == RN_PROBE_MISSING && rn_trial_waits(t, &w))
    continue;
  return s->fate;
}

/* The longest IP packet that passes, given that too_long does not. */
static uint16_t longest_passing(struct rn_trial *t, struct rn_ask ask, uint16_t too_long) {
  uint16_t passes = RN_PROBE_IP_BYTES;
  while (too_long - passes > 1) {
    const uint16_t middle = (uint16_t)((passes + too_long) / 2);
    *(fate_of_size(t, ask, middle) == RN_PROBE_WHOLE ? &passes : &too_long) = middle;
  }
  return passes;
}

/* False, with the verdict set. */
static bool passes_at(struct rn_trial *t, struct rn_ask ask, uint16_t mtu, struct rn_result *r) {
  static const char *const fates[] = { [RN_PROBE_MISSING] = "are lost",
                                       [RN_PROBE_CUT] = "arrive cut, or in several buffers",
                                       [RN_PROBE_DAMAGED] = "arrive damaged" };
  enum rn_probe_fate fate = RN_PROBE_MISSING;
  for (uint32_t i = 0; i < FULL_TRIES && fate == RN_PROBE_MISSING; i++)
    fate = fate_of_size(t, ask, mtu);
  if (fate == RN_PROBE_WHOLE)
    return true;
  if (fate == RN_PROBE_FRAGMENT) {
    rn_result_set(r, RN_NOT_TRIED, "the neighbour's MTU is below %u: it answers in fragments", mtu);
    rn_result_wanted(r, "a neighbour with this MTU");
    return false;
  }
  const uint16_t longest = longest_passing(t, ask, mtu);
  rn_result_set(r, RN_FAILED, "packets of %u bytes %s%s; the longest that passes has %u", mtu,
                fates[fate], ask.way == RN_WAY_TO_PEER ? " when the port sends them" : "", longest);
  if (longest < LEAST_MTU)
    rn_result_wanted(r, "a larger MTU on the switch and at the other end; else %s",
                     rn_trial_other_driver(t));
  else
    rn_result_wanted(
        r, "port.mtu: %u%s", longest,
        fate == RN_PROBE_MISSING
            ? "; or a larger MTU on the switch and at the other end, if they set this limit"
            : "");
  return false;
}

void rn_test_mtu(struct rn_trial *t, struct rn_result *r) {
  struct rn_ask ask = rn_trial_best_ask(t);
  const bool has_peer = ask.way == RN_WAY_FROM_PEER;
  const uint16_t mtu = has_peer && t->peer.nif.mtu < t->nif->mtu ? t->peer.nif.mtu : t->nif->mtu;
  if (!passes_at(t, ask, mtu, r))
    return;
  if (has_peer && rn_report_outcome(&t->report, "send") != RN_PASSED) {
    rn_result_set(r, RN_NOT_TRIED, "packets of %u bytes arrive, but the port does not send", mtu);
  } else if (has_peer && !passes_at(t, outward_ask(t), mtu, r)) {
    return;
  } else if (mtu < t->nif->mtu) {
    rn_result_set(r, RN_NOT_TRIED, "packets of %u bytes pass, but %s takes no longer ones", mtu,
                  t->peer.name);
    rn_result_wanted(r, "`ip link set dev %s mtu %u`", t->peer.name, t->nif->mtu);
  } else {
    rn_result_set(r, RN_PASSED, "packets of %u bytes pass in both directions", mtu);
  }
}
