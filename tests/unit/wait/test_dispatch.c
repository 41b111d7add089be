/* tests/unit/wait/test_dispatch.c: pinned jobs, at a worker that stays full and at an idle one. */
#include "rn_cases.h"

#include <string.h>

#include "util/err.h"
#include "wait/dispatch.h"

#define JOBS   4U
#define SECOND UINT64_C(1000000000)

enum worker { NO_WORKER, FULL, IDLE };

static struct rn_wheel wheel;
static struct rn_dispatch *d;
static struct rn_dispatch_job jobs[JOBS];
static enum worker owners[JOBS];
static enum rn_verdict verdicts[JOBS];
static uint32_t claims;
static bool is_stalled;
static struct rn_post *claimed;

static int on_pick(void *ctx, struct rn_dispatch_job *job, struct rn_dispatch_choice *c) {
  const enum worker owner = owners[job - jobs];
  (void)ctx;
  if (owner == NO_WORKER)
    return RN_ERR_NOENT;
  return rn_dispatch_may(c, owner, owner, NULL) && rn_dispatch_take(c, owner, owner) ? RN_OK
                                                                                     : RN_ERR_AGAIN;
}

static void on_refuse(void *ctx, struct rn_dispatch_job *job, enum rn_verdict why) {
  (void)ctx;
  verdicts[job - jobs] = why;
}

static void on_start(void *ctx, struct rn_dispatch_job *job, const struct rn_dispatch_choice *c) {
  (void)ctx, (void)c;
  verdicts[job - jobs] = RN_PLACED;
}

static int on_claim(void *ctx, struct rn_post *post, struct rn_dispatch_job *job,
                    const struct rn_addr *worker, uint64_t age_ns) {
  (void)ctx, (void)job, (void)worker, (void)age_ns;
  claimed = post;
  claims += post->key == FULL;
  return post->key == FULL ? RN_OK : RN_ERR_PROTO;
}

static void on_release(void *ctx, struct rn_post *post, bool was_used) {
  (void)ctx, (void)post, (void)was_used;
  claims--;
}

static bool on_is_stalled(void *ctx, const struct rn_dispatch_job *job) {
  (void)ctx, (void)job;
  return is_stalled;
}

static void pass(uint64_t ns) {
  for (const uint64_t end_ns = rn_wheel_now(&wheel) + ns; rn_wheel_now(&wheel) < end_ns;)
    rn_wheel_fire(&wheel, rn_wheel_now(&wheel) + SECOND / 100);
  assert_int_equal(rn_dispatch_check(d), RN_OK);
}

/* All jobs wait for this worker, from 100 s to 101 s. */
static void begin(enum worker owner, uint64_t gone_ns) {
  static _Alignas(64) uint8_t memory[1U << 18];
  static _Alignas(64) uint8_t counts[sizeof(struct rn_accounts) + 4096];
  static const uint64_t grace_ns = 60 * SECOND;
  static const struct rn_dispatch_ops ops = { .pick = on_pick,
                                              .start = on_start,
                                              .refuse = on_refuse,
                                              .claim = on_claim,
                                              .release = on_release,
                                              .is_stalled = on_is_stalled };
  const struct rn_dispatch_params p = {
    .limits = { .waiting = 100, .clients = 1, .queues = 4, .posts = 4 },
    .slots = { .shared = memset(counts, 0, sizeof(counts)), .lcores = 1 },
    .grace_ns = &grace_ns,
    .wheel = &wheel,
    .ops = &ops
  };
  assert_true(rn_dispatch_footprint(&p.limits) <= sizeof(memory));
  rn_wheel_init(&wheel, 100 * SECOND);
  d = rn_dispatch_init(memset(memory, 0, sizeof(memory)), &p);
  claims = 0;
  for (uint32_t i = 0; i < JOBS; i++) {
    jobs[i] = (struct rn_dispatch_job){
      .w.since_ns = 100 * SECOND, .method = 1000, .gone_ns = gone_ns, .is_pinned = true
    };
    owners[i] = owner;
    verdicts[i] = rn_dispatch_wait(d, &jobs[i]);
  }
  pass(SECOND);
}

TEST(a_job_in_the_middle_of_a_line_follows_its_key_to_a_new_worker) {
  begin(FULL, 0);
  owners[2] = IDLE;
  pass(SECOND);
  for (uint32_t i = 0; i < JOBS; i++)
    assert_int_equal(verdicts[i], i == 2 ? RN_PLACED : RN_WAITS);
}

TEST(the_grace_counts_from_when_the_service_went) {
  begin(NO_WORKER, 80 * SECOND);
  pass(38 * SECOND);
  assert_int_equal(verdicts[0], RN_WAITS);
  pass(2 * SECOND);
  assert_int_equal(verdicts[0], RN_UNSERVED);
}

TEST(a_job_is_shed_only_if_its_worker_gives_places_to_others) {
  for (uint32_t is_passed = 0; is_passed < 2; is_passed++) {
    begin(FULL, 0);
    rn_dispatch_end(d, &jobs[0], false);
    jobs[0].w.deadline_ns = 102 * SECOND;
    verdicts[0] = rn_dispatch_wait(d, &jobs[0]);
    claimed->was_passed = is_passed;
    pass(SECOND);
    assert_int_equal(verdicts[0], is_passed ? RN_SHED : RN_WAITS);
  }
}

TEST(no_grace_ends_while_a_worker_is_only_full) {
  begin(FULL, SECOND);
  pass(100 * SECOND);
  assert_int_equal(verdicts[0], RN_WAITS);
}

TEST(a_stalled_client_holds_no_claim_and_loses_no_job) {
  begin(FULL, 0);
  is_stalled = true;
  pass(100 * SECOND);
  assert_int_equal(claims, 0);
  is_stalled = false;
  pass(SECOND);
  assert_int_equal(claims, 1);
  assert_int_equal(d->stats.waiting, JOBS);
}

/* Two jobs of each method are always open. */
TEST(methods_share_the_time_under_max_per_worker) {
  static const uint64_t job_ns[] = { SECOND, SECOND / 20 };
  uint64_t held_ns[2] = { 0 };
  begin(IDLE, 0);
  for (uint32_t i = 0; held_ns[0] < 20 * SECOND; i = (i + 1) % JOBS) {
    if (verdicts[i] != RN_PLACED)
      continue;
    if (jobs[i].most != 0) {
      pass(job_ns[i % 2]);
      held_ns[i % 2] += job_ns[i % 2];
      rn_dispatch_end(d, &jobs[i], true);
      rn_dispatch_give(d, IDLE);
    }
    jobs[i] = (struct rn_dispatch_job){ .w.since_ns = rn_wheel_now(&wheel),
                                        .method = 2000 + (1000 * (i % 2)),
                                        .most = 1 };
    verdicts[i] = rn_dispatch_wait(d, &jobs[i]);
    pass(SECOND / 50);
  }
  assert_in_range(held_ns[1], 10 * SECOND, 21 * SECOND);
}
