/* dataplane/serve/get_worker.c: DirectorRegistry.get_worker. A client of the published crate uses
 * it to ask for a worker to call (docs/reference/protocol.md, "Redirects").
 *
 * Such a client does not tell the director when it is done. So it counts as a connection of its
 * worker for director.lease, or until it asks again. It asks again when the worker failed, so it
 * then gets another worker if there is one. With consistent hashing it keeps its worker. */
#include "dataplane/serve/director_priv.h"
#include "util/err.h"
#include "util/hash.h"
#include "util/list.h"
#include "wire/bincode.h"

#include <stdio.h>
#include <string.h>

#define ID_MAX        256u /* a longer connection_id is refused */
#define PROMPT_MAX    65536u
#define ENDS_PER_TURN 1024u /* of leases: a shorter director.lease may end all of them */
#define UUID_BYTES    41u   /* "conn-", 36 characters */

/* ---- leases ---- */

static void on_lease_timer(struct rn_timer *t);

void leases_init(struct rn_director *d, struct lease *leases, uint32_t *by_client) {
  d->leases = leases;
  d->by_client = by_client;
  memset(by_client, 0xff, LEASE_HEADS * sizeof(*by_client));
  rn_timer_init(&d->lease_timer, on_lease_timer);
}

static struct lease *lease_at(const struct rn_director *d, uint64_t number) {
  return &d->leases[number % LEASES_MAX];
}

/* Hashes with a secret key: clients choose their ids, and could otherwise put all of them in one
 * list. */
uint32_t lease_head_idx(const struct rn_director *d, uint64_t client) {
  uint8_t key[16] = { 0 };
  memcpy(key, &d->seed, sizeof(d->seed));
  return (uint32_t)(rn_siphash(key, &client, sizeof(client)) % LEASE_HEADS);
}

static uint32_t *head_of(const struct rn_director *d, uint64_t client) {
  return &d->by_client[lease_head_idx(d, client)];
}

static struct rn_bal *workers_of(const struct rn_director *d) {
  return d->places[d->now.get_worker].bal;
}

static uint64_t end_ns(const struct rn_director *d, const struct lease *l) {
  return l->begin_ns + d->cfg->lease_ns;
}

static void unlink_lease(struct rn_director *d, struct lease *l) {
  uint32_t *at = head_of(d, l->client);
  const uint32_t place = (uint32_t)(l - d->leases);
  while (*at != LEASE_NONE && *at != place)
    at = &d->leases[*at].next;
  if (*at == place)
    *at = l->next;
}

static void give_back(struct rn_director *d, struct lease *l, uint64_t now_ns) {
  if (l->client == 0)
    return;
  unlink_lease(d, l);
  l->client = 0;
  rn_share_give(d->lease_share, l->cell, 1);
  d->stats.leases--;
  rn_bal_done(d->places[l->place].bal, &l->ticket, RN_BAL_CANCELLED, now_ns);
}

static void end_oldest(struct rn_director *d, uint64_t now_ns) {
  give_back(d, lease_at(d, d->lease_tail), now_ns);
  d->lease_tail++;
}

/* Ends the client's lease, if it has one, and adds the worker of that lease to `had`. */
static void worker_renew(struct rn_director *d, uint64_t client, struct rn_bal_tried *had,
                         uint64_t now_ns) {
  for (uint32_t at = *head_of(d, client); at != LEASE_NONE; at = d->leases[at].next) {
    if (d->leases[at].client == client) {
      d->stats.leases_renewed++;
      rn_bal_tried_add(had, d->leases[at].ticket.key);
      give_back(d, &d->leases[at], now_ns);
      return;
    }
  }
}

/* Begins a lease. cell: the holder for the client's connection. A connection above its share still
 * gets a worker, but no lease, so it does not count at that worker. */
static void lease_out(struct rn_director *d, struct rn_bal_ticket *t, uint64_t client,
                      uint32_t cell, uint64_t now_ns) {
  if (!rn_share_may(d->lease_share, cell, 1)) {
    d->stats.leases_limit++;
    rn_bal_done(workers_of(d), t, RN_BAL_CANCELLED, now_ns);
    return;
  }
  if (d->lease_head - d->lease_tail == LEASES_MAX) {
    d->stats.leases_limit += lease_at(d, d->lease_tail)->client != 0;
    end_oldest(d, now_ns);
  }
  struct lease *l = lease_at(d, d->lease_head++);
  uint32_t *head = head_of(d, client);
  *l = (struct lease){ .ticket = *t,
                       .client = client,
                       .begin_ns = now_ns,
                       .next = *head,
                       .cell = (uint16_t)cell,
                       .place = (uint16_t)d->now.get_worker };
  rn_share_add(d->lease_share, cell, 1);
  *head = (uint32_t)(l - d->leases);
  d->stats.leases++;
  if (!rn_timer_is_set(&d->lease_timer))
    rn_wheel_set(d->wheel, &d->lease_timer, end_ns(d, l));
}

static void on_lease_timer(struct rn_timer *t) {
  struct rn_director *d = RN_LIST_ENTRY(t, struct rn_director, lease_timer);
  const uint64_t now_ns = rn_wheel_now(d->wheel);
  for (uint32_t n = 0; n < ENDS_PER_TURN && d->lease_tail != d->lease_head; n++) {
    if (end_ns(d, lease_at(d, d->lease_tail)) > now_ns)
      break;
    end_oldest(d, now_ns);
  }
  if (d->lease_tail != d->lease_head)
    rn_wheel_set(d->wheel, t, end_ns(d, lease_at(d, d->lease_tail)));
}

