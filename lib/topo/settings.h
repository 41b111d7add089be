/* lib/topo/settings.h: the settings that can be replaced while lcores serve: the configuration
 * except for its START keys, the node's certificate, and the trust anchors for clients and for
 * peers. Control sends them to each lcore as one block of bytes, in pieces (SETTINGS in
 * lib/schema/messages.def):
 *
 *   struct rn_settings_hdr | struct rn_config | certificate chain | anchors for clients |
 *   anchors for peers */
#pragma once
#include <stddef.h>
#include <stdint.h>

#include "topo/topo.h"

struct rn_settings_hdr {
  uint32_t config_bytes; /* sizeof(struct rn_config) */
  uint32_t cert_bytes, ca_bytes, peer_ca_bytes;
};

struct rn_settings {
  const struct rn_config *config; /* keys that only control uses have their defaults */
  struct rn_topo_blobs texts;
};

#define RN_SETTINGS_BYTES_MAX                                                                      \
  (sizeof(struct rn_settings_hdr) + sizeof(struct rn_config) + 3 * (size_t)RN_TOPO_BLOB_MAX)

/* Bytes of the block with these settings. */
size_t rn_settings_bytes(const struct rn_settings *s);
/* Writes a piece of the block, from its byte `offset` on, to out[0..room). Returns the bytes
 * written; 0 at the block's end. */
size_t rn_settings_piece(const struct rn_settings *s, size_t offset, uint8_t *out, size_t room);

/* Finds the settings in a block; *out points into the block. The block is aligned as from malloc,
 * and any bytes are safe. running: the node's current configuration. RN_OK; RN_ERR_INVAL if the
 * running node cannot use these settings, with the reason in why. */
int rn_settings_read(const struct rn_config *running, const uint8_t *block, size_t bytes,
                     struct rn_settings *out, char *why, size_t why_bytes);

/* The configuration in a block that rn_settings_read has accepted. */
const struct rn_config *rn_settings_config(const uint8_t *block);

/* A hash over the settings, so that control and lcores can tell whether their settings match. */
uint64_t rn_settings_version(const struct rn_settings *s);
/* The ID of a certificate chain's private key, as used in requests for signatures (SIGN_REQ). */
uint32_t rn_settings_key(const struct rn_topo_blob *cert);

/* Why a node with this configuration cannot serve with texts of these sizes; NULL: it can. Static
 * text. */
const char *rn_settings_fault(const struct rn_config *cfg, uint64_t cert_bytes, uint64_t ca_bytes,
                              uint64_t peer_ca_bytes);
