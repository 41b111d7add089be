/* sdk/client/open.c: options, and the life of a client of librpcnet. */
#include "client/library.h"

#include <errno.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "client/calls.h"
#include "client/cluster/cluster.h"
#include "client/holdback.h"
#include "client/socket/congestion.h"
#include "client/socket/io.h"
#include "client/session_file.h"
#include "client/socket/udp.h"
#include "sys/dev.h"
#include "sys/event.h"
#include "sys/forks.h"
#include "util/err.h"

#define PORT_DEFAULT   8080u
#define CONNS          64u /* three rounds of dials, and connections that were left */
#define GROUPS_BYTES   256u
#define CALLS_SPARE    64u
#define ENVELOPE       1024u /* bytes of an answer around its result */
#define STREAM_BYTES   (1u << 20)
#define TICKET_WAIT_NS UINT64_C(1000000000)

bool rn_library_fail(struct rpcnet_client *cl, const char *format, ...) {
  if (cl->error[0] != '\0')
    return false;
  va_list args;
  va_start(args, format);
  (void)vsnprintf(cl->error, sizeof(cl->error), format, args);
  va_end(args);
  return false;
}

/* Replaces the error if it came from the limit of descriptors, whichever step has met that. */
static void name_descriptor_limit(struct rpcnet_client *cl) {
  struct rlimit files;
  int fd;
  if (rn_sys_event(&fd) == RN_OK)
    close(fd);
  else if (errno == EMFILE && getrlimit(RLIMIT_NOFILE, &files) == 0)
    snprintf(cl->error, sizeof(cl->error),
             "there is no descriptor left: the process may have %llu (ulimit -n)",
             (unsigned long long)files.rlim_cur);
}

/* ---- options ---- */

static bool take_number(struct rpcnet_client *cl, const char *name, uint32_t *value, uint32_t least,
                        uint32_t most, uint32_t by_default) {
  const uint32_t given = *value;
  if (given >= least && given <= most)
    return true;
  *value = by_default;
  return given == 0 || rn_library_fail(cl, "the option %s is %u: it has to be %u to %u", name,
                                       given, least, most);
}

static bool take_options(struct rpcnet_client *cl, const struct rpcnet_client_options *given) {
  struct rpcnet_client_options *o = &cl->options;
  const bool known = rn_library_take_sized(o, sizeof(*o), given);
  if (!known) {
    o->thread = given->thread; /* the thread is still needed, to answer calls with this error */
    rn_library_fail(
        cl, "options: begin with RPCNET_SIZE, and set nothing that this version of librpcnet does "
            "not know");
  }
  bool ok = take_number(cl, "calls", &o->calls, 1, 65536, 4096);
  ok &= take_number(cl, "max_bytes", &o->max_bytes, 1024, 1000000000, 64u << 20);
  ok &= take_number(cl, "spin_us", &o->spin_us, 1, 1000000, 20);
  ok &= take_number(cl, "silence_ms", &o->silence_ms, 100, 20000, 0);
  ok &= take_number(cl, "directors", &o->directors, 0, RPCNET_DIRECTORS_ALL, 0);
  ok &= take_number(cl, "connect_ms", &o->connect_ms, 100, 86400000, 0);
  ok &= take_number(cl, "stream_bytes", &o->stream_bytes, 32768, STREAM_BYTES, STREAM_BYTES);
  ok &= take_number(cl, "answer_bytes", &o->answer_bytes, 1u << 20, 1u << 29, 0);
  if ((o->cert == NULL) != (o->key == NULL))
    return rn_library_fail(cl, "the options cert and key belong together: one of them is missing");
  return ok && known;
}

/* Reads a server that may have a zone, as in "[fe80::1%eth0]:8080" (RFC 4007 section 11). Returns
 * NULL, or what is wrong. */
