/* sdk/client/dialler.c */
#include "client/dialler.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "client/failover/failover.h"
#include "client/refusal.h"
#include "quic/aging/lifetime.h"
#include "quic/close_text.h"
#include "quic/liveness.h"
#include "sys/clock.h"
#include "util/err.h"

#define NEXT_LOCAL_NS (10 * RN_NS_PER_MS) /* this machine answers at once, or not at all */
#define PAUSE_NS      (50 * RN_NS_PER_MS)
#define SHORT_LIFE_NS (1000 * RN_NS_PER_MS) /* a connection lost sooner counts as a failure */
#define STARTING_NS   (1000 * RN_NS_PER_MS) /* a server may start together with its clients */
#define STALE_TRIPS   100u
#define SILENT_PINGS  3u /* rn_dialler_is_silent */
/* Probe sockets of a client. A call to 1,000 workers must not take all descriptors of a program. */
#define PROBES_MAX 32u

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
  EV_TAKEN,
  EV_STOPPED,
  EV_COUNT
};

#define NO 0xff
static const uint8_t dialler_next[RN_DIALLER_STATES][EV_COUNT] = {
  /* WANTED, FOUND, READY, FAILED, LOST, DOUBT, HEARD, RESUMED, TAKEN, STOPPED */
  [RN_DIALLER_IDLE] = { RN_DIALLER_LOOKUP, NO, NO, NO, NO, NO, NO, NO, RN_DIALLER_READY,
                        RN_DIALLER_IDLE },
  [RN_DIALLER_LOOKUP] = { NO, RN_DIALLER_DIALLING, NO, RN_DIALLER_PAUSED, NO, NO, NO, NO,
                          RN_DIALLER_READY, RN_DIALLER_IDLE },
  [RN_DIALLER_DIALLING] = { NO, NO, RN_DIALLER_READY, RN_DIALLER_PAUSED, NO, NO, NO, NO,
                            RN_DIALLER_READY, RN_DIALLER_IDLE },
  [RN_DIALLER_READY] = { NO, NO, NO, RN_DIALLER_PAUSED, RN_DIALLER_IDLE, RN_DIALLER_DOUBTED, NO, NO,
                         NO, NO },
  [RN_DIALLER_DOUBTED] = { NO, NO, NO, RN_DIALLER_PAUSED, RN_DIALLER_IDLE, NO, RN_DIALLER_READY, NO,
                           NO, NO },
  [RN_DIALLER_PAUSED] = { NO, NO, NO, NO, NO, NO, NO, RN_DIALLER_IDLE, RN_DIALLER_READY,
                          RN_DIALLER_IDLE },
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
  for (uint32_t i = 0; i < d->failures && ns < RN_DIAL_PAUSE_MOST_NS; i++)
    ns *= 2;
  if (ns > RN_DIAL_PAUSE_MOST_NS)
    ns = RN_DIAL_PAUSE_MOST_NS;
  d->failures++;
  dialler_set_state(d, EV_FAILED);
  set_alarm(d, ns - rn_rng_below(&d->rng, ns / 2));
}

/* The name that the certificate at an address must have. buf[RN_ADDR_TEXT_BYTES] may hold it. */
static const char *name_at(const struct rn_dialler *d, const struct rn_found *at, char *buf) {
  const struct rn_target *t = &d->to.targets[at->target_idx];
  if (d->to.server_name != NULL || t->name[0] != '\0')
    return d->to.server_name != NULL ? d->to.server_name : t->name;
  return inet_ntop(at->addr.family == 4 ? AF_INET : AF_INET6, at->addr.ip, buf, RN_ADDR_TEXT_BYTES);
}

