/* tests/system/programs/crowd.c: a client with many connections, each with streaming calls whose
 * next item has begun and never ends.
 *
 * Once all calls have arrived, it gives up all but every KEEP-th, prints what it holds, and keeps
 * that until SIGTERM. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/socket/client.h"
#include "util/addr.h"
#include "util/err.h"

#define MS         UINT64_C(1000000)
#define PENDING    16u    /* handshakes at a time */
#define ITEM_TIMES 4u     /* an item's announced length, as a multiple of the bytes sent */
#define BYTES_MAX  65536u /* of an item */
#define GIVE_UP_NS (180000 * MS)

struct member {
  struct rn_quic_conn *quic; /* NULL: not dialled yet, or closed */
  bool ready, closed;
  uint32_t begun; /* calls started */
};

struct crowd {
  struct rn_client *client;
  struct rn_addr to;
  uint32_t conns, calls, bytes, keep;
  struct member *members;
  /* The calls of each member, `calls` in a row. NULL: closed. */
  struct rn_quic_stream **streams;
  uint32_t pending, lost;
  uint8_t head[32 + BYTES_MAX];
  size_t head_bytes;
};

static volatile sig_atomic_t stop;

static void on_term(int sig) {
  (void)sig;
  stop = 1;
}

/* ---- events ---- */

static void on_data(void *owner, struct rn_quic_stream *s, const uint8_t *data, size_t len,
                    bool fin) {
  (void)owner, (void)data, (void)fin;
  rn_quic_stream_consume(s, len);
}

static void on_stream_closed(void *owner, struct rn_quic_stream *s) {
  struct rn_quic_stream **at = rn_quic_stream_user(s);
  (void)owner;
  if (at != NULL)
    *at = NULL;
}

static const struct rn_quic_stream_events events = { .data = on_data, .closed = on_stream_closed };

static void on_ready(void *user, struct rn_quic_conn *quic) {
  struct crowd *c = user;
  struct member *m = rn_quic_conn_user(quic);
  m->ready = true;
  c->pending--;
}

/* A connection whose handshake failed is tried again. */
static void on_closed(void *user, struct rn_quic_conn *quic, const struct rn_quic_close *why) {
  struct crowd *c = user;
  struct member *m = rn_quic_conn_user(quic);
  (void)why;
  c->pending -= !m->ready;
  c->lost += m->ready;
  m->closed = m->ready;
  m->quic = NULL;
}

/* ---- the main loop ---- */

static void dial(struct crowd *c) {
  for (struct member *m = c->members; m < c->members + c->conns && c->pending < PENDING; m++) {
    if (m->quic != NULL || m->closed)
      continue;
    if (rn_client_connect(c->client, &c->to, "localhost", &m->quic) != RN_OK)
      return;
    rn_quic_conn_set_user(m->quic, m);
    c->pending++;
  }
}

/* True if all data of `count` calls from `at` on has been acknowledged. */
static bool has_arrived(struct rn_quic_stream *const *at, size_t count) {
  for (size_t i = 0; i < count; i++) {
    if (at[i] != NULL && rn_quic_stream_queued(at[i]) > 0)
      return false;
  }
  return true;
}

/* True if all calls of m have started and arrived, or m has lost its connection. */
static bool fill(struct crowd *c, struct member *m) {
  while (m->quic != NULL && m->ready && m->begun < c->calls) {
    struct rn_quic_stream **at = &c->streams[(size_t)(m - c->members) * c->calls + m->begun];
    if (rn_quic_stream_open(m->quic, at) != RN_OK)
      return false;
    rn_quic_stream_own(*at, &events, c);
    rn_quic_stream_set_user(*at, at);
    rn_quic_stream_keep_whole(*at); /* so that the node uses the same amount of memory for each */
    if (rn_quic_stream_write(*at, c->head, c->head_bytes, false) != RN_OK) {
      rn_quic_stream_reset(*at, 0);
      return false;
    }
    m->begun++;
  }
  if (m->begun == 1 && c->calls == 1) /* its ACK would take 20 ms, for each of thousands */
    return true;
  return m->closed || (m->begun == c->calls &&
                       has_arrived(&c->streams[(size_t)(m - c->members) * c->calls], c->calls));
}

