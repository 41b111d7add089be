/* client/dialler.c */
#include "client/dialler.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "client/refusal.h"
#include "quic/close_text.h"
#include "util/err.h"

#define NS_PER_MS          UINT64_C(1000000)
#define NEXT_NS            (250 * NS_PER_MS) /* until the next address, RFC 8305 section 8 */
#define NEXT_LOCAL_NS      (10 * NS_PER_MS)  /* this machine answers at once, or not at all */
#define PAUSE_NS           (50 * NS_PER_MS)
#define PAUSE_MOST_NS      (5000 * NS_PER_MS)
#define SHORT_LIFE_NS      (1000 * NS_PER_MS) /* a connection lost sooner counts as a failure */
#define SILENT_NS          (1000 * NS_PER_MS) /* after a PING was due */
#define STARTING_NS        (1000 * NS_PER_MS) /* a server may start together with its clients */
#define BUSY_KEEP_ALIVE_NS (1000 * NS_PER_MS)
#define DOUBT_NS           (1000 * NS_PER_MS) /* for the answer to a PING */
#define DOUBT_PING_NS      (20 * NS_PER_MS)
/* Probe sockets of a client. A call to 1,000 workers must not take all descriptors of a program. */
#define PROBES_MAX 64u

/* ---- state ---- */

enum dialler_event {
  EV_WANTED,
  EV_FOUND,
  EV_READY,
  EV_FAILED,
  EV_LOST,
  EV_DOUBT,
  EV_HEARD,
  EV_RESUMED,
  EV_COUNT
};

#define NO 0xff
static const uint8_t dialler_next[RN_DIALLER_STATES][EV_COUNT] = {
  /* WANTED, FOUND, READY, FAILED, LOST, DOUBT, HEARD, RESUMED */
  [RN_DIALLER_IDLE] = { RN_DIALLER_LOOKUP, NO, NO, NO, NO, NO, NO, NO },
  [RN_DIALLER_LOOKUP] = { NO, RN_DIALLER_DIALLING, NO, RN_DIALLER_PAUSED, NO, NO, NO, NO },
  [RN_DIALLER_DIALLING] = { NO, NO, RN_DIALLER_READY, RN_DIALLER_PAUSED, NO, NO, NO, NO },
  [RN_DIALLER_READY] = { NO, NO, NO, RN_DIALLER_PAUSED, RN_DIALLER_IDLE, RN_DIALLER_DOUBTED, NO,
                         NO },
  [RN_DIALLER_DOUBTED] = { NO, NO, NO, RN_DIALLER_PAUSED, RN_DIALLER_IDLE, NO, RN_DIALLER_READY,
                           NO },
  [RN_DIALLER_PAUSED] = { NO, NO, NO, NO, NO, NO, NO, RN_DIALLER_IDLE },
};

static void dialler_set_state(struct rn_dialler *d, enum dialler_event ev) {
  const uint8_t next = dialler_next[d->state][ev];
  RN_ASSERT(next != NO);
  d->state = next;
}

static uint64_t dialler_now(const struct rn_dialler *d) {
  return rn_quic_now(rn_client_quic(d->env->client));
}

static void set_alarm(struct rn_dialler *d, uint64_t in_ns) {
  rn_wheel_set(rn_quic_wheel(rn_client_quic(d->env->client)), &d->alarm, dialler_now(d) + in_ns);
}

static void clear_alarm(struct rn_dialler *d) {
  rn_wheel_cancel(rn_quic_wheel(rn_client_quic(d->env->client)), &d->alarm);
}

/* ---- failures ---- */

/* Exponential backoff: the pause doubles after each failure. Jitter makes it up to half shorter, so
 * that the clients of a restarted server do not all come at the same time. */
static void pause_dialling(struct rn_dialler *d) {
  uint64_t ns = PAUSE_NS;
  for (uint32_t i = 0; i < d->failures && ns < PAUSE_MOST_NS; i++)
    ns *= 2;
  if (ns > PAUSE_MOST_NS)
    ns = PAUSE_MOST_NS;
  d->failures++;
  dialler_set_state(d, EV_FAILED);
  set_alarm(d, ns - rn_rng_below(&d->rng, ns / 2));
}

