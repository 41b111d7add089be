/* include/rpcnet/client.h: call the methods of an rpcnet server.
 *
 *   #include <rpcnet/client.h>
 *   #include <stdio.h>
 *
 *   int main(void) {
 *     struct rpcnet_client *cl = rpcnet_client_open("172.28.80.10:8080", NULL);
 *     struct rpcnet_answer *a = rpcnet_client_call(cl, "greet", "Ada", 3, 1000);
 *     printf("%.*s\n", (int)a->len, (const char *)a->data);
 *     rpcnet_answer_free(a);
 *     rpcnet_client_close(cl);
 *   }
 *
 *   cc call.c $(pkg-config --cflags --libs rpcnet)
 *
 * The program above needs no `if`: each call gets exactly one answer, and an answer always has a
 * text. That is the result, or else what went wrong. A client whose options are wrong remembers the
 * reason, and answers each call with it.
 *
 * Trust: the client connects only to a server whose certificate it can verify. It trusts the CAs,
 * or single certificates, in the first of these that applies (1 and 2: if set; 3: if it exists):
 *   1. the field `ca` of the options
 *   2. $RPCNET_CA
 *   3. /etc/rpcnet/ca.crt
 *   4. the CAs that the system trusts
 * Unless `ca` is set, it also trusts the certificate of this user's own `rpcnetd --dev`, but only
 * at a loopback address. It does not resume such a session.
 *
 * Connections: the client connects with its first call. If the connection is lost, it connects
 * again with the next call, and looks up the server's name anew. It tries at once, then after 50
 * ms, and then less and less often, down to every 5 s. Calls wait for a connection as long as their
 * time allows. So a restart of the server fails only the calls that it was handling. Calls fail at
 * once only if waiting cannot help. That is so after a TLS alert, such as a refused certificate.
 * Before the first connection it is also so if the name is unknown, or if nothing has listened at
 * the server's port for a second.
 *
 * Silence: after a second without a word from the server, a new call first waits for the answer to
 * a PING, because the server may have crashed. On long paths the silence must last 100 round trips.
 * If calls wait and the server is silent for 3 s, the client connects anew, from a new UDP port.
 * Calls of which the server has acknowledged a part go on waiting, until it proves to have
 * restarted, or until the idle timeout. The server sets that; it is 30 s if the server names none.
 *
 * Later connections resume the TLS session of an earlier one, also with another node of the same
 * cluster. See also rpcnet_client_early and the option `sessions`.
 *
 * A node that is shutting down refuses new calls without running them. The client then connects
 * anew, to the next server if there is one, and makes such calls again. Earlier calls finish on the
 * old connection. A call that crosses the node's close is made again too. If a node has no buffer
 * for a request, the client holds the call back, and sends it again until its deadline.
 *
 * A stream is retried as a call is, until the program has got an item. For that the client keeps
 * the items that it has sent: all while the stream waits at its server, and then stream_bytes of
 * them, besides those that were queued when the program ended its input. rpcnet_client_idempotent
 * adds max_bytes to that limit.
 *
 * Several directors: a client of a director asks it for the others that can stand in for it, and
 * again every 30 to 90 s. It ranks them at random, those of its own `zone` first. Its first calls
 * go to the server that you name; then it moves to the first in rank, and keeps a spare connection
 * to the second. If you name several servers that list no directors, it keeps their order, and has
 * a spare connection too. The client changes to the spare at once when its server drains or closes
 * the connection, and after a second of silence if the spare answers. Idempotent calls are then
 * made again there. Other calls, and streams, wait for the silent server. Only calls that it has
 * never acknowledged end after 3 s. See the options `directors` and `silence_ms`, and
 * rpcnet_client_servers.
 *
 * A call that a director refuses for lack of workers is tried at the spare, and the client moves
 * there if it is answered. Once a director has told the client its cluster.name, the client calls
 * no node that gives another name. It asks each new connection first, so it sends no early data.
 *
 * Context: each call tells the server how much time it has left. The functions that end in _with
 * take options for one call: metadata, a hash key, a trace, and a parent. A handler passes on the
 * deadline, the trace and the cancellation of the call that it serves like this:
 *
 *   struct rpcnet_call_options o = { RPCNET_SIZE(o), .parent = rpcnet_call_parent(c) };
 *   struct rpcnet_answer *a = rpcnet_client_call_with(cl, "stock", params, len, &o);
 *
 * A server of the Rust crate, or a node without the protocol rpcnet/1, gets the call without its
 * context. Its answers have no metadata, and their codes follow from their texts.
 *
 * Three ways to use a client:
 *   blocking       rpcnet_client_call, from any number of threads. Nothing else is needed.
 *   event loop     rpcnet_client_start, rpcnet_client_fd and rpcnet_client_process.
 *   own thread     The option `thread`, then rpcnet_client_start from any thread.
 *
 * A blocking client runs only while a thread is in one of its functions. Each function that waits,
 * rpcnet_client_cancel and the functions of streams first read what has come, keep the connection
 * alive, and send what is due before they return. Between calls the program may pause for as long
 * as it likes. But without a thread, these things cannot be done:
 *   - A stream is lost if the program leaves the client alone for longer than the idle timeout. Its
 *     error names that cause. rpcnet_client_process now and then prevents that.
 *   - What the network has lost, or has had no room for, is sent with the next function.
 *   - A call of rpcnet_client_start begins with the next function.
 *
 * Threads: all functions may be used by several threads at the same time. Functions that you give
 * to the library are called on the thread that drives the client: that of rpcnet_client_process,
 * the client's own thread, or one that runs a blocking client as described above. Your functions
 * may use every function of the library that does not block. The library starts threads only with
 * the option `thread`, and for a moment to look up a name. Close a client that has a thread before
 * the program ends.
 *
 * To call the workers of a cluster directly, open the client with rpcnet/cluster.h.
 *
 * Fork: a child process cannot use the client of its parent. It may open its own. */