static void note_closed(struct rn_dialler *d, const struct rn_found *to,
                        const struct rn_quic_close *why) {
  char at[RN_ADDR_TEXT_BYTES], name[RN_ADDR_TEXT_BYTES], text[RN_QUIC_CLOSE_TEXT_BYTES];
  if (d->hopeless) /* another address of the server: keep the better reason */
    return;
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
             rn_addr_text(&to->addr, at), name_at(d, to, name), refused,
             d->env->credentials->files[RN_FILE_CA].name);
  else
    snprintf(d->trouble, sizeof(d->trouble), "%s: %s", rn_addr_text(&to->addr, at), text);
  const size_t len = strlen(d->trouble);
  if (d->hopeless && d->env->credentials->trouble[0] != '\0')
    snprintf(d->trouble + len, sizeof(d->trouble) - len, ". A changed file is not in use: %s",
             d->env->credentials->trouble);
}

/* ---- dials ---- */

#define FOR_TRIES(t, d)                                                                            \
  for (struct rn_try *t = (d)->tries; (t) < (d)->tries + RN_DIALLER_TRIES; (t)++)

static bool any_try(const struct rn_dialler *d) {
  for (uint32_t i = 0; i < RN_DIALLER_TRIES; i++) {
    if (d->tries[i].conn != NULL)
      return true;
  }
  return false;
}

static void end_probe(struct rn_dialler *d, struct rn_try *t) {
  if (t->refusal < 0)
    return;
  close(t->refusal);
  t->refusal = -1;
  d->env->probes--;
}

static void close_try(struct rn_dialler *d, struct rn_try *t) {
  end_probe(d, t);
  if (t->conn == NULL)
    return;
  rn_quic_conn_set_user(t->conn, NULL);
  rn_quic_conn_close(t->conn, 0);
  t->conn = NULL;
}

/* Takes c out of the tries, and returns where it leads. c is one of them, or was. */
static struct rn_found take_try(struct rn_dialler *d, const struct rn_quic_conn *c) {
  FOR_TRIES(t, d) {
    if (t->conn == c) {
      end_probe(d, t);
      t->conn = NULL;
      return t->to;
    }
  }
  return d->used;
}

/* A free place for a try; else that of the oldest one, which is closed. */
static struct rn_try *make_room(struct rn_dialler *d) {
  struct rn_try *oldest = d->tries;
  FOR_TRIES(t, d) {
    if (t->conn == NULL)
      return t;
    oldest = t->number < oldest->number ? t : oldest;
  }
  close_try(d, oldest);
  return oldest;
}

/* Notes that an address cannot be reached. weak: `why` does not replace the reason of another
 * address. */
static void note_refused(struct rn_dialler *d, const struct rn_found *to, const char *why,
                         bool weak) {
  char at[RN_ADDR_TEXT_BYTES];
  if (!d->hopeless && !(weak && d->refused > 0))
    snprintf(d->trouble, sizeof(d->trouble), "%s: %s", rn_addr_text(&to->addr, at), why);
  d->refused++;
}

/* All addresses have failed, or there is none. */
static void end_round(struct rn_dialler *d) {
  const uint64_t now_ns = dialler_now(d);
  const char *why = "";
  if (d->tried == 0 && rn_lookup_count(&d->lookup) == 0) { /* else the owner has skipped them all */
    d->hopeless = rn_lookup_failure(&d->lookup, &why) == RN_ERR_NOENT && !d->is_known;
    snprintf(d->trouble, sizeof(d->trouble), "%s: %s", d->to.where, why);
  } else if (d->refused == d->addr_count && !d->is_known && now_ns - d->begun_ns >= STARTING_NS) {
    d->hopeless = true;
  }
  d->awaits_name = false;
  pause_dialling(d);
}

static bool connect_try(struct rn_dialler *d, struct rn_try *t, uint32_t scope) {
  struct rn_dial_env *env = d->env;
  char name[RN_ADDR_TEXT_BYTES];
  struct rn_addr local;
  const bool own = d->own_socket || d->ready_ns != 0 || d->failures > 0, alone = !any_try(d);
  if (rn_udp_take(env->udp, own ? &t->to.addr : NULL, scope, &local) != RN_OK) {
    snprintf(d->trouble, sizeof(d->trouble), "%s: there is no UDP socket for it", d->to.where);
    return false;
  }
  env->shook = true;
  if (rn_client_connect_from(env->client, &local, &t->to.addr, name_at(d, &t->to, name),
                             &t->conn) != RN_OK) {
    rn_udp_give(env->udp, &local);
    snprintf(d->trouble, sizeof(d->trouble), "%s: there is no room for another connection",
             d->to.where);
    return false;
  }
  rn_quic_conn_set_user(t->conn, d);
  if (alone && env->early && d->more == NULL)
    (void)rn_quic_conn_go_early(t->conn);
  return true;
}

