/* control/export/sender.h: gathers spans into batches, and posts them to the collector (OTLP/HTTP).
 *
 * One batch is on its way while the next one fills. A span that finds that one full is lost and
 * counted. A batch is posted again after the failures that OTLP calls retryable. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "control/export/otlp.h"
#include "control/shared/export_msg.h"

#define RN_SENDER_BATCH_BYTES (4u << 20)
#define RN_SENDER_TRIES       3u

struct rn_sender;

/* The texts are kept, not copied. */
struct rn_sender_config {
  const char *url;
  const char *ca; /* file of trust anchors; "": those of the system */
  uint32_t timeout_ms;
  struct rn_otlp_resource resource;
};

/* Returns NULL with static text in *why if the URL is not valid, or libcurl cannot be set up. */
struct rn_sender *rn_sender_new(const struct rn_sender_config *cfg, const char **why);
void rn_sender_free(struct rn_sender *s); /* NULL is fine */

void rn_sender_add(struct rn_sender *s, const struct rn_record_view *record);

/* Does what is due, and waits until there is more to do, or until fd is readable. fd -1: the
 * process is about to end, so nothing is put off. False: no span is left to send. */
bool rn_sender_work(struct rn_sender *s, int fd);

const struct rn_export_report *rn_sender_report(const struct rn_sender *s);
