/* tests/harness/steady_play.h: plays a script of calls and troubles twice on a simulated
 * network: with the short paths of lib/quic/quirks/steady.h, and without them.
 *
 * Any bytes are a script. The first six choose the congestion controller, the windows, the size of
 * datagrams and the network. Each further three are one step: a call, a series of small calls, a
 * stream, a cancellation, a key update or a key that wears out, a change of address, a new path
 * MTU, a change in the frames of one packet, a sender that ignores flow control, a blackout, or a
 * pause. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define STEADY_PLAY_HEAD_BYTES 6u
#define STEADY_PLAY_STEP_BYTES 3u
#define STEADY_PLAY_STEPS_MAX  32u

/* Sums over plays, of the runs with the short paths. */
struct steady_counts {
  uint64_t datagrams;
  uint64_t small, large;     /* written by a short path, by the kind of their messages */
  uint64_t read, in_place;   /* read by one; of these, decrypted to where their bytes belong */
  uint64_t joined;           /* packets that share the record of the one before them */
  uint64_t cut;              /* runs inside which a range of an ACK ended */
  uint64_t at_gap, at_probe; /* runs that became single packets, by the reason */
  uint64_t answers, cancelled, key_updates, moves, mtu_changes, forgeries;
};

/* Both runs must have the same transcript, which includes each byte of each datagram. If no peer
 * has cheated, each call that was not cancelled must get its bytes back. forge_too: whether steps
 * may make a peer cheat. Returns NULL, or what is wrong. */
const char *steady_play(const uint8_t *script, size_t len, bool forge_too,
                        struct steady_counts *sums);
