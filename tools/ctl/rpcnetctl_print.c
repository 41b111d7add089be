/* tools/ctl/rpcnetctl_print.c */
#include "tools/ctl/rpcnetctl.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "tools/ctl/rpcnetctl_columns.h"
#include "util/text.h"

static const char *text(yyjson_val *obj, const char *key) {
  const char *s = yyjson_get_str(yyjson_obj_get(obj, key));
  return s != NULL && s[0] != '\0' ? s : "-";
}

static uint64_t print_number(yyjson_val *obj, const char *key) {
  return yyjson_get_uint(yyjson_obj_get(obj, key));
}

static double real(yyjson_val *obj, const char *key) {
  return yyjson_get_num(yyjson_obj_get(obj, key));
}

static void print_process(FILE *out, const char *name, yyjson_val *p) {
  fprintf(out, "  %-16s %8" PRIu64 " %10.1f s %8.1f MB\n", name, print_number(p, "pid"),
          real(p, "cpu_seconds"), (double)print_number(p, "memory_bytes") / 1e6);
}

static void print_date(FILE *out, int64_t unix_s) {
  char buf[32] = "?";
  time_t t = (time_t)unix_s;
  struct tm tm;
  if (gmtime_r(&t, &tm) != NULL)
    strftime(buf, sizeof(buf), "%Y-%m-%d", &tm);
  fprintf(out, "%s", buf);
}

/* The keys whose new values wait for the next start of the node. */
static void print_waiting(FILE *out, yyjson_val *keys) {
  size_t i, count;
  yyjson_val *key;
  if (yyjson_arr_size(keys) > 0)
    fprintf(out, "\nnext start   changes");
  yyjson_arr_foreach(keys, i, count, key)
      fprintf(out, "%s %s", i > 0 ? "," : "", yyjson_get_str(key));
}

/* A finding may end within a character of a peer's name, so the text is masked. */
void rn_ctl_print_json(yyjson_mut_val *root) {
  char *json = yyjson_mut_val_write(
      root, YYJSON_WRITE_PRETTY_TWO_SPACES | YYJSON_WRITE_ALLOW_INVALID_UNICODE, NULL);
  for (char *rest = json, *line; (line = strsep(&rest, "\n")) != NULL;) {
    rn_text_mask(line, strlen(line), '?');
    puts(line);
  }
  free(json);
}

void rn_ctl_print_nothing(FILE *out, yyjson_val *result) { (void)out, (void)result; }

static void print_plugins(FILE *out, yyjson_val *plugins) {
  size_t i, count;
  yyjson_val *p;
  yyjson_arr_foreach(plugins, i, count, p) {
    fprintf(out, "\nplugin       %s, budget %" PRIu64 " us", text(p, "path"),
            print_number(p, "budget_us"));
  }
}

static void print_bond(FILE *out, yyjson_val *bond) {
  size_t i, count;
  yyjson_val *member;
  if (bond == NULL)
    return;
  fprintf(out, "\nbond         %s, %" PRIu64 " failovers", text(bond, "mode"),
          print_number(bond, "failovers"));
  yyjson_arr_foreach(yyjson_obj_get(bond, "members"), i, count, member)
      fprintf(out, "\n  member     %s, %s", text(member, "device"), text(member, "state"));
}

static void print_queue(FILE *out, yyjson_val *calls) {
  char mean[RN_CTL_CELL_BYTES];
  const double waited = real(calls, "waited");
  if (!rn_ctl_has_queue(calls))
    return;
  fprintf(out, "\nqueue        %.0f calls wait; so far %.0f were refused, and %.0f have waited",
          real(calls, "waiting"), real(calls, "refused"), waited);
  if (real(calls, "wait_seconds") > 0 && waited > 0)
    fprintf(out, " %s on average",
            rn_ctl_number(1e6 * real(calls, "wait_seconds") / waited, RN_AS_US, mean));
  if (real(calls, "places") > 0)
    fprintf(out, "\nplaces       %.0f of %.0f in use", real(calls, "places_used"),
            real(calls, "places"));
}

