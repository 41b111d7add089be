/* tools/bench/traffic.c */
#include "traffic.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include <yyjson.h>

#include "bench.h"

/* Preamble, header, checksum and the gap between frames. No QUIC packet is short enough for
 * padding. */
#define ETHERNET_BYTES (8 + 14 + 4 + 12)
#define VLAN_BYTES     4
#define UDP4_BYTES     28
#define UDP6_BYTES     48

void traffic_mark(struct bench_traffic *t, struct rn_client *client) {
  const struct rn_quic_stats *now = rn_quic_stats(rn_client_quic(client));
  struct bench_way *tx = &t->way[BENCH_TX], *rx = &t->way[BENCH_RX];
  tx->frames = now->tx_datagrams - tx->frames;
  tx->udp_bytes = now->tx_bytes - tx->udp_bytes;
  rx->frames = now->rx_datagrams - rx->frames;
  rx->udp_bytes = now->rx_bytes - rx->udp_bytes;
}

static double ratio(double part, double whole) { return whole > 0 ? part / whole : 0; }

double traffic_link_bits_per_s(const struct bench_options *o, const struct bench_traffic *t) {
  const double near = o->link.bits_per_s, far = t->node_bits_per_s;
  if (o->link_speed > 0)
    return o->link_speed;
  return near > 0 && far > 0 ? fmin(near, far) : fmax(near, far);
}

static double counted_bits_per_s(const struct bench_options *o, const struct bench_way *w,
                                 double seconds) {
  const double overhead = ETHERNET_BYTES + (o->link.has_vlan ? VLAN_BYTES : 0) +
                          (o->target.family == 6 ? UDP6_BYTES : UDP4_BYTES);
  return ratio(8 * ((double)w->udp_bytes + overhead * (double)w->frames), seconds);
}

/* What the client has sent may be lost, or still wait in front of the link when the time ends. A
 * shaper's burst can likewise arrive a little faster than its rate. */
struct bench_rates traffic_rates(const struct bench_options *o, const struct bench_traffic *t,
                                 double seconds, enum bench_direction d) {
  const struct bench_way *w = &t->way[d];
  const double link = traffic_link_bits_per_s(o, t),
               loss = ratio((double)w->lost, (double)w->packets);
  const double bits_per_s = counted_bits_per_s(o, w, seconds);
  double arrived = d == BENCH_TX ? fmax(0, 1 - loss) : 1;
  if (link > 0 && !traffic_exceeds_link(o, t, seconds))
    arrived = fmin(arrived, link / fmax(bits_per_s, link));
  return (struct bench_rates){ .frames_per_s = ratio(arrived * (double)w->frames, seconds),
                               .bits_per_s = arrived * bits_per_s,
                               .link_pct = link > 0 ? fmin(100, 100 * arrived * bits_per_s / link)
                                                    : (double)NAN,
                               .loss_pct = 100 * loss };
}

struct bench_rates traffic_peak(const struct bench_options *o, const struct bench_traffic *t,
                                double seconds) {
  const struct bench_rates tx = traffic_rates(o, t, seconds, BENCH_TX);
  const struct bench_rates rx = traffic_rates(o, t, seconds, BENCH_RX);
  return (struct bench_rates){ .frames_per_s = fmax(tx.frames_per_s, rx.frames_per_s),
                               .bits_per_s = fmax(tx.bits_per_s, rx.bits_per_s),
                               .link_pct = fmax(tx.link_pct, rx.link_pct),
                               .loss_pct = fmax(tx.loss_pct, rx.loss_pct) };
}

bool traffic_exceeds_link(const struct bench_options *o, const struct bench_traffic *t,
                          double seconds) {
  const double link = traffic_link_bits_per_s(o, t);
  /* A shaper may not count overhead. */
  return link > 0 && counted_bits_per_s(o, &t->way[BENCH_RX], seconds) > 1.2 * link;
}

/* ---- the node's lcores ---- */

double traffic_busiest_lcore_pct(const struct bench_traffic *t) {
  double most = 0;
  for (uint32_t i = 0; i < t->lcore_count; i++)
    most = fmax(most, t->lcores[i].busy_pct);
  return most;
}

static double packets_pct(const struct bench_traffic *t, uint32_t lcore) {
  return 100 * ratio((double)t->lcores[lcore].packets, (double)t->way[BENCH_TX].packets);
}

bool traffic_is_uneven(const struct bench_options *o, const struct bench_traffic *t, char *out,
                       size_t out_bytes) {
  uint32_t reached = 0;
  double most_pct = 0;
  for (uint32_t i = 0; i < t->lcore_count; i++) {
    reached += t->lcores[i].connections > 0;
    most_pct = fmax(most_pct, packets_pct(t, i));
  }
  const double fair_pct = t->lcore_count == 2 ? 90 : 200.0 / fmax(t->lcore_count, 1);
  if (reached == t->lcore_count && most_pct <= fair_pct)
    return false;
  const char *remedy = "Check that the node's card spreads UDP flows by their ports (RSS)";
  if (o->shares_port)
    remedy = "Leave out --shared-port";
  else if (o->connections < 10 * t->lcore_count)
    remedy = "Use more --connections";
  else if (strstr(t->node, "vhost_user") != NULL)
    remedy = "Behind Open vSwitch, set other_config:tx-steering=hash on the node's interface. "
             "Without a switch, use as many --cores as the node has lcores";
  snprintf(out, out_bytes,
           "the load reaches %u of the node's %u lcores, and one gets %.0f %% of the packets. %s",
           reached, t->lcore_count, most_pct, remedy);
  return true;
}

