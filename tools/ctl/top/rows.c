/* tools/ctl/top/rows.c */
#include "tools/ctl/top/top.h"

#include <string.h>
#include <time.h>

/* An array of the newest answer that the screen asked for. */
static yyjson_val *extra(const struct rn_top_watch *w, const char *pointer) {
  return yyjson_doc_ptr_get(w->extras[1], pointer);
}

static yyjson_mut_val *add_copy(yyjson_mut_doc *doc, yyjson_mut_val *list, yyjson_val *row) {
  yyjson_mut_val *copy = yyjson_val_mut_copy(doc, row);
  yyjson_mut_arr_append(list, copy);
  return copy;
}

/* Leaves out what is not known. */
static void add_known(yyjson_mut_doc *doc, yyjson_mut_val *row, const char *key, double v) {
  if (v >= 0)
    yyjson_mut_obj_add_real(doc, row, key, v);
}

/* The object of a list whose text at a pointer is `wanted`; NULL: there is none. Lists mostly keep
 * their order, so the search goes on from where the last one ended. */
static yyjson_val *find(yyjson_val *list, yyjson_arr_iter *at, const char *pointer,
                        const char *wanted) {
  for (size_t i = 0; i < yyjson_arr_size(list); i++) {
    if (!yyjson_arr_iter_has_next(at))
      yyjson_arr_iter_init(list, at);
    yyjson_val *o = yyjson_arr_iter_next(at);
    if (strcmp(rn_top_text(o, pointer), wanted) == 0)
      return o;
  }
  return NULL;
}

/* ---- methods ---- */

static const struct rn_ctl_column method_columns[] = {
  { "method", "name", RN_AS_TEXT, 18, 0, 0 },
  RN_CTL_CALL_COLUMNS,
  { "mostly", "slowest_stage", RN_AS_TEXT, 8, 0, 0 },
  { "kind", "kind", RN_AS_TEXT, 9, 0, 0 },
  RN_CTL_QUEUE_COLUMNS,
  { "calls", "calls", RN_AS_COUNT, 6, 0, 0 },
  { "errors", "errors", RN_AS_COUNT, 6, 0, 0 },
  { "failures", "failures", RN_AS_COUNT, 8, 0, 0 },
  { 0 },
};

static bool is_trace_of(yyjson_val *trace, yyjson_val *method) {
  const char *name = rn_top_text(method, "/name"), *called = rn_top_text(trace, "/method");
  const bool forwarded = strcmp(rn_top_text(method, "/kind"), "forwarded") == 0;
  const size_t fixed = forwarded ? strcspn(name, "*") : strlen(name);
  return forwarded == yyjson_get_bool(yyjson_obj_get(trace, "forwarded")) &&
         strncmp(name, called, fixed) == 0 && (name[fixed] == '*' || called[fixed] == '\0');
}

/* Names the stage in which the method's sampled calls have spent most of their time. */
static void add_stage(yyjson_mut_doc *doc, yyjson_mut_val *row, yyjson_val *method,
                      yyjson_val *traces) {
  static const char *const stages[] = { "rx",      "quic",   "classify", "select",
                                        "connect", "worker", "handler",  "tx" };
  double sum_ns[sizeof(stages) / sizeof(stages[0])] = { 0 };
  size_t i, count, worst = 0;
  yyjson_val *trace;
  yyjson_arr_foreach(traces, i, count, trace) {
    for (size_t s = 0; is_trace_of(trace, method) && s < sizeof(stages) / sizeof(stages[0]); s++) {
      sum_ns[s] += yyjson_get_num(yyjson_obj_get(yyjson_obj_get(trace, "stage_ns"), stages[s]));
      worst = sum_ns[s] > sum_ns[worst] ? s : worst;
    }
  }
  /* The stage connect includes the wait for a place. */
  const bool queues =
      strcmp(stages[worst], "connect") == 0 && rn_top_number(method, "/waiting") > 0;
  if (sum_ns[worst] > 0)
    yyjson_mut_obj_add_str(doc, row, "slowest_stage", queues ? "queue" : stages[worst]);
}

static const char *fill_methods(const struct rn_top_watch *w, yyjson_mut_doc *doc,
                                yyjson_mut_val *list) {
  yyjson_val *methods = yyjson_obj_get(w->status, "methods"), *m;
  size_t i, count;
  yyjson_arr_foreach(methods, i, count, m) {
    if (rn_top_number(m, "/calls") > 0 || rn_top_number(m, "/waiting") > 0)
      add_stage(doc, add_copy(doc, list, m), m, extra(w, "/result/calls"));
  }
  return yyjson_mut_arr_size(list) == 0 ? "No method was called yet." : NULL;
}