void rn_ctl_print_status(FILE *out, yyjson_val *r) {
  yyjson_val *dp = yyjson_obj_get(r, "dataplane"), *port = yyjson_obj_get(r, "port");
  yyjson_val *cert = yyjson_obj_get(r, "certificate");
  fprintf(out, "node         %s, rpcnet %s\n", text(r, "node"), text(r, "version"));
  fprintf(out, "data plane   %s for %" PRIu64 " s, started %" PRIu64 " times\n", text(dp, "state"),
          print_number(dp, "uptime_seconds"), print_number(dp, "starts"));
  fprintf(out, "port         %s %s, %s, %s, UDP port %" PRIu64 ", MTU %" PRIu64 ", BPF %s",
          text(port, "driver"), text(port, "device"), text(port, "state"), text(port, "mode"),
          print_number(port, "udp_port"), print_number(port, "mtu"),
          yyjson_get_bool(yyjson_obj_get(port, "bpf")) ? "attached" : "none");
  if (yyjson_obj_get(port, "xdp") != NULL)
    fprintf(out, ", %s", text(port, "xdp"));
  if (yyjson_obj_get(port, "mbit_per_s") != NULL)
    fprintf(out, ", %" PRIu64 " Mbit/s", print_number(port, "mbit_per_s"));
  if (yyjson_obj_get(port, "mac") != NULL)
    fprintf(out, ", MAC %s", text(port, "mac"));
  if (yyjson_obj_get(port, "vlan") != NULL)
    fprintf(out, ", VLAN %" PRIu64, print_number(port, "vlan"));
  print_bond(out, yyjson_obj_get(port, "bond"));
  fprintf(out, "\ncertificate  %s, %s, until ", text(cert, "subject"), text(cert, "key"));
  print_date(out, yyjson_get_sint(yyjson_obj_get(cert, "not_after_unix_s")));
  print_plugins(out, yyjson_obj_get(r, "plugins"));
  print_queue(out, yyjson_obj_get(r, "calls"));
  print_waiting(out, yyjson_obj_get(yyjson_obj_get(r, "configuration"), "waiting"));
  fprintf(out, "\n\n  %-16s %8s %12s %11s\n", "process", "pid", "CPU", "memory");
  print_process(out, "rpcnetd", yyjson_obj_get(r, "rpcnetd"));
  print_process(out, "rpcnet-control", yyjson_obj_get(r, "control"));
  print_process(out, "rpcnet-dataplane", dp);

  fprintf(out, "\n  %5s %5s %6s %7s %12s %10s %14s %14s\n", "lcore", "core", "ready", "busy",
          "connections", "streams", "datagrams in", "out");
  size_t i, count;
  yyjson_val *l;
  yyjson_arr_foreach(yyjson_obj_get(dp, "lcores"), i, count, l) {
    int64_t core = yyjson_get_sint(yyjson_obj_get(l, "core"));
    char core_text[24] = "any";
    if (core >= 0)
      snprintf(core_text, sizeof(core_text), "%" PRId64, core);
    fprintf(out,
            "  %5" PRIu64 " %5s %6s %6.1f%% %12" PRIu64 " %10" PRIu64 " %14" PRIu64 " %14" PRIu64
            "\n",
            print_number(l, "lcore"), core_text,
            yyjson_get_bool(yyjson_obj_get(l, "ready")) ? "yes" : "no", 100 * real(l, "busy_share"),
            print_number(l, "connections"), print_number(l, "streams"),
            print_number(l, "rx_datagrams"), print_number(l, "tx_datagrams"));
  }
}

static uint64_t lcore_value(yyjson_val *lcore, yyjson_val *metric) {
  return print_number(yyjson_obj_get(yyjson_obj_get(lcore, "metrics"), text(metric, "group")),
                      text(metric, "name"));
}

static void print_metric(FILE *out, yyjson_val *m, yyjson_val *lcores, bool all) {
  uint64_t total = 0;
  size_t i, count;
  yyjson_val *l;
  yyjson_arr_foreach(lcores, i, count, l) total += lcore_value(l, m);
  if (total == 0 && !all)
    return;
  fprintf(out, "  %-24s %16" PRIu64, text(m, "name"), total);
  if (count > 1) {
    yyjson_arr_foreach(lcores, i, count, l) fprintf(out, " %14" PRIu64, lcore_value(l, m));
  }
  fprintf(out, "  %s\n", text(m, "help"));
}

/* The gauges that people look for first. */
static void print_rates(FILE *out, yyjson_val *r) {
  static const char *const groups[] = { "rpc", "pool", "cluster" };
  for (size_t g = 0; g < sizeof(groups) / sizeof(groups[0]); g++) {
    yyjson_val *rates = yyjson_obj_get(r, groups[g]), *key, *value;
    size_t i, count;
    if (rates == NULL) /* yyjson_obj_foreach does not accept NULL */
      continue;
    fprintf(out, "%s, in the last second\n", groups[g]);
    yyjson_obj_foreach(rates, i, count, key, value)
        fprintf(out, "  %-24s %16.2f\n", yyjson_get_str(key), yyjson_get_num(value));
    fprintf(out, "\n");
  }
}

