/* dataplane/port/vhost_gate.h: checks each message of a vhost-user frontend before DPDK's vhost
 * library acts on it.
 *
 * The library checks descriptors and most messages. But two things make it write to memory of this
 * process that the peer does not share: a ring that grows while it runs, and frames that take more
 * buffers than the ring has entries. So the gate remembers what the peer said since it connected.
 * It passes only messages that agree with that. After any other message it ends the connection, and
 * DPDK connects again, or accepts the next peer. While one peer is connected, others are refused.
 */
#pragma once
#include <stdbool.h>
#include <stdint.h>

/* For the one backend port of this process. Call before its device is configured. path: the port's
 * socket; kept, not copied. on_peer is called by DPDK's thread: true after each message of a
 * peer; false when its connection has ended, just before DPDK unmaps the peer's memory. */
void rn_vhost_gate_open(const char *path, void (*on_peer)(bool is_there));

/* Whether the present peer takes frames with unfinished checksums. For DPDK's thread. */
bool rn_vhost_gate_peer_makes_sums(void);

/* How many queue pairs the present peer has started and enabled, from pair 0 on. For DPDK's
 * thread. */
uint16_t rn_vhost_gate_pairs(void);

/* How often DPDK's thread began or ended work on a message: odd while it works. A peer can block
 * that work, for example by not reading answers. Any thread. */
uint32_t rn_vhost_gate_crossings(void);
