/* tools/ctl/doctor/check_governor.c: cores that slow down to save power. */
#include "tools/ctl/doctor/check.h"

#include <string.h>

#define GOVERNOR  "/cpufreq/scaling_governor"
#define CORES_MAX 1024u
#define BUSY      0.5

void rn_doctor_governor(const struct rn_span *s, struct rn_finding *f) {
  uint32_t cores[RN_CONFIG_LCORES_MAX];
  const uint32_t pinned = rn_doctor_cores(s->last, cores);
  for (uint32_t i = 0; i < (pinned > 0 ? pinned : CORES_MAX); i++) {
    const uint32_t core = pinned > 0 ? cores[i] : i;
    const struct rn_word governor = rn_host_read(s->host, RN_DOCTOR_CPUS "cpu%u" GOVERNOR, core);
    if (governor.text[0] == '\0' && i == 0) {
      rn_found(f, RN_CHECK_UNKNOWN, "the CPU frequency governor is not visible, as in most VMs");
      return;
    }
    if (governor.text[0] == '\0')
      break;
    if (strcmp(governor.text, "performance") == 0)
      continue;
    /* Power is worth saving on a machine whose node has time, and no cores of its own. */
    const bool matters =
        pinned > 0 || rn_span_lcore_count(s) == 0 || rn_span_peak(s, "busy_share").value > BUSY;
    rn_found(f, matters ? RN_CHECK_NOTE : RN_CHECK_FINE, "core %u has the governor %s, %s", core,
             governor.text,
             matters ? "so it is slow after an idle period" : "but the node is lightly loaded");
    if (matters) {
      rn_wanted(f, "the governor performance");
      rn_doctor_setting(f, "performance", RN_DOCTOR_CPUS "cpu%s" GOVERNOR,
                        pinned > 0 ? rn_doctor_braces(cores, pinned).text : "[0-9]*");
    }
    return;
  }
  rn_found(f, RN_CHECK_FINE, "the cores have the governor performance");
}
