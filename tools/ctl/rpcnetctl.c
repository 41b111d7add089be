/* tools/ctl/rpcnetctl.c: asks a running node over its admin socket. */
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "sys/clock.h"
#include "sys/dev.h"
#include "tools/ctl/rpcnetctl.h"

#define FOLLOW_MS 250
#define WAIT_MS   50

static void print_json(yyjson_val *v) {
  char *pretty = yyjson_val_write(v, YYJSON_WRITE_PRETTY_TWO_SPACES, NULL);
  printf("%s\n", pretty != NULL ? pretty : "{}");
  free(pretty);
}

int rn_ctl_show(const struct rn_ctl_args *a, const char *request,
                void (*print)(FILE *out, yyjson_val *result)) {
  return rn_ctl_print(a, rn_ctl_ask(a->socket, request), print);
}

int rn_ctl_print(const struct rn_ctl_args *a, yyjson_doc *answer,
                 void (*print)(FILE *out, yyjson_val *result)) {
  if (answer == NULL)
    return EXIT_FAILURE;
  yyjson_val *result = yyjson_obj_get(yyjson_doc_get_root(answer), "result");
  if (a->json)
    print_json(result);
  else
    print(stdout, result);
  yyjson_doc_free(answer);
  return EXIT_SUCCESS;
}

static void pause_ms(long ms) {
  const struct timespec pause = { .tv_nsec = ms * 1000000L };
  nanosleep(&pause, NULL);
}

static const char status_request[] = "{\"request\": \"status\"}";

static char default_socket[RN_DEV_PATH_BYTES];

static void find_node(const struct rn_ctl_args *a) {
  if (a->socket == default_socket)
    rn_dev_socket(RN_CTL_SOCKET, RN_DEV_ADMIN, default_socket);
}

/* True as soon as the node accepts calls; false after a->wait seconds. */
static bool wait_for_node(const struct rn_ctl_args *a) {
  const uint64_t end_ns = rn_sys_now_ns() + a->wait * RN_NS_PER_S;
  for (;; pause_ms(WAIT_MS), find_node(a)) {
    yyjson_doc *answer = rn_ctl_ask_quietly(a->socket, status_request);
    const bool accepts = yyjson_get_bool(yyjson_doc_ptr_get(answer, "/result/health/accepts"));
    yyjson_doc_free(answer);
    if (accepts || rn_sys_now_ns() >= end_ns)
      return accepts;
  }
}

int rn_ctl_status(const struct rn_ctl_args *a) {
  const bool in_time = a->wait == UINT32_MAX || wait_for_node(a);
  const int status = rn_ctl_show(a, status_request, rn_ctl_print_status);
  if (status == EXIT_SUCCESS && !a->json)
    rn_ctl_print_findings(stdout, a->socket);
  if (in_time || status != EXIT_SUCCESS)
    return status;
  rn_ctl_fail(a->socket, "the node did not accept calls in time");
  return EXIT_FAILURE;
}

static void print_stats(FILE *out, yyjson_val *r) { rn_ctl_print_stats(out, r, false); }
static void print_all_stats(FILE *out, yyjson_val *r) { rn_ctl_print_stats(out, r, true); }
int rn_ctl_stats(const struct rn_ctl_args *a) {
  if (a->watch != UINT32_MAX)
    return rn_ctl_watch(a->socket, a->watch, a->json);
  return rn_ctl_show(a, "{\"request\": \"stats\"}", a->all ? print_all_stats : print_stats);
}

void rn_ctl_finish(yyjson_mut_doc *request, char *out) {
  size_t len = 0;
  char *text = yyjson_mut_write(request, 0, &len);
  yyjson_mut_doc_free(request);
  snprintf(out, RN_CTL_REQUEST_BYTES, "%s", text != NULL ? text : "{}");
  free(text);
}

yyjson_mut_doc *rn_ctl_begin(const char *name, yyjson_mut_val **root) {
  yyjson_mut_doc *request = yyjson_mut_doc_new(NULL);
  *root = yyjson_mut_obj(request);
  yyjson_mut_doc_set_root(request, *root);
  yyjson_mut_obj_add_str(request, *root, "request", name);
  return request;
}

int rn_ctl_connections(const struct rn_ctl_args *a) {
  char text[RN_CTL_REQUEST_BYTES];
  yyjson_mut_val *root;
  yyjson_mut_doc *request = rn_ctl_begin("connections", &root);
  if (a->count != UINT32_MAX)
    yyjson_mut_obj_add_uint(request, root, "limit", a->count);
  if (a->lcore != UINT32_MAX)
    yyjson_mut_obj_add_uint(request, root, "lcore", a->lcore);
  rn_ctl_finish(request, text);
  return rn_ctl_show(a, text, rn_ctl_print_connections);
}

