/* tests/sim/harm/workload.c */
#include "workload.h"

#include <math.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define HANDSHAKE_BYTES 6000U
#define CALL_BYTES      500U   /* with its acknowledgements and its cancellation */
#define BEFORE_PAUSE_MS 750U   /* a request that is whole by then has a quarter to spare */
#define CALLING_MS      90000U /* a user makes no call later than this after its first */

struct setting {
  const char *name;
  size_t offset;
  uint32_t count, values[12];
};

#define SETTING(type, member, ...)                                                                 \
  {                                                                                                \
    #member, offsetof(struct type, member),                                                        \
        sizeof((uint32_t[]){ __VA_ARGS__ }) / sizeof(uint32_t), {                                  \
      __VA_ARGS__                                                                                  \
    }                                                                                              \
  }

/* A value that stands twice is drawn twice as often. */
static const struct setting of_cluster[] = {
  SETTING(workload, seed, 1, 2, 3, 4, 5, 6, 7, 8),
  SETTING(workload, directors, 1, 1, 2),
  SETTING(workload, director_lcores, 1, 1, 2, 4),
  SETTING(workload, workers, 1, 2, 2, 3),
  SETTING(workload, worker_lcores, 1, 1, 2, 4),
  SETTING(workload, processes, 1, 1, 2, 3),
  SETTING(workload, slots, 1, 1, 2, 4, 8, 24),
  SETTING(workload, own_slots, 0, 0, 0, 1),
  SETTING(workload, hides_slots, 0, 0, 0, 0, 1),
  SETTING(workload, drain_ms, 8000, 2000, 30000),
  SETTING(workload, trouble, HARM_NONE, HARM_NONE, HARM_NONE, HARM_NONE, HARM_FAILS,
          HARM_BAD_VERSION, HARM_CRASHES, HARM_HANGS, HARM_REDEPLOY),
  SETTING(workload, trouble_at_ms, 500, 3000, 10000),
  SETTING(workload, trouble_ms, 5000, 15000, 30000, 60000),
  SETTING(workload, strikes_worker, 0, 1),
};

static const struct setting of_user[] = {
  SETTING(harm_user, calls, 0, 1, 3, 6, 12, 25, 40, 80, 150, 300),
  SETTING(harm_user, at_ms, 0, 0, 1000, 3000, 8000, 20000, 40000),
  SETTING(harm_user, gap_ms, 0, 0, 30, 80, 150, 300, 600, 1200, 3000),
  SETTING(harm_user, path, PATH_FORWARDED, PATH_FORWARDED, PATH_GATEWAY, PATH_DIRECT, PATH_CLUSTER),
  SETTING(harm_user, method, 0, 0, 1),
  SETTING(harm_user, streams, 0, 0, 0, 1),
  SETTING(harm_user, job_ms, 1, 5, 20, 50, 200, 500, 1000, 2000, 6000, 10000, 25000, 60000),
  SETTING(harm_user, jobs, HARM_EQUAL, HARM_UNIFORM, HARM_TENTH_LONG, HARM_TENTH_QUICK),
  SETTING(harm_user, patience_ms, 30000, 300000, 100000, 16000, 10000, 8000, 4000, 2000, 500),
  SETTING(harm_user, patience, HARM_NAMED, HARM_HANGS_UP),
  SETTING(harm_user, quit_percent, 0, 0, 0, 0, 3, 30, 100),
  SETTING(harm_user, quit_ms, 1000, 100, 3000, 8000, 20000),
  SETTING(harm_user, quit_varies, 0, 1),
  SETTING(harm_user, bad_first, 0, 5, 20),
  SETTING(harm_user, bad_calls, 0, 0, 0, 0, 0, 3, 12, 40),
  SETTING(harm_user, bytes, 0, 0, 0, 0, 0, 20000, 160000, 1000000),
  SETTING(harm_user, link_bytes_s, 125000000, 125000000, 125000000, 1000000, 100000, 8000),
  SETTING(harm_user, pause_ms, 0, 0, 0, 0, 1000, 3000),
};

#define OF_CLUSTER (sizeof(of_cluster) / sizeof(of_cluster[0]))
#define OF_USER    (sizeof(of_user) / sizeof(of_user[0]))
#define SETTINGS   (OF_CLUSTER + (HARM_USERS * OF_USER))

