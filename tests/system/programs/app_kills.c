/* tests/system/programs/app_kills.c: an application that is killed again and again while it has
 * calls.
 *
 * Each call has to get exactly one answer: a result or, if its method may not be called twice, an
 * error soon after the death. New calls wait for the next process.
 *
 *   app_kills ADDRESS:PORT KILLS      the application attaches at $RPCNET_APP_SOCKET
 *
 * Prints one line of JSON. Fails if a call got another error, or no answer. */
#include <rpcnet/app.h>

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/socket/client.h"
#include "util/addr.h"
#include "util/err.h"
#include "util/hist.h"
#include "util/rng.h"

#define MS         UINT64_C(1000000)
#define CALL_NS    (30000 * MS)
#define AT_A_TIME  32u      /* calls of each kind */
#define LIFE_NS    (5 * MS) /* longest life after the first answer */
#define WORK_LOOPS 1000u    /* of the application, for each call */
#define DIED       "the application that served this call has ended"

enum kind { ONCE, AGAIN, KINDS };
static const char *const methods[KINDS] = { "once", "again" };

struct kills {
  struct rn_client *client;
  struct rn_quic_conn *conn;
  struct rn_rng rng;
  pid_t app;
  bool answers;                   /* this process has answered */
  uint64_t killed_ns, kill_at_ns; /* of the last kill; of the next one */
  uint64_t last_ns;               /* time from the latest death to its last error; 0: none */
  uint32_t in_flight[KINDS];
  uint64_t answered, died[KINDS], failed;
  struct rn_hist last, back; /* ns from a death to its last error, and to the next answer */
};

/* ---- the application ---- */

/* Answers with the process's own number after some work, so that calls wait in its memory when it
 * dies. */
static void answer(struct rpcnet_call *c, const void *params, size_t len) {
  const pid_t self = getpid();
  (void)params, (void)len;
  for (uint32_t volatile i = 0; i < WORK_LOOPS; i++)
    ;
  rpcnet_call_reply(c, &self, sizeof(self));
}

static int serve(void) {
  struct rpcnet_app *app = rpcnet_app_open(NULL, NULL);
  rpcnet_app_unary(app, methods[ONCE], answer);
  rpcnet_app_idempotent(app, methods[AGAIN], answer);
  return rpcnet_app_run(app);
}

static void start_app(struct kills *k) {
  k->answers = false;
  k->app = fork();
  if (k->app != 0)
    return;
  execl("/proc/self/exe", "app_kills", "serve", (char *)NULL);
  _exit(1);
}

/* ---- calls ---- */

static void note_answer(struct kills *k, const struct rn_rpc_result *r) {
  const uint64_t now = rn_client_now();
  pid_t from;
  k->answered++;
  if (k->answers || r->len != sizeof(from))
    return;
  memcpy(&from, r->data, sizeof(from));
  k->answers = from == k->app;
  if (!k->answers)
    return;
  if (k->killed_ns != 0)
    rn_hist_add(&k->back, now - k->killed_ns);
  k->kill_at_ns = now + rn_rng_next(&k->rng) % LIFE_NS;
}

static void note(struct kills *k, enum kind kind, const struct rn_rpc_result *r) {
  k->in_flight[kind]--;
  if (r->err == RN_OK) {
    note_answer(k, r);
  } else if (strstr(r->text, DIED) != NULL) {
    k->died[kind]++;
    k->last_ns = rn_client_now() - k->killed_ns;
  } else if (k->answered == 0) {
    return; /* the first process has not attached yet */
  } else if (k->failed++ == 0) {
    fprintf(stderr, "app_kills: %s: %s\n", methods[kind], r->text);
  }
}

static void on_once(void *user, struct rn_rpc_client_call *call, const struct rn_rpc_result *r) {
  (void)call;
  note(user, ONCE, r);
}
static void on_again(void *user, struct rn_rpc_client_call *call, const struct rn_rpc_result *r) {
  (void)call;
  note(user, AGAIN, r);
}

