/* attach/options.c */
#include "attach/options.h"

#include <argp.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "attach/bytes.h"
#include "config/number.h"
#include "sys/clock.h"
#include "sys/log.h"
#include "sys/read_file.h"
#include "util/err.h"

#define EXIT_USAGE 2
#define MIB        (UINT64_C(1) << 20)
#define HOUR_NS    (3600 * RN_NS_PER_S)

enum {
  OPT_GRPC = 256,
  OPT_CONCURRENCY,
  OPT_IDEMPOTENT,
  OPT_SOCKET,
  OPT_NAME,
  OPT_LOG,
  OPT_SET,
  OPT_UNARY,
  OPT_STREAM,
  OPT_ALLOW,
  OPT_HEALTH,
  OPT_NO_HEALTH,
  OPT_SILENCE,
  OPT_DRAIN,
  OPT_MESSAGE,
};

/* In the order of their keys. */
static const struct argp_option options[] = {
  { "grpc", OPT_GRPC, "SERVER", 0, "HOST:PORT, unix:PATH or unix-abstract:NAME, without TLS", 1 },
  { "concurrency", OPT_CONCURRENCY, "[PATTERN=]N", 0,
    "Run at most N calls at once. Methods that match a PATTERN share N slots of their own; may be "
    "repeated (default: no fixed limit)",
    2 },
  { "idempotent", OPT_IDEMPOTENT, "PATTERN", 0,
    "Retry these unary methods if the server is lost; may be repeated", 2 },
  { "socket", OPT_SOCKET, "PATH", 0,
    "The node's socket (default: $RPCNET_APP_SOCKET, /run/rpcnet/app.sock, or that of a "
    "development node)",
    6 },
  { "name", OPT_NAME, "NAME", 0, "How `rpcnetctl apps` shows this service", 6 },
  { "log-level", OPT_LOG, "LEVEL", 0, "error, warn, info (default) or debug", 6 },
  { "descriptor-set", OPT_SET, "FILE", 0,
    "Serve the methods of this FileDescriptorSet; may be repeated", 3 },
  { "unary", OPT_UNARY, "METHOD", 0, "Serve this unary method; may be repeated", 3 },
  { "stream", OPT_STREAM, "METHOD", 0,
    "Serve this method, which streams in either direction or in both; may be repeated", 3 },
  { "allow", OPT_ALLOW, "PATTERN", 0, "Serve only the methods that match; may be repeated", 3 },
  { "health-service", OPT_HEALTH, "NAME", 0,
    "Require this service to be SERVING (default: the whole server, if it has a health service)",
    4 },
  { "no-health", OPT_NO_HEALTH, NULL, 0, "Send no health checks", 4 },
  { "silence-timeout", OPT_SILENCE, "DURATION", 0,
    "Fail the calls of a server that acknowledges no HTTP/2 frame for this long. It gets no new "
    "calls after a tenth of that (default 30s)",
    5 },
  { "drain-timeout", OPT_DRAIN, "DURATION", 0, "For open calls after SIGTERM (default 1h)", 5 },
  { "max-message", OPT_MESSAGE, "SIZE", 0, "Of a response, after inflating (default 64MiB)", 5 },
  { 0 },
};

static const char doc[] =
    "Makes an unchanged gRPC server a service of the rpcnet node on this machine.\v"
    "Without --descriptor-set, --unary and --stream, the server's reflection tells the methods. A "
    "METHOD is shop.v1.Shop/GetItem or shop.v1.Shop.GetItem. A PATTERN is a METHOD, or its "
    "beginning and a *. The service is attached only while the server is reachable and healthy. "
    "SIGTERM lets open calls finish. Exit status: 2 for a wrong command line, 1 for other "
    "failures.\n\n"
    "Example: rpcnet-attach --grpc localhost:50051 --concurrency 2";

const char *argp_program_version = "rpcnet-attach " RN_VERSION;

/* One option of the command line. */
struct given {
  struct argp_state *state;
  int key;
  const char *arg;
};

