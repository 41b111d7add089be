/* tools/ctl/doctor/check_quota.c: a limit of processor time that stops the data plane.
 *
 * When a control group has used up its quota, the kernel stops it until the next period, mostly
 * 100 ms later. Packets wait in the driver meanwhile, so the node's latency does not show it. */
#include "tools/ctl/doctor/check.h"

#define STOPPED_SHARE 0.05
#define STOPS_LEAST   2

void rn_doctor_quota(const struct rn_span *s, struct rn_finding *f) {
  const struct rn_doctor_counters *before = &s->first->counters, *after = &s->last->counters;
  const double periods = (double)(after->quota_periods - before->quota_periods);
  const double stops = (double)(after->quota_stops - before->quota_stops);
  if (before->quota_periods < 0 || after->quota_periods < 0) {
    rn_found(f, RN_CHECK_UNKNOWN, "the data plane's control group shows no cpu.stat");
  } else if (stops >= STOPS_LEAST && stops > STOPPED_SHARE * periods) {
    rn_found(f, RN_CHECK_SLOW, "a CPU quota throttled the node in %.0f of %.0f periods", stops,
             periods);
    rn_wanted(f, "no quota: Docker's --cpus, a CPU limit of Kubernetes, or systemd's CPUQuota");
    rn_command(
        f, "docker update --cpu-quota -1 CONTAINER, or: systemctl set-property rpcnet CPUQuota=");
  } else {
    rn_found(f, RN_CHECK_FINE, "a CPU quota throttled the node %.0f times", stops);
  }
}
