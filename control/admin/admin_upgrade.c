/* control/admin/admin_upgrade.c: the request upgrade. This process does not live to see the result.
 * So the answer is the number of the upgrade, and the client asks again with it. Each control
 * process learns the result from rpcnetd. */
#include "control/admin/admin_priv.h"

#include "control/monitor/status.h"
#include "util/err.h"

/* Why no upgrade can begin now; NULL: rpcnetd can be asked. */
static const char *busy_with(const struct rn_node *n) {
  if (n->upgrade.state == RN_UPGRADE_UNDER_WAY)
    return "another upgrade is under way";
  if (n->stopping)
    return "the node is ending";
  if (n->state != RN_NODE_SERVING || n->parcel.places.count != 0)
    return "the node does not serve yet: try again";
  if (n->reload.client.done != NULL || n->reload.step != RN_RELOAD_IDLE || n->rotation.asked)
    return "a reload is under way, or a certificate or the secret is being renewed: try again";
  return NULL;
}

static const char *begin_upgrade(struct rn_node *n, bool only_try) {
  if (busy_with(n) != NULL)
    return busy_with(n);
  if (rn_node_tell(n, RN_PARENT_UPGRADE, only_try) != RN_OK)
    return "rpcnetd does not answer: try again";
  n->upgrade =
      (struct rn_upgrade_news){ .number = n->upgrade.number + 1, .state = RN_UPGRADE_UNDER_WAY };
  return NULL;
}

/* What an operator does after an upgrade has failed in this state; NULL: it has not failed. */
static const char *advice(uint32_t state) {
  switch (state) {
  case RN_UPGRADE_NOT_NOW:
    return "Try again later.";
  case RN_UPGRADE_REFUSED:
    return "Nothing has changed. The node's log may say more. If the programs only do not fit the "
           "running data plane, restart the node. If they are broken, fix them before any "
           "restart.";
  case RN_UPGRADE_UNDONE:
    return "The node runs its old programs again. Its log may say more.";
  default:
    return NULL;
  }
}

static void answer_news(struct rn_admin_client *c, const struct rn_node *n) {
  const struct rn_upgrade_news *u = &n->upgrade;
  char why[sizeof(u->why) + 256];
  if (advice(u->state) != NULL) {
    snprintf(why, sizeof(why), "no upgrade: %s\n%s", u->why, advice(u->state));
    rn_admin_error(c, why);
    return;
  }
  const bool done = u->state == RN_UPGRADE_DONE && n->parcel.places.count == 0;
  yyjson_mut_val *r;
  yyjson_mut_doc *doc = rn_status_answer(&r);
  yyjson_mut_obj_add_uint(doc, r, "number", u->number);
  yyjson_mut_obj_add_str(doc, r, "state",
                         done                              ? "done"
                         : u->state == RN_UPGRADE_POSSIBLE ? "possible"
                                                           : "under way");
  yyjson_mut_obj_add_str(doc, r, "from", u->from);
  yyjson_mut_obj_add_str(doc, r, "to", u->to);
  yyjson_mut_obj_add_uint(doc, r, "dataplane_pid", n->pid);
  yyjson_mut_obj_add_bool(doc, r, "restart_due", n->replaced != 0);
  rn_admin_answer_doc(c, doc);
}

void rn_admin_upgrade(struct rn_admin_client *c, yyjson_val *request) {
  struct rn_node *n = rn_admin_node(c);
  const uint32_t number = rn_admin_number(request, "number", 0);
  const char *wrong = NULL;
  if (number == 0)
    wrong = begin_upgrade(n, yyjson_get_bool(yyjson_obj_get(request, "look")));
  else if (number != n->upgrade.number)
    wrong = "the result of this upgrade is not known: look at the node's log";
  if (wrong != NULL)
    rn_admin_error(c, wrong);
  else
    answer_news(c, n);
}

static void on_news(struct rn_node *n, const struct rn_parent_msg *m, const int *fds,
                    size_t fd_count) {
  (void)fds;
  (void)fd_count;
  if (m->type == RN_PARENT_NEWS) {
    n->upgrade = m->news;
  } else {
    n->replaced = m->arg;
    n->stats.restart_due = m->arg != 0;
  }
}

const struct rn_feature rn_feature_admin_upgrade = {
  .parent_messages = RN_FEATURE_WANTS_PARENT(NEWS) | RN_FEATURE_WANTS_PARENT(REPLACED),
  .parent = on_news,
};