/* written: the value of "written" in the previous answer, or NULL. */
static void trace_request(const struct rn_ctl_args *a, yyjson_val *written, char *text) {
  yyjson_mut_val *root;
  yyjson_mut_doc *request = rn_ctl_begin("trace", &root);
  if (a->count != UINT32_MAX)
    yyjson_mut_obj_add_uint(request, root, "count", a->count);
  if (written != NULL)
    yyjson_mut_obj_add_val(request, root, "after", yyjson_val_mut_copy(request, written));
  rn_ctl_finish(request, text);
}

static void print_trace_lines(yyjson_val *calls) {
  size_t i, n;
  yyjson_val *call;
  yyjson_arr_foreach(calls, i, n, call) {
    char *line = yyjson_val_write(call, 0, NULL);
    printf("%s\n", line != NULL ? line : "{}");
    free(line);
  }
}

static int follow_traces(const struct rn_ctl_args *a) {
  char request[RN_CTL_REQUEST_BYTES];
  trace_request(a, NULL, request);
  for (bool first = true;; first = false) {
    yyjson_doc *answer = rn_ctl_ask(a->socket, request);
    if (answer == NULL)
      return EXIT_FAILURE;
    yyjson_val *result = yyjson_obj_get(yyjson_doc_get_root(answer), "result");
    if (a->json)
      print_trace_lines(yyjson_obj_get(result, "calls"));
    else
      rn_ctl_print_traces(stdout, result, first);
    trace_request(a, yyjson_obj_get(result, "written"), request);
    yyjson_doc_free(answer);
    if (fflush(stdout) != 0)
      return EXIT_SUCCESS; /* the reader of stdout is gone */
    pause_ms(FOLLOW_MS);
  }
}

static void print_traces(FILE *out, yyjson_val *r) { rn_ctl_print_traces(out, r, true); }
int rn_ctl_trace(const struct rn_ctl_args *a) {
  char request[RN_CTL_REQUEST_BYTES];
  if (a->follow)
    return follow_traces(a);
  trace_request(a, NULL, request);
  return rn_ctl_show(a, request, print_traces);
}

int rn_ctl_turns(const struct rn_ctl_args *a) {
  return rn_ctl_show(a, "{\"request\": \"turns\"}", rn_ctl_print_turns);
}

int rn_ctl_qlog(const struct rn_ctl_args *a) {
  char text[RN_CTL_REQUEST_BYTES];
  yyjson_mut_val *root;
  yyjson_mut_doc *request = rn_ctl_begin("qlog", &root);
  uint32_t seconds = a->seconds != UINT32_MAX ? a->seconds : 10;
  if (strcmp(a->operands[0], "next") != 0)
    yyjson_mut_obj_add_str(request, root, "connection", a->operands[0]);
  if (a->client != NULL)
    yyjson_mut_obj_add_str(request, root, "client", a->client);
  yyjson_mut_obj_add_uint(request, root, "seconds", seconds);
  rn_ctl_finish(request, text);
  return rn_ctl_copy(a->socket, text, seconds + RN_CTL_TIMEOUT_S, stdout) == 0 ? EXIT_SUCCESS
                                                                               : EXIT_FAILURE;
}

int rn_ctl_secrets(const struct rn_ctl_args *a) {
  char text[RN_CTL_REQUEST_BYTES];
  yyjson_mut_val *root;
  yyjson_mut_doc *request = rn_ctl_begin("secrets", &root);
  if (a->operand_count > 0)
    yyjson_mut_obj_add_str(request, root, "action", a->operands[0]);
  rn_ctl_finish(request, text);
  return rn_ctl_show(a, text, rn_ctl_print_secrets);
}

int rn_ctl_reload(const struct rn_ctl_args *a) {
  char text[RN_CTL_REQUEST_BYTES];
  yyjson_mut_val *root;
  yyjson_mut_doc *request = rn_ctl_begin("reload", &root);
  yyjson_mut_obj_add_bool(request, root, "look", a->dry_run);
  rn_ctl_finish(request, text);
  return rn_ctl_show(a, text, rn_ctl_print_reload);
}

/* ---- main ---- */

static int (*const commands[])(const struct rn_ctl_args *a) = {
#define RN_COMMAND(name, ...) rn_ctl_##name,
#include "schema/commands.def"
};

int main(int argc, char **argv) {
  struct rn_ctl_args args = {
    .socket = default_socket,
    .count = UINT32_MAX,
    .lcore = UINT32_MAX,
    .seconds = UINT32_MAX,
    .snaplen = UINT32_MAX,
    .watch = UINT32_MAX,
    .wait = UINT32_MAX,
  };
  rn_ctl_parse(argc, argv, &args);
  if (args.help)
    return rn_ctl_print_help(args.command);
  if (args.version)
    return printf("rpcnetctl " RN_VERSION "\n") > 0 ? EXIT_SUCCESS : EXIT_FAILURE;
  find_node(&args);
  return commands[args.command - rn_ctl_commands](&args);
}
