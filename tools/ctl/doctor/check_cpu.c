/* tools/ctl/doctor/check_cpu.c: the symptom "more than 80 % of the processor at low load". */
#include "tools/ctl/doctor/check.h"

#include <stdlib.h>
#include <string.h>

#define HIGH_SHARE    0.8   /* of a core for each lcore */
#define LOW_PER_S     10000 /* calls and items, for each lcore */
#define CONTROL_SHARE 0.3   /* of a core */
#define LARGE_BYTES   16384 /* of a request and its answer */
#define TRACES_PER_S  1000

/* For the values that matter here: "100us" is 100. */
static bool traces_often(const struct rn_span *s) {
  char *unit;
  const double number = strtod(rn_span_config(s, "lcores.trace_interval"), &unit);
  return strcmp(unit, "us") == 0 && number * TRACES_PER_S < 1e6;
}

static void explain_control(const struct rn_span *s, struct rn_finding *f) {
  rn_found_more(f, ": rpcnet-control alone takes %.0f %%", 100 * rn_span_cpu(s, "control"));
  if (rn_span_status(s, "/cluster") != NULL) {
    rn_found_more(f, ", with %.0f gossip messages/s",
                  (rn_span_growth(s, "gossip.heard") + rn_span_growth(s, "gossip.asks")) /
                      s->seconds);
    rn_span_advise_twice(s, f, "cluster.gossip_interval");
  } else {
    rn_command(f, "perf record -g -p %.0f -- sleep 10",
               yyjson_get_num(rn_span_status(s, "/control/pid")));
  }
}

static void explain_cpu(const struct rn_span *s, struct rn_finding *f, double messages) {
  const double bytes = rn_span_growth(s, "quic.rx_bytes") + rn_span_growth(s, "quic.tx_bytes");
  const struct rn_span_peak busy = rn_span_peak(s, "busy_share");
  if (rn_span_found(s, RN_DOCTOR_spin)) {
    rn_span_blame(s, f, RN_DOCTOR_spin);
  } else if (rn_span_found(s, RN_DOCTOR_handshakes)) {
    rn_span_blame(s, f, RN_DOCTOR_handshakes);
  } else if (rn_span_cpu(s, "control") > CONTROL_SHARE) {
    explain_control(s, f);
  } else if (strcmp(rn_span_config(s, "lcores.idle"), "spin") == 0 && busy.value < HIGH_SHARE) {
    f->verdict = RN_CHECK_FINE;
    rn_found_more(f, ": lcores.idle is spin, and at most %.0f %% is work", 100 * busy.value);
  } else if (s->earlier[RN_DOCTOR_build].verdict == RN_CHECK_NOTE) {
    rn_span_blame(s, f, RN_DOCTOR_build);
  } else if (rn_doctor_metric(s->last, "lcore.capturing") > 0) {
    rn_found_more(f, ": a capture copies the frames");
    rn_wanted(f, "no running rpcnetctl capture");
  } else if (traces_often(s)) {
    rn_found_more(f, ": nearly every call is traced");
    rn_span_advise(s, f, "lcores.trace_interval", "10ms");
  } else if (messages > 0 && bytes > LARGE_BYTES * messages) {
    f->verdict = RN_CHECK_NOTE;
    rn_found_more(f, ": a call has %.0f kB, and each byte is encrypted and copied",
                  bytes / messages / 1e3);
  } else {
    rn_found_more(f, ", for none of the usual reasons");
    rn_command(f, "perf record -g -t %.0f -- sleep 10",
               rn_span_usual(s, "/dataplane/lcores/%u/tid", busy.lcore_idx));
  }
}

void rn_doctor_cpu(const struct rn_span *s, struct rn_finding *f) {
  const double lcores = rn_span_lcore_count(s);
  const double cores = rn_span_cpu(s, "dataplane") + rn_span_cpu(s, "control");
  const double messages = rn_span_calls(s) + rn_span_growth(s, "rpc.stream_items_rx") +
                          rn_span_growth(s, "rpc.stream_items_tx");
  const bool is_high = cores > HIGH_SHARE * lcores && messages < LOW_PER_S * lcores * s->seconds;
  rn_found(f, is_high ? RN_CHECK_SLOW : RN_CHECK_FINE,
           "the node uses %.0f %% of a core for %.0f calls/s", 100 * cores,
           rn_span_calls(s) / s->seconds);
  if (is_high)
    explain_cpu(s, f, messages);
}
