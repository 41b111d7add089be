/* lib/codec/block.h: a message, or a value, in one block of memory from malloc. */
#pragma once
#include "codec/codec.h"

/* What to decode, and how the block looks: `offset` bytes for the caller, then the value. */
struct rn_block_order {
  const struct rpcnet_codec *codec;
  const struct rpcnet_type *type;
  const void *data;
  size_t len, offset;
  bool copy; /* the block gets a copy of data, so data need not last */
  /* NULL, or the most bytes that the value may take. What it takes is subtracted, and 0 is left if
   * that was too little. */
  size_t *room;
};

/* Returns the block, for free(). Returns NULL and fills in why as rpcnet_decode does. */
void *rn_block_decode(const struct rn_block_order *order, struct rpcnet_why *why);

/* An encoded value. Most fit into `room`, and need no malloc. */
struct rn_encoded {
  uint8_t *data;
  size_t len;
  uint8_t room[16384];
};

/* Encodes a value. true: rn_encoded_fini follows. false: why says what was wrong. */
bool rn_encoded_init(struct rn_encoded *e, const struct rpcnet_codec *codec,
                     const struct rpcnet_type *type, const void *value, struct rpcnet_why *why);
void rn_encoded_fini(struct rn_encoded *e);
