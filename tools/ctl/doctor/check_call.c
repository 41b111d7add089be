/* tools/ctl/doctor/check_call.c: whether the node answers a real call. */
#include "tools/ctl/doctor/check.h"

void rn_doctor_call(const struct rn_span *s, struct rn_finding *f) {
  const struct rn_doctor_call *call = &s->last->call;
  const char *addr = rn_json_text(rn_span_status(s, "/port"), "local_addr");
  if (call->result == RN_DOCTOR_CALL_NONE) {
    rn_found(f, RN_CHECK_UNKNOWN, "no call was made%s%s", call->why[0] != '\0' ? ": " : "",
             call->why);
  } else if (call->result == RN_DOCTOR_CALL_ANSWERED) {
    rn_found(f, RN_CHECK_FINE, "%s answered in %.1f ms, with the handshake", addr,
             (double)call->took_ns / 1e6);
  } else {
    rn_found(f, rn_span_calls(s) > 0 ? RN_CHECK_NOTE : RN_CHECK_BROKEN, "a call to %s failed: %s",
             addr, call->why);
    rn_wanted(f, "the interface lo up, and no firewall rule or block against this machine");
    rn_command(f, "ip link show lo; nft list ruleset; rpcnetctl block");
  }
}
