/* lib/quic/tls/resume.c: the session tickets of a client, and which one it offers to a server.
 *
 * In order of preference:
 *   1. an unused ticket of this server. Only such a ticket may bring early data;
 *   2. a used ticket of this server;
 *   3. a ticket of another server whose certificate is valid for this name too (RFC 8446 section
 *      4.6.1). Nodes that share their secret accept each other's tickets.
 *
 * A used ticket stays until its server has sent a new one. An observer can link two connections
 * that offer the same ticket (RFC 8446 appendix C.4). But without it, each dial to a server that is
 * just restarting would cost a ticket, and the dial that succeeds would have none. */
#include "quic/tls/resume.h"

#include <string.h>

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include "quic/tls/tls_pvt.h"
#include "util/err.h"

#define TICKET_BYTES_MAX 4096u
#define LAST_S           2  /* a ticket is not offered this close to its end */
#define BORROW_LOOKS     8u /* certificates to look at in one search: each takes microseconds */

#define FOR_TICKETS(k, all)                                                                        \
  for (struct rn_kept_ticket *k = RN_LIST_ENTRY((all)->list.next, struct rn_kept_ticket, node);    \
       &k->node != &(all)->list; k = RN_LIST_ENTRY(k->node.next, struct rn_kept_ticket, node))

/* ---- the list ---- */

struct rn_kept_ticket *rn_kept_ticket_new(const struct rn_addr *server, const char *name) {
  const size_t bytes = strlen(name) + 1;
  struct rn_kept_ticket *k = OPENSSL_zalloc(sizeof(*k) + bytes);
  if (k == NULL)
    return NULL;
  rn_list_init(&k->node);
  k->server = *server;
  memcpy(k->name, name, bytes);
  return k;
}

void rn_kept_ticket_free(struct rn_kept_ticket *k) {
  if (k != NULL)
    SSL_SESSION_free(k->session);
  OPENSSL_free(k);
}

bool rn_kept_ticket_is_usable(const SSL_SESSION *session) {
  const uint8_t *ticket;
  size_t bytes;
  SSL_SESSION_get0_ticket(session, &ticket, &bytes);
  return bytes > 0 && bytes <= TICKET_BYTES_MAX && SSL_SESSION_get0_cipher(session) != NULL &&
         SSL_SESSION_get_protocol_version(session) == TLS1_3_VERSION;
}

static void ticket_drop(struct rn_kept_tickets *all, struct rn_kept_ticket *k) {
  rn_list_remove(&k->node);
  all->count--;
  rn_kept_ticket_free(k);
}

void rn_kept_tickets_add(struct rn_kept_tickets *all, struct rn_kept_ticket *k) {
  if (all->count == RN_TLS_KEPT_TICKETS)
    ticket_drop(all, RN_LIST_ENTRY(all->list.prev, struct rn_kept_ticket, node));
  rn_list_push_front(&all->list, &k->node);
  all->count++;
}

void rn_kept_tickets_clear(struct rn_kept_tickets *all) {
  while (all->count > 0)
    ticket_drop(all, RN_LIST_ENTRY(all->list.next, struct rn_kept_ticket, node));
}

/* OpenSSL would leave such a ticket out of its ClientHello, and still announce early data. */
static void drop_expired(struct rn_kept_tickets *all, int64_t now_s) {
  for (struct rn_list *n = all->list.next, *next; n != &all->list; n = next) {
    struct rn_kept_ticket *k = RN_LIST_ENTRY(n, struct rn_kept_ticket, node);
    next = n->next;
    if (rn_ticket_end_s(k->session) <= now_s + LAST_S)
      ticket_drop(all, k);
  }
}

/* The newest ticket, used or not, of the server that `like` names. NULL: there is none. */
static struct rn_kept_ticket *own_ticket(struct rn_kept_tickets *all,
                                         const struct rn_kept_ticket *like, bool used) {
  FOR_TICKETS(k, all) {
    if (k->used == used && rn_addr_eq(&k->server, &like->server) &&
        strcmp(k->name, like->name) == 0)
      return k;
  }
  return NULL;
}

/* ---- before the handshake ---- */

static bool is_valid_for(const struct rn_kept_ticket *k, const char *name) {
  X509 *cert = SSL_SESSION_get0_peer(k->session);
  return cert != NULL &&
         (X509_check_ip_asc(cert, name, 0) == 1 || X509_check_host(cert, name, 0, 0, NULL) == 1);
}

/* A resumed handshake shows no certificate, so the name is checked here. */
static struct rn_kept_ticket *borrowed_ticket(struct rn_kept_tickets *all, const char *name) {
  uint32_t looks = 0;
  FOR_TICKETS(k, all) {
    if (strcmp(k->name, name) == 0 || (looks++ < BORROW_LOOKS && is_valid_for(k, name)))
      return k;
  }
  return NULL;
}

/* OpenSSL changes the session that it offers, so it gets a copy. */
static bool ticket_offer(struct rn_tls_conn *tc, const struct rn_kept_ticket *k) {
  SSL_SESSION *copy = SSL_SESSION_dup(k->session);
  const bool ok = copy != NULL && rn_alpn_mark(tc->tls, copy, k->blocks && tc->blocks_allowed) &&
                  SSL_set_session(tc->ssl, copy) == 1;
  SSL_SESSION_free(copy);
  tc->session_end_s = rn_ticket_end_s(k->session);
  return ok;
}

