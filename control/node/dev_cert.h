/* control/node/dev_cert.h: the certificate of `rpcnetd --dev`. rpcnetd has no cryptography, so it
 * runs rpcnet-control for this. */
#pragma once

/* Makes the key and the self-signed certificate in dir (sys/dev.h), unless both are good for 90
 * more days. Several processes may do so at once. Changes the working directory.
 * RN_OK; RN_ERR_SYS or RN_ERR_CRYPTO, logged. */
int rn_dev_cert_make(const char *dir);
