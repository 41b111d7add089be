/* tools/ctl/rpcnetctl_cluster.c */
#include "sys/resolve.h"
#include "tools/ctl/rpcnetctl.h"
#include "tools/ctl/rpcnetctl_columns.h"
#include "util/err.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define FOLLOW_MS 250

static const char *text(yyjson_val *obj, const char *key) {
  const char *s = yyjson_get_str(yyjson_obj_get(obj, key));
  return s != NULL ? s : "-";
}

static uint64_t cluster_number(yyjson_val *obj, const char *key) {
  return yyjson_get_uint(yyjson_obj_get(obj, key));
}

/* ---- members ---- */

/* Most of the nodes' own tags are hashes, which only --json shows. */
static bool is_internal(const char *key) {
  return strncmp(key, "rpcnet.", strlen("rpcnet.")) == 0 && strcmp(key, "rpcnet.cluster") != 0 &&
         strcmp(key, "rpcnet.drain") != 0;
}

static void print_tags(FILE *out, yyjson_val *tags, bool with_internal) {
  size_t i, n, shown = 0;
  yyjson_val *key, *value;
  yyjson_obj_foreach(tags, i, n, key, value) {
    if (with_internal || !is_internal(yyjson_get_str(key)))
      fprintf(out, "%s%s=%s", shown++ > 0 ? " " : "", yyjson_get_str(key), yyjson_get_str(value));
  }
}

static void print_members(FILE *out, yyjson_val *r) {
  size_t i, n;
  yyjson_val *m;
  fprintf(out, "%" PRIu64 " alive, network %s%s, local health %" PRIu64 "\n\n",
          cluster_number(r, "alive"), text(r, "partition"),
          yyjson_get_bool(yyjson_obj_get(r, "minority")) ? " (this is the smaller side)" : "",
          cluster_number(r, "health"));
  fprintf(out, "  %-32s %-24s %-8s %8s  %s\n", "member", "address", "state", "since", "tags");
  yyjson_arr_foreach(yyjson_obj_get(r, "members"), i, n, m) {
    const bool self = strcmp(text(m, "id"), text(r, "self")) == 0;
    fprintf(out, "%c %-32s %-24s %-8s %6.0f s  ", self ? '*' : ' ', text(m, "id"), text(m, "addr"),
            text(m, "state"), yyjson_get_num(yyjson_obj_get(m, "since_seconds")));
    print_tags(out, yyjson_obj_get(m, "tags"), false);
    fprintf(out, "\n");
  }
}

int rn_ctl_members(const struct rn_ctl_args *a) {
  return rn_ctl_show(a, "{\"request\": \"members\"}", print_members);
}

/* ---- workers ---- */

static void print_routes(FILE *out, yyjson_val *routes) {
  size_t i, n;
  yyjson_val *route;
  if (yyjson_arr_size(routes) == 0)
    return;
  fprintf(out, "  %-32s %7s  %s\n", "route", "workers", "their tags");
  yyjson_arr_foreach(routes, i, n, route) {
    fprintf(out, "  %-32s %7" PRIu64 "  ", text(route, "route"), cluster_number(route, "workers"));
    print_tags(out, yyjson_obj_get(route, "tags"), true);
    fprintf(out, "\n");
  }
  fprintf(out, "\n");
}

static void print_others(FILE *out, yyjson_val *r) {
  yyjson_val *others = yyjson_obj_get(r, "others"), *o;
  const uint64_t count = cluster_number(r, "others_count");
  size_t i, n;
  if (count == 0)
    return;
  fprintf(out, "\n  %-32s %-24s %s\n", "gets no calls", "address", "why");
  yyjson_arr_foreach(others, i, n, o) {
    fprintf(out, "  %-32s %-24s %s\n", text(o, "id"), text(o, "addr"), text(o, "why"));
  }
  if (count > yyjson_arr_size(others))
    fprintf(out, "  and %" PRIu64 " more\n", count - yyjson_arr_size(others));
}

static void print_worker(FILE *out, yyjson_val *w) {
  static const struct rn_ctl_column columns[] = {
    { "worker", "id", RN_AS_TEXT, 32, 0, 0 },         { "address", "addr", RN_AS_TEXT, 24, 0, 0 },
    { "weight", "weight", RN_AS_COUNT, 6, 0, 0 },     RN_CTL_CALL_COLUMNS,
    { "conns", "connections", RN_AS_COUNT, 5, 0, 0 }, { 0 },
  };
  static const char *const marks[] = { "near", "draining", "ejected" };
  fprintf(out, " ");
  rn_ctl_print_cells(out, w, columns);
  for (size_t i = 0; i < sizeof(marks) / sizeof(marks[0]); i++)
    if (yyjson_get_bool(yyjson_obj_get(w, marks[i])))
      fprintf(out, "  %s", marks[i]);
  if (yyjson_obj_get(w, "why") != NULL)
    fprintf(out, "%s %s", yyjson_get_bool(yyjson_obj_get(w, "ejected")) ? ":" : " ",
            text(w, "why"));
  fprintf(out, "\n");
}

static void print_workers(FILE *out, yyjson_val *r) {
  size_t i, n;
  yyjson_val *w;
  print_routes(out, yyjson_obj_get(r, "routes"));
  fprintf(out, "%s, %s, workers with ", text(r, "route"), text(r, "strategy"));
  print_tags(out, yyjson_obj_get(r, "tags"), true);
  fprintf(out, "\n\n");
  if (yyjson_arr_size(yyjson_obj_get(r, "workers")) == 0)
    fprintf(out, "  no worker: %s\n", text(r, "no_worker"));
  else
    print_worker(out, NULL);
  yyjson_arr_foreach(yyjson_obj_get(r, "workers"), i, n, w) { print_worker(out, w); }
  print_others(out, r);
}

