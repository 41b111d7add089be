/* lib/quic/sessions.c: a client's tickets and address tokens as bytes, for its next run.
 *
 *   "rpcnet sessions 1\n"  rn_tls_set.trust  record ...       the oldest record first
 *
 *   record   kind  server  token                              each field: 2 octets of length,
 *            kind  server  name  params  session in DER       big-endian, and its bytes
 *
 * A ticket of the ALPN name rpcnet/1 has empty params. In the last field, the octet 1 and its
 * params follow the DER. A reader that does not know that name thus resumes with the ticket, but
 * sends no early data. */
#include "quic/sessions.h"

#include <string.h>

#include <openssl/err.h>

#include "quic/quic_priv.h"
#include "quic/tls/tls_pvt.h"

static const char magic[] = "rpcnet sessions 1\n";
#define MAGIC_BYTES (sizeof(magic) - 1)

enum record_kind { RECORD_TOKEN = 1, RECORD_TICKET, RECORD_USED_TICKET };
#define TICKET_WITH_BLOCKS 1

/* ---- writing ---- */

struct out {
  uint8_t *buf;
  size_t cap, len; /* len may exceed cap: those bytes are only counted */
};

static void put_bytes(struct out *o, const void *data, size_t len) {
  if (len > 0 && o->len <= o->cap && len <= o->cap - o->len)
    memcpy(o->buf + o->len, data, len);
  o->len += len;
}

static void put_length(struct out *o, size_t len) {
  put_bytes(o, (uint8_t[]){ (uint8_t)(len >> 8), (uint8_t)len }, 2);
}

static void put_field(struct out *o, const void *data, size_t len) {
  put_length(o, len);
  put_bytes(o, data, len);
}

static void put_head(struct out *o, enum record_kind kind, const struct rn_addr *server) {
  put_field(o, &(uint8_t){ (uint8_t)kind }, 1);
  put_field(o, server, sizeof(*server));
}

static void put_ticket(struct out *o, const struct rn_kept_ticket *k) {
  uint8_t *der = NULL;
  const int len = i2d_SSL_SESSION(k->session, &der);
  const size_t more = k->blocks ? 1u + k->params.bytes : 0;
  if (len > 0 && (size_t)len + more <= UINT16_MAX) {
    put_head(o, k->used ? RECORD_USED_TICKET : RECORD_TICKET, &k->server);
    put_field(o, k->name, strlen(k->name));
    put_field(o, k->params.data, k->blocks ? 0 : k->params.bytes);
    put_length(o, (size_t)len + more);
    put_bytes(o, der, (size_t)len);
    if (k->blocks) {
      put_bytes(o, &(uint8_t){ TICKET_WITH_BLOCKS }, 1);
      put_bytes(o, k->params.data, k->params.bytes);
    }
  }
  OPENSSL_clear_free(der, len > 0 ? (size_t)len : 0);
}

size_t rn_quic_sessions_save(const struct rn_quic *q, uint8_t *buf, size_t cap) {
  const struct rn_quic_tls *t = q->client_tls;
  struct out o = { .buf = buf, .cap = cap };
  put_bytes(&o, magic, MAGIC_BYTES);
  put_bytes(&o, t->now.trust, sizeof(t->now.trust));
  for (const struct kept_token *k = q->kept_tokens; k < q->kept_tokens + q->kept_count; k++) {
    put_head(&o, RECORD_TOKEN, &k->server);
    put_field(&o, k->bytes, k->len);
  }
  for (const struct rn_list *n = t->kept.list.prev; n != &t->kept.list; n = n->prev)
    put_ticket(&o, RN_LIST_ENTRY(n, struct rn_kept_ticket, node));
  return o.len;
}

/* ---- reading ---- */

struct field {
  const uint8_t *data;
  size_t len;
};

/* Takes the next field, of least to most bytes, from the front of in. */
static bool get_field(struct field *in, size_t least, size_t most, struct field *out) {
  if (in->len < 2)
    return false;
  *out = (struct field){ in->data + 2, (size_t)in->data[0] << 8 | in->data[1] };
  if (out->len < least || out->len > most || out->len > in->len - 2)
    return false;
  *in = (struct field){ out->data + out->len, in->len - 2 - out->len };
  return true;
}

static bool get_ticket(struct rn_quic_tls *t, struct field *in, const struct rn_addr *server,
                       bool used) {
  struct field name, params, der;
  char text[256] = "";
  if (!get_field(in, 0, sizeof(text) - 1, &name) ||
      !get_field(in, 0, RN_TLS_PARAMS_BYTES, &params) || !get_field(in, 1, UINT16_MAX, &der))
    return false;
  memcpy(text, name.data, name.len);
  const uint8_t *end = der.data + der.len;
  struct rn_kept_ticket *k = rn_kept_ticket_new(server, text);
  if (k != NULL)
    k->session = d2i_SSL_SESSION_ex(NULL, &der.data, (long)der.len, t->lib, NULL);
  if (k == NULL || k->session == NULL || !rn_kept_ticket_is_usable(k->session)) {
    rn_kept_ticket_free(k);
    ERR_clear_error();
    return false;
  }
  const size_t more = (size_t)(end - der.data); /* OpenSSL has moved der.data past the DER */
  k->blocks = more > 0 && more <= 1 + RN_TLS_PARAMS_BYTES && der.data[0] == TICKET_WITH_BLOCKS;
  if (k->blocks)
    params = (struct field){ der.data + 1, more - 1 };
  k->used = used;
  k->params.bytes = (uint8_t)params.len;
  memcpy(k->params.data, params.data, params.len);
  rn_kept_tickets_add(&t->kept, k);
  return true;
}

static bool get_record(struct rn_quic *q, struct field *in) {
  struct field kind, addr, token;
  struct rn_addr server;
  if (!get_field(in, 1, 1, &kind) || !get_field(in, sizeof(server), sizeof(server), &addr))
    return false;
  memcpy(&server, addr.data, sizeof(server));
  if (kind.data[0] == RECORD_TICKET || kind.data[0] == RECORD_USED_TICKET)
    return get_ticket(q->client_tls, in, &server, kind.data[0] == RECORD_USED_TICKET);
  if (kind.data[0] != RECORD_TOKEN || !get_field(in, 1, RN_QUIC_KEPT_TOKEN_BYTES, &token))
    return false;
  newtoken_keep(q, &server, token.data, token.len);
  return true;
}

int rn_quic_sessions_load(struct rn_quic *q, const uint8_t *buf, size_t len) {
  const size_t head_bytes = MAGIC_BYTES + RN_TLS_TRUST_BYTES;
  if (len < MAGIC_BYTES || memcmp(buf, magic, MAGIC_BYTES - 2) != 0) /* of any version */
    return RN_ERR_INVAL;
  if (len < head_bytes || memcmp(buf, magic, MAGIC_BYTES) != 0 ||
      memcmp(buf + MAGIC_BYTES, q->client_tls->now.trust, RN_TLS_TRUST_BYTES) != 0)
    return RN_ERR_STATE;
  struct field in = { buf + head_bytes, len - head_bytes };
  while (in.len > 0) {
    if (!get_record(q, &in))
      return RN_ERR_PROTO;
  }
  return RN_OK;
}
