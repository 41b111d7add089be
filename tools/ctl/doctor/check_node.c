/* tools/ctl/doctor/check_node.c: whether a node runs and takes clients. */
#include "tools/ctl/doctor/check.h"

static double starts_of(const struct rn_doctor_sample *sample) {
  return yyjson_get_num(
      yyjson_ptr_get(rn_doctor_result(sample, RN_DOCTOR_STATUS), "/dataplane/starts"));
}

void rn_doctor_node(const struct rn_span *s, struct rn_finding *f) {
  yyjson_val *status = rn_span_status(s, ""), *health = rn_span_status(s, "/health");
  const double before = starts_of(s->first), now = starts_of(s->last);
  if (s->last->is_denied) {
    rn_found(f, RN_CHECK_UNKNOWN, "this user may not use the node's admin socket");
    rn_wanted(f, "a member of the group rpcnet, or root");
    return;
  }
  if (status == NULL) {
    rn_found(f, RN_CHECK_BROKEN, "%s", s->last->no_status);
  } else if (before > 0 && now > before) {
    rn_found(f, RN_CHECK_BROKEN, "the data plane was started again %.0f times in %.0f s",
             now - before, s->seconds);
  } else if (!yyjson_get_bool(yyjson_obj_get(health, "accepts"))) {
    rn_found(f, RN_CHECK_BROKEN, "the node takes no new clients: %s",
             rn_json_text(health, "reason"));
  } else if (yyjson_obj_get(health, "deleted_socket") != NULL) {
    rn_found(f, RN_CHECK_BROKEN, "the socket %s was deleted, so no service can attach",
             rn_json_text(health, "deleted_socket"));
    rn_command(f, "systemctl restart rpcnet");
    return;
  } else {
    rn_found(f, RN_CHECK_FINE, "%s takes clients", rn_json_text(status, "node"));
    return;
  }
  rn_command(f, "journalctl -u rpcnet -n 50");
}
