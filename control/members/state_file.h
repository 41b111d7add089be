/* control/members/state_file.h: the text of cluster.state_file. From it a node knows the members of
 * its cluster after a restart.
 *
 *   {"version":1,"members":[
 *   {"id":"node-192.0.2.8:8080","addr":"192.0.2.8:8080","incarnation":1700000000000,
 *    "state":"alive","tags":{"role":"worker"}}
 *   ],"sum":"0123456789abcdef"}
 *
 * Each member is one line in the file. sum is the SipHash-2-4, with a key of zeros, of all bytes
 * that precede ,"sum". It detects damage by a disk, not deliberate changes. At most
 * RN_STATE_BYTES_MAX are written. One thread. Any bytes are safe to read. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "cluster/members.h"
#include "control/shared/parent_msg.h"

#define RN_STATE_BYTES_MAX RN_PARENT_SAVE_MAX

/* Writes all members but ourselves: first those that are alive or suspect, then those that failed
 * or left. *left_out counts the members for which there was no room. The caller must free() *out,
 * which has a NUL after *len bytes. RN_OK or RN_ERR_SYS (out of memory). */
int rn_state_write(const struct rn_members *m, char **out, size_t *len, uint32_t *left_out);

struct rn_node;

/* Asks rpcnetd to replace cluster.state_file by this text. RN_OK: on its way; a later failure is
 * logged. RN_ERR_AGAIN: the last text is still on its way; RN_ERR_NOENT: no file is configured;
 * RN_ERR_TOOBIG: above RN_PARENT_SAVE_MAX, or empty; RN_ERR_SYS. */
int rn_node_save(struct rn_node *n, const char *text, size_t len);

/* When the file may be written: soon after a change, but up to RN_STATE_PAUSE_MAX_NS apart while
 * changes go on, because rpcnetd waits for the disk. Zeroed at start. */
struct rn_state_pace {
  uint64_t written_ns, pause_ns;
};
#define RN_STATE_PAUSE_MIN_NS UINT64_C(100000000)
#define RN_STATE_PAUSE_MAX_NS UINT64_C(10000000000)
bool rn_state_may_write(const struct rn_state_pace *p, uint64_t now_ns);
void rn_state_written(struct rn_state_pace *p, uint64_t now_ns);

/* Calls heard for each member, in the order of the file. The pointers in u are valid only during
 * the call. Members are to be treated as hearsay. On an error heard is not called at all. RN_OK;
 * RN_ERR_CONFIG with why (damaged, or of another version); RN_ERR_SYS with why (out of memory). */
int rn_state_read(const char *text, size_t len,
                  void (*heard)(void *app, const struct rn_swim_update *u), void *app, char *why,
                  size_t why_bytes);
