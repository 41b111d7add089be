/* lib/sys/read_file.h: reads whole files. It trusts no size, so pipes and /proc work too. */
#pragma once
#include <stddef.h>

/* Reads until the file ends or buf[0..cap) is full. RN_OK, or RN_ERR_SYS with errno. */
int rn_sys_read(int fd, void *buf, size_t cap, size_t *out_bytes);

/* Reads a file to its end, and adds a NUL that *out_bytes does not count. The caller frees the
 * result. No other copy stays in memory, so the file may hold a key. NULL with errno after an
 * error; EFBIG: the file has more than max bytes. max is below SIZE_MAX / 2. */
char *rn_sys_read_all(int fd, size_t max, size_t *out_bytes);
char *rn_sys_read_path(const char *path, size_t max, size_t *out_bytes);
