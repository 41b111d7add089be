/* control/admin/admin.h: the unix socket that rpcnetctl talks to. On the event loop.
 *
 * A client sends one line and gets one line back. Then the connection ends.
 *
 *   {"request": NAME, ...}  -->  {"ok": true, "result": ...} or {"ok": false, "error": "..."}
 *                              and "more": [further lines], if there are any
 *
 * While a request that changes the node is under way, a blank goes ahead of the answer every 2 s.
 * The answer to qlog has no result: the log follows its line, for the time that was requested.
 *
 *   status, stats, turns
 *   trace         "count": at most this many traces of each lcore, the newest;
 *                 "after": [number per lcore], only newer traces
 *   connections   "lcore": only this lcore; "limit": at most this many connections
 *   apps
 *   reload        "look": true: only says what would change
 *   upgrade       begins one; "look": true: only tries the programs. With "number" of the answer:
 *                 says how that one is going
 *   secrets       "action": "rotate" or "reload"; absent: lists the epochs
 *   qlog          "connection": its name, or "client": the next connection from this address
 *                 (absent: from any address); "seconds": how long, 1..3600
 *
 * The requests about the cluster are in control/admin/admin_cluster.c, those about the block list
 * in control/admin/admin_block.c. control/admin/admin_capture.c has the request capture, and its
 * answer; control/admin/admin_calls.c has calls. */
#pragma once
#include <uv.h>

#include "control/node/node.h"

#define RN_ADMIN_LINE_MAX    4096u
#define RN_ADMIN_CLIENTS_MAX 16u
#define RN_ADMIN_TIMEOUT_MS  5000u  /* for the request, an answer of the lcores, and its reading */
#define RN_ADMIN_WORK_MS     60000u /* for a request that changes the node */

struct rn_admin;

/* Serves the listening socket fd, and closes it at the end. RN_OK or RN_ERR_SYS. n must outlive
 * *out. */
int rn_admin_new(uv_loop_t *loop, int fd, struct rn_node *n, struct rn_admin **out);
