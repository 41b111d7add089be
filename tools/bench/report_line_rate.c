/* tools/bench/report_line_rate.c: progress, table and JSON of the search for NDR and PDR. */
#include "line_rate.h"

#include <inttypes.h>
#include <math.h>
#include <sys/utsname.h>

#include <rte_version.h>
#include <yyjson.h>

/* ---- progress ---- */

void line_print_start(const struct line_rate *l, const char *purpose, uint32_t payload_bytes,
                      double per_s, double seconds) {
  if (!l->o->quiet)
    fprintf(stderr, "trial %3u  %7u B  %-10s %9.0f RPC/s for %4.1f s: ", l->trial_count + 1,
            payload_bytes, purpose, per_s, seconds);
}

void line_print_outcome(const struct line_rate *l, const struct line_trial *t, bool passed) {
  const char *failure = t->fault != LINE_NO_FAULT ? line_fault_names[t->fault] : "too much loss";
  if (!l->o->quiet)
    fprintf(stderr, "%8.4f Gbit/s, lost %" PRIu64 " + %" PRIu64 ", %s\n",
            traffic_peak(l->o, &t->traffic, t->seconds).bits_per_s / 1e9,
            t->traffic.way[BENCH_TX].lost, t->traffic.way[BENCH_RX].lost,
            passed ? "passed" : failure);
}

/* ---- table ---- */

#define APPEND(out, ...) snprintf((out) + strlen(out), LINE_TEXT_BYTES - strlen(out), __VA_ARGS__)

static const char *plural(uint32_t count) { return count == 1 ? "" : "s"; }

static void describe_client(const struct bench_options *o, char *out) {
  APPEND(out, "rpcnet-bench " RN_VERSION ", %s", o->link.device);
  if (o->link.model[0] != '\0')
    APPEND(out, " (%s)", o->link.model);
  if (o->port != NULL)
    APPEND(out, ", %s, MTU %u", rte_version(), o->link.mtu);
  APPEND(out, ", %u thread%s, %s", o->cores, plural(o->cores),
         o->pinned ? "pinned to" : "not pinned");
  for (uint32_t i = 0; o->pinned && i < o->cores; i++)
    APPEND(out, "%c%d", i == 0 ? ' ' : ',', o->cpus[i]);
}

const char *line_setup(const struct line_rate *l, uint32_t nth, char out[LINE_TEXT_BYTES]) {
  const struct bench_options *o = l->o;
  const double link = traffic_link_bits_per_s(o, &l->peer);
  out[0] = '\0';
  switch (nth) {
  case 0:
    describe_client(o, out);
    return "client";
  case 1:
    APPEND(out, "%s, rpcnet %s", o->target_text, l->peer.node);
    if (l->peer.lcore_count > 0)
      APPEND(out, ", %u lcore%s", l->peer.lcore_count, plural(l->peer.lcore_count));
    return "node";
  case 2:
    if (link > 0)
      APPEND(out, "%g Gbit/s", link / 1e9);
    else
      APPEND(out, "speed not known (--link-speed)");
    APPEND(out, "; rates are those of the busier direction, with Ethernet's overhead");
    return "link";
  case 3:
    APPEND(out,
           "%s on %u connection%s, confirmed for %g s, width %g %%; %u trials in %.0f s from %s",
           o->method, o->connections, plural(o->connections), o->confirm_s, o->width_pct,
           l->trial_count, l->seconds, l->started);
    return "search";
  case 4:
    return traffic_is_uneven(o, &l->peer, out, LINE_TEXT_BYTES) ? "uneven" : NULL;
  default:
    return NULL;
  }
}

static double payload_gbit_per_s(const struct line_trial *t) {
  return 8 * (double)t->payload_bytes * (double)t->calls / t->seconds / 1e9;
}

static double frames_per_call(const struct bench_options *o, const struct line_trial *t) {
  return traffic_peak(o, &t->traffic, t->seconds).frames_per_s * t->seconds / (double)t->calls;
}

static void write_figures(const struct line_rate *l, const struct line_trial *t, FILE *out) {
  const struct bench_rates r = traffic_peak(l->o, &t->traffic, t->seconds);
  fprintf(out, " %9.0f %8.4f %9.0f", t->offered_per_s, r.bits_per_s / 1e9, r.frames_per_s);
  if (isnan(r.link_pct))
    fprintf(out, " %6s", "-");
  else
    fprintf(out, " %6.1f", r.link_pct);
  fprintf(out, " %8.3g %9.1f %9.1f %14.4f %11.2f", r.loss_pct, t->p50_us, t->p99_us,
          payload_gbit_per_s(t), frames_per_call(l->o, t));
}

