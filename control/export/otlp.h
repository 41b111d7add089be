/* control/export/otlp.h: call records as the Protocol Buffers of OTLP 1 (opentelemetry-proto,
 * collector/trace/v1). A request is its head, followed by any number of spans. */
#pragma once
#include <stddef.h>
#include <stdint.h>

#include "util/call_record.h"

/* Each byte of a text may become four, and the method and the error appear twice. */
#define RN_OTLP_SPAN_MAX (4 * (RN_RECORD_BYTES_MAX + 2 * (size_t)RN_RECORD_TEXT_MAX) + 24576)
#define RN_OTLP_HEAD_MAX 4096u

/* Who made the spans. Texts of at most RN_RECORD_TEXT_MAX bytes. */
struct rn_otlp_resource {
  const char *service, *node, *version;
};

/* Writes the span of a record to out[RN_OTLP_SPAN_MAX]. Returns its bytes. */
size_t rn_otlp_span(const struct rn_record_view *r, uint8_t *out);

/* Writes the head of a request whose spans have span_bytes to out[RN_OTLP_HEAD_MAX]. Returns its
 * bytes. */
size_t rn_otlp_head(const struct rn_otlp_resource *of, size_t span_bytes, uint8_t *out);

/* How many spans the collector has rejected, by the body of its answer. Any bytes are safe. */
uint64_t rn_otlp_rejected(const uint8_t *body, size_t len);
