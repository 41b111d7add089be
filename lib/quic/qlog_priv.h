/* lib/quic/qlog_priv.h: what the endpoint tells qlog.c. Call qlog_datagram, qlog_moved and
 * qlog_metrics only if c->logged. */
#pragma once
#include "quic/quic_priv.h"

/* c is about to be made for a client at path->remote. */
void qlog_offer(struct rn_quic_conn *c, const struct rn_path *path, ngtcp2_settings *s);
/* what: "sent" or "received" */
void qlog_datagram(struct rn_quic_conn *c, const char *what, size_t len, uint8_t ecn);
/* Bytes of a stream, from one of "application", "transport" and "network" to another. */
void qlog_moved(struct rn_quic_stream *s, const char *from, const char *to, size_t len, bool fin);
void qlog_metrics(struct rn_quic_conn *c);
/* ngtcp2's state is gone. Call this for every connection, logged or not. */
void qlog_ended(struct rn_quic_conn *c, const struct rn_quic_close *why);
