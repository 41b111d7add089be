/* control/shared/file_put.h: replaces a file as a whole. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <sys/stat.h>

/* Writes a new file beside path, mode 0600, syncs it to disk, and then moves it to path. A reader
 * sees all of the old file or all of the new one, also after a crash. only_new: an existing file is
 * left unchanged. like: the new file gets the owner and group in *like; NULL: this process's user.
 * A symbolic link at path is replaced, not followed. RN_OK, also when only_new finds a file;
 * RN_ERR_SYS with why, and the old file is untouched. */
int rn_file_put(const char *path, const void *bytes, size_t len, bool only_new,
                const struct stat *like, char *why, size_t why_bytes);
