/* tools/ctl/doctor/check_backlog.c: frames that the kernel drops before any program sees
 * them. */
#include "tools/ctl/doctor/check.h"

#include <inttypes.h>

#define SETTING "/proc/sys/net/core/netdev_max_backlog"

void rn_doctor_backlog(const struct rn_span *s, struct rn_finding *f) {
  const int64_t drops = s->last->counters.backlog_drops - s->first->counters.backlog_drops;
  const int64_t length = rn_host_number(s->host, SETTING);
  char twice[24];
  if (s->first->counters.backlog_drops < 0) {
    rn_found(f, RN_CHECK_UNKNOWN, "/proc/net/softnet_stat cannot be read");
    return;
  }
  if (drops <= 0) {
    rn_found(f, RN_CHECK_FINE, "the kernel's backlog dropped no frame");
    return;
  }
  rn_found(f, RN_CHECK_SLOW, "the kernel's backlog dropped %" PRId64 " frames in %.0f s", drops,
           s->seconds);
  if (length <= 0 || length > INT32_MAX / 2) { /* a container does not see it */
    rn_wanted(f, "net.core.netdev_max_backlog doubled, on the host");
    return;
  }
  snprintf(twice, sizeof(twice), "%" PRId64, 2 * length);
  rn_wanted(f, "net.core.netdev_max_backlog = %s", twice);
  rn_doctor_setting(f, twice, SETTING);
}
