/* control/certs.h: the node's certificate and private key, and its trust anchors: the files of
 * tls.cert, tls.key, tls.ca and cluster.ca. */
#pragma once
#include <stddef.h>
#include <stdint.h>

#include "control/config.h"
#include "control/keys.h"
#include "control/parent_msg.h"
#include "topo/topo.h"

/* All zero: none. */
struct rn_certs {
  struct rn_keys *keys; /* of tls.cert and tls.key */
  char *ca_pem;         /* trust anchors for clients; NULL: they are not asked for a certificate */
  size_t ca_bytes;
  char *peer_ca_pem; /* with cluster.enabled: trust anchors for peers that are dialled; else NULL */
  size_t peer_ca_bytes;
};

/* Reads the open files. fds is indexed by enum rn_parent_file, minus RN_PARENT_FILE_CERT; -1: no
 * file. The descriptors stay the caller's. RN_OK; RN_ERR_CONFIG or RN_ERR_SYS with all that is
 * wrong in why, and *out is empty. why is empty if tls.cert or tls.key is not there. */
int rn_certs_load(const struct rn_config *cfg, const int fds[RN_PARENT_CERT_FILES],
                  struct rn_certs *out, char *why, size_t why_bytes);
void rn_certs_free(struct rn_certs *c); /* wipes the key, and empties c */

/* The texts that the data plane gets. They stay c's. */
struct rn_topo_blobs rn_certs_texts(const struct rn_certs *c);

/* Returns why clients would refuse the certificate at the time now_s (seconds since 1970); NULL: no
 * reason is known. Static text. */
const char *rn_certs_fault(const struct rn_certs *c, int64_t now_s);