/* The index of an interface that is given by its name or its index; 0: there is none. */
static uint32_t zone_index(const char *zone) {
  char name[IF_NAMESIZE], *end;
  const uint32_t named = if_nametoindex(zone), number = (uint32_t)strtoul(zone, &end, 10);
  return named != 0 || *end != '\0' || if_indextoname(number, name) == NULL ? named : number;
}

/* False: this address has failed at once. */
static bool dial(struct rn_dialler *d, const struct rn_found *to) {
  const char *zone = d->zones != NULL ? d->zones[to->target_idx] : "";
  const uint32_t scope = zone[0] != '\0' ? zone_index(zone) : 0;
  bool no_route;
  d->tried++;
  if (zone[0] != '\0' && scope == 0) {
    char why[64];
    snprintf(why, sizeof(why), "this machine has no interface %s", zone);
    note_refused(d, to, why, false);
    return false;
  }
  const int refusal = rn_refusal_ask(&to->addr, scope, &no_route);
  if (no_route) {
    note_refused(d, to, "this machine has no route to it", true);
    return false;
  }
  struct rn_try *t = make_room(d);
  *t = (struct rn_try){ .to = *to, .refusal = refusal, .number = ++d->try_count };
  d->env->probes += refusal >= 0;
  const bool dialled = connect_try(d, t, scope);
  if (!dialled || d->env->probes > PROBES_MAX)
    end_probe(d, t);
  return dialled;
}

/* A name that is slow has its turn as an address that is silent: others wait RN_DIAL_NEXT_NS for
 * it. */
static void dial_next(struct rn_dialler *d) {
  const uint64_t waited_ns = dialler_now(d) - d->round_ns;
  const struct rn_lookup_order order = { d->used.addr, waited_ns >= RN_DIAL_NEXT_NS, d->more };
  const uint32_t more = d->more != NULL ? d->more->count : 0;
  struct rn_found to;
  int err;
  d->awaits_name = false;
  while ((err = rn_lookup_next(&d->lookup, &order, &to)) == RN_OK) {
    d->addr_count = rn_lookup_count(&d->lookup) + more;
    if (d->state == RN_DIALLER_LOOKUP)
      dialler_set_state(d, EV_FOUND);
    if (dial(d, &to)) {
      set_alarm(d, d->choosy                       ? RN_DIAL_STEP_NS
                   : rn_addr_is_loopback(&to.addr) ? NEXT_LOCAL_NS
                                                   : RN_DIAL_NEXT_NS);
      return;
    }
  }
  if (d->tried > 0)
    d->addr_count = rn_lookup_count(&d->lookup) + more;
  d->awaits_name = err == RN_ERR_AGAIN;
  if (d->awaits_name && !order.hurried)
    set_alarm(d, RN_DIAL_NEXT_NS - waited_ns);
  else if (!any_try(d) && (d->tried > 0 || !d->awaits_name))
    end_round(d);
}

/* Ends tries where nothing listens. Without this, their handshakes would go on for seconds. */
static void look_for_refusals(struct rn_dialler *d) {
  bool any = false;
  FOR_TRIES(t, d) {
    if (t->conn == NULL || !rn_refusal_came(t->refusal))
      continue;
    note_refused(d, &t->to,
                 rn_refusal_is_own(t->refusal)
                     ? "nothing listens there. Start a node, for example with rpcnetd --dev. If "
                       "one runs, check its port.listen_port, port.mode and port.local_calls"
                     : "nothing listens there",
                 false);
    close_try(d, t);
    any = true;
  }
  if (any && !any_try(d))
    dial_next(d);
}

