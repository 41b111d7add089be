/* sdk/client/socket/key.h: the private key of a client's own certificate. */
#pragma once
#include <stddef.h>

#include <openssl/types.h>

struct rn_client_config;

/* Reads cfg->key_pem and compares it with the first certificate in cfg->cert_pem. RN_OK: the caller
 * frees *out with EVP_PKEY_free; RN_ERR_INVAL with err_text naming what is wrong. */
int rn_client_key(const struct rn_client_config *cfg, EVP_PKEY **out, char *err_text,
                  size_t err_text_bytes);
