/* tests/sim/harm/play.h: plays a workload with the product's nodes and libraries, on the machines
 * of tests/sim/harmless. */
#pragma once
#include "../harmless/machine.h"
#include "harness/pki.h"
#include "workload.h"

#define HARM_KEY "call" /* metadata: the number of a call */

struct harm_stage {
  const struct workload *w;
  const struct harm_calls *calls;
  struct harm_record *record;
  uint32_t ended;
};

static inline uint32_t harm_now_ms(void) {
  return (uint32_t)((machine_now_ns - machine_time_ns(0)) / RN_NS_PER_MS);
}

static inline const char *harm_method(const struct harm_user *u) {
  static const char *const names[2][2] = { { "Job.a.unary", "Job.a.stream" },
                                           { "Job.b.unary", "Job.b.stream" } };
  return names[u->method][u->streams];
}

/* play.c: fills stage->record. It frees nothing, so a process plays only once. */
void harm_play(struct harm_stage *stage, const struct pki *pki, const char *dir);

/* user.c: a program on librpcnet, on the running machine. */
struct harm_client;
struct harm_client *harm_client_new(struct harm_stage *stage, uint32_t user);
void harm_client_run(struct harm_client *c);

/* process.c: one process of the service, on the running machine. */
struct harm_process {
  struct harm_stage *stage;
  uint32_t idx;
  struct rpcnet_app *app; /* NULL: it does not run */
  uint64_t start_ns;
  uint64_t cut_ns;  /* the end of its drain; 0: it does not drain */
  uint32_t left_ms; /* when it last stopped taking calls */
  bool has_restarted, crashes;
  uint32_t running[2];
  struct rn_list jobs; /* in the order of their arrival */
};

/* Starts the process when its time has come and there is a socket, and does what is due. Returns
 * whether there was something. */
bool harm_process_run(struct harm_process *p, const char *socket);
