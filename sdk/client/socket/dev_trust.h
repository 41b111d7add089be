/* sdk/client/socket/dev_trust.h: trust in the certificate of this user's `rpcnetd --dev`. */
#pragma once
#include "quic/tls/vouch.h"

/* Vouches for that certificate at loopback addresses. It reads the file during the handshake, so a
 * client may be older than the node and its certificate. */
extern const struct rn_tls_voucher rn_dev_voucher;
