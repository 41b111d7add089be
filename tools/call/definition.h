/* tools/call/definition.h: the descriptions of a service that cannot describe itself. */
#pragma once
#include "codec/typed.h"

/* Returns what `rpcnet-gen --describe` prints for the file: a line for each method, and a NUL. A
 * file that has such lines already is taken as it is. codec may be NULL. NULL: the reason is
 * printed. */
char *rn_definition_read(const char *path, const char *codec);

struct rn_defined {
  const char *line, *method; /* not NUL-terminated */
  size_t line_bytes, method_bytes;
};

/* Takes the line at *at, and moves *at past it. False: there are no more. */
bool rn_definition_next(const char **at, struct rn_defined *out);

/* Reads a file to its end, and adds a NUL. False: see errno. EFBIG: more than 256 MiB. */
bool rn_read_all(int fd, struct rn_message *out);
