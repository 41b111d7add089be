/* tools/ctl/doctor/check_udp_buffers.c: the buffers of UDP sockets. A node's port has no
 * such socket, but clients and Rust workers on this machine have. */
#include "tools/ctl/doctor/check.h"

#include <inttypes.h>

#define ENOUGH_BYTES 4194304
#define ENOUGH_TEXT  "4194304"

static bool is_small(const struct rn_span *s, const char *name) {
  const int64_t bytes = rn_host_number(s->host, "/proc/sys/net/core/%s", name);
  return bytes >= 0 && bytes < ENOUGH_BYTES;
}

void rn_doctor_udp_buffers(const struct rn_span *s, struct rn_finding *f) {
  const struct rn_doctor_counters *a = &s->first->counters, *b = &s->last->counters;
  const int64_t in = b->udp_receive_drops - a->udp_receive_drops;
  const int64_t out = b->udp_send_drops - a->udp_send_drops;
  if (a->udp_receive_drops < 0) {
    rn_found(f, RN_CHECK_UNKNOWN, "/proc/net/snmp cannot be read");
    return;
  }
  if (in <= 0 && out <= 0) {
    rn_found(f, RN_CHECK_FINE, "no UDP socket lost a datagram, so larger buffers change nothing");
    return;
  }
  const bool reads = in > 0 && is_small(s, "rmem_max"), writes = out > 0 && is_small(s, "wmem_max");
  rn_found(f, reads || writes ? RN_CHECK_SLOW : RN_CHECK_NOTE,
           "UDP sockets had no room for %" PRId64 " received and %" PRId64
           " sent datagrams in %.0f s",
           in, out, s->seconds);
  if (reads || writes) {
    rn_wanted(f, "buffers of 4 MiB; then restart the programs that own these sockets");
    rn_doctor_setting(f, ENOUGH_TEXT, "/proc/sys/net/core/%smem_max",
                      !writes  ? "r"
                      : !reads ? "w"
                               : "{r,w}");
  } else {
    rn_wanted(f, "programs that read their sockets in time, and ask for large buffers");
    rn_command(f, "ss -uanmp");
  }
}
