/* gateway/tls.h: the gateway's own certificate, and what it asks of its clients'. */
#pragma once
#include <openssl/types.h>

#include "gateway/options.h"

struct rn_gw_tls {
  SSL_CTX *ctx;               /* NULL without --tls-cert */
  char *chain, *client_chain; /* of --tls-cert and --cert, as PEM; NULL: none */
};

/* Reads the files that the options name. in_use: what they replace; all zeros at the start. False:
 * the reason is logged. Call rn_gw_tls_free in both cases. */
bool rn_gw_tls_read(const struct rn_gw_options *o, const struct rn_gw_tls *in_use,
                    struct rn_gw_tls *out);

/* A number that changes when a file of the options is written or replaced. */
uint64_t rn_gw_tls_stamp(const struct rn_gw_options *o);

/* Connections keep their own reference to the context. */
void rn_gw_tls_free(struct rn_gw_tls *t);

/* When the first certificate of the client's chain expires, also of a resumed one. Unix time. */
int64_t rn_gw_tls_client_end_s(SSL *ssl);