static void begin(struct rn_dialler *d) {
  if (d->state == RN_DIALLER_IDLE)
    dialler_set_state(d, EV_WANTED);
  d->hopeless = d->persists = false;
  d->tried = d->refused = 0;
  d->round_ns = dialler_now(d);
  if (d->era != d->env->era && !any_try(d)) {
    d->era = d->env->era;
    d->deserted = NULL;
  }
  if (d->begun_ns == 0)
    d->begun_ns = d->round_ns;
  rn_credentials_renew(d->env->credentials, d->env->client);
  rn_lookup_begin(&d->lookup, d->to.targets, d->to.count, d->env->bell);
  dial_next(d);
}

/* ---- the connection ---- */

/* Several PINGs fit into the idle timeout, which the server may have made short. */
static uint64_t keep_alive_ns(const struct rn_dialler *d, bool busy) {
  uint64_t ns = busy ? RN_QUIC_BUSY_PING_NS : RN_DIALLER_KEEP_ALIVE_NS;
  if (busy && d->silence_ns != 0 && d->silence_ns / 3 < ns)
    ns = d->silence_ns / 3;
  return ns < d->idle_ns / 3 ? ns : d->idle_ns / 3;
}

/* blames: a connection that lived only for a moment counts as a failure. */
static void connection_lost(struct rn_dialler *d, bool blames) {
  d->conn = NULL;
  clear_alarm(d);
  if (blames && dialler_now(d) - d->ready_ns < SHORT_LIFE_NS) {
    pause_dialling(d);
    return;
  }
  d->failures = 0;
  dialler_set_state(d, EV_LOST);
}

/* False: too many connections were left. */
static bool leave(struct rn_dialler *d, bool blames) {
  if (!rn_left_add(&d->left, d->conn, &d->doubt))
    return false;
  rn_quic_conn_keep_alive(d->conn, keep_alive_ns(d, true));
  connection_lost(d, blames);
  return true;
}

void rn_dialler_note(struct rn_dialler *d, const char *why) {
  char at[RN_ADDR_TEXT_BYTES];
  snprintf(d->trouble, sizeof(d->trouble), "%s: %s", rn_addr_text(&d->used.addr, at), why);
}

bool rn_dialler_leave(struct rn_dialler *d, struct rn_quic_conn *c) {
  if (c != d->conn)
    return true; /* an earlier answer has said the same */
  rn_dialler_note(d, "the server is shutting down");
  return leave(d, true);
}

/* ---- silence ---- */

/* When doubt begins, unless the server is heard before. */
static uint64_t doubt_ns(const struct rn_dialler *d) {
  const uint64_t heard_ns = rn_quic_conn_heard_ns(d->conn);
  const uint64_t since_ns = d->busy && d->doubt.asked_ns > heard_ns ? d->doubt.asked_ns : heard_ns;
  const uint64_t soon_ns = d->silence_ns / 3 + d->trip_ns;
  const bool hurries = d->busy && d->silence_ns != 0 && soon_ns < RN_QUIC_BUSY_PING_NS;
  return since_ns + keep_alive_ns(d, d->busy) + (hurries ? soon_ns : RN_QUIC_BUSY_PING_NS);
}

/* An owner that has set a time gets its PINGs within that time. */
static enum rn_quic_verdict ping(struct rn_dialler *d) {
  const enum rn_quic_verdict verdict = rn_quic_doubt_ping(&d->doubt, d->conn);
  const uint64_t usual_ns = d->doubt.next_ns - dialler_now(d),
                 part_ns = d->silence_ns / 3 / SILENT_PINGS;
  const uint64_t soon_ns = part_ns > d->trip_ns / 2 ? part_ns : d->trip_ns / 2;
  const bool hurries = part_ns != 0 && soon_ns < usual_ns && d->doubt.pings <= SILENT_PINGS;
  struct rn_path path;
  rn_quic_conn_path(d->conn, &path);
  if (d->doubt.pings == 2) /* the first one was not answered: the fault may be on this machine */
    rn_udp_follow_host(d->env->udp, &path.local);
  set_alarm(d, hurries ? soon_ns : usual_ns);
  return verdict;
}

