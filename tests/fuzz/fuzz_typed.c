/* tests/fuzz/fuzz_typed.c: the first byte chooses a codec and a type of zoo.rpc.rs. The rest is
 * read as a value of that type.
 *
 * Checked: a value that was read can be printed, and written in each codec. Its bincode is read
 * again, and gives the same bincode. An error has a text. No block of memory is larger than
 * include/rpcnet/codec.h allows. */
#include "fuzz.h"

#include <malloc.h>

#include "zoo/types.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define ITEMS_MAX    100000u /* a few bytes can be millions of Nothing, which take long to write */

static const struct rpcnet_codec *const codecs[] = { &rpcnet_bincode, &rpcnet_msgpack,
                                                     &rpcnet_json };
static const struct rpcnet_type *const types[] = { &zoo_everything_type, &zoo_shape_type,
                                                   &zoo_tree_type, &zoo_sparse_type,
                                                   &zoo_error_type };

static uint8_t *encoded(const struct rpcnet_codec *codec, const struct rpcnet_type *type,
                        const void *value, size_t *len) {
  CHECK(rpcnet_encode(codec, type, value, NULL, 0, len, NULL) == RPCNET_TOOBIG);
  uint8_t *bytes = malloc(*len);
  CHECK(rpcnet_encode(codec, type, value, bytes, *len, len, NULL) == RPCNET_OK);
  return bytes;
}

static void check_value(const struct rpcnet_type *type, const void *value) {
  char text[256];
  size_t len, again_len;
  CHECK(rpcnet_format(type, value, text, sizeof(text)) >= strlen(text));
  free(encoded(&rpcnet_msgpack, type, value, &len));
  free(encoded(&rpcnet_json, type, value, &len));
  uint8_t *bytes = encoded(&rpcnet_bincode, type, value, &len);
  struct rpcnet_why why;
  void *again = rpcnet_decode(&rpcnet_bincode, type, bytes, len, &why);
  if (again != NULL) {
    uint8_t *again_bytes = encoded(&rpcnet_bincode, type, again, &again_len);
    CHECK(again_len == len && memcmp(bytes, again_bytes, len) == 0);
    free(again_bytes);
  } else { /* the codecs count bytes and levels in their own ways */
    CHECK(strstr(why.text, "memory") != NULL || strstr(why.text, "nested") != NULL);
  }
  free(again);
  free(bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len) {
  if (len-- == 0)
    return 0;
  const struct rpcnet_type *type = types[data[0] / COUNT(codecs) % COUNT(types)];
  uint8_t *bytes = fuzz_exact(data + 1, len);
  struct rpcnet_why why = { "" };
  void *value = rpcnet_decode(codecs[data[0] % COUNT(codecs)], type, bytes, len, &why);
  CHECK(value != NULL || why.text[0] != '\0');
  const size_t block_bytes = malloc_usable_size(value);
  CHECK(block_bytes <= (4u << 20) + 64 * len + 8192 /* the value itself, and malloc's page */);
  if (value != NULL && block_bytes < ITEMS_MAX + 64 * len)
    check_value(type, value);
  free(value);
  fuzz_free(bytes, len);
  return 0;
}