/* The name that the certificate at address i must have. buf[RN_ADDR_TEXT_BYTES] may hold it. */
static const char *name_at(const struct rn_dialler *d, uint32_t i, char *buf) {
  const struct rn_target *t = &d->to.targets[d->addrs[i].target_idx];
  if (d->to.server_name != NULL || t->name[0] != '\0')
    return d->to.server_name != NULL ? d->to.server_name : t->name;
  return inet_ntop(t->addr.family == 4 ? AF_INET : AF_INET6, t->addr.ip, buf, RN_ADDR_TEXT_BYTES);
}

/* The index of an address of this round; addr_count: it is none of them. */
static uint32_t index_of(const struct rn_dialler *d, const struct rn_addr *a) {
  uint32_t i = 0;
  while (i < d->addr_count && !rn_addr_eq(&d->addrs[i].addr, a))
    i++;
  return i;
}

static void note_closed(struct rn_dialler *d, const struct rn_quic_conn *c,
                        const struct rn_quic_close *why) {
  char at[RN_ADDR_TEXT_BYTES], name[RN_ADDR_TEXT_BYTES], text[RN_QUIC_CLOSE_TEXT_BYTES];
  struct rn_path path;
  if (d->hopeless) /* another address of the server: keep the better reason */
    return;
  rn_quic_conn_path(c, &path);
  const char *refused = rn_client_refused(d->env->client);
  const bool by_us = why->kind == RN_QUIC_CLOSE_HANDSHAKE && refused[0] != '\0';
  rn_quic_close_text(why, text, sizeof(text));
  d->hopeless = rn_quic_close_is_alert(why);
  if (d->hopeless && by_us)
    snprintf(d->trouble, sizeof(d->trouble),
             "%s: the server's certificate is not accepted for the name %s (%s). Trusted are the "
             "certificates in %s. If the name is wrong, dial one that the certificate has, or set "
             "the option server_name. Else set RPCNET_CA, or the option ca, to a file with the "
             "server's CA",
             rn_addr_text(&path.remote, at),
             name_at(d, index_of(d, &path.remote) % d->addr_count, name), refused, d->env->trusts);
  else
    snprintf(d->trouble, sizeof(d->trouble), "%s: %s", rn_addr_text(&path.remote, at), text);
}

/* ---- dials ---- */

static bool any_try(const struct rn_dialler *d) {
  for (uint32_t i = 0; i < RN_LOOKUP_ADDRS; i++) {
    if (d->tries[i] != NULL)
      return true;
  }
  return false;
}

static void end_probe(struct rn_dialler *d, uint32_t i) {
  if (d->refusals[i] < 0)
    return;
  close(d->refusals[i]);
  d->refusals[i] = -1;
  d->env->probes--;
}

static void end_try(struct rn_dialler *d, uint32_t i) {
  end_probe(d, i);
  if (d->tries[i] != NULL)
    rn_quic_conn_set_user(d->tries[i], NULL);
  d->tries[i] = NULL;
}

static void close_tries(struct rn_dialler *d) {
  for (uint32_t i = 0; i < RN_LOOKUP_ADDRS; i++) {
    if (d->tries[i] != NULL)
      rn_quic_conn_close(d->tries[i], 0);
    end_try(d, i);
  }
}

/* True if c was one of the tries. */
static bool take_try(struct rn_dialler *d, const struct rn_quic_conn *c) {
  for (uint32_t i = 0; i < RN_LOOKUP_ADDRS; i++) {
    if (d->tries[i] == c) {
      end_try(d, i);
      return true;
    }
  }
  return false;
}

static bool is_loopback(const struct rn_addr *a) {
  static const uint8_t v6[16] = { [15] = 1 };
  return a->family == 4 ? a->ip[0] == 127 : memcmp(a->ip, v6, sizeof(v6)) == 0;
}

/* Notes that address i cannot be reached. weak: `why` does not replace the reason of another
 * address. */
static void note_refused(struct rn_dialler *d, uint32_t i, const char *why, bool weak) {
  char at[RN_ADDR_TEXT_BYTES];
  if (!d->hopeless && !(weak && d->refused > 0))
    snprintf(d->trouble, sizeof(d->trouble), "%s: %s", rn_addr_text(&d->addrs[i].addr, at), why);
  d->refused++;
}

