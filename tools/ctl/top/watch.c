/* tools/ctl/top/watch.c */
#include "tools/ctl/top/top.h"

#include <string.h>

#include "sys/clock.h"
#include "tools/ctl/rpcnetctl.h"

static void remember(struct rn_top_watch *w, double per_s) {
  if (w->history_count == RN_TOP_HISTORY)
    memmove(w->history, w->history + 1, --w->history_count * sizeof(w->history[0]));
  w->history[w->history_count++] = per_s > 0 ? per_s : 0;
}

void rn_top_watch_second(struct rn_top_watch *w) {
  const struct rn_host host = { .root = "", .ops = &rn_host_linux };
  if (w->sample_count == RN_TOP_SAMPLES) {
    rn_doctor_sample_free(&w->samples[0]);
    memmove(w->samples, w->samples + 1, --w->sample_count * sizeof(w->samples[0]));
  }
  struct rn_doctor_sample *s = &w->samples[w->sample_count++];
  rn_doctor_sample_take(s, &host, w->socket_path, false);
  w->status = rn_doctor_result(s, RN_DOCTOR_STATUS);
  remember(w, rn_top_number(w->status, "/calls/per_s"));
  /* Until there are enough samples, only the checks that measure nothing have a say. */
  const size_t judged = w->sample_count == RN_TOP_SAMPLES ? RN_TOP_SAMPLES : 1;
  w->finding_count = rn_doctor_judge(&host, s + 1 - judged, judged, w->findings);
}

void rn_top_watch_extra(struct rn_top_watch *w, enum rn_top_extra extra) {
  static const char *const requests[] = {
    [RN_TOP_TRACES] = "{\"request\": \"trace\", \"count\": 32}",
    [RN_TOP_CONNECTIONS] = "{\"request\": \"connections\", \"limit\": 1000}",
    [RN_TOP_TURNS] = "{\"request\": \"turns\"}",
    [RN_TOP_EVENTS] = "{\"request\": \"events\"}",
  };
  const uint64_t now_ns = rn_sys_now_ns();
  yyjson_doc_free(w->extras[0]);
  w->extras[0] = w->extras[1];
  if (extra != w->extra) {
    yyjson_doc_free(w->extras[0]);
    w->extras[0] = NULL;
  }
  const bool can_answer =
      w->status != NULL && (extra != RN_TOP_EVENTS || yyjson_obj_get(w->status, "cluster") != NULL);
  w->extras[1] = extra != RN_TOP_NOTHING && can_answer
                     ? rn_ctl_ask_quietly(w->socket_path, requests[extra])
                     : NULL;
  w->extras_apart_s = (double)(now_ns - w->extra_ns) / (double)RN_NS_PER_S;
  w->extra_ns = now_ns;
  w->extra = extra;
}

void rn_top_watch_fini(struct rn_top_watch *w) {
  for (size_t i = 0; i < w->sample_count; i++)
    rn_doctor_sample_free(&w->samples[i]);
  yyjson_doc_free(w->extras[0]);
  yyjson_doc_free(w->extras[1]);
}

double rn_top_rate(const struct rn_top_watch *w, size_t lcore, const char *group,
                   const char *name) {
  char pointer[96];
  if (w->sample_count < 2)
    return -1;
  const struct rn_doctor_sample *now = &w->samples[w->sample_count - 1], *before = now - 1;
  snprintf(pointer, sizeof(pointer), "/lcores/%zu/metrics/%s/%s", lcore, group, name);
  const double to = rn_top_number(rn_doctor_result(now, RN_DOCTOR_STATS), pointer);
  const double from = rn_top_number(rn_doctor_result(before, RN_DOCTOR_STATS), pointer);
  return from >= 0 && to >= from
             ? (to - from) * (double)RN_NS_PER_S / (double)(now->at_ns - before->at_ns)
             : -1;
}

double rn_top_lost(const struct rn_top_watch *w, size_t lcore) {
  return rn_top_rate(w, lcore, "port", "rx_missed") + rn_top_rate(w, lcore, "port", "no_mbuf") +
         rn_top_rate(w, lcore, "port", "drop_stuck") +
         rn_top_rate(w, lcore, "lcore", "handoff_full");
}
