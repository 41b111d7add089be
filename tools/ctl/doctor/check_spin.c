/* tools/ctl/doctor/check_spin.c: lcores that never sleep. That is right on cores of their own.
 * Elsewhere the kernel takes the core away for whole time slices. */
#include "tools/ctl/doctor/check.h"

#include <string.h>

#define MOSTLY_IDLE 0.5

void rn_doctor_spin(const struct rn_span *s, struct rn_finding *f) {
  uint32_t cores[RN_CONFIG_LCORES_MAX];
  const bool pinned = rn_doctor_cores(s->last, cores) > 0;
  const double busy = rn_span_peak(s, "busy_share").value;
  if (strcmp(rn_span_config(s, "lcores.idle"), "spin") != 0) {
    rn_found(f, RN_CHECK_FINE, "lcores sleep when they have no work");
  } else if (pinned || busy >= MOSTLY_IDLE) {
    rn_found(f, RN_CHECK_FINE, "lcores spin, %s, and are up to %.0f %% busy",
             pinned ? "on their own cores" : "not pinned", 100 * busy);
  } else {
    rn_found(f, RN_CHECK_SLOW,
             "lcores.idle is spin, on shared cores: the data plane uses %.0f %% of a core, but no "
             "lcore is more than %.0f %% busy",
             100 * rn_span_cpu(s, "dataplane"), 100 * busy);
    rn_span_advise(s, f, "lcores.idle", "adaptive");
  }
}
