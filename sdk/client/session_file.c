/* sdk/client/session_file.c */
#include "client/session_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "quic/sessions.h"
#include "sys/read_file.h"
#include "util/err.h"

#define FILE_BYTES_MAX (16 << 20)

static const char not_sessions[] = "this is not a file of sessions, and it is left alone";

/* Returns what is wrong, or NULL. */
static const char *load_from(struct rn_client *c, int fd) {
  struct stat st;
  if (fstat(fd, &st) != 0 || !S_ISREG(st.st_mode) || st.st_size > FILE_BYTES_MAX)
    return not_sessions;
  /* A user who can write the file can pass for any server. One who can read it can pass for us. */
  if (st.st_uid != geteuid() || (st.st_size > 0 && (st.st_mode & 077) != 0))
    return "a file of sessions has to belong to this user alone (chmod 600)";
  if (st.st_size == 0)
    return NULL;
  size_t len = 0;
  uint8_t *bytes = (uint8_t *)rn_sys_read_all(fd, FILE_BYTES_MAX, &len);
  if (bytes == NULL)
    return strerror(errno);
  const int err = len > 0 ? rn_quic_sessions_load(rn_client_quic(c), bytes, len) : RN_OK;
  explicit_bzero(bytes, len);
  free(bytes);
  return err == RN_ERR_INVAL ? not_sessions : NULL;
}

char *rn_session_file_path(const char *path) {
  char *directory = path[0] != '/' ? getcwd(NULL, 0) : NULL, *whole = NULL;
  if (directory == NULL)
    return strdup(path);
  if (asprintf(&whole, "%s/%s", directory, path) < 0)
    whole = NULL;
  free(directory);
  return whole;
}

int rn_session_file_read(struct rn_client *c, const char *path, char *err_text,
                         size_t err_text_bytes) {
  /* Making the file now reports a wrong path while the user can still be told. */
  const int fd = open(path, O_RDONLY | O_CREAT | O_CLOEXEC | O_NONBLOCK | O_NOFOLLOW, 0600);
  const char *wrong = fd >= 0 ? load_from(c, fd) : strerror(errno);
  if (fd >= 0)
    close(fd);
  if (wrong == NULL)
    return RN_OK;
  snprintf(err_text, err_text_bytes, "the option sessions, %s: %s", path, wrong);
  return RN_ERR_SYS;
}

static void replace_file(const char *path, const uint8_t *bytes, size_t len) {
  char temporary[PATH_MAX];
  if (snprintf(temporary, sizeof(temporary), "%s.XXXXXX", path) >= (int)sizeof(temporary))
    return;
  const int fd = mkostemp(temporary, O_CLOEXEC); /* mode 600 */
  if (fd < 0)
    return;
  const bool written = write(fd, bytes, len) == (ssize_t)len;
  if (close(fd) != 0 || !written || rename(temporary, path) != 0)
    (void)unlink(temporary);
}

void rn_session_file_write(struct rn_client *c, const char *path) {
  const size_t len = rn_quic_sessions_save(rn_client_quic(c), NULL, 0);
  uint8_t *bytes = len <= FILE_BYTES_MAX ? malloc(len) : NULL;
  if (bytes == NULL)
    return;
  if (rn_quic_sessions_save(rn_client_quic(c), bytes, len) == len)
    replace_file(path, bytes, len);
  explicit_bzero(bytes, len);
  free(bytes);
}
