/* gateway/tcp.c */
#include "gateway/tcp.h"

#include <linux/tcp.h>
#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/socket.h>

#define KEEP_ALIVES   3
#define NOT_SENT_MOST (128 << 10) /* in the kernel: a small answer waits behind no more */
#define ACK_MS        2000u       /* in which a live client acknowledges a segment */

void rn_gw_tcp_tune(int fd) {
  static const struct {
    int level, name, value;
  } options[] = {
    { IPPROTO_TCP, TCP_NODELAY, 1 },
    { IPPROTO_TCP, TCP_NOTSENT_LOWAT, NOT_SENT_MOST },
    { SOL_SOCKET, SO_KEEPALIVE, 1 },
    { IPPROTO_TCP, TCP_KEEPIDLE, RN_GW_SILENCE_S / 2 },
    { IPPROTO_TCP, TCP_KEEPINTVL, RN_GW_SILENCE_S / 2 / KEEP_ALIVES },
    { IPPROTO_TCP, TCP_KEEPCNT, KEEP_ALIVES },
  };
  for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++)
    (void)setsockopt(fd, options[i].level, options[i].name, &options[i].value, sizeof(int));
}

enum rn_gw_delivery rn_gw_tcp_delivery(int fd) {
  struct tcp_info info = { 0 };
  (void)getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &(socklen_t){ sizeof(info) });
  if (info.tcpi_unacked == 0 && info.tcpi_notsent_bytes == 0)
    return RN_GW_DELIVERED;
  /* Probes of a closed window are up to two minutes apart, so silence alone proves nothing. */
  const bool was_asked =
      info.tcpi_probes > 1 ||
      (info.tcpi_last_data_sent > ACK_MS && info.tcpi_last_data_sent < info.tcpi_last_ack_recv);
  return was_asked && info.tcpi_last_ack_recv >= RN_GW_SILENCE_S * 1000u ? RN_GW_SILENT
                                                                         : RN_GW_PENDING;
}
