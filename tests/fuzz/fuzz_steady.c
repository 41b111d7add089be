/* The short paths of lib/quic/quirks/steady.h against ngtcp2's general path. The input is a script
 * of tests/harness/steady_play.h, whose steps may also change frames before they are encrypted. */
#include <inttypes.h>

#include "fuzz.h"
#include "harness/steady_play.h"

static struct steady_counts counts;

/* Shows whether the inputs have reached the runs of lib/quic/quirks/runs.h. */
__attribute__((destructor)) static void report(void) {
  printf("%" PRIu64 " datagrams; %" PRIu64 " packets joined a run; ACKs cut %" PRIu64
         " runs; %" PRIu64 " fell apart at a gap, and %" PRIu64 " for a probe\n",
         counts.datagrams, counts.joined, counts.cut, counts.at_gap, counts.at_probe);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len) {
  const char *wrong = steady_play(data, len, true, &counts);
  if (wrong != NULL)
    fprintf(stderr, "%s\n", wrong);
  CHECK(wrong == NULL);
  return 0;
}