static void top_up(struct kills *k) {
  static const rn_rpc_done done[KINDS] = { on_once, on_again };
  for (int kind = 0; kind < KINDS; kind++) {
    while (k->in_flight[kind] < AT_A_TIME &&
           rn_rpc_client_call(rn_client_rpc(k->client), k->conn, methods[kind],
                              (const uint8_t *)"?", 1, CALL_NS, done[kind], k, NULL) == RN_OK)
      k->in_flight[kind]++;
  }
}

/* ---- the main loop ---- */

static void kill_app(struct kills *k) {
  if (k->last_ns != 0)
    rn_hist_add(&k->last, k->last_ns);
  k->last_ns = 0;
  k->killed_ns = rn_client_now();
  kill(k->app, SIGKILL);
  waitpid(k->app, NULL, 0);
  start_app(k);
}

static void on_ready(void *user, struct rn_quic_conn *c) { ((struct kills *)user)->conn = c; }
static void on_closed(void *user, struct rn_quic_conn *c, const struct rn_quic_close *why) {
  (void)user, (void)c, (void)why;
  fputs("app_kills: the connection was lost\n", stderr);
  exit(1);
}

static double ms(const struct rn_hist *h, double q) { return (double)rn_hist_quantile(h, q) / 1e6; }

static int run(struct kills *k, uint64_t kills) {
  int status;
  while (k->conn == NULL)
    rn_client_step(k->client, MS);
  start_app(k);
  for (uint64_t n = 0; k->failed == 0 && (n < kills || !k->answers);) {
    top_up(k);
    rn_client_step(k->client, MS / 10);
    if (n < kills && k->answers && rn_client_now() >= k->kill_at_ns) {
      kill_app(k);
      n++;
    }
  }
  while (k->in_flight[ONCE] + k->in_flight[AGAIN] > 0)
    rn_client_step(k->client, MS);
  kill(k->app, SIGTERM);
  waitpid(k->app, &status, 0);
  printf("{\"kills\": %llu, \"answered\": %llu, \"died\": %llu, \"died_thrice\": %llu, \"failed\": "
         "%llu, \"last_p50_ms\": "
         "%.2f, \"last_p99_ms\": %.2f, \"back_p50_ms\": %.2f, \"back_p99_ms\": %.2f, \"status\": "
         "%d}\n",
         (unsigned long long)kills, (unsigned long long)k->answered,
         (unsigned long long)k->died[ONCE], (unsigned long long)k->died[AGAIN],
         (unsigned long long)k->failed, ms(&k->last, 0.5), ms(&k->last, 0.99), ms(&k->back, 0.5),
         ms(&k->back, 0.99), status);
  return k->failed == 0 && status == 0 ? 0 : 1;
}

int main(int argc, char **argv) {
  static struct kills k;
  const struct rn_client_events ev = { .ready = on_ready, .closed = on_closed };
  struct rn_client_config cfg;
  struct rn_addr to;
  char why[256];
  if (argc == 2 && strcmp(argv[1], "serve") == 0)
    return serve();
  if (argc != 3 || rn_addr_parse(argv[1], &to) != RN_OK || to.port == 0 || atoi(argv[2]) < 1) {
    fputs("usage: app_kills ADDRESS:PORT KILLS\nexample: app_kills 10.77.0.2:8080 100\n", stderr);
    return 2;
  }
  rn_client_defaults(&cfg);
  cfg.local.family = to.family;
  cfg.conns = 1;
  cfg.calls = KINDS * AT_A_TIME;
  cfg.spin_ns = 0;
  rn_rng_init(&k.rng, (uint64_t)getpid());
  if (rn_client_new(&cfg, &ev, &k, &k.client, why, sizeof(why)) != RN_OK ||
      rn_client_connect(k.client, &to, "localhost", &k.conn) != RN_OK) {
    fprintf(stderr, "app_kills: %s\n", why);
    return 1;
  }
  k.conn = NULL; /* until it is ready */
  return run(&k, strtoull(argv[2], NULL, 10));
}
