/* lib/quic/quirks/contain.h: an assertion of ngtcp2 costs one connection, not the node.
 *
 * ngtcp2 checks itself with assert(). If a peer could make such a check fail, the process would
 * end, and with it all connections. So all work on a connection that a datagram or a timer starts
 * runs inside contain_run.
 *
 * A program may have its own __assert_fail, which calls rn_quic_assertion. After a failed
 * assertion contain_run then returns false, with the connection's state as ngtcp2 left it. An
 * assertion fails before the damage, so the connection can still be taken down. Any other
 * program ends, as usual. */
#pragma once
#include <stdbool.h>

#include "quic/quic_priv.h"

/* Runs work(c, arg); nested calls are fine. False if an assertion of ngtcp2 failed meanwhile: then
 * the memory of c may only be released. */
bool contain_run(struct rn_quic_conn *c, void (*work)(struct rn_quic_conn *c, void *arg),
                 void *arg);

/* The same for calls of the application. After a failed assertion the application goes on as if
 * nothing had happened, and c ends with the next rn_quic_tx. So longjmp never skips functions of
 * the application, which would leave their work half done.
 *
 * rn_quic_stream_consume and rn_quic_conn_streams_left call ngtcp2 directly. Each small call needs
 * them, and what they call has no assertion that can fail. */
void contain_call(struct rn_quic_conn *c, void (*work)(struct rn_quic_conn *c, void *arg),
                  void *arg);
