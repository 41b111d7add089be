/* tools/call/rpcnet_call.c: rpcnet-call, which makes one call for a person. The answer goes to
 * stdout unchanged, unless that is a terminal. */
#include <argp.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <rpcnet/client.h>

#include "sys/clock.h"
#include "sys/dev.h"
#include "tools/call/catalog.h"
#include "tools/call/definition.h"
#include "tools/call/feeder.h"
#include "tools/call/interrupt.h"
#include "tools/call/options.h"
#include "tools/call/terminal.h"
#include "wire/rpc.h"

#define ITEMS_IN_TURN 64u
#define VERSIONS_MOST 8u /* of a method, that are tried for one request */
#define EXIT_USAGE    2
#define SLICE_MS      100u   /* of waiting for an answer, between two looks for a signal */
#define DEFAULT_MS    30000u /* for a unary call, and for the connection of a stream */

/* Ends the call with an error. */
static void fail(struct call *c, const char *what, const char *why) {
  fprintf(stderr, "rpcnet-call: %s: %s\n", what, why);
  c->status = EXIT_FAILURE;
  c->done = true;
}

/* The same for a message that does not fit its type. why may quote the server. */
static void fail_typed(struct call *c, const char *what, const struct rpcnet_why *why, int status) {
  fprintf(stderr, "rpcnet-call: %s: %s: ", c->method, what);
  rn_terminal_put(stderr, why->text, strlen(why->text), false);
  putc('\n', stderr);
  c->status = status;
  c->done = true;
}

static void print_line(struct call *c, const void *data, size_t len) {
  if (!rn_terminal_result("rpcnet-call", data, len, !c->is_raw)) {
    c->status = EXIT_FAILURE;
    c->done = true;
  }
}

static void print_json(struct call *c, struct rn_message json) {
  rn_terminal_put_json(stdout, json.data, json.len);
  print_line(c, NULL, 0);
  free(json.data);
}

static void print_typed(struct call *c, const struct rpcnet_answer *a) {
  struct rn_message json;
  struct rpcnet_why why;
  bool is_error;
  if (!rn_typed_response(&c->typed, a->data, a->len, &json, &is_error, &why)) {
    fail_typed(c, "the response does not fit its type", &why, EXIT_FAILURE);
    return;
  }
  print_json(c, json);
  if (is_error)
    c->status = EXIT_FAILURE;
}

/* A script may be waiting for an unknown method to appear, so that alone costs it no further
 * call. */
static bool suggests_wrong_option(const struct call *c, const struct rpcnet_answer *a) {
  static const char streams[] = "(it is a streaming method)";
  return a->code == RPCNET_CODE_INVALID_ARGUMENT ||
         (a->code == RPCNET_CODE_UNIMPLEMENTED &&
          (c->explains || memmem(a->data, a->len, streams, strlen(streams)) != NULL));
}

/* Prints a result or an item as a line, or why there is none. */
static void print_answer(struct call *c, const struct rpcnet_answer *a) {
  struct rn_message json;
  if (a->status == RPCNET_ANSWER_OK && a->failed_item == 0) {
    if (c->is_json)
      print_typed(c, a);
    else
      print_line(c, a->data, a->len);
    c->needs_advice = c->needs_advice || rn_terminal_garbles(a->data, a->len);
    return;
  }
  c->needs_advice |= suggests_wrong_option(c, a);
  if (c->is_json && rn_typed_error(&c->typed, a, &json))
    print_json(c, json);
  fputs("rpcnet-call: ", stderr);
  const bool ends_stream = c->is_stream && a->status == RPCNET_ANSWER_ERROR;
  const bool lacks_cause = rn_wire_is_failed_text(a->data, a->len);
  if (ends_stream && !lacks_cause && !c->explains) /* scripts may look for that text */
    fputs(RN_WIRE_FAILED_TEXT ": ", stderr);
  rn_terminal_put(stderr, a->data, a->len, false);
  if (ends_stream && lacks_cause)
    fputs(" (a stream does not say why: the method may be unknown, not a streaming one, denied or "
          "without workers, or its handler has failed)",
          stderr);
  if (c->explains)
    fprintf(stderr, " [%s]", rpcnet_code_name(a->code));
  putc('\n', stderr);
  c->status = EXIT_FAILURE;
}