/* ---- workers and members ---- */

static const struct rn_ctl_column worker_columns[] = {
  { "member", "name", RN_AS_TEXT, 24, 0, 0 },
  { "state", "state", RN_AS_TEXT, 7, 0, 0 },
  RN_CTL_CALL_COLUMNS,
  { "conns", "connections", RN_AS_COUNT, 5, 0, 0 },
  { "ejections", "ejections", RN_AS_COUNT, 9, 0, 0 },
  { "since", "since_seconds", RN_AS_SECONDS, 5, 0, 0 },
  { "address", "addr", RN_AS_TEXT, 21, 0, 0 },
  { "tags", "tags", RN_AS_TEXT, 12, 0, 0 },
  { 0 },
};

/* member may be NULL: the node lists only some members of a large cluster. */
static void add_member(yyjson_mut_doc *doc, yyjson_mut_val *row, yyjson_val *member, bool ejected) {
  char tags[RN_CTL_CELL_BYTES] = "";
  yyjson_obj_iter each = yyjson_obj_iter_with(yyjson_obj_get(member, "tags"));
  for (yyjson_val *key; (key = yyjson_obj_iter_next(&each)) != NULL;) {
    const size_t used = strlen(tags);
    snprintf(tags + used, sizeof(tags) - used, "%s%s=%s", used > 0 ? " " : "", yyjson_get_str(key),
             rn_top_text(yyjson_obj_iter_get_val(key), ""));
  }
  const char *state = member != NULL ? rn_top_text(member, "/state") : "alive";
  yyjson_mut_obj_add_str(doc, row, "state",
                         ejected && strcmp(state, "alive") == 0 ? "ejected" : state);
  yyjson_mut_obj_add_strcpy(doc, row, "tags", tags);
  add_known(doc, row, "since_seconds", rn_top_number(member, "/since_seconds"));
}

static const char *fill_workers(const struct rn_top_watch *w, yyjson_mut_doc *doc,
                                yyjson_mut_val *list) {
  yyjson_val *workers = yyjson_obj_get(w->status, "workers"), *o;
  yyjson_val *members = yyjson_ptr_get(w->status, "/cluster/members");
  yyjson_arr_iter in_members = { 0 }, in_workers = { 0 };
  size_t i, count;
  yyjson_arr_foreach(workers, i, count, o) {
    add_member(doc, add_copy(doc, list, o),
               find(members, &in_members, "/id", rn_top_text(o, "/name")),
               yyjson_get_bool(yyjson_obj_get(o, "ejected")));
  }
  yyjson_arr_foreach(members, i, count, o) {
    if (find(workers, &in_workers, "/name", rn_top_text(o, "/id")) != NULL)
      continue;
    yyjson_mut_val *row = yyjson_mut_arr_add_obj(doc, list);
    yyjson_mut_obj_add_str(doc, row, "name", rn_top_text(o, "/id"));
    yyjson_mut_obj_add_str(doc, row, "addr", rn_top_text(o, "/addr"));
    add_member(doc, row, o, false);
  }
  if (members == NULL)
    return "This node is in no cluster.";
  return rn_top_number(w->status, "/cluster/alive") > (double)yyjson_arr_size(members)
             ? "More members: rpcnetctl members"
             : NULL;
}

/* ---- connections ---- */

static const struct rn_ctl_column connection_columns[] = {
  { "peer", "peer", RN_AS_TEXT, 21, 0, 0 },
  { "in B/s", "rx_bytes_per_s", RN_AS_COUNT, 7, 0, 0 },
  { "out B/s", "tx_bytes_per_s", RN_AS_COUNT, 7, 0, 0 },
  { "rtt", "rtt_us", RN_AS_US, 6, 0, 0 },
  { "open", "streams", RN_AS_COUNT, 5, 0, 0 },
  { "window %", "window_share", RN_AS_SHARE, 8, 0.85, 0 },
  { "lost %", "lost_share", RN_AS_SHARE, 6, 0.001, 0.01 },
  { "name", "connection", RN_AS_TEXT, 10, 0, 0 },
  { "age", "age_seconds", RN_AS_SECONDS, 5, 0, 0 },
  { "we are", "role", RN_AS_TEXT, 6, 0, 0 },
  { "phase", "phase", RN_AS_TEXT, 9, 0, 0 },
  { "cipher", "cipher_suite", RN_AS_TEXT, 22, 0, 0 },
  { 0 },
};

