/* lib/quic/quirks/runs.h: one record in ngtcp2's list of sent packets for a run of them.
 *
 * The packets of a run have consecutive numbers, one length and one time. Each has only a STREAM
 * frame, with equally many of one stream's next bytes. The record looks like that of one long
 * packet with the run's last number. So the record of each single packet follows from it.
 *
 * ngtcp2 may do two things with a run: take it as acknowledged, or free it. Before anything else,
 * it calls us to split the run (edits.py):
 *
 *     records     [10  11  12  13] [14 15 16 17] [18 19  20 21]
 *     an ACK of    10      12  13   14 15 16 17   18 19
 *     finds       [10][11][12  13] [14 15 16 17] [18 19][20 21]
 *
 * So all runs lie above the largest acknowledged number, and loss detection looks only below it. A
 * probe looks above it, so all runs become single packets first. */
#pragma once
#include "quic/quirks/steady.h"

/* The bits of a record's flags from this one on count its packets after the first. */
#define RUNS_SHIFT       10u /* also in edits.py */
#define RUNS_PACKETS_MAX 64u

/* Makes the newest record, which has the bytes of `count` packets, stand for these packets. */
void runs_mark(ngtcp2_conn *ng, ngtcp2_rtb_entry *sent, size_t count);

/* A new frame with the first len bytes of f, or NULL without memory. */
ngtcp2_frame_chain *runs_frame(ngtcp2_conn *ng, const ngtcp2_stream *f, size_t len);

/* ---- called by ngtcp2 ---- */

/* Both return 0 or NGTCP2_ERR_NOMEM. Each packet is in exactly one record either way. ack: one
 * that is about to raise the largest acknowledged number. */
int runs_before_ack(ngtcp2_conn *ng, ngtcp2_rtb *all, const ngtcp2_ack *ack);
int runs_before_probe(ngtcp2_conn *ng, ngtcp2_rtb *all);

/* The run has the next bytes of strm to be acknowledged, and ngtcp2 is about to report them all. */
void runs_acked(const ngtcp2_rtb_entry *run, const ngtcp2_strm *strm);