/* a: the answer of a unary call, or the end of a stream. */
static void print_status(const struct call *c, const struct rpcnet_answer *a) {
  if (!c->is_verbose)
    return;
  fprintf(stderr, "code: %s\n", rpcnet_code_name(a->code));
  for (size_t i = 0; i < a->metadata_count; i++) {
    fputs("metadata: ", stderr);
    rn_terminal_put(stderr, a->metadata[i].key, strlen(a->metadata[i].key), false);
    putc('=', stderr);
    rn_terminal_put(stderr, a->metadata[i].value, a->metadata[i].len, false);
    putc('\n', stderr);
  }
}

static struct rpcnet_call_options with_timeout(const struct call *c) {
  struct rpcnet_call_options o = c->context;
  o.timeout_ms = c->timeout_ms != 0 ? c->timeout_ms : DEFAULT_MS;
  const uint64_t used_ms =
      c->retry.refusals > 0 && !c->is_stream ? (rn_sys_now_ns() - c->begun_ns) / RN_NS_PER_MS : 0;
  o.timeout_ms = used_ms < o.timeout_ms ? o.timeout_ms - (uint32_t)used_ms : 1;
  return o;
}

/* The bytes to send for a TEXT. */
static struct rpcnet_str bytes_of(const struct call *c, uint32_t idx) {
  if (c->is_json)
    return (struct rpcnet_str){ c->messages[idx].data, c->messages[idx].len };
  return idx < c->text_count ? c->texts[idx].bytes : rpcnet_text("");
}

static void fail_to_read(struct call *c, const char *path, int error) {
  const char *name = strcmp(path, "-") == 0 ? "standard input" : path;
  fputs("rpcnet-call: ", stderr);
  rn_terminal_put(stderr, name, strlen(name), false);
  fprintf(stderr, ": %s\n", strerror(error));
  c->status = EXIT_USAGE;
  c->done = true;
}

/* Opens each --file for the feeder. They stay open until the program ends. */
static void open_files(struct call *c) {
  const int input = fcntl(STDIN_FILENO, F_GETFD) >= 0 ? STDIN_FILENO : -1;
  if (c->text_count == 0)
    c->texts[c->text_count++].path = "-";
  for (struct rn_source *t = c->texts; t < c->texts + c->text_count && !c->done; t++) {
    if (t->path == NULL)
      continue;
    const bool is_input = strcmp(t->path, "-") == 0;
    t->fd = is_input ? input : open(t->path, O_RDONLY | O_CLOEXEC);
    if (t->fd < 0)
      fail_to_read(c, t->path, is_input ? EBADF : errno);
  }
}

/* Reads each --file before anything is sent. */
static void read_files(struct call *c) {
  for (struct rn_source *t = c->texts; t < c->texts + c->text_count && !c->done; t++) {
    if (t->path == NULL)
      continue;
    const bool is_input = strcmp(t->path, "-") == 0;
    const int fd = is_input ? STDIN_FILENO : open(t->path, O_RDONLY | O_CLOEXEC);
    struct rn_message file = { 0 };
    if (fd < 0 || !rn_read_all(fd, &file))
      fail_to_read(c, t->path, errno);
    if (fd >= 0 && !is_input)
      close(fd);
    t->memory = file.data;
    t->bytes = (struct rpcnet_str){ file.data, file.len };
  }
}

/* Whether this answer makes the call begin again, with other types. */
static bool retries(struct call *c, const struct rpcnet_answer *a) {
  const uint64_t own = rn_schema_of_refusal(a->code, a->details, a->details_len);
  c->retries = c->is_json && own != 0 && !c->cannot_retry &&
               (a->may_have_run == 0 || c->typed.wire->idempotent) &&
               rn_schema_retries(&c->retry, c->typed.schema, own, rn_sys_now_ns());
  c->cannot_retry = !c->retries;
  return c->retries;
}

static void on_answer(void *user, const struct rpcnet_answer *a) {
  if (retries(user, a))
    return;
  print_answer(user, a);
  print_status(user, a);
}

