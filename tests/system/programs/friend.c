/* tests/system/programs/friend.c: an honest client that runs while another client attacks the node,
 * and counts which of its calls were answered in time.
 *
 * Each kind of call has its own schedule. Three kinds have one connection each, which is made again
 * when it is lost. The fourth makes a new connection for each call. SIGUSR1 starts a new window:
 * the calls of each window are counted separately. A line of JSON has the windows, ten times a
 * second. SIGTERM ends the schedule; the last line follows when all calls have ended.
 *
 * Without RPCNET_TIMED a call has 20 s instead of one, and the schedule pauses while calls of its
 * kind pile up. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/socket/client.h"
#include "util/addr.h"
#include "util/err.h"

#define MS          UINT64_C(1000000)
#define PATIENCE_NS ((timed ? 1000 : 20000) * MS * slow) /* a later answer counts as late */
#define REDIAL_NS   (100 * MS)
#define REPORT_NS   (100 * MS)
#define PILE        4 /* calls of one kind that are under way */
#define ASKS        1024
#define WINDOWS     8
#define ITEMS       3 /* items in a streaming call, echoed by the node */

enum kind { SMALL, LARGE, STREAM, NEW, KINDS };

static const struct {
  const char *name;
  uint64_t every_ns;
  size_t bytes;
} plan[KINDS] = {
  [SMALL] = { "small", 10 * MS, 32 },
  [LARGE] = { "large", 20 * MS, 10000 },
  [STREAM] = { "streaming", 20 * MS, 100 }, /* bytes of each item */
  [NEW] = { "new", 250 * MS, 32 },
};

struct tally {
  uint64_t asked, good;
  uint64_t refused; /* answered with an error or a reset, not merely late */
  double worst_ms;  /* the slowest call that was answered in time */
  char why[128];    /* the first failure */
};

/* One call under way. */
struct ask {
  struct friend *f;
  struct tally *t;
  enum kind kind;
  struct rn_quic_conn *quic; /* only for NEW */
  uint64_t begun_ns;
  uint32_t items;
  bool used;
};

/* A permanent connection. */
struct line {
  struct rn_quic_conn *quic;
  bool ready;
  uint64_t dialled_ns;
};

struct friend {
  struct rn_client *client;
  struct rn_addr to;
  struct line lines[NEW];
  struct ask asks[ASKS];
  uint64_t next_ns[KINDS];
  uint32_t open[KINDS]; /* calls under way */
  struct tally windows[WINDOWS][KINDS];
  uint32_t window;
};

static uint8_t payload[10000];
/* Factor for a busy machine: that many times fewer calls, and longer waits. */
static uint64_t slow = 1;
static bool timed;
static volatile sig_atomic_t windows_wanted, stop;

static void on_signal(int sig) {
  if (sig == SIGUSR1)
    windows_wanted++;
  else
    stop = 1;
}

/* ---- the end of a call ---- */

/* Ends a call. If why is NULL the call was answered; it counts as good only if it was in time. */
static void done(struct ask *a, const char *why) {
  double ms = (double)(rn_client_now() - a->begun_ns) / 1e6;
  struct tally *t = a->t;
  if (why == NULL && ms * 1e6 > (double)PATIENCE_NS)
    why = "answered too late";
  if (why == NULL) {
    t->good++;
    t->worst_ms = ms > t->worst_ms ? ms : t->worst_ms;
  } else if (t->why[0] == 0) {
    snprintf(t->why, sizeof(t->why), "%s", why);
  }
  a->used = false;
  a->f->open[a->kind]--;
}

static void count_refusal(struct ask *a, const struct rn_rpc_result *r) {
  /* A closed connection is not a refusal: on a busy machine it may have been idle for too long. */
  a->t->refused += r->err == RN_ERR_REFUSED || strstr(r->text, "reset by the peer") != NULL;
}

static void on_answer(void *user, struct rn_rpc_client_call *call, const struct rn_rpc_result *r) {
  struct ask *a = user;
  struct rn_quic_conn *quic = a->quic;
  (void)call;
  count_refusal(a, r);
  done(a, r->err == RN_OK ? NULL : r->text);
  if (quic != NULL) {
    rn_quic_conn_set_user(quic, NULL);
    rn_quic_conn_close(quic, 0);
  }
}

static void on_item(void *user, struct rn_rpc_client_call *call, const uint8_t *data, size_t len) {
  struct ask *a = user;
  (void)call, (void)data;
  a->items += len == plan[STREAM].bytes;
}

