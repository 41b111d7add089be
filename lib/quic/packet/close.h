/* lib/quic/packet/close.h: writes the one packet that refuses a connection which was never made: an
 * Initial with a CONNECTION_CLOSE (RFC 9000 sections 5.2.2 and 8.1.2). Keeps no state; the caller
 * decides when to send it. */
#pragma once
#include <stddef.h>
#include <stdint.h>

#include "quic/crypto/aead.h"
#include "quic/packet/retry.h"

#define RN_CLOSE_BYTES_MAX 70

/* Answers a client's Initial of version 1. dcid is the Initial's SCID; scid is its DCID, from which
 * the keys derive. At most 20 bytes each. code: RFC 9000 section 20.1, below 64. pool lends two
 * contexts for the call. Returns the length, at most RN_CLOSE_BYTES_MAX; 0 when it does not fit or
 * the pool is empty. */
size_t rn_close_write(struct rn_aead_pool *pool, const struct rn_retry_cid *dcid,
                      const struct rn_retry_cid *scid, uint8_t code, uint8_t *out, size_t cap);