static double growth(yyjson_val *now, yyjson_val *before, const char *pointer) {
  return before != NULL ? rn_top_number(now, pointer) - rn_top_number(before, pointer) : -1;
}

static const char *fill_connections(const struct rn_top_watch *w, yyjson_mut_doc *doc,
                                    yyjson_mut_val *list) {
  yyjson_val *all = extra(w, "/result/connections"), *c;
  yyjson_val *earlier = yyjson_doc_ptr_get(w->extras[0], "/result/connections");
  yyjson_arr_iter at = { 0 };
  size_t i, count;
  yyjson_arr_foreach(all, i, count, c) {
    yyjson_val *before = find(earlier, &at, "/connection", rn_top_text(c, "/connection"));
    yyjson_mut_val *row = add_copy(doc, list, c);
    const double sent = growth(c, before, "/tx_packets"),
                 window = rn_top_number(c, "/congestion_window");
    add_known(doc, row, "rx_bytes_per_s", growth(c, before, "/rx_bytes") / w->extras_apart_s);
    add_known(doc, row, "tx_bytes_per_s", growth(c, before, "/tx_bytes") / w->extras_apart_s);
    add_known(doc, row, "rtt_us", 1e3 * rn_top_number(c, "/rtt_ms"));
    add_known(doc, row, "window_share",
              window > 0 ? rn_top_number(c, "/bytes_in_flight") / window : -1);
    add_known(doc, row, "lost_share", sent > 0 ? growth(c, before, "/lost_packets") / sent : -1);
    add_known(doc, row, "age_seconds", rn_top_number(c, "/age_ms") / 1e3);
  }
  if (yyjson_get_bool(extra(w, "/result/more")))
    return "These are the first 1,000 connections. More: rpcnetctl connections --count N";
  return count == 0 ? "There is no connection." : NULL;
}

/* ---- lcores ---- */

static const struct rn_ctl_column lcore_columns[] = {
  { "lcore", "name", RN_AS_TEXT, 14, 0, 0 },
  { "busy %", "busy_share", RN_AS_SHARE, 6, 0.5, 0.85 },
  { "asleep %", "sleep_share", RN_AS_SHARE, 8, 0, 0 },
  { "taken %", "wait_share", RN_AS_SHARE, 7, 0.05, 0.2 },
  { "in/s", "rx_datagrams_per_s", RN_AS_COUNT, 6, 0, 0 },
  { "out/s", "tx_datagrams_per_s", RN_AS_COUNT, 6, 0, 0 },
  { "lost/s", "lost_per_s", RN_AS_COUNT, 6, 0, 1e-9 },
  { "conns %", "connections_share", RN_AS_SHARE, 7, 0.5, 0.85 },
  { "longest", "longest_turn_us", RN_AS_US, 7, 0, 0 },
  { "in", "longest_turn_mostly", RN_AS_TEXT, 9, 0, 0 },
  { "conns", "connections", RN_AS_COUNT, 6, 0, 0 },
  { "streams", "streams", RN_AS_COUNT, 7, 0, 0 },
  { "handshakes/s", "handshakes_per_s", RN_AS_COUNT, 12, 0, 0 },
  { "handed over/s", "handed_over_per_s", RN_AS_COUNT, 13, 0, 0 },
  { 0 },
};

/* The list has the longest turn first. */
static void add_turn(yyjson_mut_doc *doc, yyjson_mut_val *row, yyjson_val *turns, size_t lcore) {
  yyjson_arr_iter each = yyjson_arr_iter_with(turns);
  yyjson_val *t = yyjson_arr_iter_next(&each);
  while (t != NULL && rn_top_number(t, "/lcore") != (double)lcore)
    t = yyjson_arr_iter_next(&each);
  if (t == NULL)
    return;
  add_known(doc, row, "longest_turn_us", rn_top_number(t, "/took_ns") / 1e3);
  add_known(doc, row, "longest_turn_ago_seconds", rn_top_number(t, "/ago_ms") / 1e3);
  yyjson_mut_obj_add_str(doc, row, "longest_turn_mostly", rn_top_text(t, "/mostly"));
}

