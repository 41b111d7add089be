/* lib/quic/close_text.c */
#include "quic/close_text.h"

#include <stdio.h>

#include <ngtcp2/ngtcp2.h>

#define CRYPTO_ERROR 0x100u /* plus the alert's number, RFC 9000 section 20.1 */

/* ours, theirs: what to do when this side, or the peer, found the error. NULL: nothing to say. */
struct meaning {
  uint64_t code;
  const char *name;
  const char *ours, *theirs;
};

#define EACH(text) text, text

static const struct meaning alerts[] = {
  /* RFC 8446 section 6 */
  { 0, "close_notify", NULL, NULL },
  { 10, "unexpected_message", NULL, NULL },
  { 20, "bad_record_mac", NULL, NULL },
  { 22, "record_overflow", NULL, NULL },
  { 40, "handshake_failure",
    EACH("the two sides have no cipher suite, group or signature scheme in common") },
  { 42, "bad_certificate",
    "the peer's certificate is not valid for the name that was asked for, or not valid yet: "
    "compare that name with its subjectAltName",
    "the peer does not take this side's certificate: look at its names, and whether it is valid "
    "yet" },
  { 43, "unsupported_certificate",
    EACH("the certificate is not made for this use: its extendedKeyUsage needs serverAuth for a "
         "server, clientAuth for a client") },
  { 44, "certificate_revoked", NULL, NULL },
  { 45, "certificate_expired", "the peer's certificate has expired, or this side's clock is wrong",
    "this side's certificate has expired, or the peer's clock is wrong" },
  { 46, "certificate_unknown", NULL, NULL },
  { 47, "illegal_parameter", NULL, NULL },
  { 48, "unknown_ca",
    "no CA that this side trusts has signed the peer's certificate: trust that CA, or the "
    "certificate itself where it is self-signed",
    "no CA that the peer trusts has signed this side's certificate: use a certificate of that CA, "
    "for a node that of its tls.ca" },
  { 49, "access_denied",
    EACH("the certificate is valid, but none of those allowed (of a node: cluster.peers)") },
  { 50, "decode_error", NULL, NULL },
  { 51, "decrypt_error", EACH("a signature is wrong: a private key may not be its certificate's") },
  { 70, "protocol_version", EACH("one of the two sides has no TLS 1.3") },
  { 71, "insufficient_security", NULL, NULL },
  { 80, "internal_error", NULL, NULL },
  { 86, "inappropriate_fallback", NULL, NULL },
  { 90, "user_canceled", NULL, NULL },
  { 109, "missing_extension", NULL, NULL },
  { 110, "unsupported_extension", NULL, NULL },
  { 112, "unrecognized_name", NULL, NULL },
  { 113, "bad_certificate_status_response", NULL, NULL },
  { 115, "unknown_psk_identity", NULL, NULL },
  { 116, "certificate_required",
    "the client showed no certificate, and this side requires one (tls.require_client_cert)",
    "the server requires a client certificate: connect with one that its tls.ca vouches for, and "
    "with the certificate's key" },
  { 120, "no_application_protocol",
    EACH("the two sides speak different protocols over QUIC; rpcnet's has the ALPN name h3: is "
         "this the right address and port?") },
};

static const struct meaning transport[] = {
  /* RFC 9000 section 20.1 */
  { 0x0, "NO_ERROR", NULL, NULL },
  { 0x1, "INTERNAL_ERROR", NULL, "look at the peer's log" },
  { 0x2, "CONNECTION_REFUSED", NULL,
    "the server has no room for new connections, or nothing that signs for it: look at its log" },
  { 0x3, "FLOW_CONTROL_ERROR", NULL, NULL },
  { 0x4, "STREAM_LIMIT_ERROR", NULL, NULL },
  { 0x5, "STREAM_STATE_ERROR", NULL, NULL },
  { 0x6, "FINAL_SIZE_ERROR", NULL, NULL },
  { 0x7, "FRAME_ENCODING_ERROR", NULL, NULL },
  { 0x8, "TRANSPORT_PARAMETER_ERROR", NULL, NULL },
  { 0x9, "CONNECTION_ID_LIMIT_ERROR", NULL, NULL },
  { 0xa, "PROTOCOL_VIOLATION", NULL, NULL },
  { 0xb, "INVALID_TOKEN", NULL, "connect again" },
  { 0xc, "APPLICATION_ERROR", NULL, NULL },
  { 0xd, "CRYPTO_BUFFER_EXCEEDED", NULL, NULL },
  { 0xe, "KEY_UPDATE_ERROR", NULL, NULL },
  { 0xf, "AEAD_LIMIT_REACHED", NULL, "connect again" },
  { 0x10, "NO_VIABLE_PATH", NULL, NULL },
};