void rn_tls_resume(struct rn_tls_conn *tc, const struct rn_addr *server, const char *server_name) {
  struct rn_kept_tickets *all = &tc->tls->kept;
  if (!tc->wants_ticket)
    return;
  struct rn_kept_ticket *next = rn_kept_ticket_new(server, server_name != NULL ? server_name : "");
  tc->next_ticket = next;
  tc->wants_ticket = next != NULL;
  if (next == NULL)
    return;
  memcpy(next->trust, tc->tls->now.trust, sizeof(next->trust));
  next->dialled_s = rn_ticket_unix_s(NULL);
  drop_expired(all, next->dialled_s);
  struct rn_kept_ticket *unused = own_ticket(all, next, false);
  const struct rn_kept_ticket *k = unused != NULL ? unused : own_ticket(all, next, true);
  /* Patterns tell servers apart, so each server has to show its own certificate once. */
  if (k == NULL && !tc->by_pattern)
    k = borrowed_ticket(all, next->name);
  if (k != NULL && ticket_offer(tc, k) && unused != NULL) {
    unused->used = true;
    next->blocks = unused->blocks;
    if (!unused->blocks || tc->blocks_allowed) /* else there can be no early data */
      next->params = unused->params;
  }
  ERR_clear_error();
}

bool rn_tls_early_offer(struct rn_tls_conn *tc) {
  const struct rn_kept_ticket *next = tc->next_ticket;
  /* OpenSSL refuses if the ticket allows no early data, or the ClientHello is written already. */
  if (next == NULL || next->params.bytes == 0 || tc->early != RN_TLS_EARLY_NONE ||
      SSL_set_quic_tls_early_data_enabled(tc->ssl, 1) != 1)
    return false;
  if (ngtcp2_conn_decode_and_set_0rtt_transport_params(tc->conn, next->params.data,
                                                       next->params.bytes) != 0) {
    SSL_set_quic_tls_early_data_enabled(tc->ssl, 0);
    return false;
  }
  tc->early = RN_TLS_EARLY_OFFERED;
  tc->blocks = next->blocks;
  return true;
}

/* ---- after it ---- */

void rn_resume_failed(struct rn_tls_conn *tc) {
  struct rn_kept_tickets *all = &tc->tls->kept;
  struct rn_kept_ticket *k;
  while (tc->next_ticket != NULL && (k = own_ticket(all, tc->next_ticket, true)) != NULL)
    ticket_drop(all, k);
}

/* SSL_CTX_sess_set_new_cb(3). One ticket for each connection, so that no server can push the
 * tickets of others out of the list. */
static int ticket_came(SSL *ssl, SSL_SESSION *session) {
  const struct rn_tls_conn *tc = rn_tls_conn_of(ssl);
  struct rn_kept_ticket *next = tc->next_ticket;
  /* After a resumed handshake, OpenSSL's session has the ALPN name of the ticket before. */
  if (next == NULL || next->session != NULL || !rn_kept_ticket_is_usable(session) ||
      !rn_alpn_mark(tc->tls, session, false))
    return 0;
  next->blocks = tc->blocks;
  next->session = session;
  return 1;
}

void rn_resume_install(SSL_CTX *client) {
  SSL_CTX_set_session_cache_mode(client, SSL_SESS_CACHE_CLIENT | SSL_SESS_CACHE_NO_INTERNAL_STORE);
  SSL_CTX_sess_set_new_cb(client, ticket_came);
}

bool rn_tls_keep_ticket(struct rn_tls_conn *tc, uint64_t took_ns) {
  struct rn_kept_tickets *all = &tc->tls->kept;
  struct rn_kept_ticket *next = tc->next_ticket;
  if (next == NULL || next->session == NULL)
    return false;
  tc->next_ticket = NULL;
  if (memcmp(next->trust, tc->tls->now.trust, sizeof(next->trust)) != 0) {
    rn_kept_ticket_free(next); /* other certificates came into use during the handshake */
    return true;
  }
  /* OpenSSL dates a ticket by when it is read, but it may have waited in a socket for long. The
   * server checks the age that we tell, and forgives too little more readily than too much. */
  const int64_t came_s = next->dialled_s + (int64_t)(took_ns / UINT64_C(1000000000)) + 1;
  if (came_s < SSL_SESSION_get_time_ex(next->session))
    SSL_SESSION_set_time_ex(next->session, came_s);
  rn_ticket_set_end(tc, next->session);
  const long offered_s = (long)SSL_SESSION_get_ticket_lifetime_hint(next->session);
  if (offered_s < SSL_SESSION_get_timeout(next->session))
    SSL_SESSION_set_timeout(next->session, offered_s);
  const ngtcp2_ssize n = ngtcp2_conn_encode_0rtt_transport_params(tc->conn, next->params.data,
                                                                  sizeof(next->params.data));
  next->params.bytes = n > 0 ? (uint8_t)n : 0;
  struct rn_kept_ticket *old = own_ticket(all, next, true);
  if (old != NULL)
    ticket_drop(all, old);
  rn_kept_tickets_add(all, next);
  return true;
}