static const struct setting *setting_at(size_t idx) {
  return idx < OF_CLUSTER ? &of_cluster[idx] : &of_user[(idx - OF_CLUSTER) % OF_USER];
}

static uint32_t *value_at(struct workload *w, size_t idx) {
  void *base = idx < OF_CLUSTER ? (void *)w : &w->users[(idx - OF_CLUSTER) / OF_USER];
  return (uint32_t *)base + (setting_at(idx)->offset / sizeof(uint32_t));
}

static void name_at(size_t idx, char *out, size_t cap) {
  if (idx < OF_CLUSTER)
    (void)snprintf(out, cap, "%s", setting_at(idx)->name);
  else
    (void)snprintf(out, cap, "%zu.%s", (idx - OF_CLUSTER) / OF_USER, setting_at(idx)->name);
}

static void draw_one(struct workload *w, size_t idx, struct rn_rng *rng) {
  *value_at(w, idx) = setting_at(idx)->values[rn_rng_below(rng, setting_at(idx)->count)];
}

void workload_simplest(struct workload *w) {
  for (size_t i = 0; i < SETTINGS; i++)
    *value_at(w, i) = setting_at(i)->values[0];
}

void workload_draw(struct workload *w, struct rn_rng *rng) {
  const uint64_t simple_thirds = rn_rng_below(rng, 3); /* rare cases drown among many features */
  workload_simplest(w);
  for (size_t i = 0; i < SETTINGS; i++) {
    const struct setting *s = setting_at(i);
    if (s->values[0] != s->values[1] || rn_rng_below(rng, 3) >= simple_thirds)
      draw_one(w, i, rng);
  }
  for (uint64_t i = 1 + rn_rng_below(rng, HARM_USERS); i < HARM_USERS; i++)
    w->users[i].calls = 0;
}

void workload_mutate(struct workload *w, struct rn_rng *rng) {
  for (uint64_t left = 1 + rn_rng_below(rng, 4); left > 0;) {
    const struct workload before = *w;
    draw_one(w, rn_rng_below(rng, SETTINGS), rng);
    left -= !workload_are_alike(w, &before);
  }
}

bool workload_shrink(struct workload *w, uint32_t number) {
  if (number < HARM_USERS)
    w->users[number].calls = 0;
  else if (number < HARM_USERS + SETTINGS)
    *value_at(w, number - HARM_USERS) = setting_at(number - HARM_USERS)->values[0];
  return number < HARM_USERS + SETTINGS;
}

bool workload_are_alike(const struct workload *a, const struct workload *b) {
  bool are = memcmp(a, b, offsetof(struct workload, users)) == 0;
  for (uint32_t i = 0; i < HARM_USERS; i++)
    are &= (a->users[i].calls | b->users[i].calls) == 0 ||
           memcmp(&a->users[i], &b->users[i], sizeof(a->users[i])) == 0;
  return are;
}

bool workload_read(struct workload *w, const char *text) {
  workload_simplest(w);
  while (*(text += strspn(text, " ")) != '\0') {
    const size_t len = strcspn(text, "=");
    char name[32] = "", *end = NULL;
    size_t idx = 0;
    while (idx < SETTINGS &&
           (name_at(idx, name, sizeof(name)), strlen(name) != len || memcmp(name, text, len) != 0))
      idx++;
    if (idx == SETTINGS || text[len] != '=')
      return false;
    *value_at(w, idx) = (uint32_t)strtoul(text + len + 1, &end, 10);
    if (end == text + len + 1)
      return false;
    text = end;
  }
  return true;
}

void workload_print(const struct workload *w) {
  struct workload copy = *w;
  for (size_t i = 0; i < SETTINGS; i++) {
    char name[32];
    name_at(i, name, sizeof(name));
    if (*value_at(&copy, i) != setting_at(i)->values[0] &&
        (i < OF_CLUSTER || w->users[(i - OF_CLUSTER) / OF_USER].calls > 0))
      printf(" %s=%u", name, *value_at(&copy, i));
  }
  putchar('\n');
}

/* ---- calls ---- */

