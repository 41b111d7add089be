/* sdk/client/session_file.h: the file of the option `sessions`: tickets for the program's next
 * run. */
#pragma once
#include <stddef.h>

#include "client/socket/client.h"

/* The path in a form that stays right after a chdir. Links are not followed. Free it. NULL: no
 * memory. */
char *rn_session_file_path(const char *path);

/* Gives the client the sessions in the file. A file that is missing, empty, damaged or out of date
 * is no error. RN_OK; or RN_ERR_SYS with err_text: the file is something else, or other users have
 * access to it. */
int rn_session_file_read(struct rn_client *c, const char *path, char *err_text,
                         size_t err_text_bytes);

/* Replaces the file in one step, so that programs can share it. A failure is ignored: it only costs
 * the next run a full handshake. */
void rn_session_file_write(struct rn_client *c, const char *path);
