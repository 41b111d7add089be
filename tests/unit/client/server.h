/* tests/unit/client/server.h: an RPC server at a UDP port of this machine, in a thread of its own.
 * Its datagrams can be lost, and clients can seem to change their address. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "harness/pki.h"

struct rn_status;
struct server;

struct server_options {
  const struct pki *own;
  const struct pki *clients; /* not NULL: clients must show this certificate */
  bool v6;                   /* at ::1, not at 127.0.0.1 */
  uint16_t port;             /* 0: any */
  bool early;                /* resumes sessions, and runs `count` on early data */
  bool h3_only;              /* as a server of the Rust crate, or an older node */
  bool director;             /* see server_tell; get_worker is never answered */
  bool marks;                /* `count` is idempotent */
  bool roomy;                /* takes thousands of calls at a time */
  bool wide;                 /* its streams begin with their whole window */
  uint32_t secret;    /* servers with different secrets cannot reset each other's connections */
  uint32_t idle_ms;   /* 0: 30 s */
  const char *groups; /* of TLS; NULL: the default */
  void (*ran)(const uint8_t *params, size_t len); /* for each call of `count`; may be NULL */
};

/* Starts a server with the built-in methods and the method `count`, which counts its calls and
 * echoes its parameters. `pass_on` answers with its parameters as an error. The stream `sink` takes
 * all items. `context` answers with its context as text, and with the metadata that it got; it runs
 * on early data too. `refuse` fails with the code in its first byte and the rest as text and
 * details. So does the stream `fail_stream`, after one item and with metadata before and after
 * that. Servers at one port have the same secrets, so a new server can reset the connections of an
 * old one. NULL: the address cannot be used here. */
struct server *server_start(const struct server_options *o);
/* Ends the server without telling its clients. */
void server_kill(struct server *s);
/* Ends the server in good order: it closes its connections. */
void server_stop(struct server *s);

uint16_t server_port(const struct server *s);
uint32_t server_runs(const struct server *s);  /* calls of `count` */
uint32_t server_early(const struct server *s); /* calls that ran on early data */
uint32_t server_signatures(const struct server *s);
uint64_t server_sent(const struct server *s); /* datagrams */
uint32_t server_conns(const struct server *s);
uint32_t server_calls(const struct server *s);       /* in progress */
uint32_t server_sunk(const struct server *s);        /* bytes of items of `sink` */
uint16_t server_client_port(const struct server *s); /* of the last datagram that it took */
/* Whether a call has come, and all calls are over, and all their bytes are acknowledged. */
bool server_flushed(const struct server *s);
/* While paused, the server does nothing, and datagrams wait in its socket. */
void server_pause(struct server *s, bool paused);
/* Waits until the server has read what has come and sent what is due, unless it is paused. */
void server_catch_up(struct server *s);
/* The same for all servers of the process. Returns their number. */
uint32_t servers_catch_up(void);
/* From now on `count` fails with this code; 0: it does not. */
void server_fail(struct server *s, uint8_t code);
/* From now on refuses `count` and `upload` with this text and its code, as not run; NULL: it does
 * not. An open `upload` is refused at its end. The text is not copied. */
void server_excuse(struct server *s, const char *text);
/* Ends the next calls of `count` and `upload` with this status, once their requests are complete.
 * It is not copied. Calls with the caller key SERVER_SPARED_KEY are served, and so are those
 * without the field STANDBY if st->has names it. st NULL: the calls are reset. */
void server_set_back(struct server *s, const struct rn_status *st, uint32_t times);
extern const struct rn_status server_breaks_off; /* resets them as an idempotent route does */
#define SERVER_SPARED_KEY 7u
uint32_t server_attempts(const struct server *s);  /* in the context of the last of those calls */
uint32_t server_waited_ms(const struct server *s); /* the same */
/* `job` is as `count`, and the stream `upload` as `sink`. But each call uses up a ticket, and is
 * turned back if there is none. This adds tickets; there are none at first. */
void server_tickets(struct server *s, uint32_t count);
uint32_t server_claims(const struct server *s); /* that are open */
/* From now on refuses these two and rpcnet.workers with this code, as not run; 0: it does not. */
void server_refuse(struct server *s, uint8_t code);
#define SERVER_HANGS UINT8_MAX /* in place of a code: it never answers them */
/* While mute, the server loses all datagrams that it sends. */
void server_mute(struct server *s, bool mute);
/* From now on loses all datagrams from this port. */
void server_shun(struct server *s, uint16_t port);
/* From now on loses this percentage of the datagrams, each way. */
void server_lose(struct server *s, uint32_t percent);
/* From now on refuses new calls, as a node that drains. */
void server_drain(struct server *s);
/* From now on all clients seem to have other ports. */
void server_shift(struct server *s);

/* From now on answers rpcnet.directors with these bytes. */
void server_list(struct server *s, const void *list, size_t len);
uint32_t server_requests(const struct server *s); /* unary calls of any method */

/* Adds an item, which may be any bytes, to the script of a director. Each call of rpcnet.workers
 * gets the whole script. len 0 ends the call. One thread at a time. */
void server_tell(struct server *s, const void *item, size_t len);
/* Begins another script, for later calls only. */
void server_forget(struct server *s);
uint32_t server_watches(const struct server *s); /* calls of rpcnet.workers */
