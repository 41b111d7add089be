/* tools/ctl/doctor/check_throughput.c: the symptom "fewer than 100,000 calls a second". Mostly
 * the clients do not ask for more, and that is no finding. */
#include "tools/ctl/doctor/check.h"

#include <string.h>

#define ENOUGH_PER_S 100000
#define HAS_TIME     0.5 /* busy share */
#define MANY_CLIENTS 16  /* from here on, a hash rarely gives 90 % of them to one lcore */

static double least_busy(const struct rn_span *s) {
  double least = 1;
  for (uint32_t i = 0; i < rn_span_lcore_count(s); i++) {
    const double busy = rn_span_usual(s, "/dataplane/lcores/%u/busy_share", i);
    least = busy < least ? busy : least;
  }
  return least;
}

/* Of the fuller direction; 0 if the speed is not known. */
static double link_share(const struct rn_span *s) {
  const double speed = 1e6 * yyjson_get_num(rn_span_status(s, "/port/mbit_per_s"));
  const double in = rn_span_growth(s, "port.rx_bytes"), out = rn_span_growth(s, "port.tx_bytes");
  return speed > 0 ? 8 * (in > out ? in : out) / s->seconds / speed : 0;
}

static bool is_vhost(const struct rn_span *s) {
  return rn_json_is(rn_span_status(s, "/port"), "driver", "vhost_user");
}

/* On a vhost-user port, the peer chooses the lcore. */
static void advise_spread(const struct rn_span *s, struct rn_finding *f, uint32_t lcore_idx) {
  const char *device = rn_json_text(rn_span_status(s, "/port"), "device");
  if (!is_vhost(s))
    rn_wanted(f, "clients on more UDP ports: one lcore serves all traffic from one source port");
  else
    rn_wanted(f, "clients on many UDP ports, and a peer that spreads them over %u queues. %s",
              rn_span_lcore_count(s),
              strncmp(device, "frontend", strlen("frontend")) == 0
                  ? "In Open vSwitch, set other_config:tx-steering=hash on the node's interface"
                  : "In QEMU, set queues and mq=on");
  rn_command(f, "rpcnetctl connections --lcore %u", lcore_idx);
}

struct spread {
  double all, most; /* connections of all lcores, and of the fullest */
  uint32_t fullest;
};

static struct spread spread_at(const struct rn_doctor_sample *sample) {
  yyjson_val *lcores =
      yyjson_ptr_get(rn_doctor_result(sample, RN_DOCTOR_STATUS), "/dataplane/lcores");
  struct spread at = { 0 };
  for (uint32_t i = 0; i < yyjson_arr_size(lcores); i++) {
    const double count = rn_json_number(yyjson_arr_get(lcores, i), "connections");
    at.all += count;
    if (count > at.most) {
      at.most = count;
      at.fullest = i;
    }
  }
  return at;
}

/* A switch that uses one queue does no harm yet at a low rate, but the other lcores cannot help.
 * Clients come and go, so this judges the sample that has most of them. */
static bool explain_one_queue(const struct rn_span *s, struct rn_finding *f) {
  struct spread peak = { 0 };
  for (const struct rn_doctor_sample *sample = s->first; sample <= s->last; sample++) {
    const struct spread at = spread_at(sample);
    peak = at.all > peak.all ? at : peak;
  }
  if (!is_vhost(s) || rn_span_lcore_count(s) < 2 || peak.most < MANY_CLIENTS ||
      peak.most < 0.9 * peak.all)
    return false;
  f->verdict = RN_CHECK_NOTE;
  rn_found_more(f, ", but lcore %u has %.0f of the %.0f connections", peak.fullest, peak.most,
                peak.all);
  advise_spread(s, f, peak.fullest);
  return true;
}

static void explain_busy(const struct rn_span *s, struct rn_finding *f, struct rn_span_peak busy) {
  rn_found_more(f, ": lcore %u is %.0f %% busy", busy.lcore_idx, 100 * busy.value);
  if (rn_span_found(s, RN_DOCTOR_handshakes)) {
    rn_span_blame(s, f, RN_DOCTOR_handshakes);
  } else if (least_busy(s) < HAS_TIME) {
    rn_found_more(f, ", and another lcore only %.0f %%", 100 * least_busy(s));
    advise_spread(s, f, busy.lcore_idx);
  } else {
    rn_wanted(f, "more than %u lcores (lcores.count), or more nodes", rn_span_lcore_count(s));
    rn_command(f, RN_DOCTOR_RESTART);
  }
}

void rn_doctor_throughput(const struct rn_span *s, struct rn_finding *f) {
  static const enum rn_doctor_check causes[] = { RN_DOCTOR_queue, RN_DOCTOR_limits, RN_DOCTOR_pool,
                                                 RN_DOCTOR_workers, RN_DOCTOR_frames };
  const double per_s = rn_span_calls(s) / s->seconds;
  const struct rn_span_peak busy = rn_span_peak(s, "busy_share");
  rn_found(f, RN_CHECK_SLOW, "%.0f calls/s", per_s);
  if (busy.value > RN_DOCTOR_FULL) {
    explain_busy(s, f, busy);
    return;
  }
  if (link_share(s) > RN_DOCTOR_FULL) {
    rn_found_more(f, ": the link is %.0f %% full", 100 * link_share(s));
    rn_wanted(f, "a faster link, more nodes, or smaller requests and answers");
    return;
  }
  if (explain_one_queue(s, f))
    return;
  for (size_t i = 0; i < sizeof(causes) / sizeof(causes[0]) && per_s < ENOUGH_PER_S; i++) {
    if (rn_span_found(s, causes[i])) {
      f->verdict = RN_CHECK_NOTE;
      rn_found_more(f, ", perhaps fewer than clients want");
      rn_span_blame(s, f, causes[i]);
      return;
    }
  }
  f->verdict = RN_CHECK_FINE;
  rn_found_more(f, ", and no lcore is more than %.0f %% busy", 100 * busy.value);
  if (rn_span_is_overloaded(s))
    rn_found_more(f, ": the service sets the rate, because it is full or late");
  else if (!rn_span_found(s, RN_DOCTOR_errors) && per_s > 0 &&
           per_s < ENOUGH_PER_S) /* Little's law */
    rn_found_more(f,
                  ": the clients set the rate. At %.2f ms a call, %.2f calls are in flight; for a "
                  "higher rate, send more concurrently",
                  rn_span_usual(s, "/calls/p50_us") / 1e3,
                  per_s * rn_span_usual(s, "/calls/p50_us") / 1e6);
}
