/* tools/call/rpcnet_call.c: rpcnet-call, which makes one call for a person. The answer goes to
 * stdout unchanged, unless that is a terminal. */
#include <argp.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <rpcnet/client.h>

#include "sys/dev.h"
#include "tools/call/terminal.h"

#define ITEM_MAX ((size_t)1 << 20)

enum { OPT_CA = 256, OPT_CERT, OPT_KEY, OPT_NAME, OPT_TIMEOUT, OPT_VERIFY };

static const struct argp_option options[] = {
  { "stream", 's', NULL, 0, "METHOD is a streaming method", 0 },
  { "ca", OPT_CA, "FILE", 0,
    "Verify the server with this PEM certificate (default: only your own rpcnetd --dev is "
    "verified)",
    0 },
  { "verify", OPT_VERIFY, NULL, 0, "Verify the server with the certificates that librpcnet trusts",
    0 },
  { "cert", OPT_CERT, "FILE", 0,
    "Present this PEM certificate to a server that asks for one; needs --key", 0 },
  { "key", OPT_KEY, "FILE", 0, "Private key of --cert, PEM", 0 },
  { "server-name", OPT_NAME, "NAME", 0, "Name the certificate must carry (default localhost)", 0 },
  { "timeout", OPT_TIMEOUT, "SECONDS", 0, "How long the answer may take (default 30)", 0 },
  { 0 },
};
static const char doc[] =
    "Calls a method and prints what it answers.\vTEXT is sent as the parameters; without it they "
    "are empty. With --stream, each TEXT is an item; without any, each line of standard input is "
    "one. An item cannot be empty, so empty lines are left out. The items that come back are "
    "printed a line each. A terminal gets control characters as \\xNN. Exit status: 1 if the call "
    "or an item failed, with the reason on stderr; 2 for a wrong command line.\n\n"
    "Examples: rpcnet-call 172.28.80.10:8080 reverse hello\n"
    "          rpcnet-call --stream 172.28.80.10:8080 echo_stream one two three";

const char *argp_program_version = "rpcnet-call " RN_VERSION;

struct call {
  const char *server, *method;
  struct rpcnet_client_options options;
  const char **texts; /* the parameters, or items */
  uint32_t text_count, next_text;
  bool is_stream;
  uint32_t timeout_s;
  uint32_t still_s;     /* seconds of waiting since an item came or went */
  int bell;             /* eventfd: the stream has news */
  char input[ITEM_MAX]; /* bytes of stdin that have not been sent yet */
  size_t input_bytes;
  bool input_over;
  bool blocked; /* flow control allows no more items yet */
  bool done;
  int status;
};

static error_t parse(int key, char *arg, struct argp_state *state) {
  struct call *c = state->input;
  char *end = arg;
  unsigned long s;
  switch (key) {
  case 's':
    c->is_stream = true;
    return 0;
  case OPT_CA:
    c->options.ca = arg;
    c->options.unverified = 0;
    return 0;
  case OPT_VERIFY:
    c->options.unverified = 0;
    return 0;
  case OPT_CERT:
    c->options.cert = arg;
    return 0;
  case OPT_KEY:
    c->options.key = arg;
    return 0;
  case OPT_NAME:
    c->options.server_name = arg;
    return 0;
  case OPT_TIMEOUT:
    s = strtoul(arg, &end, 10);
    if (end == arg || *end != '\0' || s == 0 || s > 86400)
      argp_error(state, "--timeout is a number from 1 to 86400");
    c->timeout_s = (uint32_t)s;
    return 0;
  case ARGP_KEY_ARG:
    if (state->arg_num == 0)
      c->server = arg;
    if (state->arg_num == 1)
      c->method = arg;
    if (state->arg_num >= 2)
      c->texts[c->text_count++] = arg;
    return 0;
  case ARGP_KEY_END:
    if (c->text_count > 1 && !c->is_stream)
      argp_error(state, "a unary method has one TEXT: put it in quotes, or use --stream");
    for (uint32_t i = 0; c->is_stream && c->text_count > 1 && i < c->text_count; i++) {
      if (c->texts[i][0] == '\0')
        argp_error(state, "an item cannot be empty: that would end the stream");
    }
    if (state->arg_num < 2)
      argp_error(state, "the server's ADDRESS:PORT and a method are needed");
    return 0;
  default:
    return ARGP_ERR_UNKNOWN;
  }
}

/* Ends the call with an error. */
static void fail(struct call *c, const char *what, const char *why) {
  fprintf(stderr, "rpcnet-call: %s: %s\n", what, why);
  c->status = EXIT_FAILURE;
  c->done = true;
}

/* Prints a result or an item as a line, or why there is none. */
static void print_answer(struct call *c, const struct rpcnet_answer *a) {
  if (a->status == RPCNET_ANSWER_OK && a->failed_item == 0) {
    if (!rn_terminal_result("rpcnet-call", a->data, a->len, true)) {
      c->status = EXIT_FAILURE;
      c->done = true;
    }
    return;
  }
  fputs("rpcnet-call: ", stderr);
  rn_terminal_put(stderr, a->data, a->len, false);
  if (c->is_stream && a->status == RPCNET_ANSWER_ERROR)
    fputs(" (a stream does not say why: the method may be unknown, not a streaming one, denied or "
          "without workers, or its handler has failed)",
          stderr);
  putc('\n', stderr);
  c->status = EXIT_FAILURE;
}

static void call_once(struct call *c, struct rpcnet_client *cl) {
  const char *params = c->text_count > 0 ? c->texts[0] : "";
  struct rpcnet_answer *a =
      rpcnet_client_call(cl, c->method, params, strlen(params), c->timeout_s * 1000);
  print_answer(c, a);
  rpcnet_answer_free(a);
}