void rn_ctl_print_stats(FILE *out, yyjson_val *r, bool all) {
  yyjson_val *lcores = yyjson_obj_get(r, "lcores"), *m, *key, *value;
  const char *group = "";
  size_t i, count, shown = 0;
  print_rates(out, r);
  yyjson_arr_foreach(yyjson_obj_get(r, "metrics"), i, count, m) {
    if (yyjson_get_bool(yyjson_obj_get(m, "deprecated")))
      continue;
    if (strcmp(group, text(m, "group")) != 0) {
      group = text(m, "group");
      fprintf(out, "%s%s\n", shown++ > 0 ? "\n" : "", group);
    }
    print_metric(out, m, lcores, all);
  }
  fprintf(out, "\ncontrol\n");
  yyjson_val *control = yyjson_obj_get(r, "control");
  if (control == NULL) /* yyjson_obj_foreach does not accept NULL */
    return;
  yyjson_obj_foreach(control, i, count, key, value) {
    if (all || yyjson_get_uint(value) != 0)
      fprintf(out, "  %-24s %16" PRIu64 "\n", yyjson_get_str(key), yyjson_get_uint(value));
  }
}

void rn_ctl_print_connections(FILE *out, yyjson_val *r) {
  size_t i, count;
  yyjson_val *c;
  fprintf(out, "%-16s %-24s %-9s %9s %9s %9s %8s %9s %9s %11s %11s %6s  %-30s %s\n", "connection",
          "peer", "phase", "age s", "silent s", "rtt ms", "streams", "window", "in flight",
          "bytes in", "out", "lost", "cipher suite", "group");
  yyjson_arr_foreach(yyjson_obj_get(r, "connections"), i, count, c) {
    fprintf(out,
            "%-16s %-24s %-9s %9.1f %9.1f %9.3f %8" PRIu64 " %9" PRIu64 " %9" PRIu64 " %11" PRIu64
            " %11" PRIu64 " %6" PRIu64 "  %-30s %s\n",
            text(c, "connection"), text(c, "peer"), text(c, "phase"), real(c, "age_ms") / 1e3,
            real(c, "silent_ms") / 1e3, real(c, "rtt_ms"), print_number(c, "streams"),
            print_number(c, "congestion_window"), print_number(c, "bytes_in_flight"),
            print_number(c, "rx_bytes"), print_number(c, "tx_bytes"),
            print_number(c, "lost_packets"), text(c, "cipher_suite"), text(c, "group"));
  }
  if (yyjson_get_bool(yyjson_obj_get(r, "more")))
    fprintf(out, "there are more; --count says how many to list\n");
}

static double us(yyjson_val *obj, const char *key) { return (double)print_number(obj, key) / 1e3; }

void rn_ctl_print_traces(FILE *out, yyjson_val *r, bool head) {
  size_t i, count;
  yyjson_val *c;
  if (head)
    fprintf(out, "%-16s %-22s %-20s %-10s %8s %8s %9s %9s %9s %9s %9s %10s\n", "connection", "peer",
            "method", "outcome", "bytes in", "out", "rx us", "quic us", "classify", "handler",
            "tx us", "total us");
  yyjson_arr_foreach(yyjson_obj_get(r, "calls"), i, count, c) {
    yyjson_val *s = yyjson_obj_get(c, "stage_ns");
    fprintf(out,
            "%-16s %-22s %-20s %-10s %8" PRIu64 " %8" PRIu64
            " %9.2f %9.2f %9.2f %9.2f %9.2f %10.2f",
            text(c, "connection"), text(c, "peer"), text(c, "method"), text(c, "outcome"),
            print_number(c, "request_bytes"), print_number(c, "answer_bytes"), us(s, "rx"),
            us(s, "quic"), us(s, "classify"), us(s, "handler"), us(s, "tx"), us(c, "total_ns"));
    if (yyjson_get_bool(yyjson_obj_get(c, "streaming")))
      fprintf(out, "  stream");
    if (yyjson_get_bool(yyjson_obj_get(c, "forwarded")))
      fprintf(out, "  to %s: select %.2f, connect %.2f, worker %.2f", text(c, "worker"),
              us(s, "select"), us(s, "connect"), us(s, "worker"));
    fprintf(out, "\n");
  }
}