static uint32_t job_ms_of(const struct harm_user *u, struct rn_rng *rng) {
  const double x = rn_rng_unit(rng);
  const double sizes[] = { [HARM_EQUAL] = 1,
                           [HARM_UNIFORM] = 0.5 + x,
                           [HARM_TENTH_LONG] = x < 0.1 ? 10 : 1,
                           [HARM_TENTH_QUICK] = x < 0.1 ? 0.01 : 1 };
  return (uint32_t)fmin(ceil(sizes[u->jobs] * u->job_ms), 60000);
}

/* The time for which the user's link has worked. After a pause, QUIC may need as long again to
 * notice that it is back. */
static double link_ms_at(const struct harm_user *u, double at_ms) {
  const double pause_ms = u->at_ms + 1000;
  return at_ms - fmin(fmax(at_ms - pause_ms, 0), 2.0 * u->pause_ms);
}

/* Headers take a tenth. A large request also overflows a slow link, and QUIC repeats much of it. */
static double carried_ms(const struct harm_user *u, double bytes) {
  return (u->link_bytes_s <= 100000 && bytes > 16384 ? 1600 : 1100) * bytes / u->link_bytes_s;
}

/* A client sends its open requests side by side, so they share its link equally. */
static void carry(const struct workload *w, const struct harm_user *u, struct harm_call *calls,
                  uint32_t count) {
  static double done_at[HARM_CALLS]; /* the value of `share_ms` at which the request is whole */
  /* A client connects to each director, and a cluster client then to each worker. */
  const uint32_t handshakes = u->path == PATH_DIRECT    ? 1
                              : u->path == PATH_CLUSTER ? 1 + w->directors + w->workers
                                                        : w->directors;
  double now_ms = u->at_ms + carried_ms(u, handshakes * HANDSHAKE_BYTES) + 10, share_ms = 0;
  for (uint32_t done = 0, come = 0; done < count;) {
    const double come_ms = come < count ? fmax(now_ms, link_ms_at(u, calls[come].at_ms)) : INFINITY;
    const double done_ms =
        done < come ? now_ms + ((done_at[done] - share_ms) * (come - done)) : INFINITY;
    share_ms += done < come ? (fmin(come_ms, done_ms) - now_ms) / (come - done) : 0;
    now_ms = fmin(come_ms, done_ms);
    if (come_ms <= done_ms)
      done_at[come++] = share_ms + carried_ms(u, (u->streams == 0 ? u->bytes : 0) + CALL_BYTES);
    else
      calls[done++].ready_ms =
          (uint32_t)now_ms + 1 + (now_ms < u->at_ms + BEFORE_PAUSE_MS ? 0 : 2 * u->pause_ms);
  }
}

static void add_calls(const struct workload *w, uint32_t user, struct harm_calls *out) {
  const struct harm_user *u = &w->users[user];
  const uint32_t first = out->count;
  struct rn_rng rng;
  rn_rng_init(&rng, (w->seed * HARM_USERS) + user);
  double at_ms = u->at_ms;
  for (uint32_t i = 0; i < u->calls && at_ms < u->at_ms + CALLING_MS && out->count < HARM_CALLS;
       i++) {
    const uint32_t quit_ms = u->quit_varies != 0
                                 ? 1 + (uint32_t)rn_rng_below(&rng, UINT64_C(2) * u->quit_ms)
                                 : u->quit_ms;
    const bool quits = rn_rng_below(&rng, 100) < u->quit_percent && quit_ms < u->patience_ms;
    out->of[out->count++] =
        (struct harm_call){ .user = user,
                            .at_ms = (uint32_t)at_ms,
                            .job_ms = job_ms_of(u, &rng),
                            .gives_up_ms = (uint32_t)at_ms + (quits ? quit_ms : u->patience_ms),
                            .is_bad = i >= u->bad_first && i < u->bad_first + u->bad_calls,
                            .quits = quits };
    at_ms -= log(1 - rn_rng_unit(&rng)) * u->gap_ms;
  }
  carry(w, u, out->of + first, out->count - first);
}

void workload_calls(const struct workload *w, struct harm_calls *out) {
  out->count = 0;
  for (uint32_t i = 0; i < HARM_USERS; i++)
    add_calls(w, i, out);
}