static const char *take_target(const char *text, size_t len, struct rn_target *t,
                               char zone[IF_NAMESIZE]) {
  char rest[RN_TARGET_TEXT_BYTES];
  const char *sign = memchr(text, '%', len);
  if (sign == NULL || len >= sizeof(rest))
    return rn_target_parse(text, len, PORT_DEFAULT, t);
  const size_t before = (size_t)(sign - text), zone_bytes = strcspn(sign + 1, "],"),
               after = len - before - 1 - zone_bytes;
  memcpy(rest, text, before);
  memcpy(rest + before, sign + 1 + zone_bytes, after);
  const char *wrong = rn_target_parse(rest, before + after, PORT_DEFAULT, t);
  if (wrong != NULL)
    return wrong;
  if (t->addr.family != 6 || t->addr.ip[0] != 0xfe || (t->addr.ip[1] & 0xc0) != 0x80)
    return "only a link-local IPv6 address has an interface after %";
  if (zone_bytes == 0 || zone_bytes >= IF_NAMESIZE)
    return "the name of an interface has 1 to 15 bytes";
  memcpy(zone, sign + 1, zone_bytes);
  return NULL;
}

/* Reads one server, or several with commas between them. */
static bool take_server(struct rpcnet_client *cl, const char *server) {
  const char *name = cl->options.server_name != NULL ? cl->options.server_name : "";
  const char *at = server != NULL ? server : "localhost";
  do {
    char text[RN_TARGET_TEXT_BYTES];
    at += strspn(at, " ");
    const size_t len = strcspn(at, ","), used = strlen(cl->where);
    if (cl->target_count == RN_LOOKUP_HOSTS)
      return rn_library_fail(cl, "%s: these are more than %u servers", server, RN_LOOKUP_HOSTS);
    struct rn_target *t = &cl->targets[cl->target_count];
    const char *wrong = take_target(at, len, t, cl->zones[cl->target_count++]);
    if (wrong != NULL)
      return rn_library_fail(cl, "%.*s: %s", (int)len, at, wrong);
    if (snprintf(cl->where + used, sizeof(cl->where) - used, "%s%s", used > 0 ? "," : "",
                 rn_target_text(t, text)) >= (int)(sizeof(cl->where) - used))
      memcpy(cl->where + sizeof(cl->where) - 4, "...", 4);
    at += len;
  } while (*at++ == ',');
  if (snprintf(cl->server_name, sizeof(cl->server_name), "%s", name) >=
      (int)sizeof(cl->server_name))
    return rn_library_fail(cl, "the option server_name has at most %zu bytes",
                           sizeof(cl->server_name) - 1);
  return true;
}

/* ---- open ---- */

static void on_ready(void *user, struct rn_quic_conn *c) {
  (void)user;
  if (rn_quic_conn_user(c) != NULL)
    rn_dialler_on_ready(rn_quic_conn_user(c), c);
}

static void on_closed(void *user, struct rn_quic_conn *c, const struct rn_quic_close *why) {
  struct rpcnet_client *cl = user;
  struct rn_path path;
  rn_quic_conn_path(c, &path);
  rn_udp_give(cl->udp, &path.local);
  if (rn_quic_conn_user(c) != NULL)
    rn_dialler_on_closed(rn_quic_conn_user(c), c, why);
  rn_jobs_on_closed(cl, c, why);
}

static bool on_silent(void *cl, const struct rn_quic_conn *c, bool may_fail) {
  return rn_jobs_divert(cl, c, may_fail);
}

bool rn_library_neglect(const struct rpcnet_client *cl, uint64_t sent_ns, char *out) {
  if (cl->dial.neglected_at_ns <= sent_ns + cl->dial.neglected_ns / 2)
    return false;
  snprintf(out, RN_CLIENT_NEGLECT_BYTES,
           "the program did not run the client for %.1f s, and an idle connection ends after %.1f "
           "s. Run the client or its event loop meanwhile, or set the option thread",
           (double)cl->dial.neglected_ns / 1e9, (double)cl->dial.idle_ns / 1e9);
  return true;
}

