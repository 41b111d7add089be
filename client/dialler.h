/* client/dialler.h: keeps a client connected to one server, whose addresses may change. Several
 * servers that stand in for each other count as one with several addresses.
 *
 *   IDLE             get -> LOOKUP
 *   LOOKUP           addresses found -> DIALLING; none -> PAUSED
 *   DIALLING         handshake done -> READY; no address left -> PAUSED
 *   READY            get after 11 s of silence -> DOUBTED
 *   DOUBTED          server heard -> READY
 *   READY, DOUBTED   connection lost or left -> IDLE; within 1 s of the handshake -> PAUSED
 *   PAUSED           pause over -> IDLE
 *
 * DIALLING tries the addresses one after another, without waiting for the earlier ones to fail (RFC
 * 8305). The first connection that is ready is kept. An address whose connection was lost comes
 * last the next time.
 *
 * DOUBTED: nothing was heard for 11 s, although a PING is due after 10 s. The server is gone, or no
 * thread ran the client. New calls wait until the server is heard again. If the server was started
 * again meanwhile, calls on the old connection would be lost.
 *
 * After a silence longer than the idle timeout there is nothing to doubt: the connection is closed.
 *
 * A connection to a server that drains is left: it gets no new calls, and is closed when the calls
 * on it are over. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "client/client.h"
#include "client/lookup.h"
#include "util/rng.h"
#include "util/wheel.h"

#define RN_DIALLER_KEEP_ALIVE_NS UINT64_C(10000000000) /* the client's keep_alive_ns */
#define RN_DIALLER_IDLE_NS       UINT64_C(30000000000) /* and its idle_timeout_ns */

enum rn_dialler_state {
  RN_DIALLER_IDLE,
  RN_DIALLER_LOOKUP,
  RN_DIALLER_DIALLING,
  RN_DIALLER_READY,
  RN_DIALLER_DOUBTED,
  RN_DIALLER_PAUSED,
  RN_DIALLER_STATES
};

/* What the diallers of one client share. */
struct rn_dial_env {
  struct rn_client *client;
  const char *trusts; /* the CA file's name, for error texts */
  int bell;           /* rings when a lookup is finished */
  uint32_t probes;    /* sockets in rn_dialler.refusals */
  bool early;         /* the user makes early calls: dials offer early data */
  bool shook; /* this thread ran a handshake: the owner calls rn_client_rest and clears it */
};

struct rn_dial_to {
  const struct rn_target *targets;
  uint32_t count;          /* 1..RN_LOOKUP_ADDRS */
  const char *where;       /* the targets as a text, for errors */
  const char *server_name; /* for the certificate; NULL: the name or address of the target */
};

/* The user pointer of a connection is its dialler, for as long as that cares about it. */
struct rn_dialler {
  struct rn_dial_env *env;
  struct rn_dial_to to;
  /* While calls wait, doubt begins after 2 s of silence. So it is with several targets, or if the
   * owner sets it. */
  bool impatient;
  enum rn_dialler_state state;
  enum rn_dialler_state seen; /* the state at the last rn_dialler_look */
  struct rn_lookup *lookup;
  struct rn_found addrs[RN_LOOKUP_ADDRS];
  struct rn_addr used;                         /* by the last connection that was ready */
  uint32_t addr_count, next;                   /* next: the address to try next */
  struct rn_quic_conn *tries[RN_LOOKUP_ADDRS]; /* NULL: not tried, or it has failed */
  int refusals[RN_LOOKUP_ADDRS]; /* probe socket of each try (client/refusal.h); -1: none */
  uint32_t refused;              /* addresses of this round without a listener or a route */
  struct rn_quic_conn *conn;     /* READY and DOUBTED */
  struct rn_quic_conn *left[RN_LOOKUP_ADDRS]; /* were left, and still have calls */
  uint32_t left_count;
  struct rn_timer alarm; /* the next address, the start or end of doubt, or the end of a pause */
  /* since when the connection is ready; when the server was last heard */
  uint64_t ready_ns, heard_ns;
  uint64_t asked_ns; /* after heard_ns: when calls began to wait for the silent server */
  uint64_t begun_ns; /* when the first address was looked up; 0: not yet */
  uint32_t failures;
  bool drained; /* at the last look, no datagram was left unread in the socket */
  /* DIALLING, set by the owner: early calls would be lost with the try. It goes on although nothing
   * listens, because the server may be restarting. */
  bool persists;
  bool expired;  /* DOUBTED: the server has surely forgotten the connection */
  bool busy;     /* calls wait for answers */
  bool hopeless; /* trying again will not help, unless somebody changes something */
  struct rn_rng rng;
  char trouble[1280]; /* why there is no connection; "" at first */
};

/* env, and what `to` points to, are not copied. Nothing happens before the first rn_dialler_get. */
void rn_dialler_init(struct rn_dialler *d, struct rn_dial_env *env, const struct rn_dial_to *to);
/* Closes the dialler's connections. */
void rn_dialler_fini(struct rn_dialler *d);

/* Begins to doubt a connection that was silent for too long. rn_dialler_get does this too. Call it
 * before a step of the client: old datagrams in the socket do not prove that the server lives. */
void rn_dialler_suspect(struct rn_dialler *d);

/* The connection for a new call. NULL: none can be used now. Ask again when rn_dialler_look returns
 * true. In IDLE this begins a new attempt. Not from within events of the client. */
struct rn_quic_conn *rn_dialler_get(struct rn_dialler *d);

/* A connection in its handshake that takes early calls; NULL: there is none. */
struct rn_quic_conn *rn_dialler_get_early(const struct rn_dialler *d);

/* Call this after each step of the client. True if rn_dialler_get may have another answer now. */
bool rn_dialler_look(struct rn_dialler *d);

/* Tells the dialler whether calls wait for answers. While they do, the client sends a PING after
 * each second of silence. */
void rn_dialler_watch(struct rn_dialler *d, bool busy);

/* The server of c has said that it drains: later calls get another connection. False: too many
 * connections were left and still have calls, so c stays in use. */
bool rn_dialler_leave(struct rn_dialler *d, struct rn_quic_conn *c);

/* Events of the client, for a connection whose user pointer is d. */
void rn_dialler_on_ready(struct rn_dialler *d, struct rn_quic_conn *c);
void rn_dialler_on_closed(struct rn_dialler *d, struct rn_quic_conn *c,
                          const struct rn_quic_close *why);