static void doubt(struct rn_dialler *d) {
  dialler_set_state(d, EV_DOUBT);
  rn_dialler_note(d, "the server has fallen silent");
  d->heard_ns = rn_quic_conn_heard_ns(d->conn);
  d->doubted_ns = dialler_now(d);
  d->trip_ns = rn_quic_conn_rtt_ns(d->conn);
  (void)ping(d);
}

static bool may_doubt(const struct rn_dialler *d) {
  return d->state == RN_DIALLER_READY && !d->awaited && rn_quic_conn_is_ready(d->conn);
}

void rn_dialler_suspect(struct rn_dialler *d) {
  if (may_doubt(d) && dialler_now(d) >= doubt_ns(d))
    doubt(d);
}

void rn_dialler_verify(struct rn_dialler *d) {
  if (!may_doubt(d) || d->busy)
    return;
  const uint64_t silent_ns = dialler_now(d) - rn_quic_conn_heard_ns(d->conn);
  if (silent_ns > d->idle_ns / 2 || (silent_ns > RN_QUIC_BUSY_PING_NS &&
                                     silent_ns > STALE_TRIPS * rn_quic_conn_min_rtt_ns(d->conn)))
    doubt(d);
}

void rn_dialler_doubt(struct rn_dialler *d) {
  if (may_doubt(d))
    doubt(d);
}

/* DOUBTED: for how long the server has been silent. */
static uint64_t silent_for_ns(const struct rn_dialler *d) {
  return dialler_now(d) - (d->doubt.asked_ns > d->heard_ns ? d->doubt.asked_ns : d->heard_ns);
}

bool rn_dialler_is_silent(const struct rn_dialler *d) {
  return d->state == RN_DIALLER_DOUBTED && d->silence_ns != 0 && d->doubt.pings > SILENT_PINGS &&
         rn_quic_conn_heard_ns(d->conn) == d->heard_ns && silent_for_ns(d) >= d->silence_ns &&
         rn_quic_conn_is_ready(d->conn);
}

void rn_dialler_set_silence(struct rn_dialler *d, uint64_t silence_ns) {
  if (silence_ns == d->silence_ns)
    return;
  d->silence_ns = silence_ns;
  if (d->state != RN_DIALLER_READY)
    return;
  rn_quic_conn_keep_alive(d->conn, keep_alive_ns(d, d->busy));
  set_alarm(d, 0);
}

void rn_dialler_desert(struct rn_dialler *d) {
  struct rn_quic_conn *c = d->conn;
  d->deserted = leave(d, true) ? c : NULL;
}

static void go_on_doubting(struct rn_dialler *d) {
  if (rn_quic_conn_heard_ns(d->conn) != d->heard_ns)
    return; /* rn_dialler_look ends the doubt */
  /* An owner that has set a time gets the first word. */
  if (ping(d) >= RN_QUIC_SILENT && silent_for_ns(d) >= d->silence_ns + RN_QUIC_BUSY_PING_NS)
    rn_dialler_desert(d);
}

static void on_alarm(struct rn_timer *t) {
  struct rn_dialler *d = RN_LIST_ENTRY(t, struct rn_dialler, alarm);
  if (d->state == RN_DIALLER_LOOKUP || d->state == RN_DIALLER_DIALLING)
    dial_next(d);
  else if (d->state == RN_DIALLER_PAUSED)
    dialler_set_state(d, EV_RESUMED);
  else if (d->state == RN_DIALLER_READY && d->busy)
    rn_dialler_suspect(d);
  else if (d->state == RN_DIALLER_DOUBTED)
    go_on_doubting(d);
}

/* ---- the client's events ---- */

static void end_dials(struct rn_dialler *d) {
  FOR_TRIES(t, d) { close_try(d, t); }
  rn_lookup_end(&d->lookup);
  clear_alarm(d);
  d->awaits_name = false;
}