static bool read_files(struct rpcnet_client *cl) {
  struct rn_file *files = cl->credentials.files, *ca = &files[RN_FILE_CA];
  const struct rpcnet_client_options *o = &cl->options;
  char why[RN_CLIENT_ERROR_BYTES];
  int err = o->unverified != 0 ? RN_OK : rn_trust_read(o->ca, ca, why, sizeof(why));
  for (uint32_t i = 0; err == RN_ERR_NOENT && i < cl->target_count; i++) {
    if (rn_dev_is_localhost(&cl->targets[i])) {
      snprintf(ca->name, sizeof(ca->name), "the private directory of your own rpcnetd --dev");
      err = RN_OK;
    }
  }
  if (err == RN_OK && o->cert != NULL)
    err = rn_file_read(o->cert, &files[RN_FILE_CERT], why, sizeof(why));
  if (err == RN_OK && o->key != NULL)
    err = rn_file_read(o->key, &files[RN_FILE_KEY], why, sizeof(why));
  return err == RN_OK || rn_library_fail(cl, "%s", why);
}

/* Writes the option `groups` as OpenSSL reads it. */
static bool take_groups(struct rpcnet_client *cl, char out[GROUPS_BYTES]) {
  size_t len = 0;
  for (const char *at = cl->options.groups; *at != '\0'; at++) {
    if (len + 1 == GROUPS_BYTES)
      return rn_library_fail(cl, "the option groups has at most %u bytes", GROUPS_BYTES - 1);
    if (*at != ' ')
      out[len++] = (char)(*at == ',' ? ':' : *at);
  }
  out[len] = '\0';
  return true;
}

static bool make_io(struct rpcnet_client *cl, bool is_cluster) {
  const struct rn_file *ca = &cl->credentials.files[RN_FILE_CA];
  static const struct rn_client_events events = { .ready = on_ready, .closed = on_closed };
  const struct rn_addr any = { 0 };
  struct rn_client_config cfg;
  char why[RN_CLIENT_ERROR_BYTES] = "", groups[GROUPS_BYTES] = "";
  if (cl->options.groups != NULL && !take_groups(cl, groups))
    return false;
  rn_client_defaults(&cfg);
  if (cl->options.congestion != NULL && !rn_congestion_parse(cl->options.congestion, &cfg.cc))
    return rn_library_fail(cl, "the option congestion is \"%.64s\": it has to be one of %s",
                           cl->options.congestion, RN_CONGESTION_NAMES);
  if (rn_udp_open(&any, &cl->udp) != RN_OK)
    return rn_library_fail(cl, "there is no UDP socket: %s", strerror(errno));
  rn_credentials_describe(&cl->credentials, &cfg);
  cfg.trusts_dev = cl->options.unverified == 0 && cl->options.ca == NULL;
  if (groups[0] != '\0')
    cfg.groups = groups;
  cfg.conns = CONNS + (is_cluster ? RN_CLUSTER_CLIENT_CONNS : 0);
  cfg.calls = cl->options.calls + CALLS_SPARE + (is_cluster ? RN_LINES_CLAIMS : 0);
  cfg.max_body_bytes = cl->options.max_bytes + ENVELOPE;
  cfg.first_stream_window = RN_RPC_CLIENT_FIRST_WINDOW / STREAM_BYTES * cl->options.stream_bytes;
  cfg.stream_window = RN_RPC_CLIENT_WINDOW / STREAM_BYTES * cl->options.stream_bytes;
  cfg.unary_bytes = cl->options.answer_bytes;
  cfg.huge_pages = false;
  cfg.resume = true;
  cfg.offer_blocks = true;
  cfg.defers_idle = true;
  cfg.keep_alive_ns = RN_DIALLER_KEEP_ALIVE_NS;
  cfg.io = &rn_client_io_udp;
  cfg.io_ctx = cl->udp;
  if (rn_client_new(&cfg, &events, cl, &cl->io, why, sizeof(why)) != RN_OK) {
    cl->udp = NULL; /* rn_client_new has closed it */
    if (strncmp(why, "CA: ", 4) == 0) {
      rn_file_explain(ca, why, sizeof(why));
      return rn_library_fail(cl, "%s: %s", ca->name, why);
    }
    return rn_library_fail(cl, "%s", why[0] != '\0' ? why : "there is no memory for a client");
  }
  rn_credentials_settle(&cl->credentials);
  cl->dial = (struct rn_dial_env){ .client = cl->io,
                                   .udp = cl->udp,
                                   .diverter = { on_silent, cl },
                                   .server = &cl->server.dialler,
                                   .credentials = &cl->credentials,
                                   .bell = cl->bell };
  rn_peer_init(&cl->server, &cl->dial,
               &(struct rn_dial_to){ cl->targets, cl->target_count, cl->where,
                                     cl->server_name[0] != '\0' ? cl->server_name : NULL });
  cl->server.dialler.own_socket = true;
  cl->server.dialler.zones = cl->zones;
  cl->server.directors = &cl->directors;
  const char *zone = cl->options.zone != NULL ? cl->options.zone : secure_getenv("RPCNET_ZONE");
  rn_directors_init(&cl->directors,
                    &(struct rn_directors_params){ .used = &cl->server.dialler,
                                                   .option = cl->options.directors,
                                                   .silence_ms = cl->options.silence_ms,
                                                   .zone = zone });
  return true;
}

