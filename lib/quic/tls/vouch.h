/* lib/quic/tls/vouch.h: lets a client accept a self-signed certificate from some addresses only,
 * which a trust anchor cannot express. */
#pragma once
#include <stdbool.h>

#include <openssl/types.h>

#include "util/addr.h"

struct rn_quic_tls;

struct rn_tls_voucher {
  /* Whether this server may use this certificate. Its name and its time are checked besides. */
  bool (*vouches)(const struct rn_addr *server, const X509 *cert);
};

/* Client role, before the first connection and before sessions are loaded. From now on t verifies
 * servers, even without trust anchors. It asks v about each self-signed certificate that is no
 * anchor. v is not copied, and rn_quic_tls_use drops it. */
void rn_quic_tls_vouch(struct rn_quic_tls *t, const struct rn_tls_voucher *v);