/* All addresses have failed. If the server was reached earlier, it may be restarting: that is not
 * hopeless. */
static void end_round(struct rn_dialler *d) {
  if (d->refused == d->addr_count && d->ready_ns == 0 &&
      dialler_now(d) - d->begun_ns >= STARTING_NS)
    d->hopeless = true;
  clear_alarm(d);
  pause_dialling(d);
}

static void dial_next(struct rn_dialler *d) {
  d->env->shook = true;
  while (d->next < d->addr_count) {
    const uint32_t i = d->next++;
    char name[RN_ADDR_TEXT_BYTES];
    bool no_route;
    const int refusal = rn_refusal_ask(&d->addrs[i].addr, &no_route);
    if (no_route) {
      note_refused(d, i, "this machine has no route to it", true);
      continue;
    }
    d->refusals[i] = refusal;
    d->env->probes += refusal >= 0;
    if (d->env->probes > PROBES_MAX)
      end_probe(d, i);
    const bool alone = !any_try(d);
    if (rn_client_connect(d->env->client, &d->addrs[i].addr, name_at(d, i, name), &d->tries[i]) ==
        RN_OK) {
      rn_quic_conn_set_user(d->tries[i], d);
      if (alone && d->env->early)
        (void)rn_quic_conn_go_early(d->tries[i]);
      if (d->next < d->addr_count)
        set_alarm(d, is_loopback(&d->addrs[i].addr) ? NEXT_LOCAL_NS : NEXT_NS);
      return;
    }
    end_try(d, i);
    snprintf(d->trouble, sizeof(d->trouble), "%s: there is no room for another connection",
             d->to.where);
  }
  if (!any_try(d))
    end_round(d);
}

/* Ends tries where nothing listens. Without this, their handshakes would go on for seconds. */
static void look_for_refusals(struct rn_dialler *d) {
  bool any = false;
  for (uint32_t i = 0; i < d->next; i++) {
    struct rn_quic_conn *c = d->tries[i];
    if (c == NULL || !rn_refusal_came(d->refusals[i]))
      continue;
    note_refused(
        d, i,
        rn_refusal_is_own(d->refusals[i])
            ? "nothing listens there. A node on this machine can only be called from other "
              "machines and containers"
            : "nothing listens there",
        false);
    end_try(d, i);
    rn_quic_conn_close(c, 0);
    any = true;
  }
  if (!any || any_try(d))
    return;
  if (d->next < d->addr_count)
    dial_next(d);
  else
    end_round(d);
}

static void lookup_failed(struct rn_dialler *d, const char *why, bool hopeless) {
  snprintf(d->trouble, sizeof(d->trouble), "%s: %s", d->to.where, why);
  d->hopeless = hopeless;
  pause_dialling(d);
}

static void try_used_last(struct rn_dialler *d) {
  for (uint32_t i = index_of(d, &d->used); i + 1 < d->addr_count; i++) {
    const struct rn_found used = d->addrs[i];
    d->addrs[i] = d->addrs[i + 1];
    d->addrs[i + 1] = used;
  }
}

/* Goes on if the lookup is finished. */
static void read_lookup(struct rn_dialler *d) {
  const char *why = "";
  const int err = rn_lookup_result(d->lookup, d->addrs, &d->addr_count, &why);
  if (err == RN_ERR_AGAIN)
    return;
  if (err == RN_OK) {
    dialler_set_state(d, EV_FOUND);
    d->next = d->refused = 0;
    try_used_last(d);
    dial_next(d);
  } else {
    /* If the server was reached earlier, its name may be missing just for a restart. */
    lookup_failed(d, why, err == RN_ERR_NOENT && d->ready_ns == 0);
  }
  rn_lookup_free(d->lookup);
  d->lookup = NULL;
}

static void begin(struct rn_dialler *d) {
  dialler_set_state(d, EV_WANTED);
  d->hopeless = d->persists = false;
  if (d->begun_ns == 0)
    d->begun_ns = dialler_now(d);
  if (rn_lookup_new(d->to.targets, d->to.count, d->env->bell, &d->lookup) == RN_OK)
    read_lookup(d);
  else
    lookup_failed(d, "no thread or descriptor is left to look the name up", false);
}

