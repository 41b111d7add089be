/* tests/fuzz/fuzz_director_list.c: the input is read as the result of rpcnet.directors.
 *
 * Checked: an accepted list is within its limits, and what fits of it is written again as the same
 * bytes. */
#include "fuzz.h"

#include "wire/director_list.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len) {
  struct rn_listed_director list[RN_DIRECTOR_LIST_MAX];
  uint8_t again[RN_DIRECTOR_LIST_BYTES];
  uint32_t count;
  size_t bytes;
  if (len == 0)
    return 0;
  uint8_t *buf = fuzz_exact(data, len);
  if (rn_director_list_get(buf, len, list, &count) == RN_OK) {
    CHECK(count <= RN_DIRECTOR_LIST_MAX);
    const uint32_t written = rn_director_list_put(again, &bytes, list, count);
    CHECK(written == count || len > RN_DIRECTOR_LIST_BYTES);
    CHECK(rn_wire_u64(again) == written && bytes <= len);
    CHECK(memcmp(again + 8, buf + 8, bytes - 8) == 0);
  }
  fuzz_free(buf, len);
  return 0;
}
