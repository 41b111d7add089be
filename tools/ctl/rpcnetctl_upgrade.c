/* tools/ctl/rpcnetctl_upgrade.c: the command upgrade. rpcnet-control is replaced meanwhile, so the
 * command asks for the result again and again. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "sys/clock.h"
#include "tools/ctl/rpcnetctl.h"

#define PAUSE_US 20000
#define WAIT_NS  (30 * RN_NS_PER_S) /* longer than all steps of the supervisor's upgrade.c */

static const char *word_of(yyjson_val *r, const char *key) {
  const char *word = yyjson_get_str(yyjson_obj_get(r, key));
  return word != NULL ? word : "?";
}

static bool is_under_way(yyjson_doc *answer) {
  return yyjson_equals_str(yyjson_doc_ptr_get(answer, "/result/state"), "under way");
}

static void print_upgrade(FILE *out, yyjson_val *r) {
  const bool done = strcmp(word_of(r, "state"), "done") == 0;
  fprintf(out, "rpcnetd and rpcnet-control %s replaced: version %s -> %s\n",
          done ? "are" : "can be", word_of(r, "from"), word_of(r, "to"));
  if (done)
    fprintf(out, "the data plane (pid %" PRIu64 ") goes on%s\n",
            yyjson_get_uint(yyjson_obj_get(r, "dataplane_pid")),
            yyjson_get_bool(yyjson_obj_get(r, "restart_due"))
                ? " with its old program: a restart is due"
                : "");
}

/* Returns when the node has the result, or cannot be expected to have it. */
static void wait_for_result(const char *socket, const char *request) {
  const uint64_t until_ns = rn_sys_now_ns() + WAIT_NS;
  for (bool waits = true; waits && rn_sys_now_ns() < until_ns;) {
    char why[512] = "";
    usleep(PAUSE_US);
    yyjson_doc *answer = rn_ctl_try(socket, request, why, sizeof(why));
    /* The old control may end with our request unread. */
    waits = answer != NULL ? is_under_way(answer) : rn_ctl_was_cut_off(why);
    yyjson_doc_free(answer);
  }
}

int rn_ctl_upgrade(const struct rn_ctl_args *a) {
  char text[RN_CTL_REQUEST_BYTES];
  snprintf(text, sizeof(text), "{\"request\": \"upgrade\", \"look\": %s}",
           a->dry_run ? "true" : "false");
  yyjson_doc *answer = rn_ctl_ask(a->socket, text);
  if (is_under_way(answer)) {
    snprintf(text, sizeof(text), "{\"request\": \"upgrade\", \"number\": %" PRIu64 "}",
             yyjson_get_uint(yyjson_doc_ptr_get(answer, "/result/number")));
    yyjson_doc_free(answer);
    wait_for_result(a->socket, text);
    answer = rn_ctl_ask(a->socket, text);
  }
  if (!is_under_way(answer))
    return rn_ctl_print(a, answer, print_upgrade);
  yyjson_doc_free(answer);
  rn_ctl_fail(a->socket, "the upgrade has not finished: look at the node's log");
  return EXIT_FAILURE;
}
