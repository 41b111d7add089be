/* lib/attach/service_impl.h: the functions of include/rpcnet/service.h that are the same for an
 * attached application and for a plugin. So callers get the same answers from both.
 *
 * sdk/app/call.c and dataplane/serve/plugins_call.c each include this file once, at their end. They
 * define SERVICE_CALL as their call structure, and the static functions declared below. */
#pragma once
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <rpcnet/service.h>

#include "attach/calls.h"
#include "util/text.h"
#include "wire/context.h"
#include "wire/reason.h"

#define TEXT_BYTES 512u /* a longer formatted answer needs memory of the call */

#ifndef SERVICE_CALL /* the fields that this file needs, so that a linter can read it alone */
#define SERVICE_CALL struct rpcnet_call
struct rpcnet_call {
  void *state, *room;
  void (*on_cancel)(struct rpcnet_call *c);
  size_t room_bytes;
  const struct rn_service_context *known_context;
  uint32_t metadata_bytes;
};
#endif

static SERVICE_CALL *call_of(const struct rpcnet_call *handle); /* NULL: it is not valid */
static bool is_stream(const SERVICE_CALL *c);
static bool is_too_long(const SERVICE_CALL *c, size_t len); /* for an answer or an item */
static void finish_reply(SERVICE_CALL *c, const void *data, size_t len);
/* st has code, text and details, within their limits. The text may not be UTF-8. */
static void finish_error(SERVICE_CALL *c, const struct rn_status *st);
static void finish_back(SERVICE_CALL *c, bool may_have_run, const struct rn_status *st);
static void finish_end(SERVICE_CALL *c);
/* As finish_error, but the handler gets `cancel`, and still has to finish the stream. */
static void abort_stream(SERVICE_CALL *c, const struct rn_status *st);
static int send_data(SERVICE_CALL *c, const void *data, size_t len); /* as rpcnet_call_send */
static int send_failure(SERVICE_CALL *c);
static void *call_alloc(SERVICE_CALL *c, size_t bytes);
static void count_misuse(void); /* a mistake of the handler */

/* ---- finishing ---- */

static struct rn_status error_of(enum rpcnet_code code, const char *text, const void *details,
                                 size_t len) {
  const bool is_code = code != RPCNET_CODE_OK && (uint32_t)code < RN_CODE_COUNT;
  const bool detailed = len > 0 && len <= RN_STATUS_DETAILS_MAX;
  return (struct rn_status){
    .has = detailed ? RN_HAS(DETAILS) : 0,
    .code = (uint8_t)(is_code ? code : RPCNET_CODE_UNKNOWN),
    .text = text,
    .text_bytes = (uint16_t)rn_text_cut(text, strlen(text), RN_ATTACH_ERROR_MAX),
    .details = details,
    .details_bytes = detailed ? (uint16_t)len : 0,
  };
}

void rpcnet_call_fail_with(struct rpcnet_call *handle, enum rpcnet_code code, const char *text,
                           const void *details, size_t len) {
  SERVICE_CALL *c = call_of(handle);
  if (c == NULL)
    return;
  const struct rn_status st = error_of(code, text, details, len);
  finish_error(c, &st);
}

void rpcnet_call_give_back(struct rpcnet_call *handle, int may_have_run, const char *text) {
  SERVICE_CALL *c = call_of(handle);
  if (c == NULL)
    return;
  const struct rn_status st = error_of(RPCNET_CODE_UNAVAILABLE, text, NULL, 0);
  finish_back(c, may_have_run != 0, &st);
}

void rpcnet_call_abort(struct rpcnet_call *handle, enum rpcnet_code code, const char *text) {
  SERVICE_CALL *c = call_of(handle);
  if (c == NULL || !is_stream(c))
    return;
  const struct rn_status st = error_of(code, text, NULL, 0);
  abort_stream(c, &st);
}

void rpcnet_call_fail(struct rpcnet_call *c, enum rpcnet_code code, const char *text) {
  rpcnet_call_fail_with(c, code, text, NULL, 0);
}

void rpcnet_call_failf(struct rpcnet_call *c, enum rpcnet_code code, const char *format, ...) {
  char text[RN_ATTACH_ERROR_MAX + 8];
  va_list args;
  va_start(args, format);
  (void)vsnprintf(text, sizeof(text), format, args);
  va_end(args);
  rpcnet_call_fail(c, code, text);
}

void rpcnet_call_error(struct rpcnet_call *c, const char *text) {
  rpcnet_call_fail(c, rn_code_of_text(text, strlen(text)), text);
}

