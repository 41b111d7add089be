/* sdk/client/trust.h: finds the certificates that a client of librpcnet trusts. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <sys/stat.h>

#define RN_TRUST_STANDARD "/etc/rpcnet/ca.crt"

/* A file in memory, with a final NUL that bytes does not count. */
struct rn_file {
  char *text; /* NULL: none */
  size_t bytes;
  char name[256];
  char *path;        /* absolute. NULL: it is no regular file, and cannot be read again */
  struct stat stamp; /* from before it was read */
};

/* Reads a PEM file of at most 4 MiB. RN_OK; or RN_ERR_SYS with the reason, name included, in
 * err_text. */
int rn_file_read(const char *name, struct rn_file *out, char *err_text, size_t err_text_bytes);
void rn_file_free(struct rn_file *f);
/* Wipes and frees only the text. */
void rn_file_drop_text(struct rn_file *f);
/* Whether its path leads to another regular file now, or to other bytes. */
bool rn_file_has_changed(const struct rn_file *f);

/* Says why the certificates of a file were not taken. */
void rn_file_explain(const struct rn_file *f, char *why, size_t why_bytes);

/* Reads the first of these files that is set or exists: `given`, $RPCNET_CA, RN_TRUST_STANDARD, the
 * system's CA file. A file that is set has to be readable. RN_OK; or, with err_text, RN_ERR_SYS, or
 * RN_ERR_NOENT if there is none. */
int rn_trust_read(const char *given, struct rn_file *out, char *err_text, size_t err_text_bytes);