static void on_end(void *user, struct rn_rpc_client_call *call, const struct rn_rpc_result *r) {
  struct ask *a = user;
  (void)call;
  count_refusal(a, r);
  if (r->err != RN_OK)
    done(a, r->text);
  else
    done(a, a->items == ITEMS ? NULL : "items are missing");
}

/* ---- the start of a call ---- */

static struct ask *ask_new(struct friend *f, enum kind kind, uint64_t now) {
  struct ask *a = f->asks;
  while (a->used)
    RN_ASSERT(++a < f->asks + ASKS); /* no call lasts much longer than PATIENCE_NS */
  *a = (struct ask){
    .f = f, .t = &f->windows[f->window][kind], .kind = kind, .begun_ns = now, .used = true
  };
  f->open[kind]++;
  a->t->asked++;
  return a;
}

static int ask_on(struct ask *a, struct rn_quic_conn *quic, enum kind kind) {
  static const struct rn_rpc_stream_events ev = { .item = on_item, .done = on_end };
  struct rn_rpc_client *rpc = rn_client_rpc(a->f->client);
  struct rn_rpc_client_call *call;
  if (kind != STREAM)
    return rn_rpc_client_call(rpc, quic, "echo", payload, plan[kind].bytes, PATIENCE_NS, on_answer,
                              a, NULL);
  int err = rn_rpc_client_stream(rpc, quic, "echo_stream", PATIENCE_NS, &ev, a, &call);
  if (err != RN_OK)
    return err;
  for (uint32_t i = 0; err == RN_OK && i < ITEMS; i++)
    err = rn_rpc_client_send(call, payload, plan[kind].bytes);
  if (err == RN_OK)
    err = rn_rpc_client_send_end(call);
  if (err != RN_OK)
    rn_rpc_client_cancel(call); /* calls on_end */
  return RN_OK;
}

static void begin(struct friend *f, enum kind kind, uint64_t now) {
  struct ask *a = ask_new(f, kind, now);
  if (kind == NEW) {
    if (rn_client_connect(f->client, &f->to, "localhost", &a->quic) == RN_OK)
      rn_quic_conn_set_user(a->quic, a);
    else
      done(a, "cannot connect");
    return;
  }
  const struct line *l = &f->lines[kind];
  if (!l->ready)
    done(a, "the connection was lost");
  else if (ask_on(a, l->quic, kind) != RN_OK)
    done(a, "the connection takes no call");
}

/* ---- connections ---- */

static struct line *line_of(struct friend *f, const struct rn_quic_conn *quic) {
  for (struct line *l = f->lines; l < f->lines + NEW; l++) {
    if (l->quic == quic)
      return l;
  }
  return NULL;
}

static void on_ready(void *user, struct rn_quic_conn *quic) {
  struct line *l = line_of(user, quic);
  struct ask *a = rn_quic_conn_user(quic);
  if (l != NULL) {
    l->ready = true;
  } else if (a != NULL && ask_on(a, quic, NEW) != RN_OK) {
    rn_quic_conn_set_user(quic, NULL);
    rn_quic_conn_close(quic, 0);
    done(a, "the new connection takes no call");
  }
}

/* Only a call of kind NEW is ended here. The callbacks of calls on a permanent connection have
 * already run. */
static void on_closed(void *user, struct rn_quic_conn *quic, const struct rn_quic_close *why) {
  struct line *l = line_of(user, quic);
  struct ask *a = rn_quic_conn_user(quic);
  (void)why;
  if (l != NULL)
    *l = (struct line){ .dialled_ns = l->dialled_ns };
  else if (a != NULL && a->used && a->quic == quic)
    done(a, "no new connection");
}

/* Dials lost connections again, and gives up new ones that are not ready in time. */
static void look_after(struct friend *f, uint64_t now) {
  for (struct line *l = f->lines; l < f->lines + NEW; l++) {
    if (l->quic != NULL && !l->ready && now - l->dialled_ns > PATIENCE_NS)
      rn_quic_conn_close(l->quic, 0);
    if (l->quic != NULL || now - l->dialled_ns < REDIAL_NS)
      continue;
    l->dialled_ns = now;
    if (rn_client_connect(f->client, &f->to, "localhost", &l->quic) != RN_OK)
      l->quic = NULL;
  }
  for (struct ask *a = f->asks; a < f->asks + ASKS; a++) {
    if (!a->used || a->quic == NULL || rn_quic_conn_is_ready(a->quic) ||
        now - a->begun_ns < PATIENCE_NS)
      continue;
    rn_quic_conn_set_user(a->quic, NULL);
    rn_quic_conn_close(a->quic, 0);
    done(a, "no new connection in time");
  }
}

