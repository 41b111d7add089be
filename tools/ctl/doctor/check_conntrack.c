/* tools/ctl/doctor/check_conntrack.c: the firewall's table of connections. When it is full,
 * the kernel drops the first packets of new ones. */
#include "tools/ctl/doctor/check.h"

#include <inttypes.h>

#define SETTINGS   "/proc/sys/net/netfilter/nf_conntrack_"
#define FULL_SHARE 0.8

void rn_doctor_conntrack(const struct rn_span *s, struct rn_finding *f) {
  const int64_t count = rn_host_number(s->host, SETTINGS "count");
  const int64_t most = rn_host_number(s->host, SETTINGS "max");
  char twice[24];
  if (count < 0 || most <= 0 || most > INT32_MAX) {
    rn_found(f, RN_CHECK_FINE, "the kernel tracks no connections, or has no limit for them");
    return;
  }
  const bool is_full = (double)count > FULL_SHARE * (double)most;
  rn_found(f, is_full ? RN_CHECK_SLOW : RN_CHECK_FINE,
           "the kernel tracks %" PRId64 " of at most %" PRId64 " connections", count, most);
  if (!is_full)
    return;
  snprintf(twice, sizeof(twice), "%" PRId64, 2 * most);
  rn_wanted(f, "net.netfilter.nf_conntrack_max = %s, or a notrack rule for the node's UDP port",
            twice);
  rn_doctor_setting(f, twice, SETTINGS "max");
}