static void on_alarm(struct rn_timer *t) {
  struct rn_dialler *d = RN_LIST_ENTRY(t, struct rn_dialler, alarm);
  if (d->state == RN_DIALLER_DIALLING)
    dial_next(d);
  else if (d->state == RN_DIALLER_PAUSED)
    dialler_set_state(d, EV_RESUMED);
  else if (d->state == RN_DIALLER_READY && rn_quic_conn_heard_ns(d->conn) == d->heard_ns)
    rn_dialler_suspect(d);
  else if (d->state == RN_DIALLER_DOUBTED && !d->expired &&
           rn_quic_conn_heard_ns(d->conn) != d->heard_ns)
    set_alarm(d, DOUBT_NS); /* the answer has waited in the socket */
  else if (d->state == RN_DIALLER_DOUBTED)
    rn_quic_conn_close(d->conn, 0);
}

/* ---- the client's events ---- */

void rn_dialler_on_ready(struct rn_dialler *d, struct rn_quic_conn *c) {
  struct rn_path path;
  (void)take_try(d, c);
  close_tries(d);
  rn_quic_conn_set_user(c, d);
  rn_quic_conn_path(c, &path);
  d->used = path.remote;
  clear_alarm(d);
  d->env->shook = true;
  dialler_set_state(d, EV_READY);
  d->conn = c;
  d->hopeless = d->busy = false;
  d->ready_ns = d->heard_ns = dialler_now(d);
}

static void connection_lost(struct rn_dialler *d) {
  d->conn = NULL;
  clear_alarm(d);
  if (dialler_now(d) - d->ready_ns < SHORT_LIFE_NS) {
    pause_dialling(d);
    return;
  }
  d->failures = 0;
  dialler_set_state(d, EV_LOST);
}

void rn_dialler_on_closed(struct rn_dialler *d, struct rn_quic_conn *c,
                          const struct rn_quic_close *why) {
  for (uint32_t i = 0; i < d->left_count; i++) {
    if (d->left[i] == c) {
      d->left[i] = d->left[--d->left_count];
      return;
    }
  }
  (void)take_try(d, c);
  note_closed(d, c, why);
  if (c == d->conn)
    connection_lost(d);
  else if (d->next < d->addr_count)
    set_alarm(d, 0); /* the client cannot dial within its events */
  else if (!any_try(d))
    pause_dialling(d);
}

/* ---- connections to servers that drain ---- */

bool rn_dialler_leave(struct rn_dialler *d, struct rn_quic_conn *c) {
  char at[RN_ADDR_TEXT_BYTES];
  if (c != d->conn)
    return true; /* an earlier answer has said the same */
  if (d->left_count == RN_LOOKUP_ADDRS)
    return false;
  snprintf(d->trouble, sizeof(d->trouble), "%s: the server is shutting down",
           rn_addr_text(&d->used, at));
  d->left[d->left_count++] = c;
  rn_quic_conn_keep_alive(c, BUSY_KEEP_ALIVE_NS);
  connection_lost(d);
  return true;
}

/* all: also those that still have calls. */
static void close_left(struct rn_dialler *d, bool all) {
  for (uint32_t i = d->left_count; i-- > 0;) {
    struct rn_quic_conn *c = d->left[i];
    if (!all && rn_quic_conn_stream_count(c) > 0)
      continue;
    d->left[i] = d->left[--d->left_count];
    rn_quic_conn_set_user(c, NULL);
    rn_quic_conn_close(c, 0);
  }
}

/* ---- for the owner ---- */

void rn_dialler_watch(struct rn_dialler *d, bool busy) {
  if (busy == d->busy || d->conn == NULL || d->state == RN_DIALLER_DOUBTED)
    return;
  d->busy = busy;
  if (busy && d->asked_ns <= d->heard_ns)
    d->asked_ns = dialler_now(d);
  rn_quic_conn_keep_alive(d->conn, busy ? BUSY_KEEP_ALIVE_NS : RN_DIALLER_KEEP_ALIVE_NS);
}

