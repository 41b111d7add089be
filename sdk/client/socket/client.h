/* sdk/client/socket/client.h: an RPC client on one UDP socket: endpoint, calls and socket in one
 * object, driven by rn_client_step.
 *
 * One thread owns each client. Connections, streams and calls are those of lib/quic and lib/rpc;
 * callbacks come from within rn_client_step. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "client/socket/io.h"
#include "quic/quic.h"
#include "quic/tls/tls.h"
#include "rpc/client.h"

#define RN_CLIENT_NAP_LEAST_NS UINT64_C(20000) /* a shorter sleep is not worth a system call */

struct rn_client;

struct rn_client_events {
  void (*ready)(void *user, struct rn_quic_conn *c);
  void (*closed)(void *user, struct rn_quic_conn *c, const struct rn_quic_close *why);
  void (*streams_available)(void *user, struct rn_quic_conn *c);
};

struct rn_client_config {
  struct rn_addr local; /* port 0: any; family must be that of the peers, 0 reaches both */
  const char *ca_pem;   /* trust anchors; NULL: the peer is not verified */
  size_t ca_pem_bytes;
  bool trusts_dev; /* also client/socket/dev_trust.h; then peers are verified without ca_pem too */
  /* Presented to servers that ask for a certificate: the chain, leaf first, and its private key.
   * NULL: none. */
  const char *cert_pem, *key_pem;
  size_t cert_pem_bytes, key_pem_bytes;
  /* Names for error texts, such as those of the files; may be NULL. */
  const char *cert_name, *key_name;
  const char *cipher_suites, *groups; /* quic/tls/tls.h; NULL: its default */
  bool resume;                        /* keep session tickets, and offer them */
  bool offer_blocks;                  /* offer the ALPN name rpcnet/1, for contexts and codes */
  uint32_t conns;                     /* 1..65,536 */
  uint32_t calls;                     /* outstanding, over all connections */
  uint64_t keep_alive_ns, idle_timeout_ns;
  bool defers_idle; /* as in struct rn_quic_dial */
  enum rn_quic_cc cc;
  uint64_t max_body_bytes;      /* of a request or an answer */
  size_t unary_bytes;           /* as in struct rn_rpc_client_limits */
  uint64_t stream_window;       /* bytes that a peer may send on a stream before they are taken */
  uint64_t first_stream_window; /* not 0: a window begins with this, and grows as it is needed */
  bool huge_pages;              /* faster under load, but even an idle client then uses MiBs */
  uint32_t max_udp_payload;     /* largest datagram to send, 1200..65,527 */
  /* A step sleeps only after there was nothing to do for this long. For a local peer, waking a
   * sleeping client costs more than sending the datagram. 0 for a program that shares its core. */
  uint64_t spin_ns;
  /* Receives and sends the datagrams; NULL: the client opens a UDP socket. The client closes it. */
  const struct rn_client_io *io;
  void *io_ctx;
};

/* Sensible values for everything but local and ca. */
void rn_client_defaults(struct rn_client_config *cfg);

/* ev and its functions may be NULL. RN_OK, or an error with err_text saying what was wrong. */
int rn_client_new(const struct rn_client_config *cfg, const struct rn_client_events *ev, void *user,
                  struct rn_client **out, char *err_text, size_t err_text_bytes);
/* Later dials use the trust anchors, certificate and key of cfg, whose other fields are not read.
 * RN_OK; or an error with err_text, and nothing has changed. */
int rn_client_renew(struct rn_client *c, const struct rn_client_config *cfg, char *err_text,
                    size_t err_text_bytes);
/* Closes every connection with NO_ERROR, sends that, and frees. NULL is fine. */
void rn_client_free(struct rn_client *c);

/* Dials; events->ready follows. */
int rn_client_connect(struct rn_client *c, const struct rn_addr *to, const char *server_name,
                      struct rn_quic_conn **out);

/* The same from a socket of rn_udp_take. */
int rn_client_connect_from(struct rn_client *c, const struct rn_addr *local,
                           const struct rn_addr *to, const char *server_name,
                           struct rn_quic_conn **out);

/* One turn: receives, fires timers, sends. Sleeps at most wait_ns if there was nothing to do for
 * spin_ns. Returns true if there was something to do. */
bool rn_client_step(struct rn_client *c, uint64_t wait_ns);
/* The two halves of a step that does not sleep: receives and fires timers; sends, with the time of
 * the wheel. True if there were datagrams. */
bool rn_client_receive(struct rn_client *c);
bool rn_client_send(struct rn_client *c);
/* rn_client_receive for a client that has not run for a while. It reads all datagrams that wait
 * before any timer fires, each with the time of its arrival. So the client's own pause counts
 * neither as a round trip, nor as a sign of life. Do not set the wheel's time before this. */
bool rn_client_catch_up(struct rn_client *c);
/* Returns when the next step is due even if no datagram arrives: CLOCK_MONOTONIC; 0: now. */
uint64_t rn_client_next_ns(const struct rn_client *c);
/* Whether the last step left datagrams unread: they arrive faster than this thread handles them. */
bool rn_client_behind(const struct rn_client *c);

/* Gives the socket a new port, as if a NAT had lost the old one; connections migrate. RN_OK, or
 * RN_ERR_SYS (also if the io has no other port). */
int rn_client_rebind(struct rn_client *c);

struct rn_rpc_client *rn_client_rpc(struct rn_client *c);
struct rn_quic *rn_client_quic(struct rn_client *c);
const char *rn_client_refused(const struct rn_client *c); /* rn_quic_tls_refused */
uint64_t rn_client_now(void);                             /* CLOCK_MONOTONIC, ns */
