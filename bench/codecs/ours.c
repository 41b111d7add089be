/* bench/codecs/ours.c: our side of bench/run --only serialization.
 *
 * usage: ours FILE SECONDS. Reads the value that crates.rs has written, and prints as that does. */
#include <stdlib.h>
#include <time.h>

#include "catalog/types.h"

#define BYTES_MAX 65536u

static const struct rpcnet_codec *codec;
static const struct catalog_page *page;
static uint8_t kept[BYTES_MAX];
static size_t len;

static void encode_to(uint8_t *buf) {
  if (rpcnet_encode(codec, &catalog_page_type, page, buf, BYTES_MAX, &len, NULL) != RPCNET_OK)
    abort();
}

static void encode_kept(void) { encode_to(kept); }

static void encode(void) {
  uint8_t *buf = malloc(BYTES_MAX);
  encode_to(buf);
  free(buf);
}

static void decode(void) {
  void *value = rpcnet_decode(codec, &catalog_page_type, kept, len, NULL);
  if (value == NULL)
    abort();
  free(value);
}

static double now_ns(void) {
  struct timespec t;
  clock_gettime(CLOCK_MONOTONIC, &t);
  return (double)t.tv_sec * 1e9 + (double)t.tv_nsec;
}

static double time_ns(double seconds, void (*work)(void)) {
  const double start_ns = now_ns();
  unsigned count = 0;
  while (now_ns() - start_ns < seconds * 1e9)
    for (unsigned i = 0; i < 100; i++, count++)
      work();
  return (now_ns() - start_ns) / count;
}

static void measure(const char *name, const struct rpcnet_codec *which, double seconds) {
  codec = which;
  const double encode_ns = time_ns(seconds, encode), kept_ns = time_ns(seconds, encode_kept);
  printf("%s %zu %f %f %f\n", name, len, encode_ns, kept_ns, time_ns(seconds, decode));
}

int main(int argc, char **argv) {
  static uint8_t given[BYTES_MAX];
  FILE *file = argc == 3 ? fopen(argv[1], "rb") : NULL;
  const size_t given_len = file != NULL ? fread(given, 1, sizeof(given), file) : 0;
  page = rpcnet_decode(&rpcnet_bincode, &catalog_page_type, given, given_len, NULL);
  if (page == NULL)
    return 2;
  measure("bincode", &rpcnet_bincode, atof(argv[2]));
  measure("msgpack", &rpcnet_msgpack, atof(argv[2]));
  measure("json", &rpcnet_json, atof(argv[2]));
  return 0;
}