static void write_row(const struct line_rate *l, const struct line_row *row, FILE *out) {
  char none[80];
  snprintf(none, sizeof(none), "none: even %.0f RPC/s fails", row->lowest_per_s);
  fprintf(out, "%9u  %-12s", row->payload_bytes, row->name);
  if (!row->finished) {
    fprintf(out, " not finished\n");
    return;
  }
  if (row->lower.offered_per_s > 0)
    write_figures(l, &row->lower, out);
  else
    fprintf(out, " %-91s", none);
  fprintf(out, "  %s\n", row->limit.side);
  for (int i = LINE_SHARES; i-- > 0;) {
    if (row->below[i].offered_per_s == 0)
      continue;
    fprintf(out, "%9s    %2.0f %% of it", "",
            100 * row->below[i].offered_per_s / row->lower.offered_per_s);
    write_figures(l, &row->below[i], out);
    if (row->below[i].fault != LINE_NO_FAULT)
      fprintf(out, "  (%s)", line_fault_names[row->below[i].fault]);
    fprintf(out, "\n");
  }
}

void line_write_table(const struct line_rate *l, FILE *out) {
  char text[LINE_TEXT_BYTES];
  const char *label;
  for (uint32_t i = 0; (label = line_setup(l, i, text)) != NULL; i++)
    fprintf(out, "%-7s %s\n", label, text);
  fprintf(out, "\n%9s  %-12s %9s %8s %9s %6s %8s %9s %9s %14s %11s  %s\n", "payload B", "rate",
          "RPC/s", "Gbit/s", "frames/s", "link %", "loss %", "p50 us", "p99 us", "payload Gbit/s",
          "frames/call", "limit");
  for (uint32_t i = 0; i < l->row_count; i++)
    write_row(l, &l->rows[i], out);
  fprintf(out, "\n");
  for (const struct line_row *row = l->rows; row < l->rows + l->row_count; row++) {
    if (traffic_exceeds_link(l->o, &row->lower.traffic, row->lower.seconds))
      fprintf(out, "%u B, %s is above the link's speed: check --link-speed\n", row->payload_bytes,
              row->name);
    if (row->upper.offered_per_s > 0)
      fprintf(out, "%u B, %s failed at %.0f RPC/s. %s: %s\n", row->payload_bytes, row->name,
              row->upper.offered_per_s, row->limit.side, row->limit.evidence);
  }
}

/* ---- JSON ---- */

static yyjson_mut_val *trial_json(yyjson_mut_doc *doc, const struct bench_options *o,
                                  const struct line_trial *t) {
  if (t->offered_per_s == 0)
    return yyjson_mut_null(doc);
  yyjson_mut_val *v = yyjson_mut_obj(doc);
  yyjson_mut_obj_add_uint(doc, v, "payload_bytes", t->payload_bytes);
  json_add_figure(doc, v, "offered_per_s", t->offered_per_s);
  json_add_figure(doc, v, "seconds", t->seconds);
  yyjson_mut_obj_add_uint(doc, v, "calls", t->calls);
  yyjson_mut_obj_add_uint(doc, v, "errors", t->errors);
  yyjson_mut_obj_add_str(doc, v, "fault", line_fault_names[t->fault]);
  json_add_figure(doc, v, "payload_gbit_per_s", payload_gbit_per_s(t));
  json_add_figure(doc, v, "frames_per_call", frames_per_call(o, t));
  json_add_figure(doc, v, "p50_us", t->p50_us);
  json_add_figure(doc, v, "p99_us", t->p99_us);
  json_add_figure(doc, v, "p999_us", t->p999_us);
  json_add_figure(doc, v, "max_us", t->max_us);
  json_add_figure(doc, v, "client_busy_pct", t->client_busy_pct);
  yyjson_mut_obj_add_val(doc, v, "wire", traffic_json(doc, o, &t->traffic, t->seconds));
  return v;
}

