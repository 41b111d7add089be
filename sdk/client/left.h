/* sdk/client/left.h: connections that a dialler has left. They get no new calls, and are closed
 * when their calls are over. The server drains, or it has fallen silent.
 *
 * Silence alone proves nothing: the server may only be paused. But if it answers on a newer
 * connection and not on the old one, it has forgotten the old one, or the network has. So both get
 * a PING in each tick. The old one is closed after 10 ticks in which only the newer one was heard.
 * If the newer one has another address it may be another machine, and the old one gets 100 ticks.
 * A pause of the server, of the network or of this program silences both, and counts for
 * nothing. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "quic/quic.h"
#include "util/wheel.h"

#define RN_LEFT_CONNS 8u

/* The fields belong to the functions below. */
struct rn_left {
  struct rn_left_conn {
    struct rn_quic_conn *conn;
    uint32_t misses; /* ticks in which only the newer connection was heard */
  } conns[RN_LEFT_CONNS];
  uint32_t count;
  struct rn_wheel *wheel;
  struct rn_timer tick;
  uint64_t ticked_ns;
  bool wants_newer; /* at the last tick, one was silent and there was no newer connection */
};

void rn_left_init(struct rn_left *l, struct rn_wheel *wheel);
/* Closes all connections. */
void rn_left_fini(struct rn_left *l);

/* False: there is no room. */
bool rn_left_add(struct rn_left *l, struct rn_quic_conn *c);
/* For a connection that has ended. True if it was one of these. */
bool rn_left_remove(struct rn_left *l, const struct rn_quic_conn *c);

/* Closes c now, if it is one of these. */
void rn_left_close(struct rn_left *l, const struct rn_quic_conn *c);

/* Call this after each step of the client. impatient: silence alone is enough to give up a
 * connection, after 10 PINGs. newer: the connection in use, or NULL. Connections that
 * it closes lose their user pointer. True: the caller should make a newer connection. */
bool rn_left_look(struct rn_left *l, struct rn_quic_conn *newer, bool impatient);
