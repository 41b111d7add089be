/* tests/sim/wait/parts.h: what world.c (callers, network), worker.c and director.c share. */
#pragma once
#include "util/err.h"
#include "util/rng.h"
#include "wait/admission.h"
#include "wait/dispatch.h"
#include "world.h"

#define OWNER(member_at, type, member) RN_LIST_ENTRY(member_at, struct type, member)
#define MUST(condition)                ((condition) ? (void)0 : world_fail(#condition))

enum answer {
  ANSWER_OK,
  ANSWER_FULL,     /* turned back */
  ANSWER_UNSERVED, /* not run: there is no service now */
  ANSWER_REFUSED,  /* not run: overload */
  ANSWER_LOST,     /* may have run */
  ANSWER_GIVEN_UP, /* by the caller */
};

struct call {
  struct rn_list node; /* in world.calls */
  struct rn_timer gives_up;
  uint64_t born_ns, work_ns, deadline_ns;
  uint32_t client, method, phase, retries, runs, placed_before;
  bool is_idempotent, is_hit, is_neighbour;
  struct stream *stream;
  /* At a director. */
  struct dispatcher *at;
  struct rn_dispatch_job job;
  struct rn_bal_ticket ticket;
  uint32_t count;
  uint32_t unserved; /* after two such answers it waits */
};

/* A call or a claim between two machines. It is freed once neither end needs it. */
struct stream {
  struct call *call; /* both NULL: the sender has left */
  struct rn_post *post;
  struct dispatcher *from;
  struct rn_timer arrives, reset, returns, finishes;
  enum answer answer;
  uint32_t worker, method, room;
  uint64_t work_ns;
  uint64_t budget_ns; /* a call: its time left, or 0 */
  uint32_t origin;    /* its client, or the machine of its director */
  bool by_ticket;     /* of its grant */
  bool ends_behind;   /* the claim has ended while its grant was on its way */
  /* At the worker. */
  struct rn_list node;   /* in its streams */
  struct rn_list hidden; /* in its application's own queue */
  struct rn_entry entry;
  bool is_reset, in_app, is_hit;
};

struct world {
  struct plan plan;
  struct outcome outcome;
  struct rn_wheel wheel;
  struct rn_rng rng;
  struct rn_list calls;
  uint32_t placed, streams;
  double slower; /* of the present phase */
  uint64_t stall_ns;
};
extern struct world world;

static inline uint64_t now(void) { return rn_wheel_now(&world.wheel); }
static inline uint32_t below(uint32_t n) { return (uint32_t)rn_rng_below(&world.rng, n); }

/* world.c */
_Noreturn void world_fail(const char *rule);
void *world_memory(size_t bytes); /* zeroed; lasts until the run ends */
void after(uint64_t ns, struct rn_timer *t);
void call_end(struct call *c, enum answer answer);
void call_placed(const struct call *c);
void call_runs(struct call *c);
/* The caller then sets `call` or `post`. */
struct stream *stream_open(const struct call *c, uint32_t worker, uint32_t connection);
void stream_answer(struct stream *s, enum answer answer);
/* The sender leaves. The worker learns that late_ns later than usual; UINT64_MAX: never. */
void stream_leave(struct stream *s, uint64_t late_ns);
void stream_settle(struct stream *s);

/* worker.c */
enum trouble { TROUBLE_DRAIN, TROUBLE_APP_CRASH, TROUBLE_NODE_CRASH, TROUBLE_DIRECTOR, TROUBLES };
void workers_begin(void);
void worker_arrives(struct rn_timer *t);
void worker_reset(struct rn_timer *t);
void worker_finishes(struct rn_timer *t);
void worker_trouble(uint32_t idx, enum trouble trouble, uint64_t lasts_ns);
bool worker_is_member(uint32_t idx);
bool worker_knows_claims(uint32_t idx);
uint64_t workers_idle_ns(void); /* of the worker that has been ready without a job for longest */
void workers_check(bool is_over);

/* director.c */
void directors_begin(void);
void directors_adopt(void); /* the present members */
void director_call(struct call *c);
void director_answer(struct stream *s);
void director_end(struct call *c, enum answer answer);
void director_crash(uint32_t idx);
void directors_check(bool is_over);
