/* control/admin/inspect.h: shows people what only the lcores know: connections, the qlog of a
 * connection, traces, the longest turns. On the event loop.
 *
 * A job belongs to a client, whose functions get the results. The job ends with a call of the
 * client's `done`, or with rn_inspect_cancel. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "util/addr.h"

struct rn_node;
struct rn_inspect;

#define RN_INSPECT_JOBS 16u

/* The client that a job answers. */
struct rn_inspect_client {
  /* qlog: a piece of the log. */
  void (*text)(void *arg, const char *text, size_t len);
  /* The job is over. json: the text of the answer, which the client must free(); NULL: the log is
   * complete (qlog), or out of memory. */
  void (*done)(void *arg, char *json, size_t len);
  void *arg;
};

/* n must outlive the result. NULL: out of memory. */
struct rn_inspect *rn_inspect_new(struct rn_node *n);

/* Lists at most `most` connections of the lcore `only`, or of all lcores when it is UINT32_MAX.
 * Returns the job, or 0 when there are RN_INSPECT_JOBS already. done may be called before it
 * returns; the job is then over. */
uint32_t rn_inspect_connections(struct rn_inspect *in, uint32_t only, uint32_t most,
                                const struct rn_inspect_client *client);

/* Logs one connection. name: as in the list of connections ("0.12.3"); NULL: the next connection
 * from client_addr (family 0: from any address). If the log cannot begin, `done` gets the error.
 * Returns the job, or 0 with *why: too many jobs, a wrong name, or no data plane. */
uint32_t rn_inspect_qlog(struct rn_inspect *in, const char *name, const struct rn_addr *client_addr,
                         const struct rn_inspect_client *client, const char **why);

/* Ends the job without calling done. Does nothing if the job is over or in is NULL. */
void rn_inspect_cancel(struct rn_inspect *in, uint32_t job);

/* The text of an answer with the newest traces of each lcore: at most `most`, with numbers above
 * after[lcore]. The caller must free() it. NULL: out of memory. */
char *rn_inspect_traces_json(struct rn_node *n, const uint64_t *after, size_t after_count,
                             uint32_t most, size_t *len);

/* The text of an answer with the longest turns of all lcores, the longest first. The caller must
 * free() it. NULL: out of memory. */
char *rn_inspect_turns_json(struct rn_node *n, size_t *len);
