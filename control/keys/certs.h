/* control/keys/certs.h: the node's certificate and private key, and its trust anchors: the files of
 * tls.cert, tls.key, tls.ca and cluster.ca. */
#pragma once
#include <stddef.h>
#include <stdint.h>

#include "cert/chain.h"
#include "control/config/config.h"
#include "control/keys/keys.h"
#include "control/shared/parent_msg.h"
#include "topo/topo.h"

/* All zero: none. */
struct rn_certs {
  struct rn_keys *keys; /* of tls.cert and tls.key */
  char *ca_pem;         /* trust anchors for clients; NULL: they are not asked for a certificate */
  size_t ca_bytes;
  char *peer_ca_pem; /* with cluster.enabled: trust anchors for peers that are dialled; else NULL */
  size_t peer_ca_bytes;
  struct rn_chain_verdict verdict; /* the last one; all zero: none yet */
};

/* Reads the open files. fds is indexed by enum rn_parent_file, minus RN_PARENT_FILE_CERT; -1: no
 * file. The descriptors stay the caller's. RN_OK; RN_ERR_CONFIG or RN_ERR_SYS with all that is
 * wrong in why, and *out is empty. why is empty if tls.cert or tls.key is not there. */
int rn_certs_load(const struct rn_config *cfg, const int fds[RN_PARENT_CERT_FILES],
                  struct rn_certs *out, char *why, size_t why_bytes);
void rn_certs_free(struct rn_certs *c); /* wipes the key, and empties c */

/* The texts that the data plane gets. They stay c's. */
struct rn_topo_blobs rn_certs_texts(const struct rn_certs *c);

/* Verifies the chain as a client would at the time now_s (seconds since 1970), and sets
 * c->verdict. before: the certificates that c is to replace, or NULL. */
void rn_certs_judge(struct rn_certs *c, const struct rn_config *cfg, const struct rn_certs *before,
                    int64_t now_s);
/* c->verdict, made anew if time has changed it. */
const struct rn_chain_verdict *rn_certs_verdict(struct rn_certs *c, const struct rn_config *cfg,
                                                int64_t now_s);

/* Writes c->verdict as a warning for the operator. False: it is fine, and out is empty. */
#define RN_CERTS_WARNING_BYTES 768u
bool rn_certs_warning(const struct rn_certs *c, const struct rn_config *cfg,
                      char out[RN_CERTS_WARNING_BYTES]);
