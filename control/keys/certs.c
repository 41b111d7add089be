/* control/keys/certs.c */
#include "control/keys/certs.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "util/err.h"

/* Collects the errors of all files, so that one run reports every mistake. */
struct wrong {
  char *why;
  size_t room;
  int err; /* the first one */
};

static void add_wrong(struct wrong *w, int err, const char *text) {
  const size_t used = strlen(w->why);
  if (err == RN_OK)
    return;
  snprintf(w->why + used, w->room - used, "%s%s", used > 0 ? "; " : "", text);
  if (w->err == RN_OK)
    w->err = err;
}

static int fd_of(const int fds[RN_PARENT_CERT_FILES], enum rn_parent_file file) {
  return fds[file - RN_PARENT_FILE_CERT];
}

static void load_pair(const struct rn_config *cfg, const int fds[RN_PARENT_CERT_FILES],
                      struct rn_certs *out, struct wrong *w) {
  const int cert_fd = fd_of(fds, RN_PARENT_FILE_CERT), key_fd = fd_of(fds, RN_PARENT_FILE_KEY);
  char text[512] = "";
  int err = RN_ERR_CONFIG;
  if (cert_fd >= 0 && key_fd >= 0)
    err =
        rn_keys_load(cert_fd, cfg->tls.cert, key_fd, cfg->tls.key, &out->keys, text, sizeof(text));
  add_wrong(w, err, text);
  if (err == RN_OK)
    rn_keys_set_dials(out->keys, cfg->cluster.enabled);
}

static void load_anchors(int fd, const char *name, char **pem, size_t *bytes, struct wrong *w) {
  char text[512] = "";
  if (fd >= 0)
    add_wrong(w, rn_keys_read_ca(fd, name, pem, bytes, text, sizeof(text)), text);
}

/* Without cluster.ca, peers are trusted by tls.ca, or else by our own certificate. */
static void default_peer_ca(const struct rn_config *cfg, struct rn_certs *c, struct wrong *w) {
  const char *own = c->ca_pem;
  size_t bytes = c->ca_bytes;
  if (!cfg->cluster.enabled || cfg->cluster.ca[0] != '\0')
    return;
  if (own == NULL && cfg->tls.ca[0] == '\0' && c->keys != NULL)
    own = rn_keys_cert_pem(c->keys, &bytes);
  if (own == NULL)
    return; /* it could not be read, which is an error already */
  c->peer_ca_pem = malloc(bytes);
  if (c->peer_ca_pem == NULL) {
    add_wrong(w, RN_ERR_SYS, "out of memory");
    return;
  }
  memcpy(c->peer_ca_pem, own, bytes);
  c->peer_ca_bytes = bytes;
}

int rn_certs_load(const struct rn_config *cfg, const int fds[RN_PARENT_CERT_FILES],
                  struct rn_certs *out, char *why, size_t why_bytes) {
  struct wrong w = { .why = why, .room = why_bytes };
  why[0] = '\0';
  *out = (struct rn_certs){ 0 };
  load_pair(cfg, fds, out, &w);
  load_anchors(fd_of(fds, RN_PARENT_FILE_CA), cfg->tls.ca, &out->ca_pem, &out->ca_bytes, &w);
  load_anchors(fd_of(fds, RN_PARENT_FILE_PEER_CA), cfg->cluster.ca, &out->peer_ca_pem,
               &out->peer_ca_bytes, &w);
  default_peer_ca(cfg, out, &w);
  if (w.err != RN_OK)
    rn_certs_free(out);
  return w.err;
}

void rn_certs_free(struct rn_certs *c) {
  rn_keys_free(c->keys);
  free(c->ca_pem);
  free(c->peer_ca_pem);
  *c = (struct rn_certs){ 0 };
}

struct rn_topo_blobs rn_certs_texts(const struct rn_certs *c) {
  size_t bytes = 0;
  const char *cert = c->keys != NULL ? rn_keys_cert_pem(c->keys, &bytes) : NULL;
  return (struct rn_topo_blobs){ .cert = { cert, bytes },
                                 .ca = { c->ca_pem, c->ca_bytes },
                                 .peer_ca = { c->peer_ca_pem, c->peer_ca_bytes } };
}

static struct rn_chain_pem chain_of(const struct rn_certs *c) {
  struct rn_chain_pem pem = { 0 };
  if (c != NULL)
    pem.text = rn_keys_cert_pem(c->keys, &pem.bytes);
  return pem;
}

void rn_certs_judge(struct rn_certs *c, const struct rn_config *cfg, const struct rn_certs *before,
                    int64_t now_s) {
  struct rn_chain_case of = { .chain = chain_of(c),
                              .before = chain_of(before),
                              .anchors = { { c->ca_pem, c->ca_bytes } },
                              .as_client = cfg->cluster.enabled && c->ca_pem != NULL,
                              .now_s = now_s };
  if (cfg->cluster.ca[0] != '\0') /* else these anchors are a copy of tls.ca or of the chain */
    of.anchors[1] = (struct rn_chain_pem){ c->peer_ca_pem, c->peer_ca_bytes };
  rn_chain_judge(&of, &c->verdict);
}

const struct rn_chain_verdict *rn_certs_verdict(struct rn_certs *c, const struct rn_config *cfg,
                                                int64_t now_s) {
  if (now_s >= c->verdict.changes_s || now_s < c->verdict.judged_s) /* the clock was set back */
    rn_certs_judge(c, cfg, NULL, now_s);
  return &c->verdict;
}

bool rn_certs_warning(const struct rn_certs *c, const struct rn_config *cfg,
                      char out[RN_CERTS_WARNING_BYTES]) {
  out[0] = '\0';
  if (c->verdict.level != RN_CHAIN_FINE)
    snprintf(out, RN_CERTS_WARNING_BYTES, "tls.cert %s: %s; %s", cfg->tls.cert, c->verdict.text,
             c->verdict.level == RN_CHAIN_FAULT ? "clients that check it will not connect"
                                                : "some clients may not connect");
  return out[0] != '\0';
}