/* Fills one member after another, so that the node's memory for them is in the same order. */
static bool fill_all(struct crowd *c, uint32_t *next) {
  while (*next < c->conns && fill(c, &c->members[*next]))
    ++*next;
  return *next == c->conns;
}

static uint32_t thin_out(struct crowd *c) {
  uint32_t kept = 0;
  for (size_t i = 0; i < (size_t)c->conns * c->calls; i++) {
    struct rn_quic_stream *s = c->streams[i];
    if (s == NULL)
      continue;
    if (i % c->keep == 0) {
      kept++;
      continue;
    }
    rn_quic_stream_stop(s, 0);
    rn_quic_stream_reset(s, 0);
  }
  return kept;
}

static int run(struct crowd *c) {
  const uint64_t until_ns = rn_client_now() + GIVE_UP_NS;
  uint32_t next = 0;
  while (!stop && !fill_all(c, &next) && rn_client_now() < until_ns) {
    dial(c);
    rn_client_step(c->client, MS);
  }
  const uint32_t kept = thin_out(c);
  for (uint32_t i = 0; i < 300; i++)
    rn_client_step(c->client, MS);
  printf("%u connections, %u lost, %u calls\n", c->conns - c->pending, c->lost, kept);
  while (!stop)
    rn_client_step(c->client, 10 * MS);
  printf("%u lost\n", c->lost);
  return 0;
}

static void make_head(struct crowd *c) {
  static const char name[] = "echo_stream";
  const uint32_t name_bytes = sizeof(name) - 1, item_bytes = ITEM_TIMES * c->bytes;
  memcpy(c->head, &name_bytes, 4);
  memcpy(c->head + 4, name, name_bytes);
  memcpy(c->head + 4 + name_bytes, &item_bytes, 4);
  c->head_bytes = 8 + name_bytes + c->bytes;
}

int main(int argc, char **argv) {
  static struct crowd c;
  const struct rn_client_events ev = { .ready = on_ready, .closed = on_closed };
  struct rn_client_config cfg;
  char why[256];
  rn_client_defaults(&cfg);
  if (argc == 7) {
    c.conns = (uint32_t)strtoul(argv[3], NULL, 10);
    c.calls = (uint32_t)strtoul(argv[4], NULL, 10);
    c.bytes = (uint32_t)strtoul(argv[5], NULL, 10);
    c.keep = (uint32_t)strtoul(argv[6], NULL, 10);
  }
  if (argc != 7 || c.conns < 1 || c.conns > 60000 || c.calls < 1 || c.calls > 10000 ||
      c.bytes < 1 || c.bytes > BYTES_MAX || c.keep < 1 || rn_addr_parse(argv[1], &c.to) != RN_OK ||
      c.to.port == 0 || rn_addr_parse(argv[2], &cfg.local) != RN_OK) {
    fputs("usage: crowd ADDRESS:PORT OWN_ADDRESS CONNECTIONS CALLS BYTES KEEP    until SIGTERM\n"
          "CALLS on each connection, BYTES of an item of each; all but every KEEP-th are given up\n"
          "example: crowd 10.77.0.2:8080 10.77.1.1 100 1 1 1\n",
          stderr);
    return 2;
  }
  make_head(&c);
  c.members = calloc(c.conns, sizeof(*c.members));
  c.streams = calloc((size_t)c.conns * c.calls, sizeof(struct rn_quic_stream *));
  setvbuf(stdout, NULL, _IOLBF, 0);
  signal(SIGTERM, on_term);
  cfg.local.family = c.to.family;
  cfg.conns = c.conns;
  cfg.calls = c.conns * c.calls;
  cfg.keep_alive_ns = 5000 * MS;
  cfg.spin_ns = 0;
  if (c.members == NULL || c.streams == NULL ||
      rn_client_new(&cfg, &ev, &c, &c.client, why, sizeof(why)) != RN_OK) {
    fprintf(stderr, "crowd: %s\n", why);
    return 1;
  }
  int status = run(&c);
  rn_client_free(c.client);
  free(c.members);
  free(c.streams);
  return status;
}
