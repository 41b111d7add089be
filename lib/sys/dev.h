/* lib/sys/dev.h: where the nodes of `rpcnetd --dev` keep their files, and how the same user's
 * programs find them.
 *
 *   RUN/PORT/        one node: its sockets and its configuration
 *   RUN/PORT/tls     a symbolic link to the directory with the certificate and the key
 *
 * Programs search every place that RUN may have, because their environment may differ from the
 * node's. They ignore whatever is not private: owned by this user, and writable by nobody else. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "util/target.h"

#define RN_DEV_PORT       8080u
#define RN_DEV_RUN_PLACES 5u
#define RN_DEV_RUN_BYTES  80u  /* of RUN: the path of a socket is short */
#define RN_DEV_PATH_BYTES 108u /* of a node's file */
#define RN_DEV_ADMIN      "control.sock"
#define RN_DEV_APPS       "app.sock"
#define RN_DEV_TLS        "tls"
#define RN_DEV_CERT       "node.crt"
#define RN_DEV_KEY        "node.key"

/* Writes a place for RUN; the one with the lowest index is preferred. False: its variable is not
 * set, or not usable. */
bool rn_dev_run_place(uint32_t idx, char out[RN_DEV_RUN_BYTES]);

/* Whether this is a private directory, and no symbolic link. */
bool rn_dev_is_private(const char *dir);

/* Whether a node of this user runs on this port. */
bool rn_dev_runs(uint16_t port);

/* Writes the path of the socket that a program uses by default. name: RN_DEV_ADMIN or RN_DEV_APPS.
 * It is the socket of the first of these:
 *   1. the node whose port is $RPCNET_DEV, if that is set; also if no such node runs
 *   2. the machine's node, at `standard`, if this user may use it
 *   3. the node on RN_DEV_PORT, or else the one with the lowest port
 *   4. the machine's node, so that the error names it */
void rn_dev_socket(const char *standard, const char *name, char out[RN_DEV_PATH_BYTES]);
/* The path as an error shows it: "RPCNET_DEV=PORT" if that node does not run. */
const char *rn_dev_socket_name(const char *path);

/* Whether the server is written as localhost, 127.0.0.1 or ::1. */
bool rn_dev_is_localhost(const struct rn_target *server);
/* Whether it is, besides, a running node of this user. */
bool rn_dev_serves(const struct rn_target *server);

/* Calls `fits` with the open certificate of each node, running or not, until it returns true. */
bool rn_dev_any_cert(bool (*fits)(int fd, const void *arg), const void *arg);