static const char *fill_lcores(const struct rn_top_watch *w, yyjson_mut_doc *doc,
                               yyjson_mut_val *list) {
  yyjson_val *lcores = yyjson_ptr_get(w->status, "/dataplane/lcores"), *l;
  yyjson_val *stats = rn_doctor_result(&w->samples[w->sample_count - 1], RN_DOCTOR_STATS);
  const double room = rn_top_number(stats, "/lcores/0/metrics/lcore/conns_max");
  size_t i, count;
  yyjson_arr_foreach(lcores, i, count, l) {
    char name[48];
    const double core = rn_top_number(l, "/core");
    snprintf(name, sizeof(name), core >= 0 ? "%zu on core %.0f" : "%zu, not pinned", i, core);
    yyjson_mut_val *row = add_copy(doc, list, l);
    yyjson_mut_obj_insert(row, yyjson_mut_str(doc, "name"), yyjson_mut_strcpy(doc, name), 0);
    add_known(doc, row, "rx_datagrams_per_s", rn_top_rate(w, i, "quic", "rx_datagrams"));
    add_known(doc, row, "tx_datagrams_per_s", rn_top_rate(w, i, "quic", "tx_datagrams"));
    add_known(doc, row, "lost_per_s", rn_top_lost(w, i));
    add_known(doc, row, "connections_share",
              room > 0 ? rn_top_number(l, "/connections") / room : -1);
    add_known(doc, row, "handshakes_per_s", rn_top_rate(w, i, "quic", "conns_accepted"));
    add_known(doc, row, "handed_over_per_s", rn_top_rate(w, i, "lcore", "handoff_tx"));
    add_turn(doc, row, extra(w, "/result/turns"), i);
  }
  return "taken: another thread had the core. longest: loop iteration in the last hour.";
}

/* ---- findings and events ---- */

static const struct rn_ctl_column finding_columns[] = {
  { "when", "when", RN_AS_TEXT, 8, 0, 0 },
  { "what", "state", RN_AS_TEXT, 12, 0, 0 },
  { "", "text", RN_AS_TEXT, 50, 0, 0 },
  { 0 },
};

static void add_event(yyjson_mut_doc *doc, yyjson_mut_val *list, yyjson_val *e) {
  const time_t at = (time_t)(rn_top_number(e, "/unix_ms") / 1e3);
  char text[RN_CTL_CELL_BYTES];
  struct tm tm = { 0 };
  yyjson_mut_val *row = yyjson_mut_arr_add_obj(doc, list);
  snprintf(text, sizeof(text), "%.0f", rn_top_number(e, "/number"));
  yyjson_mut_obj_add_strcpy(doc, row, "event", text);
  localtime_r(&at, &tm);
  strftime(text, sizeof(text), "%H:%M:%S", &tm);
  yyjson_mut_obj_add_strcpy(doc, row, "when", text);
  yyjson_mut_obj_add_str(doc, row, "state", rn_top_text(e, "/event"));
  snprintf(text, sizeof(text), "%s (%s)", rn_top_text(e, "/id"), rn_top_text(e, "/addr"));
  yyjson_mut_obj_add_strcpy(doc, row, "text", text);
}

static const char *fill_findings(const struct rn_top_watch *w, yyjson_mut_doc *doc,
                                 yyjson_mut_val *list) {
  for (const struct rn_finding *f = w->findings; f < w->findings + w->finding_count; f++) {
    yyjson_mut_val *row = yyjson_mut_arr_add_obj(doc, list);
    yyjson_mut_obj_add_str(doc, row, "check", f->name);
    yyjson_mut_obj_add_str(doc, row, "when", "now");
    yyjson_mut_obj_add_str(doc, row, "state", rn_verdict_word(f->verdict));
    yyjson_mut_obj_add_str(doc, row, "text", f->found);
    yyjson_mut_obj_add_str(doc, row, "wanted", f->wanted);
    yyjson_mut_obj_add_str(doc, row, "command", f->command);
  }
  yyjson_val *events = extra(w, "/result/events");
  for (size_t i = yyjson_arr_size(events); i-- > 0;)
    add_event(doc, list, yyjson_arr_get(events, i));
  return w->finding_count > 0 ? "Enter shows a finding's remedy. rpcnetctl doctor measures longer."
                              : "No finding. rpcnetctl doctor measures longer, and checks more.";
}

const struct rn_top_screen rn_top_screens[RN_TOP_SCREENS] = {
  { "methods", method_columns, 1, RN_TOP_TRACES, fill_methods },
  { "workers", worker_columns, 2, RN_TOP_NOTHING, fill_workers },
  { "connections", connection_columns, 1, RN_TOP_CONNECTIONS, fill_connections },
  { "lcores", lcore_columns, -1, RN_TOP_TURNS, fill_lcores },
  { "findings", finding_columns, -1, RN_TOP_EVENTS, fill_findings },
};
