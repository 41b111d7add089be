/* sdk/client/dialler.h: keeps a client connected to one server, whose addresses may change. Several
 * servers that stand in for each other count as one with several addresses.
 *
 *   IDLE             get -> LOOKUP
 *   LOOKUP           addresses found -> DIALLING; none -> PAUSED
 *   DIALLING         handshake done -> READY; no address left -> PAUSED
 *   READY            silence -> DOUBTED
 *   DOUBTED          server heard -> READY
 *   READY, DOUBTED   connection lost or left -> IDLE; within 1 s of the handshake -> PAUSED
 *   PAUSED           pause over -> IDLE
 *   without a connection   that of another dialler is taken over -> READY; stopped -> IDLE
 *
 * DIALLING tries the addresses one after another, without waiting for the earlier ones to fail (RFC
 * 8305). The first connection that is ready is kept. An address whose connection was lost comes
 * last the next time. Each try has a new UDP port: a NAT or a balancer may still send the old port
 * to a server that is gone.
 *
 * DOUBTED: the server may be gone, or no thread ran the client. New calls wait until the server is
 * heard again: if it was started again meanwhile, they would be lost on the old connection. Doubt
 * begins a second after a PING was due, and sooner before a new call (rn_dialler_verify). If the
 * server stays silent by the rule of quic/liveness.h, the connection is left (client/left.h), and
 * its calls go on. It is taken back if it is heard before a new handshake is complete.
 *
 * A connection is also left for one with the client's renewed certificate (client/heir.h).
 *
 * An owner that has another server to go to wants to know sooner: rn_dialler_set_silence. */
#pragma once
#include <net/if.h>
#include <stdbool.h>
#include <stdint.h>

#include "client/socket/client.h"
#include "client/credentials.h"
#include "client/heir.h"
#include "client/left.h"
#include "client/lookup.h"
#include "client/socket/udp.h"
#include "util/rng.h"
#include "util/wheel.h"

#define RN_DIALLER_KEEP_ALIVE_NS UINT64_C(10000000000) /* the client's keep_alive_ns */
#define RN_DIALLER_TRIES         16u /* at a time; a further one replaces the oldest */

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
  struct rn_udp *udp; /* the owner calls rn_udp_give for each connection that ends */
  uint64_t idle_ns;   /* the idle timeout of the newest connection; 0: there was none */
  /* The last time that no thread ran the client for most of the idle timeout: its end and
   * length. */
  uint64_t neglected_at_ns, neglected_ns;
  struct rn_diverter diverter;
  const struct rn_dialler *server; /* that of the named servers */
  struct rn_credentials *credentials;
  /* Counts rpcnet_client_reconnect, which any thread may call. */
  _Atomic uint32_t era;
  int bell;        /* rings when a lookup is finished */
  uint32_t serial; /* of the last connection that became ready */
  uint32_t probes; /* sockets in rn_try.refusal */
  bool early;      /* the user makes early calls: dials offer early data */
  bool shook;      /* a handshake has run in this turn; the owner clears it */
};

struct rn_dial_to {
  const struct rn_target *targets;
  uint32_t count;          /* 1..RN_LOOKUP_HOSTS */
  const char *where;       /* the targets as a text, for errors */
  const char *server_name; /* for the certificate; NULL: the name or address of the target */
};

/* A handshake with one address. */
struct rn_try {
  struct rn_quic_conn *conn; /* NULL: none */
  struct rn_found to;
  int refusal;     /* probe socket (client/refusal.h); -1: none */
  uint32_t number; /* among all tries of its dialler */
};

/* The user pointer of a connection is its dialler, for as long as that cares about it. */
struct rn_dialler {
  struct rn_dial_env *env;
  struct rn_dial_to to;
  /* These three may be set by the owner. */
  bool is_known; /* the server was reached or is listed, so it may be restarting if it is missing */
  bool own_socket; /* also for the first dial; else only later ones get a socket of their own */
  char (*zones)[IF_NAMESIZE]; /* the interface of each link-local target, or ""; may be NULL */
  const struct rn_lookup_more *more; /* of a spare dialler; else NULL */
  bool choosy;         /* set by the owner: the order of the addresses matters more than time */
  uint64_t silence_ns; /* rn_dialler_set_silence */

