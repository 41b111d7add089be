/* lib/cert/names.h: the names in a certificate. */
#pragma once
#include <openssl/types.h>

#include "util/identity.h"

/* Reads the names of a certificate that has been verified. RN_OK or RN_ERR_CRYPTO. */
int rn_cert_identity(X509 *cert, struct rn_identity *out);
