/* control/monitor/health.h: whether a node may be sent calls. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "control/node/node.h"

/* Longest silence of a healthy lcore. It publishes every 1 ms, and every 100 ms while it
 * sleeps. */
#define RN_HEALTH_SILENT_NS 1000000000ull

/* Longest time for which a new director with seeds is not ready because it looks for workers. */
#define RN_HEALTH_FINDING_NS 15000000000ull

/* True when every lcore serves and has published within the last second, and the certificate has
 * not expired; else why says what is wrong, without quotes or backslashes. Reads the
 * statistics pages. The event loop's thread.
 *
 * A node that drains is ready until its last call is done. Kubernetes cuts the UDP flows of a pod
 * that is not ready, and those calls would be lost. */
bool rn_health_ready(struct rn_node *n, uint64_t now_ns, char *why, size_t why_bytes);

/* The same, and an application or a plugin serves a method: whether a new worker can replace an old
 * one. False while handlers whose callers have gone hold all slots of a method. why_bytes > 0. */
bool rn_health_serves(struct rn_node *n, uint64_t now_ns, char *why, size_t why_bytes);

/* As rn_health_ready, but false as soon as a drain begins: whether new clients should come. */
bool rn_health_accepts(struct rn_node *n, uint64_t now_ns, char *why, size_t why_bytes);

#define RN_HEALTH_PATH_BYTES 200U

/* Whether the file of the socket for applications, or of the admin socket, is gone: path has it. */
bool rn_health_lacks_socket(const struct rn_node *n, char path[RN_HEALTH_PATH_BYTES]);