void rpcnet_call_errorf(struct rpcnet_call *c, const char *format, ...) {
  char text[RN_ATTACH_ERROR_MAX + 8];
  va_list args;
  va_start(args, format);
  (void)vsnprintf(text, sizeof(text), format, args);
  va_end(args);
  rpcnet_call_error(c, text);
}

void rpcnet_call_reply(struct rpcnet_call *handle, const void *data, size_t len) {
  SERVICE_CALL *c = call_of(handle);
  if (c == NULL)
    return;
  if (is_stream(c))
    rpcnet_call_error(handle, rn_reason_text(RN_REASON_APP_WRONG_KIND));
  else if (is_too_long(c, len))
    rpcnet_call_error(handle, rn_reason_text(RN_REASON_LARGE_RESPONSE));
  else
    finish_reply(c, data, len);
}

void rpcnet_call_replyf(struct rpcnet_call *c, const char *format, ...) {
  char text[TEXT_BYTES];
  va_list args, again;
  va_start(args, format);
  va_copy(again, args);
  const int len = vsnprintf(text, sizeof(text), format, args);
  va_end(args);
  char *room = len >= (int)sizeof(text) ? rpcnet_call_alloc(c, (size_t)len + 1) : NULL;
  if (len < 0) {
    rpcnet_call_error(c, rn_reason_text(RN_REASON_APP_BAD_FORMAT));
  } else if ((size_t)len < sizeof(text)) {
    rpcnet_call_reply(c, text, (size_t)len);
  } else if (room != NULL) {
    (void)vsnprintf(room, (size_t)len + 1, format, again);
    rpcnet_call_reply(c, room, (size_t)len);
  } else {
    rpcnet_call_error(c, rn_reason_text(RN_REASON_APP_RESPONSE_HEAP));
  }
  va_end(again);
}

void *rpcnet_call_room(struct rpcnet_call *handle, size_t bytes) {
  SERVICE_CALL *c = call_of(handle);
  if (c == NULL)
    return NULL;
  c->room = is_too_long(c, bytes) ? NULL : call_alloc(c, bytes);
  c->room_bytes = c->room != NULL ? bytes : 0;
  return c->room;
}

void rpcnet_call_done(struct rpcnet_call *handle, size_t used) {
  const SERVICE_CALL *c = call_of(handle);
  if (c != NULL && used > c->room_bytes) { /* the rest is memory that is not the call's */
    count_misuse();
    rpcnet_call_error(handle, rn_reason_text(RN_REASON_APP_OVERRUN));
  } else if (c != NULL) {
    rpcnet_call_reply(handle, c->room, used);
  }
}

void rpcnet_call_end(struct rpcnet_call *handle) {
  SERVICE_CALL *c = call_of(handle);
  if (c != NULL && is_stream(c))
    finish_end(c);
  else if (c != NULL)
    rpcnet_call_error(handle, rn_reason_text(RN_REASON_APP_NO_RESPONSE));
}

/* ---- items ---- */

int rpcnet_call_send(struct rpcnet_call *handle, const void *data, size_t len) {
  SERVICE_CALL *c = call_of(handle);
  if (c == NULL)
    return RPCNET_CLOSED;
  if (!is_stream(c))
    return RPCNET_ERROR;
  return is_too_long(c, len) ? RPCNET_TOOBIG : send_data(c, data, len);
}

int rpcnet_call_send_error(struct rpcnet_call *handle) {
  SERVICE_CALL *c = call_of(handle);
  if (c == NULL)
    return RPCNET_CLOSED;
  return is_stream(c) ? send_failure(c) : RPCNET_ERROR;
}

/* ---- what the handler keeps ---- */

void rpcnet_call_on_cancel(struct rpcnet_call *handle, void (*fn)(struct rpcnet_call *c)) {
  SERVICE_CALL *c = call_of(handle);
  if (c != NULL)
    c->on_cancel = fn;
}

void *rpcnet_call_alloc(struct rpcnet_call *handle, size_t bytes) {
  SERVICE_CALL *c = call_of(handle);
  return c != NULL ? call_alloc(c, bytes) : NULL;
}

void rpcnet_call_set_state(struct rpcnet_call *handle, void *state) {
  SERVICE_CALL *c = call_of(handle);
  if (c != NULL)
    c->state = state;
}

void *rpcnet_call_state(const struct rpcnet_call *handle) {
  const SERVICE_CALL *c = call_of(handle);
  return c != NULL ? c->state : NULL;
}