static void use(struct rn_dialler *d, struct rn_quic_conn *c, enum dialler_event ev) {
  end_dials(d);
  dialler_set_state(d, ev);
  d->conn = c;
  d->is_known = true;
  d->connections++;
  d->trip_ns = rn_quic_conn_rtt_ns(c);
  d->deserted = NULL;
  d->doubt = (struct rn_quic_doubt){ 0 };
  d->hopeless = d->busy = false;
  d->ready_ns = d->heard_ns = dialler_now(d);
  d->env->idle_ns = d->idle_ns = rn_quic_conn_idle_ns(c);
  rn_quic_conn_keep_alive(c, keep_alive_ns(d, false));
}

void rn_dialler_on_ready(struct rn_dialler *d, struct rn_quic_conn *c) {
  d->used = take_try(d, c);
  d->serial = ++d->env->serial;
  d->env->shook = true;
  use(d, c, EV_READY);
}

void rn_dialler_on_closed(struct rn_dialler *d, struct rn_quic_conn *c,
                          const struct rn_quic_close *why) {
  if (rn_left_remove(&d->left, c))
    return;
  const struct rn_found to = take_try(d, c);
  note_closed(d, &to, why);
  if (c == d->conn)
    connection_lost(d, why->kind != RN_QUIC_CLOSE_IDLE);
  else if (d->tried >= d->addr_count && !any_try(d))
    end_round(d);
  else
    set_alarm(d, 0); /* the client cannot dial within its events */
}

/* ---- for the owner ---- */

void rn_dialler_watch(struct rn_dialler *d, bool busy) {
  if (busy == d->busy || d->conn == NULL)
    return;
  d->busy = busy;
  if (busy && d->doubt.asked_ns <= d->heard_ns)
    d->doubt.asked_ns = dialler_now(d);
  rn_quic_conn_keep_alive(d->conn, keep_alive_ns(d, busy));
}

void rn_dialler_init(struct rn_dialler *d, struct rn_dial_env *env, const struct rn_dial_to *to) {
  uint64_t seed = 0;
  *d = (struct rn_dialler){ .env = env, .to = *to };
  FOR_TRIES(t, d) { t->refusal = -1; }
  rn_left_init(&d->left, rn_quic_wheel(rn_client_quic(env->client)));
  (void)!getrandom(&seed, sizeof(seed), GRND_NONBLOCK);
  rn_rng_init(&d->rng, seed);
  rn_timer_init(&d->alarm, on_alarm);
}

void rn_dialler_init_spare(struct rn_dialler *spare, const struct rn_dialler *d,
                           const struct rn_lookup_more *more) {
  rn_dialler_init(spare, d->env, &d->to);
  spare->own_socket = spare->is_known = true;
  spare->zones = d->zones;
  spare->more = more;
}

void rn_dialler_drop(struct rn_dialler *d, bool blames) {
  if (leave(d, blames))
    return;
  rn_quic_conn_set_user(d->conn, NULL);
  rn_quic_conn_close(d->conn, 0);
  connection_lost(d, blames);
}

void rn_dialler_redial(struct rn_dialler *d) {
  if (d->state == RN_DIALLER_PAUSED)
    dialler_set_state(d, EV_RESUMED);
  clear_alarm(d);
  begin(d);
}

void rn_dialler_stop(struct rn_dialler *d) {
  end_dials(d);
  dialler_set_state(d, EV_STOPPED);
}

void rn_dialler_take_over(struct rn_dialler *d, struct rn_dialler *spare) {
  struct rn_quic_conn *c = spare->conn;
  if (d->conn != NULL)
    rn_dialler_drop(d, false);
  connection_lost(spare, false);
  rn_quic_conn_set_user(c, d);
  d->used = spare->used;
  d->serial = spare->serial;
  d->era = spare->era;
  use(d, c, EV_TAKEN);
  d->awaited = false;
  rn_dialler_verify(d);
}

void rn_dialler_fini(struct rn_dialler *d) {
  rn_heir_end(d);
  end_dials(d);
  rn_left_fini(&d->left);
  if (d->conn != NULL) {
    rn_quic_conn_set_user(d->conn, NULL);
    rn_quic_conn_close(d->conn, 0);
  }
}

