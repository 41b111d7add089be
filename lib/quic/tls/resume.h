/* lib/quic/tls/resume.h: the session tickets that a client keeps. For the files of lib/quic. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include <openssl/ssl.h>

#include "quic/tls/tls.h"
#include "util/addr.h"
#include "util/list.h"

#define RN_TLS_TRUST_BYTES  32
#define RN_TLS_PARAMS_BYTES 127

struct rn_kept_ticket {
  struct rn_list node;
  SSL_SESSION *session; /* NULL: the ticket has not come yet */
  int64_t dialled_s;    /* Unix time; only until the ticket is in the list */
  struct rn_addr server;
  uint8_t trust[RN_TLS_TRUST_BYTES]; /* rn_tls_set.trust when the connection began */
  struct {
    uint8_t bytes; /* 0: none */
    uint8_t data[RN_TLS_PARAMS_BYTES];
  } params;    /* the server's limits for early data, as ngtcp2 encodes them */
  bool blocks; /* it came under the ALPN name rpcnet/1. `session` always has the configured name */
  bool used;   /* it was offered to its server */
  char name[]; /* the server name that was dialled; "": none */
};

struct rn_kept_tickets {
  struct rn_list list; /* the newest first */
  uint32_t count;      /* at most RN_TLS_KEPT_TICKETS */
};

/* NULL: no memory. */
struct rn_kept_ticket *rn_kept_ticket_new(const struct rn_addr *server, const char *name);
/* For a ticket that is in no list. NULL is fine. */
void rn_kept_ticket_free(struct rn_kept_ticket *k);
/* Whether a session has what a handshake needs, and a ticket of a sane size. */
bool rn_kept_ticket_is_usable(const SSL_SESSION *session);
/* Takes over k as the newest ticket. If the list is full, the oldest one is dropped. */
void rn_kept_tickets_add(struct rn_kept_tickets *all, struct rn_kept_ticket *k);
void rn_kept_tickets_clear(struct rn_kept_tickets *all);

/* Makes a client take tickets. */
void rn_resume_install(SSL_CTX *client);
/* TLS of a client has failed. Drops the used tickets of its server, which may be the cause. */
void rn_resume_failed(struct rn_tls_conn *tc);
