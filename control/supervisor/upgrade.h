/* control/supervisor/upgrade.h: rpcnetctl upgrade, as rpcnetd does it. rpcnetd executes the
 * installed rpcnetd, which starts the installed rpcnet-control. The data plane is not touched.
 *
 *   IDLE --UPGRADE--> TRYING --the trial ends well--> HANDING --control ends, exec--> PROVING
 *   PROVING --READY--> IDLE
 *
 *   TRYING: a child process runs the new rpcnetd with a copy of our state (handover.h). It
 *           tries the other new programs (upgrade_trial.c). A failure changes nothing.
 *   HANDING: the old control packs its parcel (control/node/parcel.h), and ends.
 *   PROVING: the new rpcnetd runs, and keeps the old programs open. If the new control ends or does
 *           not get ready, the old rpcnetd is executed again.
 *
 * Control names no file. The new rpcnetd is at the path that started the node. Reloads wait until
 * the upgrade is over. A data plane that is started afterwards is the new program. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "control/supervisor/child.h"
#include "control/shared/parent_msg.h"
#include "control/supervisor/program.h"

/* The options of rpcnetd's next self. Their value is the descriptor of the state. */
#define RN_UPGRADE_TAKE_OVER "take-over"
#define RN_UPGRADE_TRY       "try-take-over"
/* A trial that ends well prints this, and then the new version. */
#define RN_UPGRADE_FITS "can take over: "

struct rn_parent;

enum rn_upgrade_step { RN_UPGRADE_IDLE, RN_UPGRADE_TRYING, RN_UPGRADE_HANDING, RN_UPGRADE_PROVING };

struct rn_upgrade {
  enum rn_upgrade_step step;
  bool only_try;
  uint64_t until_ns;        /* the step's deadline; 0: none */
  struct rn_programs other; /* TRYING, HANDING: the new programs. PROVING: the old ones */
  struct rn_child trial;
  int report_fd; /* TRYING: what the trial prints */
  struct rn_upgrade_news news;
};

/* Handles UPGRADE of control. The result goes to control as NEWS, a refusal too. */
void rn_upgrade_ask(struct rn_parent *p, bool only_try);
/* Call it when the trial's process has ended. status: as waitpid gives it. */
void rn_upgrade_tried(struct rn_parent *p, int status);
/* Call it when control has ended and is cleaned up. May execute another rpcnetd. */
void rn_upgrade_control_ended(struct rn_parent *p, int status);
/* Call it when control has sent READY. */
void rn_upgrade_ready(struct rn_parent *p);
/* Fails the upgrade, if there is one. In PROVING this leads back to the old programs, unless the
 * node is ending. */
void rn_upgrade_fail(struct rn_parent *p, const char *why);
/* Call it when until_ns has come. */
void rn_upgrade_late(struct rn_parent *p);
/* Call it in the executed rpcnetd, when it has read the state. */
void rn_upgrade_taken_over(struct rn_parent *p);
/* Sends NEWS of the last upgrade to control, if there was one. */
void rn_upgrade_tell(struct rn_parent *p);

/* ---- upgrade_trial.c ---- */

/* The trial, in the new rpcnetd: p has the state of the running one. Changes nothing of the node.
 * Logs what does not fit. Returns the exit status. */
int rn_upgrade_try(struct rn_parent *p);