static void call_once(struct call *c, struct rpcnet_client *cl) {
  const struct rpcnet_str params = bytes_of(c, 0);
  const struct rpcnet_call_options o = with_timeout(c);
  const uint64_t call =
      rpcnet_client_start_with(cl, c->method, params.data, params.len, &o, on_answer, c);
  if (call == 0)
    fail(c, c->method, "there is no memory for the call");
  while (call != 0 && !rn_is_interrupted() &&
         rpcnet_client_wait(cl, call, SLICE_MS) == RPCNET_AGAIN)
    continue;
}

/* ---- a streaming call ---- */

static void on_ready(void *user, struct rpcnet_stream *s) {
  (void)s;
  (void)eventfd_write(((struct call *)user)->bell, 1);
}

/* Prints a few items, so that the input gets its turn too. Raw output ends at a failed item, which
 * would leave a gap. */
static void print_items(struct call *c, struct rpcnet_stream *s) {
  for (uint32_t i = 0; i < ITEMS_IN_TURN && !c->done && !rn_is_interrupted(); i++) {
    struct rpcnet_answer *a = rpcnet_stream_next(s, 0);
    if (a == NULL)
      return;
    c->done = a->status != RPCNET_ANSWER_OK || (c->is_raw && a->failed_item != 0);
    if (!retries(c, a) && a->status != RPCNET_ANSWER_END)
      print_answer(c, a);
    if (!c->retries && a->status != RPCNET_ANSWER_OK)
      print_status(c, a);
    rpcnet_answer_free(a);
    c->still_ms = 0;
  }
  on_ready(c, s);
}

/* The length of the next line of standard input, without its end. The caller then adds *used
 * to c->input_at. False: there is no whole line yet. */
static bool next_line(struct call *c, size_t *len, size_t *used) {
  struct pollfd p = { .fd = STDIN_FILENO, .events = POLLIN };
  const char *end = memchr(c->input + c->input_at, '\n', c->input_bytes - c->input_at);
  if (end == NULL && c->input_bytes == ITEM_MAX) {
    c->input_bytes -= c->input_at;
    memmove(c->input, c->input + c->input_at, c->input_bytes);
    c->input_at = 0;
    c->cannot_retry = true;
  }
  const size_t held = c->input_bytes;
  if (end == NULL && !c->input_over && held < ITEM_MAX && poll(&p, 1, 0) > 0) {
    const ssize_t n = read(STDIN_FILENO, c->input + held, ITEM_MAX - held);
    if (n < 0 && errno != EAGAIN && errno != EINTR)
      fail(c, "standard input", strerror(errno));
    c->input_over = n == 0;
    c->input_bytes += n > 0 ? (size_t)n : 0;
    end = memchr(c->input + c->input_at, '\n', c->input_bytes - c->input_at);
  }
  *len = (end != NULL ? (size_t)(end - c->input) : c->input_bytes) - c->input_at;
  *used = *len + (end != NULL);
  return end != NULL || (c->input_over && *len > 0) || *len == ITEM_MAX;
}

/* False: flow control allows no more yet. */
static bool send_item(struct call *c, struct rpcnet_stream *s, const char *data, size_t len) {
  /* Scripts send an empty TEXT for a stream without items. */
  const bool is_meant = !c->is_json && (c->keeps_empty || c->text_count > 1 ||
                                        (c->text_count == 1 && c->texts[0].path != NULL));
  const int status = len > 0 || is_meant ? rpcnet_stream_send(s, data, len, 0) : RPCNET_OK;
  if (status == RPCNET_OK)
    c->still_ms = 0;
  else if (status != RPCNET_AGAIN && status != RPCNET_CLOSED) /* a closed stream says why itself */
    fail(c, c->method,
         status == RPCNET_TOOBIG ? "an item is longer than 64 MiB"
                                 : "there is no memory for an item");
  c->blocked = status != RPCNET_OK;
  return !c->blocked;
}

static bool is_blank(const char *line, size_t len) {
  return len == 0 || (len == 1 && line[0] == '\r');
}

/* Sends the next len bytes of c->input. A line that is wrong ends the call without its end marker,
 * so that the server does not take the stream for complete. */
