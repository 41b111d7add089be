/* control/supervisor/handover.h: the state that rpcnetd gives to its next self
 * (control/supervisor/upgrade.h). It is a text in a memfd, with one value on each line:
 *
 *   rpcnetd-handover 1
 *   fd.admin 5
 *   dataplane.pid 4711
 *   seed 9f3c...            bytes and texts are in hex
 *
 * The two programs may be of different versions, in either order. So a reader skips names that it
 * does not know, and closes their descriptors. A value that is missing keeps its default. Raise the
 * number in the first line only if a reader cannot go on in this way.
 *
 * The configuration is not among the values. The next rpcnetd reads its copies again. */
#pragma once
#include <stddef.h>

struct rn_parent;

/* Writes the state of p, which is not changed. *out_fd stays open in exec; the caller must close
 * it. RN_OK, or RN_ERR_SYS with errno. */
int rn_handover_write(struct rn_parent *p, int *out_fd);

/* Lets the descriptors of the state stay open in exec. */
void rn_handover_inherit(struct rn_parent *p);
/* Undoes that: no program that we start gets one of our descriptors. */
void rn_handover_keep_fds(void);

/* Reads a state into p, which comes from rn_parent_init. Any bytes are safe. RN_OK; RN_ERR_CORRUPT
 * with why, and then p must not be used. */
int rn_handover_read(int fd, struct rn_parent *p, char *why, size_t why_bytes);
