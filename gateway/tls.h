/* gateway/tls.h: the gateway's own certificate, and what it asks of its clients'. */
#pragma once
#include <openssl/types.h>

#include "gateway/options.h"

/* Reads the files that the options name. NULL: the reason is logged. */
SSL_CTX *rn_gw_tls_new(const struct rn_gw_options *o);
