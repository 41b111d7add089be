/* lib/sys/read_file.c */
#include "sys/read_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "util/err.h"

#define FIRST_BYTES 65536

int rn_sys_read(int fd, void *buf, size_t cap, size_t *out_bytes) {
  size_t len = 0;
  for (ssize_t n = 1; n != 0 && len < cap; len += n > 0 ? (size_t)n : 0) {
    n = read(fd, (char *)buf + len, cap - len);
    if (n < 0 && errno != EINTR)
      return RN_ERR_SYS;
  }
  *out_bytes = len;
  return RN_OK;
}

static void wipe_and_free(char *text, size_t bytes) {
  if (text != NULL)
    explicit_bzero(text, bytes);
  free(text);
}

char *rn_sys_read_all(int fd, size_t max, size_t *out_bytes) {
  char *text = NULL;
  size_t len = 0;
  for (size_t room = FIRST_BYTES; len <= max; room *= 2) {
    const size_t cap = room < max ? room : max + 1;
    char *more = malloc(cap); /* realloc would leave a copy */
    size_t got;
    if (more != NULL && len > 0)
      memcpy(more, text, len);
    wipe_and_free(text, len);
    text = more;
    if (text == NULL || rn_sys_read(fd, text + len, cap - len, &got) != RN_OK) {
      wipe_and_free(text, cap);
      return NULL;
    }
    len += got;
    if (len < cap) {
      text[len] = '\0';
      *out_bytes = len;
      return text;
    }
  }
  wipe_and_free(text, len);
  errno = EFBIG;
  return NULL;
}

char *rn_sys_read_path(const char *path, size_t max, size_t *out_bytes) {
  const int fd = open(path, O_RDONLY | O_CLOEXEC);
  if (fd < 0)
    return NULL;
  char *text = rn_sys_read_all(fd, max, out_bytes);
  const int error = errno;
  (void)close(fd);
  errno = error;
  return text;
}
