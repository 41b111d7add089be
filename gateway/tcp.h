/* gateway/tcp.h: the TCP socket of a client.
 *
 * Keep-alives find a dead client while nothing is sent, and rn_gw_tcp_delivery finds it otherwise.
 * TCP_USER_TIMEOUT cannot do that, because it also ends a live client that has paused reading. */
#pragma once

#define RN_GW_SILENCE_S 60 /* after which a client's machine counts as gone */

enum rn_gw_delivery {
  RN_GW_DELIVERED, /* the client's machine has all that was written */
  RN_GW_PENDING,
  RN_GW_SILENT, /* it has left data or window probes unanswered, and is gone */
};

/* Sets the options of a new connection. */
void rn_gw_tcp_tune(int fd);

enum rn_gw_delivery rn_gw_tcp_delivery(int fd);