static void read_sessions(struct rpcnet_client *cl) {
  char why[RN_CLIENT_ERROR_BYTES];
  if (rn_session_file_read(cl->io, cl->options.sessions, why, sizeof(why)) != RN_OK)
    rn_library_fail(cl, "%s", why);
  else
    cl->sessions = rn_session_file_path(cl->options.sessions);
}

/* The answer to an early call comes a round trip before the next ticket. */
static void write_sessions(struct rpcnet_client *cl) {
  if (rn_quic_awaits_tickets(rn_client_quic(cl->io)))
    (void)rn_client_catch_up(cl->io); /* a ticket that has waited gets the time of its arrival */
  const uint64_t until_ns = rn_client_now() + TICKET_WAIT_NS;
  while (rn_quic_awaits_tickets(rn_client_quic(cl->io)) && rn_client_now() < until_ns)
    (void)rn_client_step(cl->io, TICKET_WAIT_NS / 100);
  rn_session_file_write(cl->io, cl->sessions);
  free(cl->sessions);
}

/* The thread gets no signals: they are the program's. */
static void start_thread(struct rpcnet_client *cl) {
  sigset_t all, before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  cl->inside++;
  cl->threaded = true;
  if (pthread_create(&cl->thread, NULL, rn_turn_thread, cl) != 0) {
    cl->inside--;
    cl->threaded = false;
    rn_library_fail(cl,
                    "there is no thread for the client: see ulimit -u, and pids.max of the cgroup");
  }
  pthread_sigmask(SIG_SETMASK, &before, NULL);
}

struct rpcnet_client *rn_library_open(const char *server,
                                      const struct rpcnet_client_options *options,
                                      const struct rpcnet_cluster_options *cluster_options) {
  struct rpcnet_client *cl = calloc(1, sizeof(*cl));
  if (cl == NULL)
    return NULL;
  rn_forks_watch();
  cl->forks = rn_forks();
  pthread_mutex_init(&cl->lock, NULL);
  pthread_cond_init(&cl->changed, NULL);
  struct rn_list *const lists[] = { &cl->all,         &cl->started,   &cl->cancelled,
                                    &cl->waiters,     &cl->sent,      &cl->streams,
                                    &cl->stream_news, &cl->followers, &cl->held_back,
                                    &cl->inquiries,   &cl->crowd.jobs };
  for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++)
    rn_list_init(lists[i]);
  cl->epoll = cl->timer = cl->bell = -1;
  rn_timer_init(&cl->patience, rn_turn_on_impatient);
  (void)rn_budget_init(&cl->budget, &(struct rn_budget_config){
                                        .percent = 20, .reserve = 100, .window_ns = 10000000000u });
  if (rn_sys_event(&cl->bell) != RN_OK)
    rn_library_fail(cl, "there is no descriptor left");
  else if (take_options(cl, options) && take_server(cl, server) && read_files(cl))
    (void)make_io(cl, cluster_options != NULL);
  if (cl->io == NULL)
    name_descriptor_limit(cl);
  if (cl->io != NULL && cluster_options != NULL)
    cl->cluster = rn_cluster_client_new(cl, cluster_options);
  if (cl->io != NULL && cl->options.sessions != NULL)
    read_sessions(cl);
  if (cl->options.thread != 0)
    start_thread(cl);
  return cl;
}

struct rpcnet_client *rpcnet_client_open(const char *server,
                                         const struct rpcnet_client_options *options) {
  return rn_library_open(server, options, NULL);
}