void leases_configure(struct rn_director *d) {
  if (d->lease_tail != d->lease_head)
    rn_wheel_set(d->wheel, &d->lease_timer, end_ns(d, lease_at(d, d->lease_tail)));
}

int leases_check(const struct rn_director *d) {
  uint64_t out = 0, linked = 0;
  for (uint64_t i = d->lease_tail; i != d->lease_head; i++)
    out += lease_at(d, i)->client != 0;
  for (uint32_t i = 0; i < LEASE_HEADS; i++) {
    for (uint32_t at = d->by_client[i]; at != LEASE_NONE; at = d->leases[at].next) {
      if (lease_head_idx(d, d->leases[at].client) != i || ++linked > out)
        return RN_ERR_STATE;
    }
  }
  return out == linked && out == d->stats.leases ? RN_OK : RN_ERR_STATE;
}

/* ---- the call ---- */

struct question {
  struct rn_bin_str id; /* len 0: none */
  char made[UUID_BYTES + 1];
};

/* "conn-" and a random UUID (RFC 9562, version 4), as the published director makes them. */
static void make_id(struct rn_director *d, struct question *q) {
  uint8_t r[16];
  char hex[33];
  d->env->rand(NULL, r, sizeof(r));
  r[6] = (uint8_t)((r[6] & 0x0f) | 0x40);
  r[8] = (uint8_t)((r[8] & 0x3f) | 0x80);
  for (size_t i = 0; i < sizeof(r); i++)
    snprintf(hex + 2 * i, 3, "%02x", r[i]);
  int n = snprintf(q->made, sizeof(q->made), "conn-%.8s-%.4s-%.4s-%.4s-%.12s", hex, hex + 8,
                   hex + 12, hex + 16, hex + 20);
  q->id = (struct rn_bin_str){ q->made, (size_t)n };
}

/* { connection_id: Option<String>, prompt: String } */
static int read_question(const uint8_t *params, size_t len, struct question *q) {
  struct rn_bin_reader r = { .buf = params, .len = len, .str_max = ID_MAX };
  if (rn_bin_bool(&r))
    q->id = rn_bin_str(&r);
  r.str_max = PROMPT_MAX;
  (void)rn_bin_str(&r);
  return r.err;
}

/* { success: bool, worker_addr: Option<String>, worker_label: Option<String>, connection_id:
 * String, message: Option<String> } */
static void worker_answer(struct rn_call *c, const struct rn_bin_str id, const char *addr,
                          struct rn_bin_str label, const char *message) {
  uint8_t buf[1024];
  struct rn_bin_writer w = { .buf = buf, .cap = sizeof(buf) };
  rn_bin_put_u8(&w, addr != NULL);
  rn_bin_put_u8(&w, addr != NULL);
  if (addr != NULL)
    rn_bin_put_str(&w, addr, strlen(addr));
  rn_bin_put_u8(&w, addr != NULL);
  if (addr != NULL)
    rn_bin_put_str(&w, label.p, label.len);
  rn_bin_put_str(&w, id.p, id.len);
  rn_bin_put_u8(&w, message != NULL);
  if (message != NULL)
    rn_bin_put_str(&w, message, strlen(message));
  RN_ASSERT(w.err == RN_OK); /* two ids of at most 256 bytes, an address */
  rn_call_reply(c, buf, w.len);
}

static void on_get_worker(struct rn_call *c, const uint8_t *params, size_t len) {
  static const char bad[] = "Stream error: Serialization error: not the parameters of get_worker";
  struct rn_director *d = RN_LIST_ENTRY(rn_call_handler(c), struct rn_director, get_worker);
  struct question q = { .id = { "", 0 } };
  const uint64_t now_ns = rn_call_now(c);
  if (read_question(params, len, &q) != RN_OK) {
    rn_call_error(c, bad, sizeof(bad) - 1);
    return;
  }
  if (q.id.len == 0)
    make_id(d, &q);
  const uint64_t client = rn_bal_key(q.id.p, q.id.len);
  struct rn_bal_tried had = { 0 };
  worker_renew(d, client, &had, now_ns);
  const struct rn_bal_ask ask = { .now_ns = now_ns,
                                  .affinity = client,
                                  .tried = rn_bal_uses_affinity(workers_of(d)) ? NULL : &had,
                                  .or_tried = true };
  struct rn_bal_ticket t;
  if (rn_bal_pick(workers_of(d), &ask, &t) != RN_OK) {
    d->stats.redirects_none++;
    worker_answer(c, q.id, NULL, q.id, "No workers available");
    return;
  }
  const struct rn_bal_worker *w = rn_bal_worker_of(workers_of(d), &t);
  const struct rn_worker_set *snapshot = rn_worker_set(workers_of(d));
  const struct rn_bin_str label = { rn_worker_set_text(snapshot, w), w->text_len };
  char addr[RN_ADDR_TEXT_BYTES];
  lease_out(d, &t, client, rn_quic_conn_idx(rn_call_conn(c)) % LEASE_CELLS, now_ns);
  d->stats.redirects++;
  worker_answer(c, q.id, rn_addr_text(&w->addr, addr), label, NULL);
}

const struct rn_handler get_worker_handler = { .name = RN_ROUTE_GET_WORKER,
                                               .kind = RN_HANDLER_UNARY,
                                               .request = on_get_worker };
