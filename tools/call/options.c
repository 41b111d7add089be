/* tools/call/options.c */
#include "tools/call/options.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "client/socket/congestion.h"

#define HASH_KEY_MAX 1024u

enum {
  OPT_CA = 256,
  OPT_CERT,
  OPT_CODEC,
  OPT_CONGESTION,
  OPT_DEFINITION,
  OPT_DESCRIBE,
  OPT_HASH_KEY,
  OPT_JSON,
  OPT_KEEP_EMPTY,
  OPT_KEY,
  OPT_LIST,
  OPT_NAME,
  OPT_RAW,
  OPT_TIMEOUT,
  OPT_TRACEPARENT,
  OPT_TRACESTATE,
  OPT_VERIFY,
};

static const struct argp_option options[] = {
  { "stream", 's', NULL, 0, "METHOD is a streaming method", 0 },
  { "file", 'f', "FILE", 0,
    "Send all bytes of FILE in place of a TEXT; - is standard input. For a stream it may be "
    "repeated",
    0 },
  { "raw", OPT_RAW, NULL, 0,
    "Add no newline to what comes back. With --stream, also send standard input or each FILE in "
    "pieces, whatever its bytes and size",
    0 },
  { "keep-empty", OPT_KEEP_EMPTY, NULL, 0,
    "With --stream, empty lines and an only TEXT that is empty are items too", 0 },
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
  { "timeout", OPT_TIMEOUT, "SECONDS", 0,
    "How long the answer may take, such as 0.5 (default 30). For a stream, the longest wait for an "
    "item (default: no limit)",
    0 },
  { "congestion", OPT_CONGESTION, "NAME", 0,
    "Congestion controller for what is sent: " RN_CONGESTION_NAMES " (default cubic)", 0 },
  { "verbose", 'v', NULL, 0, "Print the answer's status code and metadata on stderr", 0 },
  { NULL, 0, NULL, 0, "The context of the call:", 1 },
  { "metadata", 'H', "KEY=VALUE", 0,
    "Send this entry to the handler; may be repeated. 'Name: value' works too, as in HTTP", 0 },
  { "hash-key", OPT_HASH_KEY, "KEY", 0,
    "With consistent_hash, a director sends calls with the same key to the same worker", 0 },
  { "traceparent", OPT_TRACEPARENT, "TEXT", 0, "Make the call part of this W3C trace", 0 },
  { "tracestate", OPT_TRACESTATE, "TEXT", 0, "Send this with --traceparent", 0 },
  { NULL, 0, NULL, 0, "Typed methods:", 2 },
  { "list", OPT_LIST, NULL, 0, "Print the methods that you may call, and their types", 0 },
  { "describe", OPT_DESCRIBE, NULL, 0, "Print the types of METHOD, and a request to start from",
    0 },
  { "json", OPT_JSON, NULL, 0,
    "TEXT and the answer are JSON, which is converted to and from the method's codec. With --list "
    "or --describe: print the descriptions as JSON",
    0 },
  { "definition", OPT_DEFINITION, "FILE", 0,
    "Take the types from this definition, such as kv.rpc.rs, and not from the server", 0 },
  { "codec", OPT_CODEC, "CODEC", 0, "Codec of --definition: bincode (default), msgpack or json",
    0 },
  { 0 },
};
static const char usage[] =
    "ADDRESS:PORT METHOD [TEXT...]\nADDRESS:PORT --list\nADDRESS:PORT --describe METHOD";
static const char doc[] =
    "Calls a method and prints what it answers.\vTEXT is sent as the parameters; without it they "
    "are empty. With --stream, each TEXT is an item; without any, each line of standard input is "
    "one. Without --keep-empty, empty lines are left out. The items that come back are "
    "printed a line each. A terminal gets control characters as \\xNN. Exit status: 1 if the call "
    "or an item failed, with the reason on stderr; 2 for a wrong command line. The reason ends "
    "with its status code, unless stderr is no terminal and none of --verbose, --json, --raw and "
    "the options of the context is given.\n\n"
    "With --json, the method's description says whether it has streams, and the TEXT - stands for "
    "standard input. An error of the service is printed as {\"Err\":...}. The exit status is 2 if "
    "the JSON does not fit the method.\n\n"
    "Examples: rpcnet-call 172.28.80.10:8080 reverse hello\n"
    "          rpcnet-call --stream 172.28.80.10:8080 echo_stream one two three\n"
    "          rpcnet-call localhost classify --file cat.jpg -H 'Tenant: blue'\n"
    "          rpcnet-call localhost --stream --raw transcode <in.mkv >out.mp4\n"
    "          rpcnet-call localhost --list\n"
    "          rpcnet-call localhost --json Kv.get '{\"key\":\"a\"}'";

const char *argp_program_version = "rpcnet-call " RN_VERSION;

/* With --definition, these two need no server. */
static void check_question(struct call *c, struct argp_state *state) {
  const unsigned int names = c->describes;
  if (c->text_count > 0 && c->texts[0].path != NULL)
    argp_error(state, "--list and --describe take no --file");
  if (c->lists && c->describes)
    argp_error(state, "--list and --describe exclude each other");
  if (c->definition != NULL && state->arg_num == names)
    c->method = c->server;
  else if (state->arg_num != names + 1 && c->lists)
    argp_error(state, "--list takes the server's ADDRESS:PORT, and nothing else");
  else if (state->arg_num != names + 1)
    argp_error(state, "--describe takes the server's ADDRESS:PORT and a method, and nothing else");
}

