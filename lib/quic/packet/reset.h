/* lib/quic/packet/reset.h: writes a Stateless Reset (RFC 9000 section 10.3). Keeps no state; the
 * caller decides when to send it. The token is rn_cid_reset_token of the DCID being answered. */
#pragma once
#include <stddef.h>
#include <stdint.h>

#define RN_RESET_RND_BYTES 27
#define RN_RESET_BYTES_MAX (RN_RESET_RND_BYTES + 16)

/* Writes a Stateless Reset to out[0..cap), in answer to a datagram of rx_bytes. It is at least one
 * byte shorter, so that two endpoints without state cannot answer each other for ever. Where it
 * can, it is as long as a short header packet with one of our CIDs. Returns the length; 0 when it
 * would be below the minimum of 21 bytes, or cap is too small. */
size_t rn_reset_write(size_t rx_bytes, const uint8_t token[16],
                      const uint8_t rnd[RN_RESET_RND_BYTES], uint8_t *out, size_t cap);