static bool all_ready(const struct friend *f) {
  for (int i = 0; i < NEW; i++) {
    if (!f->lines[i].ready)
      return false;
  }
  return true;
}

static bool is_waiting(const struct friend *f) {
  return f->open[SMALL] + f->open[LARGE] + f->open[STREAM] + f->open[NEW] > 0;
}

/* ---- the main loop ---- */

static void step(struct friend *f) {
  rn_client_step(f->client, MS);
  look_after(f, rn_client_now());
}

/* Calls that were due while this process did not run are made late, not skipped: at most those of
 * the last PATIENCE_NS. */
static void ask_what_is_due(struct friend *f) {
  uint64_t now = rn_client_now();
  for (int k = 0; k < KINDS; k++) {
    if (f->next_ns[k] + PATIENCE_NS < now)
      f->next_ns[k] = now;
    for (; f->next_ns[k] <= now; f->next_ns[k] += plan[k].every_ns * slow) {
      if (timed || f->open[k] < PILE)
        begin(f, (enum kind)k, now);
    }
  }
}

static void report(const struct friend *f) {
  putchar('[');
  for (uint32_t w = 0; w <= f->window; w++) {
    printf("%s{", w > 0 ? ", " : "");
    for (int k = 0; k < KINDS; k++) {
      const struct tally *t = &f->windows[w][k];
      printf("%s\"%s\": {\"asked\": %llu, \"good\": %llu, \"refused\": %llu, \"worst_ms\": %.1f, "
             "\"why\": \"",
             k > 0 ? ", " : "", plan[k].name, (unsigned long long)t->asked,
             (unsigned long long)t->good, (unsigned long long)t->refused, t->worst_ms);
      for (const char *c = t->why; *c != 0; c++)
        putchar(*c < ' ' || *c == '"' || *c == '\\' ? '?' : *c);
      fputs("\"}", stdout);
    }
    putchar('}');
  }
  puts("]");
}

static int run(struct friend *f) {
  const uint64_t begun_ns = rn_client_now();
  while (!all_ready(f) && rn_client_now() - begun_ns < 5 * PATIENCE_NS)
    step(f);
  if (!all_ready(f)) {
    fputs("friend: no connection\n", stderr);
    return 1;
  }
  for (uint64_t reported_ns = 0; !stop;) {
    if (f->window < (uint32_t)windows_wanted && f->window + 1 < WINDOWS)
      f->window++;
    if (rn_client_now() - reported_ns > REPORT_NS) {
      report(f);
      reported_ns = rn_client_now();
    }
    ask_what_is_due(f);
    step(f);
  }
  while (is_waiting(f))
    step(f);
  report(f);
  return 0;
}

int main(int argc, char **argv) {
  static struct friend f;
  const struct rn_client_events ev = { .ready = on_ready, .closed = on_closed };
  struct rn_client_config cfg;
  char why[256];
  const char *timed_text = getenv("RPCNET_TIMED");
  timed = timed_text != NULL && timed_text[0] != '\0';
  rn_client_defaults(&cfg);
  if (argc == 4)
    slow = strtoul(argv[3], NULL, 10);
  if (argc < 3 || argc > 4 || slow < 1 || slow > 60 || rn_addr_parse(argv[1], &f.to) != RN_OK ||
      f.to.port == 0 || rn_addr_parse(argv[2], &cfg.local) != RN_OK) {
    fputs("usage: friend ADDRESS:PORT OWN_ADDRESS [SLOW]    until SIGTERM; SLOW: asks so much less "
          "often and waits so much longer than a second\n"
          "example: friend 10.77.0.2:8080 10.77.1.1\n",
          stderr);
    return 2;
  }
  setvbuf(stdout, NULL, _IOLBF, 0);
  signal(SIGUSR1, on_signal);
  signal(SIGTERM, on_signal);
  cfg.local.family = f.to.family;
  cfg.conns = 64;
  cfg.calls = ASKS;
  cfg.spin_ns = 0;
  if (rn_client_new(&cfg, &ev, &f, &f.client, why, sizeof(why)) != RN_OK) {
    fprintf(stderr, "friend: %s\n", why);
    return 1;
  }
  int status = run(&f);
  rn_client_free(f.client);
  return status;
}