static void add_row(yyjson_mut_doc *doc, yyjson_mut_val *v, const struct bench_options *o,
                    const struct line_row *row) {
  const char *end = row->lower.offered_per_s > 0 ? "found" : "below the lowest load";
  yyjson_mut_obj_add_uint(doc, v, "payload_bytes", row->payload_bytes);
  yyjson_mut_obj_add_str(doc, v, "goal", row->loss_pct > 0 ? "PDR" : "NDR");
  json_add_figure(doc, v, "allowed_loss_pct", row->loss_pct);
  yyjson_mut_obj_add_str(doc, v, "end", row->finished ? end : "not finished");
  json_add_figure(doc, v, "lowest_per_s", row->lowest_per_s);
  yyjson_mut_obj_add_str(doc, v, "limit", row->finished ? row->limit.side : "unknown");
  yyjson_mut_obj_add_str(doc, v, "evidence", row->limit.evidence);
  yyjson_mut_obj_add_val(doc, v, "lower_bound", trial_json(doc, o, &row->lower));
  yyjson_mut_obj_add_val(doc, v, "upper_bound", trial_json(doc, o, &row->upper));
  yyjson_mut_val *below = yyjson_mut_obj_add_arr(doc, v, "latency");
  for (int i = 0; i < LINE_SHARES && row->below[i].offered_per_s > 0; i++)
    yyjson_mut_arr_append(below, trial_json(doc, o, &row->below[i]));
}

static void add_ends(yyjson_mut_doc *doc, yyjson_mut_val *root, const struct line_rate *l) {
  const struct bench_options *o = l->o;
  struct utsname host = { 0 };
  (void)uname(&host);
  yyjson_mut_val *client = yyjson_mut_obj_add_obj(doc, root, "client");
  yyjson_mut_obj_add_str(doc, client, "version", RN_VERSION);
  yyjson_mut_obj_add_str(doc, client, "dpdk", rte_version());
  yyjson_mut_obj_add_strcpy(doc, client, "kernel", host.release);
  yyjson_mut_obj_add_str(doc, client, "port", o->link.device);
  yyjson_mut_obj_add_str(doc, client, "card", o->link.model);
  yyjson_mut_obj_add_uint(doc, client, "mtu", o->link.mtu);
  yyjson_mut_val *cpus = yyjson_mut_obj_add_arr(doc, client, "pinned_to");
  for (uint32_t i = 0; o->pinned && i < o->cores; i++)
    yyjson_mut_arr_add_int(doc, cpus, o->cpus[i]);
  yyjson_mut_val *node = yyjson_mut_obj_add_obj(doc, root, "node");
  yyjson_mut_obj_add_str(doc, node, "software", l->peer.node);
  yyjson_mut_obj_add_uint(doc, node, "lcores", l->peer.lcore_count);
}

void line_write_json(const struct line_rate *l, FILE *out) {
  const struct bench_options *o = l->o;
  yyjson_mut_doc *doc = yyjson_mut_doc_new(NULL);
  yyjson_mut_val *root = yyjson_mut_obj(doc);
  yyjson_mut_obj_add_str(doc, root, "mode", "capacity");
  yyjson_mut_obj_add_str(doc, root, "target", o->target_text);
  yyjson_mut_obj_add_str(doc, root, "method", o->method);
  yyjson_mut_obj_add_uint(doc, root, "cores", o->cores);
  yyjson_mut_obj_add_uint(doc, root, "connections", o->connections);
  yyjson_mut_obj_add_uint(doc, root, "outstanding", o->outstanding);
  json_add_figure(doc, root, "trial_s", o->duration_s);
  json_add_figure(doc, root, "confirm_s", o->confirm_s);
  json_add_figure(doc, root, "width_pct", o->width_pct);
  yyjson_mut_obj_add_str(doc, root, "started", l->started);
  json_add_figure(doc, root, "seconds", l->seconds);
  add_ends(doc, root, l);
  yyjson_mut_val *rows = yyjson_mut_obj_add_arr(doc, root, "results");
  for (uint32_t i = 0; i < l->row_count; i++)
    add_row(doc, yyjson_mut_arr_add_obj(doc, rows), o, &l->rows[i]);
  yyjson_mut_val *trials = yyjson_mut_obj_add_arr(doc, root, "trial_log");
  for (uint32_t i = 0; i < l->trial_count; i++)
    yyjson_mut_arr_append(trials, trial_json(doc, o, &l->trials[i]));
  yyjson_mut_val_write_fp(out, root, YYJSON_WRITE_ALLOW_INVALID_UNICODE, NULL, NULL);
  fputc('\n', out);
  yyjson_mut_doc_free(doc);
}
