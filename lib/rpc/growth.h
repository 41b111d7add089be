/* lib/rpc/growth.h: how the buffer of an incoming message grows.
 *
 * The message's length comes from the peer and may be a lie. So the buffer's block is less than
 * four times as large as the bytes that have really come. But each step costs a copy, so steps are
 * larger while they leave seven eighths of the pool free. Blocks are powers of two, and lead to
 * that of the whole message by factors of four: the last step then needs little memory on top. */
#pragma once
#include <stddef.h>

#include "util/layout.h"

#define RN_GROWTH_FAR      32u  /* a large step is this much larger than a usual one */
#define RN_GROWTH_FAR_FROM 256u /* bytes that have come */

static inline size_t rn_growth_block(size_t least, size_t whole) {
  size_t block = rn_double_to(256, whole);
  while (block / 4 >= least)
    block /= 4;
  return block;
}

/* The fewest bytes to ask the pool for, so that it gives the right block when `have` bytes (> 0) of
 * `whole` are there. */
static inline size_t rn_growth_next(size_t have, size_t whole, size_t pool_used,
                                    size_t pool_bytes) {
  size_t block = rn_growth_block(RN_GROWTH_FAR * have, whole);
  if (have < RN_GROWTH_FAR_FROM || pool_used + block > pool_bytes / 8)
    block = rn_growth_block(have, whole);
  return block / 2 < have ? have : block / 2 + 1;
}