/* What the server sent meanwhile has restarted our idle timer, but not the server's. */
static bool was_neglected(const struct rn_dialler *d) {
  return d->conn != NULL && d->env->neglected_ns >= d->idle_ns &&
         rn_quic_conn_heard_ns(d->conn) <= d->env->neglected_at_ns;
}

/* Early calls would be lost with their handshake, so that is left when it is complete. */
void rn_dialler_refresh(struct rn_dialler *d) {
  if (d->era == d->env->era && !was_neglected(d))
    return;
  d->deserted = NULL;
  if (d->conn == NULL && d->state != RN_DIALLER_IDLE && rn_dialler_get_early(d) == NULL)
    rn_dialler_stop(d);
  else if (d->conn != NULL && (d->left.count < RN_LEFT_CONNS - RN_FAILOVER_ROOM_KEPT ||
                               rn_quic_conn_stream_count(d->conn) == 0))
    rn_dialler_drop(d, false);
}

static void mind_certificate(struct rn_dialler *d) {
  rn_credentials_tend(d->env->credentials, d->env->client);
  if (rn_quic_conn_has_expired(d->conn))
    rn_dialler_drop(d, true);
  else
    rn_heir_tend(d);
}

struct rn_quic_conn *rn_dialler_get(struct rn_dialler *d) {
  rn_dialler_refresh(d);
  if (d->state == RN_DIALLER_READY && d->env->credentials->files[RN_FILE_CERT].text != NULL)
    mind_certificate(d);
  if (d->state == RN_DIALLER_IDLE)
    begin(d);
  rn_dialler_suspect(d);
  return d->state == RN_DIALLER_READY && rn_quic_conn_is_ready(d->conn) ? d->conn : NULL;
}

struct rn_quic_conn *rn_dialler_get_early(const struct rn_dialler *d) {
  for (uint32_t i = 0; d->state == RN_DIALLER_DIALLING && i < RN_DIALLER_TRIES; i++) {
    if (d->tries[i].conn != NULL && rn_quic_conn_is_early(d->tries[i].conn))
      return d->tries[i].conn;
  }
  return NULL;
}

static void look_at_connection(struct rn_dialler *d) {
  const uint64_t heard_ns = rn_quic_conn_heard_ns(d->conn);
  if (d->state == RN_DIALLER_DOUBTED && heard_ns != d->heard_ns) {
    dialler_set_state(d, EV_HEARD);
    clear_alarm(d);
  }
  d->heard_ns = heard_ns;
  if (d->state == RN_DIALLER_READY && d->busy && !rn_timer_is_set(&d->alarm))
    rn_wheel_set(rn_quic_wheel(rn_client_quic(d->env->client)), &d->alarm, doubt_ns(d));
}

/* After an outage, a new handshake would wait for its back-off. */
static void take_back(struct rn_dialler *d) {
  struct rn_quic_conn *c = d->deserted;
  if (c == NULL || !rn_left_take_heard(&d->left, c))
    return;
  d->serial = ++d->env->serial;
  use(d, c, EV_TAKEN);
}

/* The calls of the named servers can only go to their next connection. True if one is silent. */
static bool look_at_left(struct rn_dialler *d) {
  const bool is_spare = d->more != NULL, is_worker = !is_spare && d != d->env->server;
  const bool has_elsewhere = is_worker || d->env->server->state == RN_DIALLER_READY;
  if (!is_spare)
    take_back(d);
  const bool any_silent = rn_left_look(&d->left, has_elsewhere ? &d->env->diverter : NULL);
  if (any_silent && !is_spare && d->state == RN_DIALLER_IDLE)
    begin(d);
  return any_silent;
}

bool rn_dialler_look(struct rn_dialler *d) {
  const bool has_moved = d->heir != NULL && rn_heir_look(d);
  if (d->awaits_name)
    dial_next(d);
  if (d->conn != NULL)
    look_at_connection(d);
  if (d->state == RN_DIALLER_DIALLING && !d->persists)
    look_for_refusals(d);
  const bool changed = (d->left.count > 0 && look_at_left(d)) || d->state != d->seen;
  d->seen = d->state;
  return changed || has_moved;
}
