/* sdk/client/left.h: connections that a dialler has left. They get no new calls, and are closed
 * when their calls are over. The server drains, or it has fallen silent. For silence, the rule of
 * quic/liveness.h holds. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "quic/liveness.h"
#include "util/wheel.h"

#define RN_LEFT_CONNS 8u

struct rn_diverter {
  /* rn_jobs_divert of client/peer.h. False: the connection has no call left. */
  bool (*divert)(void *ctx, const struct rn_quic_conn *silent, bool may_fail);
  void *ctx;
};

/* The fields belong to the functions below. */
struct rn_left {
  struct rn_left_conn {
    struct rn_quic_conn *conn;
    struct rn_quic_doubt doubt;
  } conns[RN_LEFT_CONNS];
  uint32_t count;
  struct rn_wheel *wheel;
  struct rn_timer tick;
};

void rn_left_init(struct rn_left *l, struct rn_wheel *wheel);
/* Closes all connections. */
void rn_left_fini(struct rn_left *l);

/* False: there is no room. doubt is copied. */
bool rn_left_add(struct rn_left *l, struct rn_quic_conn *c, const struct rn_quic_doubt *doubt);
/* For a connection that has ended. True if it was one of these. */
bool rn_left_remove(struct rn_left *l, const struct rn_quic_conn *c);
/* Gives c back, if it is one of these and has been heard since its doubt. c may have ended. */
bool rn_left_take_heard(struct rn_left *l, const struct rn_quic_conn *c);

/* Closes c now, if it is one of these. */
void rn_left_close(struct rn_left *l, const struct rn_quic_conn *c);

/* Call this after each step of the client. diverter: NULL while calls have nowhere else to go.
 * Connections that it closes lose their user pointer. True if it has found one silent. */
bool rn_left_look(struct rn_left *l, const struct rn_diverter *diverter);
