/* tools/ctl/doctor/check_memory.c: memory of the node that is swapped out, or could be. */
#include "tools/ctl/doctor/check.h"

#include <stdlib.h>
#include <string.h>

/* A line of /proc/PID/status, in kB. -1: the process is not visible. In another PID namespace the
 * number belongs to another process, so the name is compared. */
static long long kb_of(const struct rn_span *s, const char *pid_pointer, const char *key) {
  const uint32_t pid = (uint32_t)yyjson_get_uint(rn_span_status(s, pid_pointer));
  if (strncmp(rn_host_field(s->host, "Name:", "/proc/%u/status", pid).text, "rpcnet-", 7) != 0)
    return -1;
  return strtoll(rn_host_field(s->host, key, "/proc/%u/status", pid).text, NULL, 10);
}

void rn_doctor_memory(const struct rn_span *s, struct rn_finding *f) {
  const long long swapped = kb_of(s, "/dataplane/pid", "VmSwap:");
  const long long locked = kb_of(s, "/control/pid", "VmLck:");
  const bool has_swap =
      strtoll(rn_host_field(s->host, "SwapTotal:", "/proc/meminfo").text, NULL, 10) > 0;
  if (swapped < 0 || locked < 0) {
    rn_found(f, RN_CHECK_UNKNOWN, "the node's processes are not visible in /proc");
  } else if (swapped > 0) {
    rn_found(f, RN_CHECK_SLOW,
             "%lld kB of the data plane are swapped out: an lcore stops when it needs them",
             swapped);
    rn_command(f, "systemctl set-property rpcnet MemorySwapMax=0 && " RN_DOCTOR_RESTART);
  } else if (locked == 0 && has_swap) {
    rn_found(f, RN_CHECK_NOTE, "the memory of the private key is not locked, and there is swap");
    rn_wanted(f, "LimitMEMLOCK=infinity in the unit");
    rn_command(f, "systemctl edit rpcnet && " RN_DOCTOR_RESTART);
  } else {
    rn_found(f, RN_CHECK_FINE, "nothing is swapped out, and the private key is safe from swapping");
  }
}
