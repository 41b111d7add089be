/* control/records/log_line.h: a call record as a line of the access log
 * (docs/operations/tracing.md). */
#pragma once
#include <stddef.h>

#include "util/call_record.h"

/* Each byte of a text takes at most six in JSON. */
#define RN_CALL_LINE_BYTES (6 * RN_RECORD_BYTES_MAX + 4096)

/* Writes one JSON object of ASCII characters and a newline to out[RN_CALL_LINE_BYTES]. The record's
 * time is since 1970. Returns the bytes; 0: out of memory. */
size_t rn_call_line(const struct rn_record_view *r, char *out);
