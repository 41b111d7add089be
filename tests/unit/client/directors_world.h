/* tests/unit/client/directors_world.h: three directors and a client, for test_directors.c. */
#pragma once
#include "fix.h"

#include <rpcnet/cluster.h>

#include "unit/clock.h"
#include "wire/director_list.h"
#include "wire/rpc.h"
#include "wire/worker_list.h"

#define DIRECTORS 3u

static struct world {
  struct fix *f; /* f->server is no director */
  struct server *directors[DIRECTORS];
  struct rn_listed_director listed[DIRECTORS]; /* in the zones a, b and c */
  struct rn_director_facts facts[DIRECTORS];   /* group 0: it is of release 92b97d6 */
  uint32_t answers, by[RPCNET_ANSWER_MALFORMED + 1];
  int32_t status; /* of the call of who() */
} w;

static bool is_old; /* the directors are of release 92b97d6 */

/* ---- the directors ---- */

static struct rn_addr addr_of(const struct server *s) {
  return (struct rn_addr){ .family = 4, .ip = { 127, 0, 0, 1 }, .port = server_port(s) };
}

/* Each of the first `count` directors lists itself, and then the others of these in its group. */
static void list_first(uint32_t count) {
  for (uint32_t i = 0; i < count; i++) {
    struct rn_listed_director list[DIRECTORS];
    uint8_t bytes[RN_DIRECTOR_LIST_BYTES];
    uint32_t listed = 0;
    size_t len;
    for (uint32_t k = i; k < i + count; k++) {
      list[listed] = w.listed[k % count];
      list[listed].has_facts = w.facts[k % count].group != 0;
      listed += w.facts[k % count].group == w.facts[i].group;
    }
    rn_director_list_put(bytes, &len, list, listed, list[0].has_facts ? &w.facts[i] : NULL);
    if (w.directors[i] != NULL)
      server_list(w.directors[i], bytes, len);
  }
}

static void start_directors(bool h3_only) {
  for (uint32_t i = 0; i < DIRECTORS; i++) {
    server_kill(w.directors[i]);
    w.directors[i] = server_start(
        &(struct server_options){ .own = w.f->pki, .director = true, .h3_only = h3_only });
    w.listed[i] =
        (struct rn_listed_director){ .addr = addr_of(w.directors[i]), .zone = { &"abc"[i], 1 } };
    w.facts[i] = (struct rn_director_facts){ { "shop", 4 }, is_old ? 0 : 1, true };
  }
  list_first(DIRECTORS);
}

static int start(void **state) {
  frozen_s = 1000;
  setup(state);
  w = (struct world){ .f = *state };
  start_directors(false);
  return 0;
}

static int start_old(void **state) {
  is_old = true;
  return start(state);
}

static int stop(void **state) {
  is_old = false;
  for (uint32_t i = 0; i < DIRECTORS; i++)
    server_kill(w.directors[i]);
  return teardown(state);
}

/* ---- the client ---- */

/* Drives the client while this much time passes, in steps of step_ms. */
static void pass(int64_t ms, int64_t step_ms) {
  for (; ms > 0; ms -= step_ms) {
    rpcnet_client_process(w.f->cl);
    for (uint32_t i = 0; i < DIRECTORS; i++)
      if (w.directors[i] != NULL)
        server_catch_up(w.directors[i]);
    server_catch_up(w.f->server);
    rpcnet_client_process(w.f->cl);
    ahead_ms += step_ms;
  }
}

/* Later turns take real time too: a thread may be looking up a name. */
#define DRIVE(condition)                                                                           \
  for (int turns = 0; !(condition); usleep(++turns > 400 ? 10000 : 0), pass(10, 10))               \
  assert_true(turns < 1500)

static void on_answer(void *user, const struct rpcnet_answer *a) {
  (void)user;
  w.by[a->status]++;
  w.answers++;
}

static void on_status(void *user, const struct rpcnet_answer *a) {
  (void)user;
  w.status = a->status;
}

#define OPTIONS(...)                                                                               \
  (&(struct rpcnet_client_options){ sizeof(struct rpcnet_client_options),                          \
                                    .server_name = "localhost", __VA_ARGS__ })

/* named: the numbers of directors, such as "02". */
static const char *servers(const char *named) {
  static char at[64];
  for (int len = 0; *named != '\0'; named++)
    len += snprintf(at + len, sizeof(at) - (size_t)len, "%s127.0.0.1:%u", len > 0 ? "," : "",
                    server_port(w.directors[*named - '0']));
  return at;
}

static void open_at(const char *named, const struct rpcnet_client_options *o) {
  rpcnet_client_close(w.f->cl);
  w.f->cl = rpcnet_client_open(servers(named), o);
}

/* Makes a call that is not idempotent. Returns the director that has run it. */
static uint32_t who(void) {
  uint32_t before[DIRECTORS];
  for (uint32_t i = 0; i < DIRECTORS; i++)
    before[i] = w.directors[i] != NULL ? server_runs(w.directors[i]) : 0;
  w.status = -1;
  rpcnet_client_start(w.f->cl, "count", "x", 1, 20000, on_status, NULL);
  DRIVE(w.status != -1);
  assert_int_equal(w.status, RPCNET_ANSWER_OK);
  for (uint32_t i = 0; i < DIRECTORS; i++)
    if (w.directors[i] != NULL && server_runs(w.directors[i]) > before[i])
      return i;
  return DIRECTORS;
}

/* The only other director with a connection, once it has been called; else DIRECTORS. */
static uint32_t spare_of(uint32_t used) {
  const struct server *next = w.directors[(used + 1) % 3], *last = w.directors[(used + 2) % 3];
  if (server_conns(next) + server_conns(last) != 1)
    return DIRECTORS;
  const uint32_t spare = (used + 1 + server_conns(last)) % 3;
  return server_requests(w.directors[spare]) > 0 ? spare : DIRECTORS;
}

/* Opens a client of director 0 in the zone a. Returns its spare. */
static uint32_t open_with_spare(uint32_t silence_ms) {
  open_at("0", OPTIONS(.zone = "a", .silence_ms = silence_ms));
  assert_int_equal(who(), 0);
  DRIVE(spare_of(0) != DIRECTORS);
  pass(50, 10);
  return spare_of(0);
}

static uint64_t now_ms(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

static void start_calls(const char *method, uint32_t count) {
  for (uint32_t i = 0; i < count; i++)
    rpcnet_client_start(w.f->cl, method, "x", 1, 60000, on_answer, NULL);
}
