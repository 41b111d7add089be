/* tools/ctl/doctor/check_tcp_buffers.c: guides for other servers tune these, so people ask. */
#include "tools/ctl/doctor/check.h"

void rn_doctor_tcp_buffers(const struct rn_span *s, struct rn_finding *f) {
  (void)s;
  rn_found(f, RN_CHECK_FINE, "no call uses TCP: leave its settings as they are");
}
