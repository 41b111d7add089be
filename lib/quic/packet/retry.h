/* lib/quic/packet/retry.h: writes Retry and Version Negotiation packets. Keeps no state; the caller
 * decides when to send them. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* One end's connection ID in a long header, at most 20 bytes here, 255 in Version Negotiation. */
struct rn_retry_cid {
  const uint8_t *data;
  size_t len;
};

/* Writes the length and the bytes at p, as a long header has them. Returns their end. */
uint8_t *rn_retry_cid_put(uint8_t *p, const struct rn_retry_cid *cid);

/* RFC 9001 section 5.8, for the Retry a client receives. */
extern const uint8_t rn_retry_key_v1[16];

/* The expanded key of the integrity tag; one lcore owns each. */
struct rn_retry_codec;

/* Bytes needed; 64-byte aligned. */
size_t rn_retry_codec_footprint(void);
/* Formats mem. RN_OK, or RN_ERR_CRYPTO: see rn_ciphers_open. The key is no secret. */
int rn_retry_codec_init(void *mem, struct rn_retry_codec **out);
void rn_retry_codec_fini(struct rn_retry_codec *k); /* NULL is fine */

/* A version 1 Retry (RFC 9000 section 17.2.5) to out[0..cap). dcid: the client's SCID; scid: ours,
 * the DCID of what the client sends next; odcid: the DCID of the Initial being answered; token is
 * not empty. Returns the length, or 0 when it does not fit or a CID is longer than 20. */
size_t rn_retry_write(const struct rn_retry_codec *k, const struct rn_retry_cid *dcid,
                      const struct rn_retry_cid *scid, const struct rn_retry_cid *odcid,
                      const uint8_t *token, size_t token_bytes, uint8_t *out, size_t cap);

/* The lcore that sends a Version Negotiation packet. */
struct rn_vneg_lcore {
  uint8_t idx;
  uint8_t count; /* lcores of its node, at least 1. When read from a packet, 16 means 16 or more. */
};

/* A Version Negotiation packet (RFC 9000 section 17.2.1). It offers version 1 and one reserved
 * version (section 15), which carries `from` in its free bits. The CIDs are those of the packet
 * being answered, the other way round; up to 255 bytes each. Returns the length, or 0 when it does
 * not fit. */
size_t rn_vneg_write(const struct rn_retry_cid *dcid, const struct rn_retry_cid *scid, uint8_t rnd,
                     struct rn_vneg_lcore from, uint8_t *out, size_t cap);

/* The lcore that sent a Version Negotiation packet. A server of another implementation usually
 * counts as a node with one lcore. Any bytes are safe. In the result idx is below count, or count
 * is 16. */
struct rn_vneg_lcore rn_vneg_read(const uint8_t *packet, size_t len);

#define RN_VERSION_ASK_BYTES 1200u /* below that servers need not answer, RFC 9000 section 14.1 */

/* A datagram that any server answers with Version Negotiation: an Initial of a reserved version,
 * from a client whose connection ID is empty. id: the server's connection ID, any number. */
void rn_version_ask_write(uint64_t id, uint8_t out[RN_VERSION_ASK_BYTES]);
/* True if a Version Negotiation packet answers the datagram with this id. */
bool rn_version_answers(uint64_t id, const uint8_t *packet, size_t len);
