/* lib/quic/aging/lifetime.h: certificates that expire while their connections are open.
 *
 * With rn_quic_config.enforces_expiry, a server refuses each new stream of an expired client, with
 * RN_QUIC_RESET_EXPIRED. It closes the connection after its last stream, or after the drain time. A
 * client moves to a new connection before that. The time is that of rn_quic_set_wall. */
#pragma once
#include "quic/quic.h"

#define RN_QUIC_EXPIRY_DRAIN_NS UINT64_C(30000000000)

/* Sets how long streams may go on after the expiry, in place of RN_QUIC_EXPIRY_DRAIN_NS. */
void rn_quic_expiry_drain(struct rn_quic *q, uint64_t drain_ns);

/* Client role: whether new calls should take a new connection. They should in the last quarter of
 * our certificate's lifetime, once TLS has a renewed one. */
bool rn_quic_conn_is_outdated(const struct rn_quic_conn *c);
/* Whether enforces_expiry is set, and a certificate of the peer's chain has expired. */
bool rn_quic_conn_peer_has_expired(const struct rn_quic_conn *c);
/* Client role: whether the server has refused a stream because our certificate has expired. */
bool rn_quic_conn_has_expired(const struct rn_quic_conn *c);

/* ---- private to lib/quic ---- */

/* The handshake of c is complete. False: the client's certificate has expired meanwhile. */
bool lifetime_begin(struct rn_quic_conn *c);
/* Finds the clients whose certificates have expired. */
void lifetime_look(struct rn_quic *q, uint64_t wall_now_ns);
/* As overdue_watch, for a connection that has_expired. */
uint64_t lifetime_watch(struct rn_quic_conn *c, uint64_t at_ns);