#pragma once
#include <stddef.h>
#include <stdint.h>

#include <rpcnet/context.h>
#include <rpcnet/status.h>

#ifdef __cplusplus
extern "C" {
#endif
#ifdef __GNUC__
#pragma GCC visibility push(default)
#endif

struct rpcnet_client;

/* ---- answers ---- */

/* How a call ended. These values never change. */
enum rpcnet_answer_status {
  RPCNET_ANSWER_OK = 0,         /* data is the result */
  RPCNET_ANSWER_ERROR = 1,      /* the server answered with an error: data is its text */
  RPCNET_ANSWER_UNREACHED = 2,  /* there was no connection: name, certificate or network */
  RPCNET_ANSWER_TIMEOUT = 3,    /* the server did not answer in time */
  RPCNET_ANSWER_LOST = 4,       /* the connection ended, or the server gave up the call */
  RPCNET_ANSWER_CANCELLED = 5,  /* rpcnet_client_cancel or rpcnet_client_close ended the call */
  RPCNET_ANSWER_TOOBIG = 6,     /* the parameters or the result are longer than `max_bytes` */
  RPCNET_ANSWER_LIMIT = 7,      /* more calls than `calls`; no memory; an overloaded cluster */
  RPCNET_ANSWER_MISUSE = 8,     /* the options or the arguments are wrong, or a callback blocks */
  RPCNET_ANSWER_END = 9,        /* a stream: the server has sent all its items */
  RPCNET_ANSWER_NO_WORKER = 10, /* a cluster has no such worker, or does not list its workers */
  RPCNET_ANSWER_MALFORMED = 11  /* a typed call: the result is not of the method's type */
};

struct rpcnet_worker; /* rpcnet/cluster.h */

struct rpcnet_answer {
  /* len bytes: the result, or the text of an error in UTF-8. They may begin at any address, and no
   * NUL follows them. */
  const void *data;
  size_t len;
  int32_t status; /* enum rpcnet_answer_status */
  /* 0: the server has not run the call, so you can safely make it again. 1: it has run the call, or
   * may have. */
  uint32_t may_have_run;

  /* These three are for clients of a cluster (rpcnet/cluster.h); else they are NULL and 0. */
  const struct rpcnet_worker *worker;      /* the worker that was called; NULL: none was chosen */
  size_t count;                            /* of `each` */
  const struct rpcnet_answer *const *each; /* an answer about several workers: one for each */

  /* Streams: 1 if the answer stands for an item that failed. See rpcnet_stream_next. */
  uint32_t failed_item;

  /* enum rpcnet_code. With RPCNET_ANSWER_ERROR it is the server's. Else it follows from status:
   *   OK, END                      RPCNET_CODE_OK; for an item that failed, RPCNET_CODE_UNKNOWN
   *   UNREACHED, LOST, NO_WORKER   RPCNET_CODE_UNAVAILABLE
   *   TIMEOUT                      RPCNET_CODE_DEADLINE_EXCEEDED
   *   CANCELLED                    RPCNET_CODE_CANCELLED
   *   TOOBIG, LIMIT                RPCNET_CODE_RESOURCE_EXHAUSTED
   *   MISUSE                       RPCNET_CODE_INVALID_ARGUMENT
   *   MALFORMED                    RPCNET_CODE_INTERNAL */
  int32_t code;

  /* The server's entries, in their order. The first item of a stream has those that came with it,
   * and the stream's end has all. */
  const struct rpcnet_metadata *metadata;
  size_t metadata_count;

  /* What the server gave to rpcnet_call_fail_with; NULL: nothing. A typed service puts its error
   * here, in the codec of the method. */
  const void *details;
  size_t details_len;
};

/* Returns the value of the answer's first entry with this key, with a NUL behind it; NULL: there is
 * none. Sets *len, unless len is NULL. The value is valid as long as the answer. */
const char *rpcnet_answer_metadata(const struct rpcnet_answer *answer, const char *key,
                                   size_t *len);

/* Frees an answer that a function returned. NULL is fine. */
void rpcnet_answer_free(struct rpcnet_answer *answer);

/* ---- open and close ---- */

/* Which servers a client may use besides those that you name. These values never change. */
enum rpcnet_directors {
  /* The directors that the server lists, if you dial it at its own address. So a client does not
   * go around a balancer or a NAT. A client of "localhost" alone does not ask. */
  RPCNET_DIRECTORS_AUTO = 0,
  RPCNET_DIRECTORS_NAMED = 1, /* none: for calls about one node, such as `health` */
  RPCNET_DIRECTORS_ALL = 2    /* the directors that the server lists, however it was reached */
};

/* A field that is 0 or NULL has its default. */
struct rpcnet_client_options {
  uint32_t size; /* write RPCNET_SIZE(object) as the first initialiser */

  /* 1: a thread of the library drives the client. It calls your functions. */
  uint32_t thread;

  /* The maximum number of calls at a time, 1 to 65,536. A further call is answered with
   * RPCNET_ANSWER_LIMIT at once, or displaces a call of a method with far more. Default: 4,096 */
  uint32_t calls;

  /* Longest parameters, result or item, 1,024 to 1,000,000,000 bytes. Default: 67,108,864 */
  uint32_t max_bytes;

  /* Microseconds that a thread looks for an answer before it sleeps, 1 to 1,000,000. More makes
   * calls faster and uses more CPU. Default: 20 */
  uint32_t spin_us;

  /* 1: do not verify the server. Then anybody on the network path can read and change all calls. */
  uint32_t unverified;

  /* A file with the certificates to trust, in PEM. See "Trust" above. */
  const char *ca;

  /* The name or address that the server's certificate must be valid for. Default: the one that the
   * client connects to */
  const char *server_name;

  /* Files with this client's own certificate and its private key, in PEM, for servers that ask for
   * one. Other certificates of the chain follow the client's own. These files and `ca` are read
   * again when they change. Default: none */
  const char *cert;
  const char *key;

  /* A file that keeps TLS sessions for the next run of the program, which can then resume them and
   * send early calls. It is made if it is missing, and is as secret as a private key.
   * rpcnet_client_close writes it, and may first wait a round trip for the server's ticket, 1 s at
   * most. Default: none */
  const char *sessions;

  /* The groups for the key exchange of TLS, with commas between them. The first one is sent at
   * once; a server that wants a different group costs a round trip. "X25519MLKEM768" alone insists
   * on post-quantum keys. Default: "X25519,P-256,P-384,P-521,X25519MLKEM768" */
  const char *groups;

  /* Directors whose tag `zone` has this value come first. Default: $RPCNET_ZONE */
  const char *zone;

  /* Milliseconds after which a silent server is left, 100 to 20,000. If you set this, a client
   * that knows no other server connects anew after that time, and repeats its idempotent calls.
   * Default: 1,000 if a spare connection answers; else see "Silence" above */
  uint32_t silence_ms;

  /* enum rpcnet_directors. The certificate of a listed director must be valid for server_name;
   * without that, for the name that you dial, or for its own address if you dial an address. */
  uint32_t directors;

  /* The congestion controller for what this client sends: "cubic", "newreno" or "bbr". For the
   * answers, the node's quic.congestion_control chooses. Default: "cubic" */
  const char *congestion;

  /* Milliseconds that calls wait while there is no connection, 100 to 86,400,000. Then all that
   * wait end with RPCNET_ANSWER_UNREACHED. Default: as long as their time allows */
  uint32_t connect_ms;

  /* The bytes that a stream queues in each direction, 32,768 to 1,048,576. Its window begins at
   * twice that, and grows to 16 times that. Less saves memory with many streams, and slows each of
   * them on a long link. Default: 1,048,576 */
  uint32_t stream_bytes;

  /* The memory for large answers of unary calls that arrive at the same time, 1,048,576 to
   * 536,870,912 bytes. Further ones wait at the server, but one may always come. The client keeps
   * about as much for later answers. Default: 536,870,912, or twice max_bytes if that is more */
  uint32_t answer_bytes;
};

/* Makes a client for one server: "NAME:PORT", "ADDRESS:PORT" or "[IPV6]:PORT". Without a port it is
 * 8080. NULL means "localhost". Up to 8 servers that stand in for each other, such as directors,
 * may be named with commas between them: the client begins with the first that answers (see
 * "Several directors" above). options may be NULL. All of it is copied, and files
 * are read now. A link-local address needs its interface, as in "[fe80::1%eth0]:8080". Up to 64
 * addresses of each name are tried, IPv6 and IPv4 in turn.
 * Returns NULL only if there is no memory. All functions accept a NULL client. */
struct rpcnet_client *rpcnet_client_open(const char *server,
                                         const struct rpcnet_client_options *options);

/* Returns what was wrong in rpcnet_client_open, as text for people; "" if all is well. It is valid
 * until the client is closed. */
const char *rpcnet_client_error(const struct rpcnet_client *cl);

/* Gives later calls new connections, made with the files `ca`, `cert` and `key` as they are then.
 * Calls that have begun end on their old connections. While four of those to one server still have
 * calls, the change waits for a moment without any call on the current one. Does not block. */
void rpcnet_client_reconnect(struct rpcnet_client *cl);

/* The servers that a client is connected to. */
struct rpcnet_servers {
  uint32_t size;   /* write RPCNET_SIZE(object) as the first initialiser */
  uint32_t listed; /* the directors in the last list that the client has taken */
  uint64_t moves;  /* how often the client has changed to its spare */
  char server[64]; /* "ADDRESS:PORT" of the server that gets the calls; "": there is none now */
  char spare[64];  /* the same, of the server that would take them over */
  /* Why there is no spare, as text for people; "" if there is one */
  char no_spare[640];
};

/* Tells which servers the client used when it last ran; for a client of a cluster, which directors.
 * It finds a spare about 100 ms after its first call. So a program can check that it would outlive
 * its server. Returns RPCNET_OK, or RPCNET_ERROR if the client is NULL, belongs to the parent of
 * this process, or out->size is not set. */
int rpcnet_client_servers(struct rpcnet_client *cl, struct rpcnet_servers *out);

/* Answers all calls in progress with RPCNET_ANSWER_CANCELLED, and frees the client. Waits for
 * functions of yours that run on another thread. None of your functions is called after this one
 * has returned. You may close the client from within one of them. cl may be NULL. */
void rpcnet_client_close(struct rpcnet_client *cl);

/* ---- calls ---- */

/* Calls a method and waits for its answer, timeout_ms at most; 0 means 30,000. Never returns NULL.
 * Give the answer to rpcnet_answer_free. */
struct rpcnet_answer *rpcnet_client_call(struct rpcnet_client *cl, const char *method,
                                         const void *params, size_t len, uint32_t timeout_ms);

struct rpcnet_choice; /* rpcnet/cluster.h */

/* The client of a proxy. A node believes it if the proxy's certificate is in rpc.trusted_directors.
 * The node's access rules, rates and records then see this client as the caller. */
struct rpcnet_origin {
  uint8_t address[16]; /* in network order; IPv4 takes the first 4 bytes */
  uint16_t port;
  uint8_t family; /* 4 or 6 */
  /* The names of its verified certificate, such as "dns:a.example.org", each with a NUL behind it.
   * 328 bytes at most; 0: it has no certificate. */
  const char *names;
  size_t names_len;
};

/* The room for a call's metadata, hash key, trace state and the names of its origin, together.
 * Behind a director, the names of the caller's certificate count too: up to 328 bytes. Metadata of
 * RPCNET_METADATA_BYTES always fits. */
#define RPCNET_CONTEXT_BYTES 8064

/* Options for one call or stream. A field that is 0 or NULL has its default. All of it is copied.
 * If an option is wrong, the answer is RPCNET_ANSWER_MISUSE, and its text names the option. */
struct rpcnet_call_options {
  uint32_t size; /* write RPCNET_SIZE(object) as the first initialiser */

  /* The time for the call, or for the whole stream; 24 hours at most. A parent with less time left
   * shortens it. Default: the parent's time; else 30,000 for a call, and no limit for a stream */
  uint32_t timeout_ms;

  /* Entries for the handler. They may take RPCNET_CONTEXT_BYTES; with more, the answer is
   * RPCNET_ANSWER_TOOBIG. */
  const struct rpcnet_metadata *metadata;
  size_t metadata_count;

  /* 1 to 1,024 bytes. With consistent_hash, a director or a client of a cluster sends calls with
   * the same key to the same worker. Default: the method and the first bytes of the parameters */
  const void *hash_key;
  size_t hash_key_len;

  /* The span that makes this call, and its `tracestate`. A trace that is not valid counts as none.
   * A state of over 512 bytes loses whole entries, as W3C Trace Context says, and entries that are
   * not printable ASCII are left out. Neither fails the call. Default: those of the parent */
  const struct rpcnet_trace *trace;
  const char *trace_state;

  /* The call that is being served, from rpcnet_call_parent. This call gets its deadline and its
   * trace, but not its metadata. If the parent is cancelled or finished, this call ends with
   * RPCNET_ANSWER_CANCELLED. The client notices that within 5 ms, if a thread drives it. */
  const struct rpcnet_parent *parent;

  /* For a client of a cluster: where the call may go. Default: to any worker */
  const struct rpcnet_choice *choice;

  /* For a proxy: the client for which it makes this call. A node does not end the stalled uploads
   * of a proxy, whose link may be at fault. The address 0.0.0.0 with the port 0 only says that
   * this is a proxy. Default: none */
  const struct rpcnet_origin *origin;

  /* For a proxy: any number that tells its clients apart. In a node's queues, the keys of one
   * connection take turns, and divide its share. That needs no trust. Only the low 32 bits are
   * sent. Default: none */
  uint64_t caller_key;

  /* For a program that converts messages by a description: the hash of that description. A worker
   * whose method has other types refuses the call. See docs/reference/describe.md. Default: none */
  uint64_t schema;

  /* For a proxy that limits its memory. It is asked, again and again, while a response or item of
   * over twice `stream_bytes` arrives. If it returns 0, the rest waits at the server until
   * rpcnet_client_readmit. It gets the `user` of the call or stream, and about the whole length. It
   * must call no function of this library. Such a stream's `ready` is also called when a large item
   * has been sent. Default: all may come */
  int (*admit)(void *user, size_t bytes);

  /* For a proxy whose client has named no deadline: the most time of the call, in place of the
   * default. Unlike with `timeout_ms`, servers then expect that the client may hang up earlier. It
   * counts only if `timeout_ms` is 0. Default: 30 s for a unary call, none for a stream */
  uint64_t limit_ms;
};

/* Makes the client ask each `admit` again that has returned 0, when it is next driven. */
void rpcnet_client_readmit(struct rpcnet_client *cl);

/* rpcnet_client_call with options, which may be NULL. */
struct rpcnet_answer *rpcnet_client_call_with(struct rpcnet_client *cl, const char *method,
                                              const void *params, size_t len,
                                              const struct rpcnet_call_options *options);

/* Says that the server may run calls and streams of this method more than once. They are then
 * retried when a process that holds them dies or cannot be reached. A call has three attempts in
 * all, which client, director and worker share. A call that a living server resets is retried too,
 * but in any 10 seconds only 100 calls plus a fifth of the marked ones. Calls of other methods
 * never run twice, unless their service or their route is marked as idempotent.
 * Returns RPCNET_OK, or RPCNET_ERROR if there is no memory. */
int rpcnet_client_idempotent(struct rpcnet_client *cl, const char *method);

/* Lets calls of this method go with the first packets of a new connection (0-RTT). That saves a
 * round trip if the client has been at this server before, no other call waits before this one, and
 * the server allows it (a node: tls.early_data). If the server refuses early calls, the client
 * makes them again, in their order, when the handshake is complete.
 *
 * A node never runs a copy of these packets. But if it runs the call and its answer is lost, a
 * restarted node refuses the copy, and the client repeats the call. An attacker on the path can
 * bring that about. So use this only for methods that do no harm if they run twice.
 *
 * If the connection fails during its handshake, such a call ends with RPCNET_ANSWER_LOST, unless it
 * is idempotent too. So where a call has a choice of several addresses, servers or workers, it goes
 * early only if it is idempotent. Returns RPCNET_OK, or RPCNET_ERROR if there is no memory. */
int rpcnet_client_early(struct rpcnet_client *cl, const char *method);

/* Gets the answer of a call. The answer is valid until the function returns; do not free it. */
typedef void rpcnet_done(void *user, const struct rpcnet_answer *answer);

/* Starts a call and does not wait. done is called exactly once, and never within this function; it
 * may be NULL if the answer does not matter. Method and parameters are copied. Returns a number for
 * rpcnet_client_cancel; 0 if the call was not started, because there is no memory or the client is
 * being closed: done is not called then. Within a function that the client calls, the time begins
 * when the client has handled the answers at hand. */
uint64_t rpcnet_client_start(struct rpcnet_client *cl, const char *method, const void *params,
                             size_t len, uint32_t timeout_ms, rpcnet_done *done, void *user);

/* rpcnet_client_start with options, which may be NULL. */
uint64_t rpcnet_client_start_with(struct rpcnet_client *cl, const char *method, const void *params,
                                  size_t len, const struct rpcnet_call_options *options,
                                  rpcnet_done *done, void *user);

/* Waits until `done` of a started call has returned, wait_ms at most. It drives the client as
 * rpcnet_client_call does, and does not wait within functions that the client calls.
 *   RPCNET_OK     the call is over
 *   RPCNET_AGAIN  it goes on
 *   RPCNET_ERROR  the client is NULL, or belongs to the parent of this process */
int rpcnet_client_wait(struct rpcnet_client *cl, uint64_t call, uint32_t wait_ms);

/* Ends a call that was started. Its answer is RPCNET_ANSWER_CANCELLED, unless it has one
 * already. A blocking client calls `done` within this function. Returns RPCNET_OK, or RPCNET_CLOSED
 * if the call is over already. */
int rpcnet_client_cancel(struct rpcnet_client *cl, uint64_t call);

/* ---- streams ---- */

/* A call of a streaming method: both sides send items, in any order. One thread at a time may send,
 * and one thread at a time may take items. Example: examples/talk.c. */
struct rpcnet_stream;

/* Says that rpcnet_stream_next or rpcnet_stream_send may have something new to return. */
typedef void rpcnet_ready(void *user, struct rpcnet_stream *s);

/* Starts the call. ready may be NULL if you use only functions that wait. The name has 3 to 1,023
 * bytes and is copied. Returns NULL if there is no memory or the client is closed. All functions
 * accept a NULL stream. */
struct rpcnet_stream *rpcnet_stream_open(struct rpcnet_client *cl, const char *method,
                                         rpcnet_ready *ready, void *user);

/* rpcnet_stream_open with options, which may be NULL. If such a stream fails, its end has the
 * server's own text, and has may_have_run 0 if the server reports that the call has not run. */
struct rpcnet_stream *rpcnet_stream_open_with(struct rpcnet_client *cl, const char *method,
                                              const struct rpcnet_call_options *options,
                                              rpcnet_ready *ready, void *user);

/* Sends one item of len bytes. Data is copied. If the server reads too slowly, waits for room,
 * wait_ms at most; not at all within functions that the client calls. A blocking client also uses
 * that time to connect and to get the item on its way. The item may be empty. The Rust crate and
 * release 0.1.0 cannot carry that: the stream then ends with RPCNET_CODE_FAILED_PRECONDITION.
 *   RPCNET_OK      it will be sent
 *   RPCNET_AGAIN   not sent: there is no room. `ready` is called when there is some
 *   RPCNET_CLOSED  not sent: the server takes no more items. rpcnet_stream_next says why
 *   RPCNET_TOOBIG  not sent: longer than `max_bytes`
 *   RPCNET_ERROR   not sent: there is no memory */
int rpcnet_stream_send(struct rpcnet_stream *s, const void *data, size_t len, uint32_t wait_ms);

/* Says that no more items follow. The server may still send some. A blocking client waits until
 * its items are on their way, a second at most. Returns RPCNET_OK or
 * RPCNET_CLOSED. */
int rpcnet_stream_end(struct rpcnet_stream *s);

/* Returns the next item, as an answer with RPCNET_ANSWER_OK. Any other status means that the stream
 * is over: RPCNET_ANSWER_END if all went well. Waits wait_ms at most, and then returns NULL; does
 * not wait within functions that the client calls. Give the answer to rpcnet_answer_free. If you do
 * not take items, the server has to stop sending. Items that have arrived are returned
 * whatever happens to the connection afterwards.
 *
 * An item that failed has the text "Error processing request". If the stream goes on, the item
 * comes with RPCNET_ANSWER_OK and failed_item 1. If it is the last item, the stream ends with
 * RPCNET_ANSWER_ERROR and the server's code. An unknown method ends that way, and so does a
 * director without workers. The end has the item's text too, unless the stream is from
 * rpcnet_stream_open_with and the server has sent a better one. A good item may have any bytes,
 * also none or that text. Only the Rust crate and release 0.1.0 cannot tell the two apart. */
struct rpcnet_answer *rpcnet_stream_next(struct rpcnet_stream *s, uint32_t wait_ms);

/* Returns the metadata that the service has sent ahead of its items, with
 * rpcnet_call_send_metadata, as an answer without data. Give it to rpcnet_answer_free. Use this in
 * the thread that takes items, before it takes the first; it waits as rpcnet_stream_next does.
 * Returns NULL if wait_ms have passed, if an item or the end has come instead, or if it has
 * returned the metadata before. `ready` is called when the metadata arrives. The first item and
 * the end have these entries too. */
struct rpcnet_answer *rpcnet_stream_metadata(struct rpcnet_stream *s, uint32_t wait_ms);

/* Returns about how many bytes of memory the stream holds for items that the user has not taken, or
 * that the server has not. `ready` is also called when an item above `stream_bytes` begins to
 * come. */
size_t rpcnet_stream_memory(struct rpcnet_stream *s);

/* Returns 1 if the server has said that the stream has a slot, and 0 if it may still wait in a
 * queue. A proxy uses this to choose the streams that get its memory, and asks repeatedly: the
 * first call begins to watch, and `ready` does not report the change. A node says it at the latest
 * when it has taken 64 KiB. If the stream has the option `origin`, and `quic.stream_window` is not
 * lowered, it also says it when the handler waits for an item. Each director adds up to a second.
 * The result stays 1 if a director later queues the stream again for a retry. */
int rpcnet_stream_has_slot(struct rpcnet_stream *s);

/* Frees the stream, and gives up the call if it is not over. `ready` is not called after this has
 * returned. Each stream has to be closed, before or after its client. s may be NULL. */
void rpcnet_stream_close(struct rpcnet_stream *s);

/* ---- event loops ---- */

/* Returns a descriptor that is readable when rpcnet_client_process has something to do. Watch it
 * with poll or epoll; do not read it. It belongs to the library and stays the same. From now on the
 * thread that calls this drives the client, and must call rpcnet_client_process. Returns -1 if the
 * client has a thread of its own, or has no descriptor left. */
int rpcnet_client_fd(struct rpcnet_client *cl);

/* Receives, sends, and calls your functions. Does not wait. Returns RPCNET_OK; RPCNET_CLOSED if one
 * of your functions has closed the client; RPCNET_ERROR if the client has a thread of its own. */
int rpcnet_client_process(struct rpcnet_client *cl);

#ifdef __GNUC__
#pragma GCC visibility pop
#endif
#ifdef __cplusplus
}
#endif
