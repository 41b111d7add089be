/* tools/ctl/doctor/check_handshakes.c: clients that connect again and again. A handshake costs
 * as much as about a hundred calls. */
#include "tools/ctl/doctor/check.h"

#define CALLS_SHARE 0.01
#define LEAST_PER_S 20 /* fewer take about a percent of a core at most */

void rn_doctor_handshakes(const struct rn_span *s, struct rn_finding *f) {
  const double accepted = rn_span_growth(s, "quic.conns_accepted"), calls = rn_span_calls(s);
  const double failed = rn_span_growth(s, "quic.closed_handshake");
  const double stayed =
      rn_doctor_metric(s->last, "quic.conns") - rn_doctor_metric(s->first, "quic.conns");
  const double passing = stayed > 0 ? accepted - stayed : accepted;
  if (failed >= s->seconds && 2 * failed > accepted) {
    rn_found(f, RN_CHECK_SLOW, "%.0f handshakes failed in %.0f s, and %.0f were completed", failed,
             s->seconds, rn_span_growth(s, "quic.conns_ready"));
    rn_wanted(f, "clients that trust this node's certificate, and ask for a name in it");
    rn_command(f, "rpcnetctl qlog next");
  } else if (passing >= LEAST_PER_S * s->seconds && passing > CALLS_SHARE * calls) {
    rn_found(f, RN_CHECK_SLOW,
             "clients keep reconnecting: %.0f handshakes/s for %.0f calls/s, and each handshake "
             "costs as much as hundreds of calls",
             accepted / s->seconds, calls / s->seconds);
    rn_wanted(
        f,
        "clients that reuse their connections; the newest connections show which clients do not");
    rn_command(f, "rpcnetctl connections");
  } else {
    rn_found(f, RN_CHECK_FINE, "%.0f handshakes for %.0f calls", accepted, calls);
  }
}