static const struct meaning application[] = {
  { RN_QUIC_EXCESSIVE_LOAD, "H3_EXCESSIVE_LOAD", NULL,
    "a limit of the node was nearly reached, and this client held the most: the node's log names "
    "the limit. Spread the calls over more connections, or raise it" },
  { RN_QUIC_CERT_EXPIRED, "certificate_expired", NULL,
    "the certificate with which this side connected has expired, and the node's drain time is over "
    "(tls.enforce_expiry)" },
};

static const struct meaning *alert_find(const struct meaning *m, size_t count, uint64_t code) {
  static const struct meaning unknown = { .name = "unknown" };
  for (size_t i = 0; i < count; i++) {
    if (m[i].code == code)
      return &m[i];
  }
  return &unknown;
}
#define FIND(table, code) alert_find(table, sizeof(table) / sizeof((table)[0]), code)

bool rn_quic_close_is_alert(const struct rn_quic_close *why) {
  return !why->app && why->code >= CRYPTO_ERROR && why->code <= CRYPTO_ERROR + 0xff;
}

static void with_code(const struct rn_quic_close *why, char *out, size_t cap) {
  const bool theirs = why->kind == RN_QUIC_CLOSE_PEER, alert = rn_quic_close_is_alert(why);
  const struct meaning *m = alert      ? FIND(alerts, why->code - CRYPTO_ERROR)
                            : why->app ? FIND(application, why->code)
                                       : FIND(transport, why->code);
  const char *remedy = theirs ? m->theirs : m->ours;
  snprintf(out, cap, "%s with %s %s (%s%llu)%s%s",
           theirs                                 ? "the peer ended the connection"
           : why->kind == RN_QUIC_CLOSE_HANDSHAKE ? "the handshake failed on this side"
                                                  : "this side ended the connection",
           alert      ? "the TLS alert"
           : why->app ? "the application error"
                      : "the transport error",
           m->name, alert ? "" : "code ",
           (unsigned long long)(alert ? why->code - CRYPTO_ERROR : why->code),
           remedy != NULL ? ": " : "", remedy != NULL ? remedy : "");
}

const char *rn_quic_close_text(const struct rn_quic_close *why, char *out, size_t cap) {
  if (why->kind == RN_QUIC_CLOSE_IDLE)
    snprintf(out, cap, "the peer was silent for longer than the idle timeout");
  else if (why->kind == RN_QUIC_CLOSE_RESET)
    snprintf(out, cap,
             "the peer does not know the connection any more (stateless reset): it may have been "
             "started again");
  else if (why->kind == RN_QUIC_CLOSE_HANDSHAKE && why->code == 0)
    snprintf(out, cap,
             "the peer did not answer in time: is this the right address and port, and does UDP "
             "get through?");
  else if (why->library_error != 0)
    snprintf(out, cap,
             "this side ended the connection with INTERNAL_ERROR, because ngtcp2 failed with %s%s",
             ngtcp2_strerror(why->library_error),
             why->library_error == NGTCP2_ERR_NOMEM
                 ? ": its memory is used up (of a node: limits.connection_heap)"
             : why->library_error == NGTCP2_ERR_INTERNAL
                 ? ": the peer has left too many gaps in a stream, or repeated too many frames"
                 : "");
  else
    with_code(why, out, cap);
  return out;
}
