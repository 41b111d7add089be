/* The short paths of lib/quic/quirks/steady.h against ngtcp2's general path. The input is a script
 * of tests/harness/steady_play.h, whose steps may also change frames before they are encrypted. */
#include "fuzz.h"
#include "harness/steady_play.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len) {
  struct steady_counts counts = { 0 };
  const char *wrong = steady_play(data, len, true, &counts);
  if (wrong != NULL)
    fprintf(stderr, "%s\n", wrong);
  CHECK(wrong == NULL);
  return 0;
}