/* ---- a streaming call ---- */

static void on_ready(void *user, struct rpcnet_stream *s) {
  (void)s;
  (void)eventfd_write(((struct call *)user)->bell, 1);
}

static void print_items(struct call *c, struct rpcnet_stream *s) {
  struct rpcnet_answer *a;
  while (!c->done && (a = rpcnet_stream_next(s, 0)) != NULL) {
    c->done = a->status != RPCNET_ANSWER_OK;
    if (a->status != RPCNET_ANSWER_END)
      print_answer(c, a);
    rpcnet_answer_free(a);
    c->still_s = 0;
  }
}

/* The length of the next line of standard input, without its end. The caller then removes *used
 * bytes from c->input. False: there is no whole line yet. */
static bool next_line(struct call *c, size_t *len, size_t *used) {
  struct pollfd p = { .fd = STDIN_FILENO, .events = POLLIN };
  const char *end = memchr(c->input, '\n', c->input_bytes);
  if (end == NULL && !c->input_over && c->input_bytes < ITEM_MAX && poll(&p, 1, 0) > 0) {
    const ssize_t n = read(STDIN_FILENO, c->input + c->input_bytes, ITEM_MAX - c->input_bytes);
    if (n < 0 && errno != EAGAIN && errno != EINTR)
      fail(c, "standard input", strerror(errno));
    c->input_over = n == 0;
    c->input_bytes += n > 0 ? (size_t)n : 0;
    end = memchr(c->input, '\n', c->input_bytes);
  }
  *len = end != NULL ? (size_t)(end - c->input) : c->input_bytes;
  *used = *len + (end != NULL);
  return end != NULL || (c->input_over && *len > 0) || *len == ITEM_MAX;
}

/* False: flow control allows no more yet. Empty items are left out: they would end the stream. */
static bool send_item(struct call *c, struct rpcnet_stream *s, const char *data, size_t len) {
  const int status = len > 0 ? rpcnet_stream_send(s, data, len, 0) : RPCNET_OK;
  if (status == RPCNET_OK)
    c->still_s = 0;
  else if (status != RPCNET_AGAIN && status != RPCNET_CLOSED) /* a closed stream says why itself */
    fail(c, c->method, "there is no memory for an item");
  c->blocked = status != RPCNET_OK;
  return !c->blocked;
}

/* Sends the remaining items. Stops when the server takes no more. */
static void send_items(struct call *c, struct rpcnet_stream *s) {
  size_t len, used;
  while (c->next_text < c->text_count) {
    const char *text = c->texts[c->next_text];
    if (!send_item(c, s, text, strlen(text)))
      return;
    c->next_text++;
  }
  c->input_over |= c->text_count > 0;
  while (next_line(c, &len, &used)) {
    if (!send_item(c, s, c->input, len))
      return;
    c->input_bytes -= used;
    memmove(c->input, c->input + used, c->input_bytes);
  }
  if (c->input_over)
    (void)rpcnet_stream_end(s);
}

/* The library's thread keeps the connection alive while this one waits for a slow stdout. Only
 * waits for the server count for the timeout. */
static void talk(struct call *c, struct rpcnet_client *cl) {
  struct pollfd fds[] = { { .fd = c->bell, .events = POLLIN }, { .events = POLLIN } };
  struct rpcnet_stream *s = rpcnet_stream_open(cl, c->method, on_ready, c);
  while (!c->done && c->still_s < c->timeout_s) {
    eventfd_t rings;
    send_items(c, s);
    fds[1].fd = c->input_over || c->blocked ? -1 : STDIN_FILENO;
    c->still_s += !c->done && poll(fds, 2, 1000) == 0 && fds[1].fd < 0;
    (void)eventfd_read(c->bell, &rings);
    print_items(c, s);
  }
  if (!c->done) {
    fprintf(stderr, "rpcnet-call: nothing came for %u seconds\n", c->timeout_s);
    c->status = EXIT_FAILURE;
  }
  rpcnet_stream_close(s);
}

int main(int argc, char **argv) {
  static struct call c = { .options = { RPCNET_SIZE(c.options), .unverified = 1,
                                        .server_name = "localhost" },
                           .timeout_s = 30 };
  const struct argp argp = {
    options, parse, "ADDRESS:PORT METHOD [TEXT...]", doc, NULL, NULL, NULL
  };
  argp_err_exit_status = 2;
  c.texts = calloc((size_t)argc, sizeof(c.texts[0]));
  if (c.texts == NULL)
    return EXIT_FAILURE;
  argp_parse(&argp, argc, argv, 0, NULL, &c);
  if (fcntl(STDOUT_FILENO, F_GETFD) < 0) /* a descriptor of the client would get its number */
    fail(&c, "standard output", strerror(errno));
  else if (c.is_stream && c.text_count == 0 && fcntl(STDIN_FILENO, F_GETFD) < 0)
    fail(&c, "standard input", strerror(errno));
  else if (c.is_stream && (c.bell = eventfd(0, EFD_NONBLOCK)) < 0)
    fail(&c, "eventfd", strerror(errno));
  struct rn_target server;
  if (rn_target_parse(c.server, strlen(c.server), RN_DEV_PORT, &server) == NULL &&
      rn_dev_serves(&server))
    c.options.unverified = 0;
  c.options.thread = c.is_stream;
  struct rpcnet_client *cl = !c.done ? rpcnet_client_open(c.server, &c.options) : NULL;
  if (!c.done)
    (c.is_stream ? talk : call_once)(&c, cl);
  rpcnet_client_close(cl);
  free(c.texts);
  return c.status;
}