int rn_ctl_workers(const struct rn_ctl_args *a) {
  char request[RN_CTL_REQUEST_BYTES];
  yyjson_mut_val *root;
  yyjson_mut_doc *doc = rn_ctl_begin("workers", &root);
  if (a->operand_count > 0)
    yyjson_mut_obj_add_str(doc, root, "method", a->operands[0]);
  rn_ctl_finish(doc, request);
  return rn_ctl_show(a, request, print_workers);
}

/* ---- events ---- */

static void print_time(FILE *out, uint64_t unix_ms) {
  char buf[32] = "?";
  time_t t = (time_t)(unix_ms / 1000);
  struct tm tm;
  if (gmtime_r(&t, &tm) != NULL)
    strftime(buf, sizeof(buf), "%Y-%m-%d %H:%M:%S", &tm);
  fprintf(out, "%s.%03u", buf, (unsigned int)(unix_ms % 1000));
}

static void print_event(FILE *out, yyjson_val *e, bool json) {
  if (json) {
    char *line = yyjson_val_write(e, 0, NULL);
    fprintf(out, "%s\n", line != NULL ? line : "{}");
    free(line);
    return;
  }
  print_time(out, cluster_number(e, "unix_ms"));
  fprintf(out, "  %-12s %s (%s), incarnation %" PRIu64 "\n", text(e, "event"), text(e, "id"),
          text(e, "addr"), cluster_number(e, "incarnation"));
}

/* Prints the events after *after, and sets *after to the last one. UINT64_MAX: the newest events.
 * False: the node does not answer. */
static bool print_events(const struct rn_ctl_args *a, uint64_t *after) {
  char request[RN_CTL_REQUEST_BYTES];
  yyjson_mut_val *root;
  yyjson_mut_doc *doc = rn_ctl_begin("events", &root);
  if (*after != UINT64_MAX)
    yyjson_mut_obj_add_uint(doc, root, "after", *after);
  rn_ctl_finish(doc, request);
  yyjson_doc *answer = rn_ctl_ask(a->socket, request);
  if (answer == NULL)
    return false;
  yyjson_val *r = yyjson_obj_get(yyjson_doc_get_root(answer), "result"), *e;
  size_t i, n;
  if (cluster_number(r, "lost") > 0 && *after != UINT64_MAX)
    fprintf(stderr, "rpcnetctl: %" PRIu64 " events were overwritten before they were read\n",
            cluster_number(r, "lost"));
  yyjson_arr_foreach(yyjson_obj_get(r, "events"), i, n, e) { print_event(stdout, e, a->json); }
  /* *after may decrease: a new control process counts from the beginning. */
  *after = cluster_number(r, "last");
  yyjson_doc_free(answer);
  return true;
}

int rn_ctl_events(const struct rn_ctl_args *a) {
  uint64_t after = UINT64_MAX;
  while (print_events(a, &after)) {
    if (fflush(stdout) != 0 || !a->follow)
      return EXIT_SUCCESS;
    const struct timespec wait = { .tv_nsec = FOLLOW_MS * 1000000L };
    nanosleep(&wait, NULL);
  }
  return EXIT_FAILURE;
}

/* ---- commands that change the node ---- */

int rn_ctl_tag(const struct rn_ctl_args *a) {
  char request[RN_CTL_REQUEST_BYTES];
  yyjson_mut_val *root;
  yyjson_mut_doc *doc = rn_ctl_begin("tag", &root);
  yyjson_mut_obj_add_str(doc, root, "action", a->operands[0]);
  yyjson_mut_obj_add_str(doc, root, "key", a->operands[1]);
  if (a->operand_count > 2)
    yyjson_mut_obj_add_str(doc, root, "value", a->operands[2]);
  rn_ctl_finish(doc, request);
  return rn_ctl_show(a, request, rn_ctl_print_nothing);
}

int rn_ctl_join(const struct rn_ctl_args *a) {
  char request[RN_CTL_REQUEST_BYTES];
  yyjson_mut_val *root;
  struct rn_target seed;
  struct rn_addr addr;
  const char *wrong = NULL;
  /* The node looks the name up later, and could report a mistyped one only in its log. */
  if (rn_target_parse(a->operands[0], strlen(a->operands[0]), 0, &seed) == NULL &&
      rn_sys_resolve(&seed, &addr, &(uint32_t){ 1 }, &wrong) != RN_OK) {
    fprintf(stderr, "rpcnetctl: %s: %s\n", seed.name, wrong);
    return EXIT_FAILURE;
  }
  yyjson_mut_doc *doc = rn_ctl_begin("join", &root);
  yyjson_mut_obj_add_str(doc, root, "address", a->operands[0]);
  rn_ctl_finish(doc, request);
  return rn_ctl_show(a, request, rn_ctl_print_nothing);
}

int rn_ctl_leave(const struct rn_ctl_args *a) {
  return rn_ctl_show(a, "{\"request\": \"leave\"}", rn_ctl_print_nothing);
}

int rn_ctl_drain(const struct rn_ctl_args *a) {
  return rn_ctl_show(a, "{\"request\": \"drain\"}", rn_ctl_print_nothing);
}