static void refuse_if(struct given g, const char *wrong) {
  if (wrong != NULL)
    argp_error(g.state, "--%s %s: %s", options[g.key - OPT_GRPC].name, g.arg, wrong);
}

static uint64_t number(struct given g, const char *text, enum rn_config_type type, uint64_t least,
                       uint64_t most, const char *expected) {
  uint64_t n = 0;
  if (rn_config_number_parse(type, text, strlen(text), &n) != NULL || n < least || n > most)
    refuse_if(g, expected);
  return n;
}

/* NULL: the text does not have this prefix. */
static const char *after(const char *text, const char *prefix) {
  return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : NULL;
}

static const char *take_server(struct rn_at_options *o, const char *arg) {
  const char *abstract = after(arg, "unix-abstract:");
  const char *path = abstract != NULL ? abstract : after(arg, "unix:");
  if (o->server != NULL)
    return "there is only one server: run rpcnet-attach once for each";
  o->server = arg;
  o->authority = path != NULL ? "localhost" : arg;
  if (path == NULL)
    return strchr(arg, '/') != NULL ? "expected HOST:PORT or unix:PATH"
                                    : rn_target_parse(arg, strlen(arg), 0, &o->target);
  const size_t len = strlen(path);
  if (len == 0 || len >= sizeof(o->unix_socket.sun_path))
    return "a socket's path has 1 to 107 bytes";
  o->unix_socket.sun_family = AF_UNIX;
  memcpy(o->unix_socket.sun_path + (abstract != NULL), path, len + (abstract == NULL));
  o->unix_bytes = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + len + 1);
  return NULL;
}

static void add_pattern(struct given g, struct rn_routes *to, const char *text, size_t len) {
  const size_t skip = text[0] == '/';
  char *pattern = rn_at_need(strndup(text + skip, len - skip));
  char *slash = strchr(pattern, '/');
  if (slash != NULL)
    *slash = '.';
  const int err = rn_routes_add(to, pattern);
  if (err == RN_OK)
    return;
  free(pattern);
  refuse_if(g, err == RN_ERR_EXIST   ? "it is given twice"
               : err == RN_ERR_LIMIT ? "there are more than 64 patterns"
                                     : "a pattern has 1 to 127 bytes, and a * only at its end");
}

static void add_group(struct given g, struct rn_at_options *o) {
  const char *equals = strchr(g.arg, '=');
  if (equals != NULL)
    add_pattern(g, &o->groups, g.arg, (size_t)(equals - g.arg));
  else
    add_pattern(g, &o->groups, "*", 1);
  o->slots[o->groups.count - 1] =
      (uint32_t)number(g, equals != NULL ? equals + 1 : g.arg, RN_CONFIG_UINT, 1,
                       RN_ATTACH_PLACES_MAX, "expected a number from 1 to 1000000");
}

static enum rn_log_level log_level(struct given g) {
  static const char *const names[RN_LOG_LEVEL_COUNT] = { "error", "warn", "info", "debug" };
  for (enum rn_log_level level = 0; level < RN_LOG_LEVEL_COUNT; level++) {
    if (strcmp(g.arg, names[level]) == 0)
      return level;
  }
  refuse_if(g, "expected error, warn, info or debug");
  return RN_LOG_INFO;
}

