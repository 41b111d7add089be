/* control/records/records.h: takes the records of calls from the lcores' rings (topo/calls.h), and
 * gives them to the readers of the access log and to rpcnet-export.
 *
 * Nobody is waited for. A reader that falls behind loses lines, and gets {"lost": N} in their
 * place. A timer reads the rings, and runs only while there is a reader or a collector. */
#pragma once
#include <stddef.h>

#include "util/call_record.h"

#define RN_CALL_READERS_MAX   4u
#define RN_CALL_BACKLOG_BYTES (4u << 20) /* that a reader may leave unread */

struct rn_node;

struct rn_call_reader {
  struct rn_record_filter filter;
  /* Gets whole lines (control/records/log_line.h). It may call rn_call_readers_remove. */
  void (*write)(void *arg, const void *lines, size_t len);
  size_t (*backlog)(void *arg); /* bytes that were written, and are not read yet */
  void *arg;                    /* not NULL */
};

/* RN_OK, or RN_ERR_LIMIT: there are RN_CALL_READERS_MAX already. */
int rn_call_readers_add(struct rn_node *n, const struct rn_call_reader *reader);
/* An arg that is no reader's is fine. */
void rn_call_readers_remove(const void *arg);
