/* lib/quic/quirks/quirks.h: our workarounds for ngtcp2 1.25.0, and which change there would end
 * each.
 *
 * Where a few lines in ngtcp2 are enough, we edit it: subprojects/packagefiles/ngtcp2/edits.py.
 * This is the rest:
 *
 *   contain.c, conn_mem.c, dataplane/assert.c
 *       A failed assert() of ngtcp2 ends one connection and gives back its memory. A safety net: no
 *       peer is known that can make one fail. Ends when ngtcp2 returns errors instead.
 *   brief.c
 *       A stream of ngtcp2 costs more than all else in a small call. So we keep the streams of
 *       such calls ourselves, and read and write their frames, with private headers of ngtcp2.
 *       Ends with a callback that takes STREAM frames, and a function that writes them.
 *   steady.c, steady_rx.c, steady_tx.c
 *       ngtcp2 checks keys, paths, timers and its queues of frames for each packet. We write and
 *       read the usual packets, with private headers. Ends with such short paths in ngtcp2.
 *   runs.c
 *       ngtcp2 keeps a record, a frame and a node of a tree for each sent packet. We keep one of
 *       each for a run of packets, and split it when needed. Ends with such records in ngtcp2.
 *   handover.c
 *       A small call touches a hundred cache lines of ngtcp2's state. We take what it needs out of
 *       that state, and put it back, with private headers. Ends with functions that do so.
 *   pack.c
 *       ngtcp2 keeps 20 KB for a connection on which nothing happens. We pack that, with private
 *       headers. Ends with functions that write a connection to a buffer and read it back.
 *   mtu.c
 *       ngtcp2 searches for the path's MTU once, and never lowers the size. Ends when it detects
 *       black holes, takes hints, and searches again.
 *   overdue.c, rn_quic_conn.forgotten
 *       ngtcp2 keeps a stream until its connection ends if the peer ignores STOP_SENDING. We free
 *       our part of it and count it. Ends with a function that drops a stream.
 *   qlog.c
 *       ngtcp2 logs a connection from its first packet or not at all. A connection that exists
 *       already is logged from outside. Ends with a function that begins a log later.
 *   conn.c, expiry
 *       ngtcp2 wants to be called when the next packet may go, also if there is none. Ends with a
 *       function that says whether it has something to send.
 *   ack.c
 *       ngtcp2 cannot be told to acknowledge now. A program that makes one call and then does other
 *       things has to: the server would send its answer again and again. Ends with a function.
 *       Nor can it be told to send a stream's credit before a quarter of the window is free.
 *   ids.c
 *       ngtcp2 never asks its peer to retire connection IDs. We write that frame, with private
 *       headers. Ends with a function that sends Retire Prior To, and a callback for a return to
 *       a known path.
 *   conn.c, GLITCHES
 *       Ends when ngtcp2 counts packets, and not frames, that say nothing new. */
#pragma once

/* ngtcp2 wants to be called as soon as pacing allows another packet. We call it this much later
 * when we have nothing to send (SENT), or when ngtcp2 has no frames of its own left either
 * (ALL_SENT). Only its probes wait for that call, so without any there is none. On a short path
 * any last packet counts as ALL_SENT, a lone acknowledgement too: expiry_is_idle. */
#define PACE_SENT_NS     250000u
#define PACE_ALL_SENT_NS 10000000u

/* Frames that say nothing new, after which ngtcp2 ends a connection, and how many are forgiven per
 * second. Its own limits, 10,000 and 330, are for large streams. A peer that repeats a window of
 * small calls, because packets were late, sends thirty such frames in each packet. */
#define GLITCHES       1000000u
#define GLITCHES_PER_S 100000u
