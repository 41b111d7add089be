/* lib/quic/quirks/bulk.h: short paths for the packets in the middle of a large message.
 *
 * Such a packet holds one STREAM frame and nothing else, and follows another packet of its
 * connection at the same instant. For that other packet ngtcp2 has seen to keys, paths, connection
 * IDs and timers. The short paths leave out that work and update only what each packet changes.
 *
 * They decide nothing. They act only where ngtcp2 would do exactly the same, and leave every other
 * packet to it. So the bytes on the wire are the same with and without them, which
 * tests/sim/test_bulk.c and tests/fuzz/fuzz_bulk.c check.
 *
 * Receiving has no function here: ngtcp2 authenticates each packet, and then offers it to bulk.c
 * while rn_quic_conn.in_run is set. */
#pragma once
#include "quic/quic_priv.h"

/* Writes a packet that the next bytes of s fill, to buf[0..cap). Call it only if the last packet of
 * the connection was written at this instant, and had a STREAM frame. Returns the packet's length
 * and sets *ecn; 0: ngtcp2 has to write the next packet; else an error of ngtcp2. */
ngtcp2_ssize bulk_write(struct rn_quic_stream *s, uint8_t *buf, size_t cap, uint8_t *ecn);
