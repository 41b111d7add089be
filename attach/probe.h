/* attach/probe.h: our own calls on a new channel. They learn the methods by reflection, and then
 * check the server's health once a second.
 *
 * They use Check, not Watch: some servers lack Watch, and in others it would occupy a thread. They
 * have no deadline, because they may wait behind slow handlers. */
#pragma once
#include "attach/channel.h"
#include "attach/methods.h"
#include "attach/options.h"

enum rn_at_verdict {
  RN_AT_UNKNOWN,
  RN_AT_SERVING,
  RN_AT_DOWN,
  RN_AT_UNFIT, /* down, and waiting will not help with these options */
};

enum rn_at_question { RN_AT_ASK_LIST, RN_AT_ASK_FILES, RN_AT_ASK_HEALTH, RN_AT_ASK_NOTHING };

struct rn_at_probe {
  const struct rn_at_options *options;
  enum rn_at_verdict verdict;
  enum rn_at_question question;
  bool is_asking, is_alpha;
  uint32_t due_ticks; /* the channel's age at the next question */
  struct rn_at_stream stream;
  struct rn_at_services services;
  struct rn_at_methods methods; /* complete if the verdict is RN_AT_SERVING */
  char trouble[RN_AT_TEXT_BYTES];
};

/* Forgets all that p knows, and cancels its call. p may be all zeros. */
void rn_at_probe_reset(struct rn_at_probe *p, const struct rn_at_options *options);

/* Reads what has arrived, and asks the next question when it is due. */
void rn_at_probe_step(struct rn_at_probe *p, struct rn_at_channel *ch);
