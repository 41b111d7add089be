/* lib/codec/block.c */
#include "codec/block.h"

#include <stdlib.h>

/* What a peer can make us spend on one message: rpcnet_decode in include/rpcnet/codec.h. */
#define LIMIT_BYTES    (UINT64_C(4) << 20)
#define LIMIT_PER_BYTE 64u
#define GROWTH         4u

static size_t round_up(size_t bytes) { return (bytes + 15) & ~(size_t)15; }

/* Only decoding tells how much memory a value needs. So guess, and begin again with more if the
 * guess was too small. The block grows by a factor, so all tries before the last cost little. */
void *rn_block_decode(const struct rn_block_order *o, struct rpcnet_why *why) {
  const size_t head_bytes = round_up(o->offset + o->type->size);
  const size_t usual_bytes = round_up(LIMIT_BYTES + LIMIT_PER_BYTE * o->len);
  const bool is_short = o->room != NULL && *o->room < usual_bytes;
  const size_t limit_bytes = is_short ? *o->room & ~(size_t)15 : usual_bytes;
  size_t bytes = round_up(512 + o->codec->memory_per_byte * o->len);
  for (;;) {
    bytes = bytes < limit_bytes ? bytes : limit_bytes;
    uint8_t *block = malloc(head_bytes + bytes + (o->copy ? o->len : 0));
    if (block == NULL) {
      rn_codec_why(why, "there is no memory for the value");
      return NULL;
    }
    struct rpcnet_reader r = { .memory = block, .memory_end = block + head_bytes + bytes };
    if (o->len > 0) {
      r.at = o->copy ? memcpy(r.memory_end, o->data, o->len) : o->data;
      r.end = r.at + o->len;
    }
    const int status = rn_codec_decode(o->codec, o->type, &r, o->offset, why);
    if (status == RPCNET_OK && o->room != NULL)
      *o->room -= (size_t)(r.memory - block) - head_bytes;
    if (status == RPCNET_OK)
      return block;
    free(block);
    if (status == RPCNET_ERROR)
      return NULL;
    if (bytes == limit_bytes || r.missing_bytes > limit_bytes) {
      rn_codec_why(why, "the value needs more than the %zu bytes of memory that %zu bytes may take",
                   limit_bytes, o->len);
      if (is_short)
        *o->room = 0;
      return NULL;
    }
    bytes = round_up(GROWTH * bytes + r.missing_bytes);
  }
}

void *rpcnet_decode(const struct rpcnet_codec *codec, const struct rpcnet_type *type,
                    const void *data, size_t len, struct rpcnet_why *why) {
  return rn_block_decode(&(struct rn_block_order){ codec, type, data, len, 0, false, NULL }, why);
}

bool rn_encoded_init(struct rn_encoded *e, const struct rpcnet_codec *codec,
                     const struct rpcnet_type *type, const void *value, struct rpcnet_why *why) {
  e->data = e->room;
  const int status = rpcnet_encode(codec, type, value, e->room, sizeof(e->room), &e->len, why);
  if (status != RPCNET_TOOBIG)
    return status == RPCNET_OK;
  e->data = malloc(e->len);
  if (e->data == NULL)
    rn_codec_why(why, "there is no memory for %zu bytes", e->len);
  else if (rpcnet_encode(codec, type, value, e->data, e->len, &e->len, why) == RPCNET_OK)
    return true;
  free(e->data);
  return false;
}

void rn_encoded_fini(struct rn_encoded *e) {
  if (e->data != e->room)
    free(e->data);
}

int rpcnet_print(FILE *file, const struct rpcnet_type *type, const void *value) {
  const size_t len = rpcnet_format(type, value, NULL, 0);
  char *line = malloc(len + 1);
  if (line == NULL)
    return RPCNET_ERROR;
  rpcnet_format(type, value, line, len + 1);
  line[len] = '\n';
  const bool written = fwrite(line, 1, len + 1, file) == len + 1;
  free(line);
  return written ? RPCNET_OK : RPCNET_ERROR;
}
