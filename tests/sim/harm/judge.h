/* tests/sim/harm/judge.h: how much worse the product has done than the yardstick. */
#pragma once
#include "known.h"
#include "workload.h"

/* The laws of docs/internals/queues.md, in their order. */
enum law { LAW_IDLE, LAW_ESTIMATE, LAW_SHARE, LAW_FINISH, LAW_COUNT };

struct harm {
  /* Good calls that only the product loses, apart from ten for a broken part, from those of
   * callers that have had their share, and from known faults. */
  uint32_t calls;
  uint32_t known[KNOWN_COUNT]; /* the same, by each known fault */
  uint32_t allowed;            /* a hundredth of all calls, and at least two */
  uint32_t idle_ms; /* the longest time in which a healthy slot idled beside a waiting call */
  /* How close the calls come to a breach. Those that are nearly late count nearly as lost. */
  double strain[LAW_COUNT];
  enum law law;     /* that most losses point to */
  const char *text; /* of such a loss */
};

#define HARM_IDLE_MS 1000U /* more than any round trip or pause */

struct harm harm_judge(const struct workload *w, const struct harm_calls *calls,
                       const struct harm_record *record, uint32_t plain_losses);

static inline bool harm_is_breach(const struct harm *h) {
  return h->calls > h->allowed || h->idle_ms > HARM_IDLE_MS;
}
