/* tools/ctl/doctor/check_smt.c: two lcores on the hyperthreads of one core. */
#include "tools/ctl/doctor/check.h"

void rn_doctor_smt(const struct rn_span *s, struct rn_finding *f) {
  uint32_t cores[RN_CONFIG_LCORES_MAX];
  const uint32_t pinned = rn_doctor_cores(s->last, cores);
  for (uint32_t i = 0; i + 1 < pinned; i++) {
    const struct rn_word siblings =
        rn_host_read(s->host, RN_DOCTOR_CPUS "cpu%u/topology/thread_siblings_list", cores[i]);
    if (siblings.text[0] == '\0') {
      rn_found(f, RN_CHECK_UNKNOWN, "the hyperthreads of core %u are not visible", cores[i]);
      return;
    }
    for (uint32_t k = i + 1; k < pinned; k++) {
      if (!rn_host_list_has(siblings.text, cores[k]))
        continue;
      rn_found(f, RN_CHECK_NOTE, "lcores %u and %u are on hyperthreads of one core: %s", i, k,
               siblings.text);
      rn_wanted(f, "lcores.cores on different physical cores (the column CORE)");
      rn_command(f, "lscpu -e");
      return;
    }
  }
  rn_found(f, RN_CHECK_FINE, "no two lcores are pinned to one core");
}
