/* attach/clip.h: shortens very long response headers on their way to nghttp2.
 *
 * nghttp2 ends the connection, with all its calls, at a header above 64 KiB. Servers send such a
 * header when an error text quotes a request. So a header block of several frames is gathered here,
 * and its strings are cut to 16 KiB. No call can carry that much, so callers see no difference.
 * The cut entry still exceeds HPACK's table, and empties it as the whole one would (RFC 7541, 4.4).
 * All other frames pass unchanged. */
#pragma once
#include <nghttp2/nghttp2.h>
#include <stdbool.h>

#include "attach/bytes.h"

#define RN_AT_FRAME_HEAD_BYTES 9u
#define RN_AT_BLOCK_FRAMES     4096u /* of one header block: 64 MiB */

/* It begins as zero. The owner clears `block` at the end. */
struct rn_at_clip {
  uint8_t head[RN_AT_FRAME_HEAD_BYTES];  /* of the present frame */
  uint8_t first[RN_AT_FRAME_HEAD_BYTES]; /* of the block's HEADERS frame */
  size_t head_bytes, left_bytes;         /* read of that head; still to come of its payload */
  uint32_t frame_count;                  /* of the block; 0: none is being gathered */
  struct rn_at_bytes block;
};

/* Passes the next bytes of a connection on. Any bytes are safe. 0, or an error of nghttp2. */
int rn_at_clip_receive(struct rn_at_clip *c, nghttp2_session *session, const uint8_t *data,
                       size_t len);
