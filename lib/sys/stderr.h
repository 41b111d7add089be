/* lib/sys/stderr.h: writes to standard error without waiting for its reader. Any thread. */
#pragma once
#include <stdbool.h>
#include <stddef.h>

/* Writes a line of at most PIPE_BUF bytes. False: it is dropped, because the reader has stalled or
 * is gone. The descriptor's flags stay, as other programs share them. errno may change. */
bool rn_sys_stderr_write(const char *line, size_t len);

/* The same for a formatted line of at most 1,023 bytes. */
void rn_sys_stderr_print(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* If standard error is a terminal, opens that anew, without blocking. Else a terminal with room for
 * half a line would block. For the start of a server, whose children inherit it. */
void rn_sys_stderr_own_terminal(void);
