/* The short paths of lib/quic/quirks/bulk.h against ngtcp2's general path. The input is a script of
 * tests/harness/bulk_play.h, whose steps may also change frames before they are encrypted. */
#include "fuzz.h"
#include "harness/bulk_play.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len) {
  struct bulk_counts counts = { 0 };
  const char *wrong = bulk_play(data, len, true, &counts);
  if (wrong != NULL)
    fprintf(stderr, "%s\n", wrong);
  CHECK(wrong == NULL);
  return 0;
}