static bool send_line(struct call *c, struct rpcnet_stream *s, size_t len) {
  const char *line = c->input + c->input_at;
  struct rn_message item = { 0 };
  struct rpcnet_why why = { "it is longer than 1 MiB" };
  if (!c->is_json && len == ITEM_MAX) {
    fail(c, "standard input", "a line has 1 MiB or more: send long items with --file");
    return false;
  }
  if (!c->is_json)
    return send_item(c, s, line, len);
  if (!is_blank(line, len) &&
      (len == ITEM_MAX || !rn_typed_request(&c->typed, line, len, &item, &why))) {
    char what[32];
    snprintf(what, sizeof(what), "line %" PRIu64, c->line_count + 1);
    fail_typed(c, what, &why, EXIT_USAGE);
    return false;
  }
  const bool sent = send_item(c, s, item.data, item.len);
  c->line_count += sent;
  free(item.data);
  return sent;
}

/* Sends the remaining items. Stops when the server takes no more. */
static void send_items(struct call *c, struct rpcnet_stream *s) {
  size_t len, used;
  while (c->next_text < c->text_count) {
    const struct rpcnet_str item = bytes_of(c, c->next_text);
    if (!send_item(c, s, item.data, item.len))
      return;
    c->next_text++;
  }
  c->input_over |= c->text_count > 0;
  while (!rn_is_interrupted() && next_line(c, &len, &used)) {
    if (!send_line(c, s, len))
      return;
    c->input_at += used;
  }
  if (c->input_over && !rn_is_interrupted()) /* Ctrl-C also ends the writer of a pipe */
    (void)rpcnet_stream_end(s);
}

/* Waits for the bell, or for `input` unless that is -1, and prints what has come. is_timed: the
 * program waits only for the server, so the time counts for --timeout. */
static void await_items(struct call *c, struct rpcnet_stream *s, int input, bool is_timed) {
  struct pollfd fds[] = { { .fd = c->bell, .events = POLLIN }, { .fd = input, .events = POLLIN } };
  const uint32_t left_ms = c->timeout_ms != 0 ? c->timeout_ms - c->still_ms : UINT32_MAX;
  const uint32_t wait_ms = left_ms < 1000 ? left_ms : 1000;
  eventfd_t rings;
  if (!c->done && left_ms == 0) {
    fprintf(stderr, "rpcnet-call: nothing came for %.8g seconds\n", c->timeout_ms / 1000.0);
    c->status = EXIT_FAILURE;
    c->done = true;
  }
  if (!c->done && poll(fds, 2, (int)wait_ms) == 0 && is_timed)
    c->still_ms += wait_ms;
  (void)eventfd_read(c->bell, &rings);
  print_items(c, s);
}

static void pipe_lines(struct call *c, struct rpcnet_stream *s) {
  while (!c->done && !rn_is_interrupted()) {
    send_items(c, s);
    const bool reads = !c->input_over && !c->blocked;
    await_items(c, s, reads ? STDIN_FILENO : -1, !reads);
  }
}

/* This thread gets the signals, so only it can tell the end of the input from Ctrl-C. */
static void pipe_bytes(struct call *c, struct rpcnet_stream *s) {
  struct rn_feeder f = {
    .stream = s, .sources = c->texts, .source_count = c->text_count, .bell = c->bell
  };
  const int error = rn_feeder_start(&f);
  if (error != 0) {
    fail(c, "cannot start a thread", strerror(error));
    return;
  }
  for (enum rn_feeder_state state = f.state; !c->done && !rn_is_interrupted(); state = f.state) {
    if (state == RN_FEEDER_FAILED)
      fail_to_read(c, f.source->path != NULL ? f.source->path : "TEXT", f.error);
    else if (state == RN_FEEDER_DONE && !c->input_over)
      (void)rpcnet_stream_end(s);
    c->input_over = state == RN_FEEDER_DONE;
    if (atomic_exchange(&f.has_sent, false))
      c->still_ms = 0;
    await_items(c, s, -1, state != RN_FEEDER_READS);
  }
  rn_feeder_stop(&f);
}

