/* tests/harness/bulk_play.h: plays a script of large calls and troubles twice on a simulated
 * network: with the short paths of lib/quic/quirks/bulk.h, and without them.
 *
 * Any bytes are a script. The first six choose the congestion controller, the windows, the size of
 * datagrams and the network. Each further three are one step: a call, a stream, a cancellation, a
 * key update, a change of address, a new path MTU, a change in the frames of one packet, a
 * sender that ignores flow control, or a pause. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define BULK_PLAY_HEAD_BYTES 6u
#define BULK_PLAY_STEP_BYTES 3u
#define BULK_PLAY_STEPS_MAX  32u

/* Sums over plays, of the runs with the short paths. */
struct bulk_counts {
  uint64_t datagrams, written, read; /* all; those that took a short path out, and in */
  uint64_t answers, cancelled, key_updates, moves, mtu_changes, forgeries;
};

/* Both runs must have the same transcript, which includes each byte of each datagram. If no peer
 * has cheated, each call that was not cancelled must get its bytes back. forge_too: whether steps
 * may make a peer cheat. Returns NULL, or what is wrong. */
const char *bulk_play(const uint8_t *script, size_t len, bool forge_too, struct bulk_counts *sums);
