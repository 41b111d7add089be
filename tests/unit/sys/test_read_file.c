/* tests/unit/sys/test_read_file.c */
#include "rn_cases.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "sys/read_file.h"
#include "util/err.h"

TEST(a_file_is_read_up_to_the_limit_and_refused_above) {
  static const size_t sizes[] = { 0, 1, 65535, 65536, 65537, 131072, 300000 };
  static char bytes[300000];
  for (size_t i = 0; i < sizeof(bytes); i++)
    bytes[i] = (char)(i % 251);
  for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
    const int fd = memfd_create("file", 0);
    size_t len = SIZE_MAX;
    assert_int_equal(pwrite(fd, bytes, sizes[i], 0), sizes[i]);
    char *text = rn_sys_read_all(fd, sizes[i], &len);
    assert_int_equal(len, sizes[i]);
    assert_memory_equal(text, bytes, len);
    assert_int_equal(text[len], '\0');
    free(text);
    assert_int_equal(pwrite(fd, "x", 1, (off_t)len), 1);
    assert_int_equal(lseek(fd, 0, SEEK_SET), 0);
    assert_null(rn_sys_read_all(fd, sizes[i], &len));
    assert_int_equal(errno, EFBIG);
    assert_int_equal(len, sizes[i]);
    close(fd);
  }
}

TEST(a_short_read_is_not_the_end) {
  char text[8];
  size_t len;
  int ends[2];
  assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, ends), 0); /* one write for each read */
  for (int i = 0; i < 3; i++)
    assert_int_equal(write(ends[1], "ab", 2), 2);
  close(ends[1]);
  assert_int_equal(rn_sys_read(ends[0], text, 4, &len), RN_OK);
  assert_int_equal(len, 4);
  assert_int_equal(rn_sys_read(ends[0], text + 4, 4, &len), RN_OK);
  assert_int_equal(len, 2);
  assert_memory_equal(text, "ababab", 6);
  close(ends[0]);
}

TEST(a_file_of_proc_has_more_than_its_size) {
  size_t len;
  char *text = rn_sys_read_path("/proc/sys/kernel/ostype", 100, &len);
  assert_string_equal(text, "Linux\n");
  free(text);
}

TEST(errno_says_why_a_path_is_not_read) {
  size_t len;
  assert_null(rn_sys_read_path("/", 100, &len));
  assert_int_equal(errno, EISDIR);
  assert_null(rn_sys_read_path("/proc/none", 100, &len));
  assert_int_equal(errno, ENOENT);
  assert_null(rn_sys_read_path("/dev/zero", 100000, &len));
  assert_int_equal(errno, EFBIG);
}