/* The library's thread keeps the connection alive while this one waits for a slow stdout. */
static void talk(struct call *c, struct rpcnet_client *cl) {
  struct rpcnet_stream *s = rpcnet_stream_open_with(cl, c->method, &c->context, on_ready, c);
  (c->is_raw ? pipe_bytes : pipe_lines)(c, s);
  rpcnet_stream_close(s);
}

/* ---- typed methods ---- */

/* Decides by the method's kind what the TEXTs stand for. */
static void take_texts(struct call *c) {
  const struct rn_description *d = c->typed.wire;
  const bool from_input =
      c->text_count == 1 && c->texts[0].path == NULL && rpcnet_str_is(c->texts[0].bytes, "-");
  struct rn_message input = { 0 };
  struct rpcnet_why why = { "the method takes one, so put it in quotes" };
  c->is_stream = d->takes_stream || d->gives_stream;
  if (!d->takes_stream && c->text_count > 1)
    fail_typed(c, "too many requests", &why, EXIT_USAGE);
  else if (!d->takes_stream && from_input && !rn_read_all(STDIN_FILENO, &input))
    fail(c, "standard input", strerror(errno));
  c->text_count = !d->takes_stream ? 1 : from_input ? 0 : c->text_count;
  if (from_input)
    c->texts[0] = (struct rn_source){ .bytes = { input.data, input.len }, .memory = input.data };
}

/* Takes the server's version of the method that has this schema, or else its next one. */
static void fetch_version(struct call *c, uint64_t schema) {
  struct rn_catalog catalog = { NULL, c->server, c->options, with_timeout(c) };
  catalog.context.schema = schema;
  rn_typed_fini(&c->typed);
  c->definition = NULL;
  c->done = !rn_catalog_find(&catalog, c->method, &c->typed);
  c->status = c->done ? EXIT_FAILURE : EXIT_SUCCESS;
}

/* The handler may speak first, so standard input gets only a moment. */
static bool first_line_fits(struct call *c, struct rpcnet_why *why) {
  struct rn_message item = { 0 };
  size_t len, used;
  if (c->input_bytes == 0)
    (void)poll(&(struct pollfd){ .fd = STDIN_FILENO, .events = POLLIN }, 1, SLICE_MS);
  const bool fits = !next_line(c, &len, &used) || is_blank(c->input, len) || len == ITEM_MAX ||
                    rn_typed_request(&c->typed, c->input, len, &item, why);
  free(item.data);
  return fits;
}

/* Returns the number of the first TEXT or line that does not fit the types; 0: there is none. */
static uint32_t convert_each(struct call *c, struct rpcnet_why *why) {
  if (c->text_count == 0)
    return first_line_fits(c, why) ? 0 : 1;
  for (uint32_t i = 0; i < c->text_count; i++) {
    const struct rpcnet_str json = c->texts[i].bytes;
    free(c->messages[i].data);
    c->messages[i].data = NULL;
    if (!rn_typed_request(&c->typed, json.data, json.len, &c->messages[i], why))
      return i + 1;
  }
  return 0;
}

/* Converts each TEXT before anything is sent, for a version of the method that they fit. */
static void convert_texts(struct call *c) {
  const uint64_t first = c->typed.schema;
  struct rpcnet_why why;
  uint32_t bad;
  for (uint32_t n = 0; !c->done && (bad = convert_each(c, &why)) != 0; n++) {
    if (c->definition == NULL && n < VERSIONS_MOST && (n == 0 || c->typed.schema != first)) {
      fetch_version(c, c->typed.schema + 1);
      continue;
    }
    char what[32] = "request";
    if (c->typed.wire->takes_stream)
      snprintf(what, sizeof(what), "%s %u", c->text_count > 0 ? "item" : "line", bad);
    fail_typed(c, what, &why, EXIT_USAGE);
  }
  c->context.schema = c->typed.schema | (c->definition != NULL ? RN_SCHEMA_UNDESCRIBED : 0);
}

/* After a worker has refused the schema. */
static void begin_again(struct call *c) {
  c->done = c->retries = c->blocked = false;
  c->line_count = c->input_at = c->next_text = 0;
  if (c->context.hash_key_len == 0 && c->retry.hash_key != 0) {
    c->context.hash_key = &c->retry.hash_key;
    c->context.hash_key_len = sizeof(c->retry.hash_key);
  }
  (void)poll(NULL, 0, (int)c->retry.pause_ms);
  if (c->retry.wanted != c->typed.schema)
    fetch_version(c, c->retry.wanted);
  convert_texts(c);
}