const char *rpcnet_client_error(const struct rpcnet_client *cl) {
  return cl != NULL ? cl->error : "there is no memory for a client";
}

/* ---- threads that use it ---- */

const char *rn_library_refusal(struct rpcnet_client *cl, bool blocks) {
  if (cl == NULL)
    return "there is no memory for a client";
  if (cl->forks != rn_forks())
    return "the client belongs to the parent of this process: open one here";
  if (!blocks)
    return NULL;
  pthread_mutex_lock(&cl->lock);
  const bool inner = rn_turn_is_mine(cl);
  pthread_mutex_unlock(&cl->lock);
  return inner ? "a function that the client calls must not wait for the client" : NULL;
}

void rn_library_free_rest(struct rpcnet_client *cl) {
  pthread_cond_destroy(&cl->changed);
  pthread_mutex_destroy(&cl->lock);
  free(cl);
}

static void library_free(struct rpcnet_client *cl) {
  if (cl->sessions != NULL)
    write_sessions(cl);
  if (cl->io != NULL) {
    rn_holdback_free(cl);
    free(cl->marks);
    rn_cluster_client_free(cl->cluster);
    rn_directors_fini(&cl->directors);
    rn_dialler_fini(&cl->server.dialler);
    rn_client_free(cl->io); /* with its socket */
  }
  const int fds[] = { cl->bell, cl->epoll, cl->timer };
  for (size_t i = 0; i < sizeof(fds) / sizeof(fds[0]); i++) {
    if (fds[i] >= 0)
      close(fds[i]);
  }
  rn_calls_forget_names(cl);
  rn_credentials_free(&cl->credentials);
  if (rn_streams_free_closed(cl))
    rn_library_free_rest(cl);
}

void rn_library_enter(struct rpcnet_client *cl) {
  pthread_mutex_lock(&cl->lock);
  cl->inside++;
}

void rn_library_leave(struct rpcnet_client *cl) {
  const bool last = --cl->inside == 0 && cl->orphan && !cl->parted;
  cl->parted |= last;
  if (cl->closing)
    pthread_cond_broadcast(&cl->changed);
  pthread_mutex_unlock(&cl->lock);
  if (last)
    library_free(cl);
}

/* ---- close ---- */

/* A child process only closes its descriptors: at the fork, another thread of the parent may have
 * been changing the rest of the client. */
static void abandon(struct rpcnet_client *cl) {
  const int fds[] = { cl->bell, cl->epoll, cl->timer };
  if (cl->udp != NULL)
    rn_udp_abandon(cl->udp);
  for (size_t i = 0; i < sizeof(fds) / sizeof(fds[0]); i++) {
    if (fds[i] >= 0)
      close(fds[i]);
  }
}

void rpcnet_client_close(struct rpcnet_client *cl) {
  if (cl == NULL)
    return;
  if (cl->forks != rn_forks()) {
    abandon(cl);
    return;
  }
  pthread_mutex_lock(&cl->lock);
  const bool again = cl->closing, inner = rn_turn_is_mine(cl);
  cl->closing = true;
  rn_turn_poke(cl);
  pthread_mutex_unlock(&cl->lock);
  if (again) /* called again by a callback during the close */
    return;
  if (inner) { /* called by a callback: the last thread that leaves frees the client */
    if (cl->threaded)
      pthread_detach(pthread_self());
    rn_calls_end_all(cl);
    rn_streams_end_all(cl);
    pthread_mutex_lock(&cl->lock);
    cl->orphan = true;
    pthread_mutex_unlock(&cl->lock);
    return;
  }
  if (cl->threaded)
    pthread_join(cl->thread, NULL);
  pthread_mutex_lock(&cl->lock);
  rn_turn_take_last(cl);
  pthread_mutex_unlock(&cl->lock);
  rn_calls_end_all(cl);
  rn_streams_end_all(cl);
  pthread_mutex_lock(&cl->lock);
  while (cl->inside > 0)
    pthread_cond_wait(&cl->changed, &cl->lock);
  cl->parted = true;
  pthread_mutex_unlock(&cl->lock);
  library_free(cl);
}
