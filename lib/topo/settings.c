/* lib/topo/settings.c */
#include "topo/settings.h"

#include <stdio.h>
#include <string.h>

#include "config/table.h"
#include "util/err.h"
#include "util/hash.h"

static struct rn_settings_hdr hdr_of(const struct rn_settings *s) {
  return (struct rn_settings_hdr){ .config_bytes = sizeof(*s->config),
                                   .cert_bytes = (uint32_t)s->texts.cert.bytes,
                                   .ca_bytes = (uint32_t)s->texts.ca.bytes,
                                   .peer_ca_bytes = (uint32_t)s->texts.peer_ca.bytes };
}

static size_t bytes_of(const struct rn_settings_hdr *h) {
  return sizeof(*h) + (size_t)h->config_bytes + h->cert_bytes + h->ca_bytes + h->peer_ca_bytes;
}

size_t rn_settings_bytes(const struct rn_settings *s) {
  const struct rn_settings_hdr h = hdr_of(s);
  return bytes_of(&h);
}

size_t rn_settings_piece(const struct rn_settings *s, size_t offset, uint8_t *out, size_t room) {
  const struct rn_settings_hdr h = hdr_of(s);
  const struct rn_topo_blob parts[] = { { &h, sizeof(h) },
                                        { s->config, sizeof(*s->config) },
                                        s->texts.cert,
                                        s->texts.ca,
                                        s->texts.peer_ca };
  size_t done = 0, begin = 0; /* begin: of the part, in the block */
  for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
    const size_t at = offset + done - begin;
    if (done < room && at < parts[i].bytes) {
      const size_t left = parts[i].bytes - at, n = left < room - done ? left : room - done;
      memcpy(out + done, (const uint8_t *)parts[i].p + at, n);
      done += n;
    }
    begin += parts[i].bytes;
  }
  return done;
}

static struct rn_topo_blob text_at(const uint8_t **at, uint32_t bytes) {
  const uint8_t *p = *at;
  *at += bytes;
  return (struct rn_topo_blob){ bytes > 0 ? p : NULL, bytes };
}

const struct rn_config *rn_settings_config(const uint8_t *block) {
  return (const struct rn_config *)(const void *)(block + sizeof(struct rn_settings_hdr));
}

int rn_settings_read(const struct rn_config *running, const uint8_t *block, size_t bytes,
                     struct rn_settings *out, char *why, size_t why_bytes) {
  struct rn_settings_hdr h = { 0 };
  if (bytes >= sizeof(h))
    memcpy(&h, block, sizeof(h));
  if (bytes < sizeof(h) || h.config_bytes != sizeof(*out->config) || bytes != bytes_of(&h)) {
    snprintf(why, why_bytes, "the block has another size than its parts");
    return RN_ERR_INVAL;
  }
  const struct rn_config *config = rn_settings_config(block);
  const uint8_t *texts = block + sizeof(h) + sizeof(*config);
  if (rn_config_check(config, why, why_bytes) != RN_OK)
    return RN_ERR_INVAL;
  const char *wrong = !rn_config_same(config, running, 1u << START)
                          ? "a value differs that is only for a start of the node"
                          : rn_settings_fault(config, h.cert_bytes, h.ca_bytes, h.peer_ca_bytes);
  if (wrong != NULL) {
    snprintf(why, why_bytes, "%s", wrong);
    return RN_ERR_INVAL;
  }
  out->config = config;
  out->texts.cert = text_at(&texts, h.cert_bytes);
  out->texts.ca = text_at(&texts, h.ca_bytes);
  out->texts.peer_ca = text_at(&texts, h.peer_ca_bytes);
  return RN_OK;
}

/* Hashes one more part. The result depends on the hash of the earlier parts, and on this part's
 * length. */
static uint64_t hash_on(uint64_t before, const void *p, size_t bytes) {
  const uint64_t state[2] = { before, bytes };
  uint8_t key[16];
  memcpy(key, state, sizeof(key));
  return rn_siphash(key, p, bytes);
}

uint64_t rn_settings_version(const struct rn_settings *s) {
  const struct rn_topo_blobs *t = &s->texts;
  uint64_t h = hash_on(0, s->config, sizeof(*s->config));
  h = hash_on(h, t->cert.p, t->cert.bytes);
  h = hash_on(h, t->ca.p, t->ca.bytes);
  return hash_on(h, t->peer_ca.p, t->peer_ca.bytes);
}

uint32_t rn_settings_key(const struct rn_topo_blob *cert) {
  return (uint32_t)hash_on(0, cert->p, cert->bytes);
}

const char *rn_settings_fault(const struct rn_config *cfg, uint64_t cert_bytes, uint64_t ca_bytes,
                              uint64_t peer_ca_bytes) {
  if (cert_bytes == 0)
    return "there is no certificate";
  if (cert_bytes > RN_TOPO_BLOB_MAX || ca_bytes > RN_TOPO_BLOB_MAX ||
      peer_ca_bytes > RN_TOPO_BLOB_MAX)
    return "certificates or trust anchors are too large";
  if (cfg->tls.require_client_cert && ca_bytes == 0)
    return "tls.require_client_cert needs trust anchors";
  if (cfg->cluster.enabled != (peer_ca_bytes != 0))
    return "trust anchors for peers and cluster.enabled go together";
  return NULL;
}