static void make_call(struct call *c, struct rpcnet_client *cl) {
  c->begun_ns = rn_sys_now_ns();
  while (!c->done) {
    (c->is_stream ? talk : call_once)(c, cl);
    if (!c->retries || rn_is_interrupted())
      return;
    begin_again(c);
  }
}

/* Answers --list and --describe, or prepares the call for --json. */
static void look_up(struct call *c) {
  char *definition = c->definition != NULL ? rn_definition_read(c->definition, c->codec) : NULL;
  const struct rn_catalog catalog = { definition, c->server, c->options, with_timeout(c) };
  bool good = definition != NULL || c->definition == NULL;
  if (c->lists)
    good = good && rn_catalog_list(&catalog, c->is_json);
  else if (c->describes)
    good = good && rn_catalog_describe(&catalog, c->method, c->is_json);
  else
    good = good && rn_catalog_find(&catalog, c->method, &c->typed);
  free(definition);
  c->status = good ? EXIT_SUCCESS : EXIT_FAILURE;
  c->done = !good || c->lists || c->describes;
  if (!c->done)
    take_texts(c);
  convert_texts(c);
}

int main(int argc, char **argv) {
  static struct call c = { .options = { RPCNET_SIZE(c.options), .unverified = 1,
                                        .directors = RPCNET_DIRECTORS_NAMED,
                                        .server_name = "localhost" },
                           .context = { RPCNET_SIZE(c.context) } };
  argp_err_exit_status = EXIT_USAGE;
  c.texts = calloc((size_t)argc, sizeof(c.texts[0]));
  c.messages = calloc((size_t)argc, sizeof(c.messages[0]));
  c.context.metadata = c.metadata = calloc((size_t)argc, sizeof(c.metadata[0]));
  if (c.texts == NULL || c.messages == NULL || c.metadata == NULL)
    return EXIT_FAILURE;
  argp_parse(&rn_call_argp, argc, argv, ARGP_IN_ORDER, NULL, &c);
  c.explains |= c.is_json || c.is_raw || isatty(STDERR_FILENO);
  struct rn_target server;
  if (c.server != NULL &&
      rn_target_parse(c.server, strlen(c.server), RN_DEV_PORT, &server) == NULL &&
      rn_dev_serves(&server))
    c.options.unverified = 0;
  if (fcntl(STDOUT_FILENO, F_GETFD) < 0) /* a descriptor of the client would get its number */
    fail(&c, "standard output", strerror(errno));
  else if (c.is_raw && c.is_stream)
    open_files(&c);
  else
    read_files(&c);
  if (!c.done && (c.lists || c.describes || c.is_json))
    look_up(&c);
  if (!c.done && c.is_stream && c.text_count == 0 && fcntl(STDIN_FILENO, F_GETFD) < 0)
    fail(&c, "standard input", strerror(errno));
  else if (!c.done && c.is_stream && (c.bell = eventfd(0, EFD_NONBLOCK)) < 0)
    fail(&c, "eventfd", strerror(errno));
  c.options.thread = c.is_stream;
  c.options.connect_ms = c.is_stream && c.timeout_ms == 0 ? DEFAULT_MS : 0;
  struct rpcnet_client *cl = !c.done ? rpcnet_client_open(c.server, &c.options) : NULL;
  rn_interrupt_watch();
  make_call(&c, cl);
  rpcnet_client_close(cl);
  rn_interrupt_finish();
  if (c.needs_advice && !c.is_json)
    rn_catalog_advise(&(struct rn_catalog){ NULL, c.server, c.options, with_timeout(&c) }, c.method,
                      c.is_stream);
  rn_typed_fini(&c.typed);
  for (int i = 0; i < argc; i++) {
    free(c.messages[i].data);
    free(c.texts[i].memory);
  }
  free(c.messages);
  free(c.metadata);
  free(c.texts);
  return c.status;
}
