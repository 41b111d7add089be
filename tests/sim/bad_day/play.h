/* tests/sim/bad_day/play.h: plays a day with the product's nodes and libraries, on the machines of
 * tests/sim/harmless. */
#pragma once
#include <rpcnet/context.h>

#include "../harmless/machine.h"
#include "day.h"
#include "harness/pki.h"

#define TRY_KEY "try" /* metadata: the number of a try */

/* A call of a handler of FRONT, which the last host makes for it. */
struct child {
  struct rn_list node;
  uint32_t number;
  const struct rpcnet_parent *parent;
  struct machine *machine; /* of that handler */
};

struct stage {
  const struct day *day;
  struct try *tries;
  struct rn_list children; /* that have not been started */
  uint32_t ended_calls;
};

/* play.c: returns the tries. */
const struct try *day_play(const struct day *d, const struct pki *pki, const char *dir);

/* users.c: the users of the running machine, who share one client. */
struct users;
struct users *users_new(struct stage *stage);
void users_run(struct users *u);

/* process.c: one process of a service on the running machine. */
struct process {
  struct stage *stage;
  enum day_service service;
  uint32_t worker, idx;
  bool has_swapped_marks;
  struct rpcnet_app *app; /* NULL: it does not run */
  bool is_stopping;
  uint64_t start_ns;
  struct rn_list jobs, gathered;
  uint64_t batch_ns; /* when the gathered calls begin, or the running batch ends */
  uint32_t gathered_count;
  bool runs_batch;
};

/* Starts the process when its time has come and there is a socket, and does what is due. Returns
 * whether there was something. */
bool process_run(struct process *p, const char *socket);
void process_kill(struct process *p, uint64_t start_ns);
/* It drains, and starts again with swapped marks and METHOD_NEW. */
void process_roll_out(struct process *p);
