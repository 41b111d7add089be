/* control/node/reload.h: another configuration, and new certificates and keys, while the node
 * serves. On the event loop.
 *
 *   IDLE --rpcnetd offers files, and they are fine--> READ --> USE --> FADE --> IDLE
 *
 *   READ: one lcore after the other gets the configuration and the certificates, and prepares
 *         to use them. Then all get the workers of new routes.
 *   USE: all lcores switch to the new settings.
 *   FADE: only after a change of the key. Handshakes that began with the old certificate come to
 *         their end. Then the old key is wiped, and rpcnetd hears that the new files are in use.
 *
 * If an lcore cannot use the new settings, or does not answer, the steps begin again with the old
 * settings. So all lcores end with the same settings.
 *
 * Meanwhile both keys sign: a request for a signature names the certificate that the handshake has
 * shown. Until FADE is over, rpcnetd keeps the old files open as well. So a control process that is
 * started again also has both keys. It learns from each lcore's READY which settings the lcore
 * uses, and goes on from there. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "control/keys/certs.h"
#include "control/config/config.h"
#include "control/shared/parent_msg.h"
#include "ring/msg.h"
#include "sys/log.h"

struct rn_new_config;
struct rn_node;

enum rn_reload_step { RN_RELOAD_IDLE, RN_RELOAD_READ, RN_RELOAD_USE, RN_RELOAD_FADE };

/* The client that waits for the result of rpcnetctl reload. */
struct rn_reload_client {
  /* Called once. error: all that is wrong, one mistake per line. If error is NULL, report is the
   * answer, and the client must free it. */
  void (*done)(void *arg, const char *error, char *report, size_t report_bytes);
  void *arg;
};

struct rn_reload {
  enum rn_reload_step step;
  struct rn_certs next;         /* READ: what the lcores are to use; empty: what the node uses */
  struct rn_certs old;          /* USE, FADE: what handshakes may still need */
  struct rn_new_config *config; /* READ: comes with next; NULL: the configuration stays */
  struct rn_config *lcores;     /* the first configuration, without control's own keys */
  uint64_t version;             /* of what the lcores are to use */
  uint64_t in_use;              /* version of the node's configuration and certificates */
  uint64_t moved_ns;            /* READ, USE: when an lcore last made progress */
  uint64_t faded_ns;            /* FADE: when it is over */
  bool refused;                 /* an lcore refused the new settings, or did not answer */
  bool offered;                 /* rpcnetd waits for an answer */
  bool answer_owed;             /* the answer is still to be sent: the channel was full */
  enum rn_parent_taken taken;   /* the answer */
  bool silence_logged;          /* a silent lcore has been logged */
  char reported[768];           /* the last reason for a refusal: it is logged once */
  struct rn_log_limit log_limit;
  struct rn_reload_client client;
  uint64_t asked_ns; /* when rpcnetd was asked to read the configuration; 0: it has answered */
};

/* Asks rpcnetd to read the configuration again. look: only to say what would change. RN_OK, and
 * client is called later; RN_ERR_AGAIN: another client waits, or rpcnetd cannot be asked. */
int rn_reload_ask(struct rn_node *n, bool look, const struct rn_reload_client *client);
/* The client with this arg is gone: it is not called any more. */
void rn_reload_forget(struct rn_node *n, const void *arg);

/* Whether the lcore serves with the node's configuration. If not, the numbers of its routes mean
 * something else. */
bool rn_reload_is_current(const struct rn_node *n, uint32_t lcore_idx);

/* ---- reload_report.c ---- */

/* The answer for rpcnetctl reload: what changes from `before`, and when; and the warnings. certs:
 * those of next. The caller must free it. NULL: out of memory. */
char *rn_reload_report(const struct rn_config *before, const struct rn_config_reload *next,
                       const struct rn_certs *certs, bool certs_are_new, bool look, size_t *len);
/* Logs the same, and returns how many keys wait for the next start of the node. */
uint32_t rn_reload_log(const struct rn_config *before, const struct rn_config_reload *next);