static error_t parse_settings(int key, char *arg, struct argp_state *state) {
  struct rn_at_options *o = state->input;
  const struct given g = { state, key, arg };
  struct stat file;
  switch (key) {
  case OPT_GRPC:
    refuse_if(g, take_server(o, arg));
    break;
  case OPT_SET:
    o->has_sets = true;
    o->has_pipe |= stat(arg, &file) != 0 || !S_ISREG(file.st_mode);
    break;
  case OPT_CONCURRENCY:
    add_group(g, o);
    break;
  case OPT_IDEMPOTENT:
    add_pattern(g, &o->idempotent, arg, strlen(arg));
    break;
  case OPT_ALLOW:
    add_pattern(g, &o->allow, arg, strlen(arg));
    o->methods.allow = &o->allow;
    break;
  case OPT_SOCKET:
    o->socket = arg;
    break;
  case OPT_NAME:
    o->name = arg;
    break;
  case OPT_LOG:
    o->log_level = log_level(g);
    break;
  case OPT_HEALTH:
    o->health_service = arg;
    break;
  case OPT_NO_HEALTH:
    o->no_health = true;
    break;
  case OPT_SILENCE:
  case OPT_DRAIN:
    *(key == OPT_DRAIN ? &o->drain_ns : &o->silence_ns) = number(
        g, arg, RN_CONFIG_DURATION, RN_NS_PER_S, 24 * HOUR_NS, "expected a time from 1s to 24h");
    break;
  case OPT_MESSAGE:
    o->message_bytes =
        number(g, arg, RN_CONFIG_SIZE, 1024, 2048 * MIB, "expected a size from 1KiB to 2GiB");
    break;
  case ARGP_KEY_ARG:
    argp_error(state, "%s: the server follows --grpc, and a pattern with * needs quotes", arg);
    break;
  case ARGP_KEY_END:
    if (o->server == NULL)
      argp_error(state, "--grpc is missing, as in --grpc localhost:50051");
    if (o->no_health && o->health_service != NULL)
      argp_error(state, "--no-health and --health-service exclude each other");
    break;
  default:
    break;
  }
  return 0;
}

static const char *add_set(struct rn_at_methods *t, const char *path) {
  size_t len = 0;
  char *set = rn_sys_read_path(path, 64 * MIB, &len);
  if (set == NULL)
    return strerror(errno);
  const char *wrong = rn_at_methods_add_set(t, (struct rn_http_bytes){ (uint8_t *)set, len });
  free(set);
  return wrong;
}

static const char *add_methods(struct rn_at_methods *t, int key, const char *arg) {
  return key == OPT_SET ? add_set(t, arg) : rn_at_methods_add(t, arg, key == OPT_STREAM, false);
}

/* The second pass, which knows each --allow. */
static error_t parse_methods(int key, char *arg, struct argp_state *state) {
  struct rn_at_methods *t = state->input;
  if (key == OPT_SET || key == OPT_UNARY || key == OPT_STREAM) {
    state->hook = arg;
    refuse_if((struct given){ state, key, arg }, add_methods(t, key, arg));
  } else if (key == ARGP_KEY_END && state->hook != NULL && t->count == 0) {
    argp_error(state, "%s: there is no method to serve%s", (const char *)state->hook,
               t->allow != NULL ? " that --allow matches" : "");
  }
  return 0;
}

void rn_at_options_read(int argc, char **argv, struct rn_at_options *out) {
  static const struct argp settings = { .options = options, .parser = parse_settings, .doc = doc };
  static const struct argp methods = { .options = options, .parser = parse_methods };
  *out = (struct rn_at_options){ .argc = argc,
                                 .argv = argv,
                                 .message_bytes = 64 * MIB,
                                 .silence_ns = 30 * RN_NS_PER_S,
                                 .drain_ns = HOUR_NS,
                                 .log_level = RN_LOG_INFO };
  argp_err_exit_status = EXIT_USAGE;
  (void)argp_parse(&settings, argc, argv, 0, NULL, out);
  (void)argp_parse(&methods, argc, argv, 0, NULL, &out->methods);
}

static error_t parse_again(int key, char *arg, struct argp_state *state) {
  const bool adds = key == OPT_SET || key == OPT_UNARY || key == OPT_STREAM;
  return adds && add_methods(state->input, key, arg) != NULL ? EINVAL : 0;
}

void rn_at_options_read_again(struct rn_at_options *o) {
  static const struct argp again = { .options = options, .parser = parse_again };
  static struct rn_at_methods next; /* too large for a stack */
  if (!o->has_sets || o->has_pipe)
    return;
  next.allow = o->methods.allow;
  if (argp_parse(&again, o->argc, o->argv, ARGP_SILENT, NULL, &next) == 0 && next.count > 0)
    rn_at_methods_copy(&o->methods, &next);
  else
    rn_warn("a --descriptor-set cannot be used any more, so its last methods stay");
  rn_at_methods_clear(&next);
}