  enum rn_dialler_state state;
  enum rn_dialler_state seen; /* the state at the last rn_dialler_look */
  struct rn_lookup lookup;
  struct rn_found used; /* by the last connection that was ready */
  bool awaits_name;     /* the next address is dialled as soon as it is known */
  uint32_t addr_count;  /* rn_lookup_count of the last round */
  uint32_t tried;       /* addresses of this round */
  uint32_t try_count;   /* of all rounds */
  uint32_t refused;     /* of these: those without a listener or a route */
  struct rn_try tries[RN_DIALLER_TRIES];
  struct rn_quic_conn *conn; /* READY and DOUBTED */
  struct rn_left left;
  struct rn_heir *heir;       /* NULL: none */
  struct rn_quic_doubt doubt; /* of conn; asked_ns: when calls began to wait for it */
  struct rn_quic_conn
      *deserted;         /* the last one, if it was left for its silence; it may have ended */
  struct rn_timer alarm; /* the next address, doubt and its PINGs, or the end of a pause */
  /* since when the connection is ready; when the server was last heard */
  uint64_t ready_ns, heard_ns;
  uint64_t begun_ns;    /* when the first address was looked up; 0: not yet */
  uint64_t round_ns;    /* when this round began */
  uint64_t idle_ns;     /* the connection's idle timeout */
  uint64_t trip_ns;     /* its round trip, when it became ready or was last doubted */
  uint64_t doubted_ns;  /* when the last doubt began */
  uint64_t connections; /* that were ready so far */
  uint32_t serial;      /* of the last of these; unique in the client */
  uint32_t era;         /* env->era, when the connection or the oldest handshake began */
  uint32_t failures;
  /* Set by the owner: calls have waited for a handshake, or for the end of doubt. The server's
   * answer is good enough for them, however late the program reads it. */
  bool awaited;
  /* DIALLING, set by the owner: early calls would be lost with the try. It goes on although nothing
   * listens, because the server may be restarting. */
  bool persists;
  bool busy;     /* calls wait for answers */
  bool hopeless; /* trying again will not help, unless somebody changes something */
  struct rn_rng rng;
  char trouble[1280]; /* why there is no connection; "" at first */
};

/* env, and what `to` points to, are not copied. Nothing happens before the first rn_dialler_get. */
void rn_dialler_init(struct rn_dialler *d, struct rn_dial_env *env, const struct rn_dial_to *to);
/* Makes a further dialler for the servers of d, which tries the addresses of `more` first. */
void rn_dialler_init_spare(struct rn_dialler *spare, const struct rn_dialler *d,
                           const struct rn_lookup_more *more);
/* Closes the dialler's connections. */
void rn_dialler_fini(struct rn_dialler *d);

/* Begins to doubt a connection that was silent for too long. rn_dialler_get does this too. */
void rn_dialler_suspect(struct rn_dialler *d);

/* Call this before a new call. Begins to doubt an idle connection after a second of silence: the
 * server may have crashed. That delays the call by a round trip. So on long paths it takes the
 * silence of 100 round trips. */
void rn_dialler_verify(struct rn_dialler *d);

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

/* Sets the time for rn_dialler_is_silent; 0: none. While calls wait, a PING is then due after a
 * third of that time, and doubt begins after two thirds, unless both are sooner anyway. */
void rn_dialler_set_silence(struct rn_dialler *d, uint64_t silence_ns);
/* Whether the server has been silent for that time, and has not answered three PINGs of a doubt. */
bool rn_dialler_is_silent(const struct rn_dialler *d);
/* Begins to doubt the connection now, if the dialler is READY. */
void rn_dialler_doubt(struct rn_dialler *d);

/* None of the following functions may be called within events of the client. */

/* Leaves the silent connection, if there is room for that. */
void rn_dialler_desert(struct rn_dialler *d);
/* Leaves the connection; without room for that, closes it. blames: if it is young, a pause
 * follows. */
void rn_dialler_drop(struct rn_dialler *d, bool blames);
/* Leaves a connection of an earlier era, or one that was neglected for its whole idle timeout, if
 * there is room for that. Also ends such an era's handshakes or pause. rn_dialler_get does this
 * too. */
void rn_dialler_refresh(struct rn_dialler *d);
/* Without a connection: begins a round now. Handshakes of earlier rounds go on. */
void rn_dialler_redial(struct rn_dialler *d);
/* Without a connection: ends the round, or the pause. */
void rn_dialler_stop(struct rn_dialler *d);
/* Notes why the last connection takes no calls, for the texts of errors. */
void rn_dialler_note(struct rn_dialler *d, const char *why);
/* Gives d the connection of a spare dialler. d drops its own, or ends its dials. */
void rn_dialler_take_over(struct rn_dialler *d, struct rn_dialler *spare);

/* Events of the client, for a connection whose user pointer is d. */
void rn_dialler_on_ready(struct rn_dialler *d, struct rn_quic_conn *c);
void rn_dialler_on_closed(struct rn_dialler *d, struct rn_quic_conn *c,
                          const struct rn_quic_close *why);
