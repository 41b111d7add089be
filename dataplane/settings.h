/* dataplane/settings.h: replaces an lcore's configuration and certificates while it serves. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "ring/msg.h"
#include "topo/settings.h"

struct rn_lcore;

/* What the lcore does next for a complete block. */
enum rn_settings_stage {
  RN_SETTINGS_NOTHING,
  RN_SETTINGS_BEGIN_CLIENTS, /* TLS for those that dial us */
  RN_SETTINGS_READ_CLIENTS,
  RN_SETTINGS_BEGIN_PEERS, /* TLS for connections that we dial */
  RN_SETTINGS_READ_PEERS,
};

struct rn_lcore_settings {
  uint64_t version; /* in use: rn_settings_version */
  uint64_t next;    /* version of the block that comes in, or that is ready for use */
  uint8_t *block;   /* NULL: there is none */
  uint32_t bytes;   /* of the whole block */
  uint32_t got;     /* bytes received so far */
  bool ready;       /* TLS and modules are ready to use next */
  bool frees;       /* replaced trust anchors are left */
  enum rn_settings_stage stage;
  struct rn_settings of_block; /* during the stages */
};

/* Makes lc->tls and lc->peer_tls from the texts in the region. RN_OK, or an error of
 * rn_quic_tls_new with why. */
int rn_lcore_settings_init(struct rn_lcore *lc, char *why, size_t why_bytes);

/* Handles SETTINGS, and answers it. The last piece is answered by the last step. */
void rn_lcore_settings_take(struct rn_lcore *lc, const struct rn_msg *m);

/* TLS takes many milliseconds to set up, so each turn does one step of that. */
static inline bool rn_lcore_settings_pending(const struct rn_lcore_settings *s) {
  return s->stage != RN_SETTINGS_NOTHING || s->frees;
}
void rn_lcore_settings_step(struct rn_lcore *lc);
