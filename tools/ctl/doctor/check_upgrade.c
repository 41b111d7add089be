/* tools/ctl/doctor/check_upgrade.c: a node that is older than its installed programs. */
#include "tools/ctl/doctor/check.h"

void rn_doctor_upgrade(const struct rn_span *s, struct rn_finding *f) {
  const char *version = rn_json_text(rn_span_status(s, ""), "version");
  if (!yyjson_get_bool(rn_span_status(s, "/restart_due"))) {
    rn_found(f, RN_CHECK_FINE, "the node runs the installed programs, version %s", version);
    return;
  }
  if (yyjson_get_bool(rn_span_status(s, "/upgraded"))) {
    rn_found(f, RN_CHECK_NOTE, "the data plane is from before the upgrade to %s: a restart is due",
             version);
    rn_command(f, RN_DOCTOR_RESTART);
    return;
  }
  rn_found(f, RN_CHECK_NOTE, "the installed programs have changed, and %s runs: a restart is due",
           version);
  rn_wanted(
      f,
      "a restart; between compatible versions, rpcnetctl upgrade replaces all but the data plane");
  rn_command(f, RN_DOCTOR_RESTART);
}
