/* tests/unit/client/test_many.c: many clients in one process. */
#include "rn_cases.h"

#include "fix.h"

#include <pthread.h>
#include <sys/resource.h>

#define THREADS 4u
#define EACH    300u /* together more than a process has thread-local keys */
#define CALLERS 8u   /* of each thread; the server has few connections */

struct opener {
  pthread_t thread;
  const char *at;
  struct rpcnet_client_options options;
  struct rpcnet_client *clients[EACH];
  uint32_t opened, answered;
};

static struct rpcnet_answer *echo(struct rpcnet_client *cl) {
  return rpcnet_client_call(cl, "echo", "x", 1, 30000);
}

static void *open_all(void *arg) {
  struct opener *o = arg;
  for (uint32_t i = 0; i < EACH; i++) {
    o->clients[i] = rpcnet_client_open(o->at, &o->options);
    o->opened += rpcnet_client_error(o->clients[i])[0] == '\0';
  }
  for (uint32_t i = EACH - CALLERS; i < EACH; i++) {
    struct rpcnet_answer *a = echo(o->clients[i]);
    o->answered += a->status == RPCNET_ANSWER_OK;
    rpcnet_answer_free(a);
  }
  return NULL;
}

static bool limit_descriptors(rlim_t count) {
  struct rlimit files;
  assert_int_equal(getrlimit(RLIMIT_NOFILE, &files), 0);
  files.rlim_cur = count;
  return setrlimit(RLIMIT_NOFILE, &files) == 0;
}

/* Each client shows a certificate, so the threads also sign at the same time. */
TEST_WITH(threads_open_1200_clients, setup, teardown) {
  static struct opener openers[THREADS];
  struct fix *f = *state;
  char key[64];
  if (!limit_descriptors(4096))
    skip();
  snprintf(key, sizeof(key), "%s/client.key", f->dir);
  char *pem = pki_key_pem(f->pki);
  write_file(key, pem);
  free(pem);
  const uint16_t port = server_port(f->server);
  server_kill(f->server);
  f->server =
      server_start(&(struct server_options){ .own = f->pki, .clients = f->pki, .port = port });
  for (struct opener *o = openers; o < openers + THREADS; o++) {
    *o = (struct opener){ .at = f->at,
                          .options = { .size = sizeof(o->options), .cert = f->ca, .key = key } };
    assert_int_equal(pthread_create(&o->thread, NULL, open_all, o), 0);
  }
  for (struct opener *o = openers; o < openers + THREADS; o++)
    pthread_join(o->thread, NULL);
  unlink(key);
  for (struct opener *o = openers; o < openers + THREADS; o++) {
    for (uint32_t i = 0; i < EACH; i++)
      rpcnet_client_close(o->clients[i]);
    assert_int_equal(o->opened, EACH);
    assert_int_equal(o->answered, CALLERS);
  }
}

TEST_WITH(each_client_trusts_only_its_own_ca, setup, teardown) {
  struct fix *f = *state;
  struct pki *other = pki_new(PKI_P256);
  size_t bytes;
  f->cl = rpcnet_client_open(f->at, NULL);
  expect(echo(f->cl), RPCNET_ANSWER_OK, 1, "x"); /* its next dial would read the file again */
  write_file(f->ca, pki_cert_pem(other, &bytes));
  struct rpcnet_client *second = rpcnet_client_open(f->at, NULL);
  expect(echo(f->cl), RPCNET_ANSWER_OK, 1, "x");
  struct rpcnet_answer *a = echo(second);
  assert_true(says(a, "certificate"));
  rpcnet_answer_free(a);
  rpcnet_client_close(second);
  pki_free(other);
}

TEST_WITH(the_error_names_the_limit_of_descriptors, setup, teardown) {
  struct fix *f = *state;
  for (rlim_t limit = 40; limit < 42; limit++) { /* each descriptor of a client is the last once */
    struct rpcnet_client *clients[32];
    assert_true(limit_descriptors(limit));
    for (size_t i = 0; i < 32; i++)
      clients[i] = rpcnet_client_open(f->at, NULL);
    assert_true(limit_descriptors(1024));
    assert_string_not_equal(rpcnet_client_error(clients[31]), "");
    for (size_t i = 0; i < 32; i++) {
      const char *error = rpcnet_client_error(clients[i]);
      assert_true(error[0] == '\0' || strstr(error, "ulimit -n") != NULL);
      rpcnet_client_close(clients[i]);
    }
  }
}