/* With a column for each part of a turn. */
void rn_ctl_print_turns(FILE *out, yyjson_val *r) {
  yyjson_val *turns = yyjson_obj_get(r, "turns"), *t, *key, *value;
  size_t i, count, k, parts;
  fprintf(out, "%-5s %9s %10s  %-10s %6s %6s", "lcore", "ago s", "took us", "mostly", "frames",
          "taken");
  value = yyjson_obj_get(yyjson_arr_get_first(turns), "part_ns");
  if (value != NULL) /* yyjson_obj_foreach does not accept NULL */
    yyjson_obj_foreach(value, k, parts, key, t) fprintf(out, " %9s", yyjson_get_str(key));
  fprintf(out, "\n");
  yyjson_arr_foreach(turns, i, count, t) {
    fprintf(out, "%-5" PRIu64 " %9.1f %10.1f  %-10s %6" PRIu64 " %6" PRIu64,
            print_number(t, "lcore"), real(t, "ago_ms") / 1e3, us(t, "took_ns"), text(t, "mostly"),
            print_number(t, "frames"), print_number(t, "taken"));
    yyjson_obj_foreach(yyjson_obj_get(t, "part_ns"), k, parts, key, value)
        fprintf(out, " %9.1f", (double)yyjson_get_uint(value) / 1e3);
    fprintf(out, "\n");
  }
}

static void print_numbers(FILE *out, const char *name, yyjson_val *list) {
  size_t i, count;
  yyjson_val *v;
  fprintf(out, "%-16s", name);
  yyjson_arr_foreach(list, i, count, v) fprintf(out, " %" PRIu64, yyjson_get_uint(v));
  fprintf(out, "\n");
}

void rn_ctl_print_secrets(FILE *out, yyjson_val *r) {
  fprintf(out, "%-16s %s\n", "file", text(r, "file"));
  print_numbers(out, "epochs", yyjson_obj_get(r, "epochs"));
  fprintf(out, "%-16s %" PRIu64 "\n", "newest", print_number(r, "newest"));
  fprintf(out, "%-16s %" PRIu64 "\n", "oldest accepted", print_number(r, "oldest"));
  print_numbers(out, "lcores use", yyjson_obj_get(r, "lcores"));
}

void rn_ctl_print_warnings(FILE *out, yyjson_val *r, const char *prefix) {
  yyjson_val *w;
  size_t i, count;
  yyjson_arr_foreach(yyjson_obj_get(r, "config_warnings"), i, count, w) {
    if (strncmp(text(w, "key"), prefix, strlen(prefix)) == 0)
      fprintf(out, "warning: line %" PRIu64 ": %s: %s\n", print_number(w, "line"), text(w, "key"),
              text(w, "text"));
  }
  const uint64_t more = print_number(r, "config_warnings_not_shown");
  if (more > 0)
    fprintf(out, "warning: %" PRIu64 " more warnings are not shown\n", more);
}

void rn_ctl_print_reload(FILE *out, yyjson_val *r) {
  yyjson_val *changes = yyjson_obj_get(r, "changes"), *c;
  const bool in_force = yyjson_get_bool(yyjson_obj_get(r, "in_force"));
  size_t i, count, waiting = 0;
  yyjson_arr_foreach(changes, i, count, c) {
    const char *before = yyjson_get_str(yyjson_obj_get(c, "before"));
    const char *after = yyjson_get_str(yyjson_obj_get(c, "after"));
    const char *when = text(c, "takes_effect");
    char change[600];
    waiting += strcmp(when, "next start") == 0;
    if (before == NULL || after == NULL) /* an entry of a list */
      snprintf(change, sizeof(change), "%s", before == NULL ? "new" : "gone");
    else
      snprintf(change, sizeof(change), "%s -> %s", before, after);
    fprintf(out, "%-34s %-28s %s\n", text(c, "key"), change, when);
  }
  rn_ctl_print_warnings(out, r, "");
  const bool has_certs = yyjson_get_bool(yyjson_obj_get(r, "new_certificates"));
  if (has_certs)
    fprintf(out, "new certificates or trust anchors %s\n",
            in_force ? "are in use" : "would be used");
  if (count == 0)
    fprintf(out, "%s has changed\n", has_certs ? "no key of the configuration" : "nothing");
  else if (in_force)
    fprintf(out, "%zu of %zu changes are in force%s\n", count - waiting, count,
            waiting > 0 ? "; the others wait for the next start of the node" : "");
  else
    fprintf(out, "%zu of %zu changes need a restart of the node; nothing was changed\n", waiting,
            count);
  yyjson_val *warnings = yyjson_obj_get(r, "warnings");
  yyjson_arr_foreach(warnings, i, count, c) fprintf(out, "warning: %s\n", yyjson_get_str(c));
}
