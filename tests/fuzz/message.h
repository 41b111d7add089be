/* tests/fuzz/message.h: what the fuzzers of requests and of answers share. Define MESSAGE, the
 * parser's output, and MESSAGE_GET, the parser, before including this file. Without them it is for
 * requests. */
#pragma once
#include "fuzz.h"

#include "util/err.h"
#include "wire/rpc.h"

#ifndef MESSAGE
#define MESSAGE     struct rn_wire_request
#define MESSAGE_GET rn_wire_request_get
#endif

static const size_t limits[] = { 24, 64, 1024, 65536, (size_t)1 << 30, SIZE_MAX };

/* The result of one call of the parser. The outputs are filled with a marker before the call. */
struct result {
  int err;
  MESSAGE r;
  size_t used, need;
};

static struct result get(const uint8_t *buf, size_t len, size_t max) {
  struct result out, marked;
  memset(&marked, 0xa5, sizeof(marked));
  out = marked;
  out.err = MESSAGE_GET(buf, len, max, &out.r, &out.used, &out.need);
  if (out.err != RN_OK)
    CHECK(memcmp(&out.r, &marked.r, sizeof(out.r)) == 0 && out.used == marked.used);
  if (out.err != RN_ERR_SHORT)
    CHECK(out.need == marked.need);
  else
    CHECK(out.need > len && out.need <= max);
  return out;
}

/* Given as many bytes as it asked for, the parser must make progress. */
static void check_short(const uint8_t *buf, size_t len, size_t max, size_t need) {
  if (need - len > 65536)
    return;
  uint8_t *more = calloc(1, need);
  CHECK(more != NULL);
  memcpy(more, buf, len);
  struct result g = get(more, need, max);
  CHECK(g.err != RN_ERR_SHORT || g.need > need);
  free(more);
}
