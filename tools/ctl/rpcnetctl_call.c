/* tools/ctl/rpcnetctl_call.c: the command that calls a method. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <rpcnet/client.h>

#include "sys/read_file.h"
#include "tools/ctl/rpcnetctl.h"
#include "tools/ctl/rpcnetctl_local.h"
#include "tools/call/terminal.h"

#define PARAMS_MAX ((size_t)64 << 20)

/* Reads all of a file, or standard input. NULL: that failed, and the reason is printed. */
static char *read_params(const char *name, size_t *bytes) {
  char *data = strcmp(name, "-") == 0 ? rn_sys_read_all(STDIN_FILENO, PARAMS_MAX, bytes)
                                      : rn_sys_read_path(name, PARAMS_MAX, bytes);
  if (data == NULL && errno == EFBIG)
    fprintf(stderr, "rpcnetctl: %s: is longer than %zu bytes\n", name, PARAMS_MAX);
  else if (data == NULL)
    perror(name);
  return data;
}

static int print_json(const struct rpcnet_answer *a) {
  yyjson_mut_doc *doc = yyjson_mut_doc_new(NULL);
  yyjson_mut_val *root = yyjson_mut_obj(doc);
  yyjson_mut_doc_set_root(doc, root);
  yyjson_mut_obj_add_bool(doc, root, "ok", a->status == RPCNET_ANSWER_OK);
  yyjson_mut_obj_add_bool(doc, root, "may_have_run", a->may_have_run != 0);
  yyjson_mut_obj_add_strn(doc, root, "text", a->data, a->len);
  /* With both flags, bytes that are not UTF-8 become U+FFFD. */
  char *text =
      yyjson_mut_write(doc, YYJSON_WRITE_ALLOW_INVALID_UNICODE | YYJSON_WRITE_ESCAPE_UNICODE, NULL);
  const bool written = text != NULL && rn_terminal_result("rpcnetctl", text, strlen(text), true);
  if (text == NULL)
    fputs("rpcnetctl: there is no memory for the answer as JSON\n", stderr);
  free(text);
  yyjson_mut_doc_free(doc);
  return written && a->status == RPCNET_ANSWER_OK ? EXIT_SUCCESS : EXIT_FAILURE;
}

/* Prints the result. On a terminal it adds a newline. */
static int print_answer(const struct rpcnet_answer *a) {
  if (a->status != RPCNET_ANSWER_OK) {
    fputs("rpcnetctl: ", stderr);
    rn_terminal_put(stderr, a->data, a->len, false);
    putc('\n', stderr);
    return EXIT_FAILURE;
  }
  return rn_terminal_result("rpcnetctl", a->data, a->len, isatty(STDOUT_FILENO)) ? EXIT_SUCCESS
                                                                                 : EXIT_FAILURE;
}

/* Without --to, the node at the admin socket says where it listens. */
static struct rpcnet_client *open_client(const struct rn_ctl_args *a) {
  struct rpcnet_client_options o = { RPCNET_SIZE(o),
                                     .ca = a->ca,
                                     .cert = a->cert,
                                     .key = a->key,
                                     .server_name = a->server_name,
                                     .directors = RPCNET_DIRECTORS_NAMED };
  yyjson_doc *status =
      a->to == NULL ? rn_ctl_ask_quietly(a->socket, "{\"request\": \"status\"}") : NULL;
  const char *local = status != NULL ? rn_ctl_local_addr(status) : NULL;
  if (local != NULL && o.server_name == NULL)
    o.server_name = "localhost";
  struct rpcnet_client *cl = rpcnet_client_open(local != NULL ? local : a->to, &o);
  yyjson_doc_free(status);
  return cl;
}

int rn_ctl_call(const struct rn_ctl_args *a) {
  const char *given = a->operand_count > 1 ? a->operands[1] : "";
  const bool is_file = given[0] == '@' || strcmp(given, "-") == 0;
  const uint32_t seconds = a->seconds != UINT32_MAX ? a->seconds : 30;
  size_t bytes = strlen(given);
  char *file = is_file ? read_params(given + (given[0] == '@'), &bytes) : NULL;
  if (is_file && file == NULL)
    return EXIT_FAILURE;
  struct rpcnet_client *cl = open_client(a);
  struct rpcnet_answer *answer =
      rpcnet_client_call(cl, a->operands[0], is_file ? file : given, bytes,
                         seconds < UINT32_MAX / 1000 ? seconds * 1000 : UINT32_MAX);
  const int status = a->json ? print_json(answer) : print_answer(answer);
  rpcnet_answer_free(answer);
  rpcnet_client_close(cl);
  free(file);
  return status;
}
