/* tests/fuzz/fuzz_handover.c: reads any bytes as the state that rpcnetd gives to its next self.
 *
 * Checked: rn_handover_read succeeds, or gives a reason. A state that was read is written and read
 * again without a change. */
#include "fuzz.h"

#include <sys/mman.h>
#include <unistd.h>

#include "control/supervisor/handover.h"
#include "control/supervisor/parent.h"
#include "util/err.h"

struct text {
  char bytes[1 << 18];
  size_t len;
};

/* The reader closes descriptors that the state names. They may be the fuzzer's own. */
int __real_close(int fd);
int __wrap_close(int fd);
int __wrap_close(int fd) { return (void)fd, 0; }

static bool read_state(const void *bytes, size_t len, struct rn_parent *p) {
  char why[256] = "";
  const int fd = memfd_create("state", MFD_CLOEXEC);
  CHECK(fd >= 0 && write(fd, bytes, len) == (ssize_t)len);
  rn_parent_init(p, "node.yaml");
  const int err = rn_handover_read(fd, p, why, sizeof(why));
  CHECK(err == RN_OK || (err == RN_ERR_CORRUPT && why[0] != '\0'));
  __real_close(fd);
  return err == RN_OK;
}

static void write_state(struct rn_parent *p, struct text *out) {
  int fd;
  CHECK(rn_handover_write(p, &fd) == RN_OK);
  out->len = (size_t)pread(fd, out->bytes, sizeof(out->bytes), 0);
  CHECK(out->len < sizeof(out->bytes));
  __real_close(fd);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len) {
  static struct rn_parent p;
  static struct text first, second;
  if (!read_state(data, len, &p))
    return 0;
  write_state(&p, &first);
  CHECK(read_state(first.bytes, first.len, &p));
  write_state(&p, &second);
  CHECK(first.len == second.len && memcmp(first.bytes, second.bytes, first.len) == 0);
  return 0;
}