static void check_call(const struct call *c, struct argp_state *state) {
  if (c->definition != NULL && !c->is_json)
    argp_error(state, "--definition needs --json, --list or --describe");
  if (c->text_count > 1 && !c->is_stream && !c->is_json)
    argp_error(state, "a unary method has one TEXT or --file: put it in quotes, or use --stream");
  if (c->keeps_empty && (!c->is_stream || c->is_json))
    argp_error(state, "--keep-empty needs --stream, without --json");
  if (c->is_raw && (c->is_json || c->keeps_empty))
    argp_error(state, "--raw excludes --json and --keep-empty");
  if (state->arg_num < 2)
    argp_error(state, "the server's ADDRESS:PORT and a method are needed");
}

static void check_all(struct call *c, struct argp_state *state) {
  if (c->context.trace_state != NULL && c->context.trace == NULL)
    argp_error(state, "--tracestate needs --traceparent");
  if (c->codec != NULL && c->definition == NULL)
    argp_error(state, "--codec needs --definition: a server names its codec itself");
  if ((c->describes || c->is_json) && c->method != NULL && c->method[0] == '\0')
    argp_error(state, "the name of a method cannot be empty");
  if (c->lists || c->describes)
    check_question(c, state);
  else
    check_call(c, state);
}

static void set_trace(struct call *c, const char *text, struct argp_state *state) {
  c->context.trace = &c->trace;
  if (!rpcnet_trace_parse(text, &c->trace))
    argp_error(state, "--traceparent has the form "
                      "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01");
}

/* Removes blanks and tabs from both ends. */
static char *trimmed(char *text) {
  size_t len = strlen(text);
  while (len > 0 && (text[len - 1] == ' ' || text[len - 1] == '\t'))
    text[--len] = '\0';
  return text + strspn(text, " \t");
}

/* Reads "key=value", or a header of HTTP: "Name: value". */
static void add_metadata(struct call *c, char *entry, struct argp_state *state) {
  const size_t len = strcspn(entry, "=:");
  const bool is_header = entry[len] == ':';
  for (size_t i = 0; is_header && i < len; i++)
    entry[i] = (char)tolower((unsigned char)entry[i]);
  if (len == 0 || len > UINT8_MAX || entry[len] == '\0' ||
      strspn(entry, "abcdefghijklmnopqrstuvwxyz0123456789-_.") != len)
    argp_error(state, "--metadata is KEY=VALUE or 'Name: value', and a KEY has 1 to 255 of a-z, "
                      "0-9, -, _ and .");
  entry[len] = '\0';
  const char *value = is_header ? trimmed(entry + len + 1) : entry + len + 1;
  if (is_header && strcmp(entry, "traceparent") == 0)
    set_trace(c, value, state);
  else if (is_header && strcmp(entry, "tracestate") == 0)
    c->context.trace_state = value;
  else
    c->metadata[c->context.metadata_count++] =
        (struct rpcnet_metadata){ entry, value, strlen(value) };
}

static error_t parse_context(int key, char *arg, struct argp_state *state) {
  struct call *c = state->input;
  switch (key) {
  case 'v':
    c->is_verbose = true;
    break;
  case 'H':
    add_metadata(c, arg, state);
    break;
  case OPT_HASH_KEY:
    c->context.hash_key = arg;
    c->context.hash_key_len = strlen(arg);
    if (c->context.hash_key_len == 0 || c->context.hash_key_len > HASH_KEY_MAX)
      argp_error(state, "--hash-key has 1 to 1,024 bytes");
    break;
  case OPT_TRACEPARENT:
    set_trace(c, arg, state);
    break;
  case OPT_TRACESTATE:
    c->context.trace_state = arg;
    break;
  default:
    return ARGP_ERR_UNKNOWN;
  }
  c->explains = true;
  return 0;
}

static error_t parse(int key, char *arg, struct argp_state *state) {
  struct call *c = state->input;
  char *end = arg;
  double s = 0;
  switch (key) {
  case 's':
    c->is_stream = true;
    return 0;
  case 'f':
    c->texts[c->text_count++].path = arg;
    return 0;
  case OPT_LIST:
    c->lists = true;
    return 0;
  case OPT_DESCRIBE:
    c->describes = true;
    return 0;
  case OPT_KEEP_EMPTY:
    c->keeps_empty = true;
    return 0;
  case OPT_RAW:
    c->is_raw = true;
    return 0;
  case OPT_JSON:
    c->is_json = true;
    return 0;
  case OPT_DEFINITION:
    c->definition = arg;
    return 0;
  case OPT_CODEC:
    c->codec = arg;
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
  case OPT_CONGESTION:
    c->options.congestion = arg;
    if (!rn_congestion_parse(arg, &(enum rn_quic_cc){ 0 }))
      argp_error(state, "--congestion is one of " RN_CONGESTION_NAMES);
    return 0;
  case OPT_TIMEOUT:
    s = strtod(arg, &end);
    if (*end != '\0' || !(s >= 0.001 && s <= 86400))
      argp_error(state, "--timeout is a number of seconds from 0.001 to 86400, without a unit");
    c->timeout_ms = (uint32_t)(s * 1000 + 0.5);
    return 0;
  case ARGP_KEY_ARG:
    if (state->arg_num == 0)
      c->server = arg;
    if (state->arg_num == 1)
      c->method = arg;
    if (state->arg_num >= 2)
      c->texts[c->text_count++].bytes = rpcnet_text(arg);
    return 0;
  case ARGP_KEY_END:
    check_all(c, state);
    return 0;
  default:
    return parse_context(key, arg, state);
  }
}

const struct argp rn_call_argp = {
  .options = options, .parser = parse, .args_doc = usage, .doc = doc
};
