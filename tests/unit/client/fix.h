/* tests/unit/client/fix.h: what the tests of librpcnet share: a server, and files with
 * certificates. */
#pragma once
#include "rn_test.h"

#include <dirent.h>
#include <unistd.h>

#include <rpcnet/client.h>

#include "server.h"

#define WAIT_MS 20000u /* only ends a hang, before the default timeout of a call does */

struct fix {
  struct pki *pki;
  struct server *server;
  struct rpcnet_client *cl;
  char dir[32], ca[64];
  char at[64]; /* the server, for rpcnet_client_open */
};

static inline void write_file(const char *path, const char *text) {
  FILE *f = fopen(path, "w");
  if (f == NULL)
    abort();
  fputs(text, f);
  fclose(f);
}

/* Counts the entries of a directory, such as the descriptors in /proc/self/fd. */
static inline uint32_t entries(const char *path) {
  uint32_t count = 0;
  DIR *dir = opendir(path);
  if (dir == NULL)
    abort();
  while (readdir(dir) != NULL)
    count++;
  closedir(dir);
  return count;
}

static inline void start_server(struct fix *f, uint16_t port) {
  f->server = server_start(&(struct server_options){ .own = f->pki, .port = port });
  snprintf(f->at, sizeof(f->at), "localhost:%u", server_port(f->server));
}

/* The server dies, and a new server starts at the same port. */
static inline void restart_server(struct fix *f) {
  const uint16_t port = server_port(f->server);
  server_kill(f->server);
  start_server(f, port);
}

static inline int setup(void **state) {
  size_t bytes;
  struct fix *f = calloc(1, sizeof(*f));
  f->pki = pki_new(PKI_P256);
  snprintf(f->dir, sizeof(f->dir), "/tmp/client-XXXXXX");
  assert_non_null(mkdtemp(f->dir));
  snprintf(f->ca, sizeof(f->ca), "%s/ca.crt", f->dir);
  write_file(f->ca, pki_cert_pem(f->pki, &bytes));
  setenv("RPCNET_CA", f->ca, 1);
  start_server(f, 0);
  *state = f;
  return 0;
}

static inline int teardown(void **state) {
  struct fix *f = *state;
  rpcnet_client_close(f->cl);
  server_kill(f->server);
  unlink(f->ca);
  rmdir(f->dir);
  pki_free(f->pki);
  free(f);
  return 0;
}

/* Whether the answer's text has these words. */
static inline bool says(const struct rpcnet_answer *a, const char *words) {
  return memmem(a->data, a->len, words, strlen(words)) != NULL;
}

/* Checks an answer and frees it. The answer's text must contain `words`; "" matches any text. */
static inline void expect(struct rpcnet_answer *a, int status, uint32_t may_have_run,
                          const char *words) {
  if (a->status != status || a->may_have_run != may_have_run || !says(a, words))
    fail_msg("status %d, may have run: %u, \"%.*s\"; expected %d, %u, \"%s\"", a->status,
             a->may_have_run, (int)a->len, (const char *)a->data, status, may_have_run, words);
  rpcnet_answer_free(a);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