void rn_dialler_init(struct rn_dialler *d, struct rn_dial_env *env, const struct rn_dial_to *to) {
  uint64_t seed = 0;
  *d = (struct rn_dialler){ .env = env, .to = *to, .impatient = to->count > 1 };
  memset(d->refusals, 0xff, sizeof(d->refusals)); /* -1 */
  (void)!getrandom(&seed, sizeof(seed), GRND_NONBLOCK);
  rn_rng_init(&d->rng, seed);
  rn_timer_init(&d->alarm, on_alarm);
}

void rn_dialler_fini(struct rn_dialler *d) {
  rn_lookup_free(d->lookup);
  d->lookup = NULL;
  clear_alarm(d);
  close_tries(d);
  close_left(d, true);
  if (d->conn != NULL) {
    rn_quic_conn_set_user(d->conn, NULL);
    rn_quic_conn_close(d->conn, 0);
  }
}

/* When doubt begins, unless the server is heard before. */
static uint64_t doubt_ns(const struct rn_dialler *d) {
  if (!d->impatient || !d->busy)
    return d->heard_ns + RN_DIALLER_KEEP_ALIVE_NS + SILENT_NS;
  return (d->asked_ns > d->heard_ns ? d->asked_ns : d->heard_ns) + BUSY_KEEP_ALIVE_NS + SILENT_NS;
}

void rn_dialler_suspect(struct rn_dialler *d) {
  if (d->state != RN_DIALLER_READY || dialler_now(d) < doubt_ns(d) ||
      !rn_quic_conn_is_ready(d->conn))
    return;
  /* Send a PING soon. A datagram that has waited in the socket would delay the usual keep-alive. */
  dialler_set_state(d, EV_DOUBT);
  d->drained = false;
  /* Even an expired connection reads the socket once more: its ticket may wait there. */
  d->expired = dialler_now(d) - d->heard_ns > RN_DIALLER_IDLE_NS + SILENT_NS;
  set_alarm(d, d->expired ? 0 : DOUBT_NS);
  rn_quic_conn_keep_alive(d->conn, DOUBT_PING_NS);
}

struct rn_quic_conn *rn_dialler_get(struct rn_dialler *d) {
  if (d->state == RN_DIALLER_IDLE)
    begin(d);
  rn_dialler_suspect(d);
  return d->state == RN_DIALLER_READY && rn_quic_conn_is_ready(d->conn) ? d->conn : NULL;
}

struct rn_quic_conn *rn_dialler_get_early(const struct rn_dialler *d) {
  for (uint32_t i = 0; d->state == RN_DIALLER_DIALLING && i < d->next; i++) {
    if (d->tries[i] != NULL && rn_quic_conn_is_early(d->tries[i]))
      return d->tries[i];
  }
  return NULL;
}

static void look_at_connection(struct rn_dialler *d) {
  const uint64_t heard_ns = rn_quic_conn_heard_ns(d->conn);
  if (d->state == RN_DIALLER_DOUBTED && !d->expired && d->drained && heard_ns != d->heard_ns) {
    dialler_set_state(d, EV_HEARD);
    clear_alarm(d);
    rn_quic_conn_keep_alive(d->conn, d->busy ? BUSY_KEEP_ALIVE_NS : RN_DIALLER_KEEP_ALIVE_NS);
  }
  /* Datagrams that have waited in the socket do not prove that the server is still there. */
  d->drained = !rn_client_behind(d->env->client);
  d->heard_ns = heard_ns;
  if (d->state == RN_DIALLER_READY && d->impatient && d->busy && !rn_timer_is_set(&d->alarm))
    rn_wheel_set(rn_quic_wheel(rn_client_quic(d->env->client)), &d->alarm, doubt_ns(d));
}

bool rn_dialler_look(struct rn_dialler *d) {
  if (d->lookup != NULL)
    read_lookup(d);
  if (d->conn != NULL)
    look_at_connection(d);
  if (d->state == RN_DIALLER_DIALLING && !d->persists)
    look_for_refusals(d);
  close_left(d, false);
  const bool changed = d->state != d->seen;
  d->seen = d->state;
  return changed;
}
