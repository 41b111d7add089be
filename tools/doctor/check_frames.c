/* tools/doctor/check_frames.c: frames that the node loses. QUIC repeats them, which
 * takes time. */
#include "tools/doctor/check.h"

#define SLOW_SHARE 0.001

static const struct loss {
  const char *counter, *why;
  const char *key; /* a higher value helps; NULL: see wanted */
  const char *wanted;
} losses[] = {
  { "port.rx_missed", "the receive queue was full", "port.rx_descriptors", NULL },
  { "port.no_mbuf", "no packet buffer was free", "memory.packet_buffers", NULL },
  { "port.drop_stuck", "the driver took no frames", NULL, "a link, or a peer, that takes frames" },
  { "net.drop_cut", "they were longer than the MTU", NULL,
    "the same MTU on both sides; without the XDP program, a higher net.core.rmem_max" },
  { "net.drop_no_route", "there is no gateway", NULL, "port.gateway4 or port.gateway6" },
  { "net.drop_no_neigh", "the next hop does not answer", NULL,
    "a port.gateway4 or port.gateway6 that answers" },
  { "lcore.handoff_full", "lcores could not hand them to each other in time", NULL,
    "clients that keep their UDP ports" },
};

void rn_doctor_frames(const struct rn_span *s, struct rn_finding *f) {
  const double frames = rn_span_growth(s, "port.rx_frames") + rn_span_growth(s, "port.tx_frames");
  const struct loss *most = losses;
  for (size_t i = 1; i < sizeof(losses) / sizeof(losses[0]); i++) {
    if (rn_span_growth(s, losses[i].counter) > rn_span_growth(s, most->counter))
      most = &losses[i];
  }
  const double lost = rn_span_growth(s, most->counter);
  if (lost == 0) {
    rn_found(f, RN_CHECK_FINE, "none of %.0f frames was lost", frames);
    return;
  }
  rn_found(f, lost > SLOW_SHARE * frames ? RN_CHECK_SLOW : RN_CHECK_NOTE,
           "%.0f of %.0f frames were lost, because %s (%s)", lost, frames + lost, most->why,
           most->counter);
  if (most->key != NULL) {
    rn_span_advise_twice(s, f, most->key);
  } else {
    rn_wanted(f, "%s", most->wanted);
    rn_command(f, "rpcnetctl capture lost.pcapng");
  }
}
