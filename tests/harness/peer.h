/* tests/harness/peer.h: an endpoint with the settings that tests want, and an application
 * that counts and echoes. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "harness/net.h"
#include "harness/pki.h"
#include "quic/quic.h"
#include "quic/tls/tls.h"

struct peer {
  struct rn_quic *q;
  struct rn_wheel wheel; /* for the endpoint and the modules on top of it */
  struct rn_quic_tls *tls;
  struct rn_quic_params params;
  void *mem;
  size_t mem_bytes;
  const struct pki *pki;
  struct rn_rng rng;
  /* what the application does */
  bool echo;       /* sends back all stream data, and FIN after FIN */
  bool defer_sign; /* keeps the request in sign_*; the test answers it */
  bool refuse_sign;
  bool no_credit; /* never gives flow control credit */
  /* what it saw */
  struct rn_quic_conn *conn; /* the last connection that became ready */
  uint32_t ready, closed, streams_open, streams_closed, resets, stops, writables, available;
  /* hash: FNV over the data of all streams, in order of arrival. A hash for each stream would need
   * more state. */
  uint64_t bytes, fins, hash;
  struct rn_quic_close why;
  uint64_t sign_job;
  uint16_t sign_scheme;
  uint8_t sign_tbs[RN_QUIC_TBS_BYTES_MAX];
  size_t sign_tbs_bytes;
  uint32_t foreign;
};

/* peer_prepare sets the defaults: a server if pki is given, 64 connections, 256 streams each,
 * windows of 1 MiB, idle timeout 30 s. Change p->params before peer_start. ca: the certificate that
 * the client trusts; NULL: it trusts any. */
void peer_prepare(struct peer *p, const struct pki *pki, uint64_t seed);
void peer_start(struct peer *p, const struct pki *ca,
                const struct rn_quic_tls_config *tls_override);
void peer_stop(struct peer *p);
/* peer_start in two steps, so that many peers can share one TLS context. The caller still owns the
 * context. own: NULL for a client. */
struct rn_quic_tls *peer_tls(const struct pki *own, const struct pki *ca,
                             const struct rn_quic_tls_config *tls_override);
void peer_start_with(struct peer *p, struct rn_quic_tls *tls);
/* The endpoint's events->sign, for tests that have events of their own. */
int peer_sign(struct peer *p, const struct rn_quic_sign_req *req);

/* Zeroed memory for an object with a footprint; 64-byte aligned. bytes: a multiple of 64. Aborts
 * when there is no memory. */
void *region_new(size_t bytes);
void region_free(void *mem, size_t bytes);
