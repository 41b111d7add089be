/* control/monitor/conn_ends.h: log lines about connections of the data plane that ended: a client
 * held too much, or a node or worker refused a certificate. */
#pragma once
#include <stdint.h>

#include "ring/msg.h"
#include "sys/log.h"

/* Rate limits of the two kinds of lines. Each kind has its own limit, because clients can cause the
 * first kind at will, and peers the second. Zeroed at start. */
struct rn_conn_ends {
  struct rn_log_limit greedy, refused;
};

/* Logs a CONN_ENDED of this lcore, unless too many were logged recently. The content of the message
 * is not trusted. */
void rn_conn_ends_log(struct rn_conn_ends *e, uint32_t lcore_idx, const struct rn_msg *m,
                      uint64_t now_ns);