/* ---- JSON ---- */

void json_add_figure(yyjson_mut_doc *doc, yyjson_mut_val *to, const char *key, double value) {
  char text[32];
  snprintf(text, sizeof(text), "%.6g", value);
  yyjson_mut_obj_add_val(doc, to, key,
                         isfinite(value) ? yyjson_mut_real(doc, strtod(text, NULL))
                                         : yyjson_mut_null(doc));
}

static void add_count(yyjson_mut_doc *doc, yyjson_mut_val *to, const char *key, uint64_t count,
                      bool known) {
  yyjson_mut_obj_add_val(doc, to, key, known ? yyjson_mut_uint(doc, count) : yyjson_mut_null(doc));
}

yyjson_mut_val *traffic_json(yyjson_mut_doc *doc, const struct bench_options *o,
                             const struct bench_traffic *t, double seconds) {
  if (o->library != BENCH_NO_LIBRARY)
    return yyjson_mut_null(doc);
  char uneven[BENCH_WHY_BYTES];
  const double link = traffic_link_bits_per_s(o, t);
  yyjson_mut_val *wire = yyjson_mut_obj(doc);
  add_count(doc, wire, "link_bits_per_s", (uint64_t)link, link > 0);
  for (enum bench_direction d = 0; d < BENCH_DIRECTIONS; d++) {
    const struct bench_rates r = traffic_rates(o, t, seconds, d);
    const bool has_loss = t->way[d].packets > 0;
    yyjson_mut_val *way = yyjson_mut_obj_add_obj(doc, wire, d == BENCH_TX ? "tx" : "rx");
    json_add_figure(doc, way, "gbit_per_s", r.bits_per_s / 1e9);
    json_add_figure(doc, way, "frames_per_s", r.frames_per_s);
    json_add_figure(doc, way, "link_pct", r.link_pct);
    add_count(doc, way, "packets", t->way[d].packets, has_loss);
    add_count(doc, way, "lost_packets", t->way[d].lost, has_loss);
    json_add_figure(doc, way, "loss_pct", has_loss ? r.loss_pct : (double)NAN);
  }
  yyjson_mut_obj_add_bool(doc, wire, "counted_at_both_ends", t->counted);
  add_count(doc, wire, "client_dropped", t->client_dropped, t->counted && o->port != NULL);
  add_count(doc, wire, "node_dropped", t->node_dropped, t->lcore_count > 0);
  yyjson_mut_val *lcores = yyjson_mut_obj_add_arr(doc, wire, "lcores");
  for (uint32_t i = 0; i < t->lcore_count; i++) {
    const struct bench_lcore *l = &t->lcores[i];
    yyjson_mut_val *lcore = yyjson_mut_arr_add_obj(doc, lcores);
    yyjson_mut_obj_add_uint(doc, lcore, "connections", l->connections);
    json_add_figure(doc, lcore, "packets_pct", packets_pct(t, i));
    json_add_figure(doc, lcore, "busy_pct", l->connections > 0 ? l->busy_pct : (double)NAN);
  }
  const bool is_uneven = traffic_is_uneven(o, t, uneven, sizeof(uneven));
  yyjson_mut_obj_add_val(doc, wire, "uneven",
                         is_uneven ? yyjson_mut_strcpy(doc, uneven) : yyjson_mut_null(doc));
  return wire;
}

/* ---- in a report ---- */

static void print_json(const struct bench_options *o, const struct bench_traffic *t,
                       double seconds) {
  yyjson_mut_doc *doc = yyjson_mut_doc_new(NULL);
  char *text = yyjson_mut_val_write(traffic_json(doc, o, t, seconds), 0, NULL);
  printf("\"wire\": %s", text != NULL ? text : "null");
  free(text);
  yyjson_mut_doc_free(doc);
}

static void print_rows(const struct bench_options *o, const struct bench_traffic *t,
                       double seconds) {
  char uneven[BENCH_WHY_BYTES];
  for (enum bench_direction d = 0; d < BENCH_DIRECTIONS; d++) {
    const struct bench_rates r = traffic_rates(o, t, seconds, d);
    printf("%-22s %.4f Gbit/s, %.0f frames/s", d == BENCH_TX ? "wire, sent" : "wire, received",
           r.bits_per_s / 1e9, r.frames_per_s);
    if (!isnan(r.link_pct))
      printf(", %.1f %% of the link", r.link_pct);
    if (t->way[d].packets > 0)
      printf(", %" PRIu64 " of %" PRIu64 " packets lost", t->way[d].lost, t->way[d].packets);
    printf("\n");
  }
  if (traffic_exceeds_link(o, t, seconds))
    printf("%-22s %s\n", "link", "more has arrived than its speed allows: check --link-speed");
  if (t->lcore_count > 0) {
    printf("%-22s", "node's lcores, % busy");
    for (uint32_t i = 0; i < t->lcore_count; i++)
      printf(" %.0f", t->lcores[i].busy_pct);
    printf("\n");
  }
  if (traffic_is_uneven(o, t, uneven, sizeof(uneven)))
    printf("%-22s %s\n", "uneven lcores", uneven);
}

void traffic_print(const struct bench_options *o, const struct bench_traffic *t, double seconds) {
  if (o->json)
    print_json(o, t, seconds);
  else if (o->library == BENCH_NO_LIBRARY)
    print_rows(o, t, seconds);
}
