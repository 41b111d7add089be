/* lib/codec/typed_server.c: the server's side of a typed service; include/rpcnet/generated.h.
 *
 * This is a part of librpcnet-codec. It uses only rpcnet/service.h, so it serves in an attached
 * application and in a plugin alike. The error texts begin as those of the published crate. */
#include <rpcnet/generated.h>

#include <stdarg.h>
#include <stdlib.h>

#include <rpcnet/service.h>

#include "codec/block.h"

#define ERROR_BYTES 1024u /* more than a caller gets to see */

struct rpcnet_str rpcnet_call_strf(struct rpcnet_call *c, const char *format, ...) {
  char brief[256];
  va_list args, again;
  va_start(args, format);
  va_copy(again, args);
  const int len = vsnprintf(brief, sizeof(brief), format, args);
  char *text = len > 0 ? rpcnet_call_alloc(c, (size_t)len + 1) : NULL;
  if (text != NULL && (size_t)len < sizeof(brief))
    memcpy(text, brief, (size_t)len + 1);
  else if (text != NULL)
    (void)vsnprintf(text, (size_t)len + 1, format, again);
  va_end(again);
  va_end(args);
  return text != NULL ? (struct rpcnet_str){ text, (size_t)len } : rpcnet_text("");
}

const void *rpcnet_typed_take(struct rpcnet_call *c, const struct rpcnet_method *m,
                              const void *data, size_t len, struct rpcnet_scratch *scratch) {
  struct rpcnet_why why;
  scratch->block = NULL;
  const int status = rpcnet_decode_into(m->codec, m->request, data, len, scratch->room,
                                        sizeof(scratch->room), &why);
  if (status == RPCNET_OK)
    return scratch->room;
  if (status == RPCNET_TOOBIG)
    scratch->block = rpcnet_decode(m->codec, m->request, data, len, &why);
  if (scratch->block == NULL)
    rpcnet_call_errorf(c, "Serialization error: %s", why.text);
  return scratch->block;
}

void rpcnet_typed_drop(struct rpcnet_scratch *scratch) { free(scratch->block); }

bool rpcnet_typed_begin(struct rpcnet_call *c) {
  static char begun;
  if (rpcnet_call_state(c) != NULL)
    return false;
  rpcnet_call_set_state(c, &begun);
  return true;
}

/* A long response is written straight to the memory that goes to the node. */
void rpcnet_typed_reply(struct rpcnet_call *c, const struct rpcnet_method *m,
                        const void *response) {
  uint8_t brief[2048];
  struct rpcnet_why why;
  size_t len;
  void *room;
  const int status =
      rpcnet_encode(m->codec, m->response, response, brief, sizeof(brief), &len, &why);
  if (status == RPCNET_OK)
    rpcnet_call_reply(c, brief, len);
  else if (status == RPCNET_TOOBIG && (room = rpcnet_call_room(c, len)) == NULL)
    rpcnet_call_error(c, "Internal error: response is larger than the server allows");
  else if (status == RPCNET_TOOBIG &&
           rpcnet_encode(m->codec, m->response, response, room, len, &len, &why) == RPCNET_OK)
    rpcnet_call_done(c, len);
  else
    rpcnet_call_errorf(c, "Serialization error: %s", why.text);
}

void rpcnet_typed_fail(struct rpcnet_call *c, const struct rpcnet_method *m, const void *error) {
  rpcnet_typed_fail_with(c, m, RPCNET_CODE_UNKNOWN, error);
}

/* The text is for all clients. Those that get details can also decode the error, if it fits. */
void rpcnet_typed_fail_with(struct rpcnet_call *c, const struct rpcnet_method *m,
                            enum rpcnet_code code, const void *error) {
  static const char front[] = "Stream error: ";
  char text[sizeof(front) + ERROR_BYTES];
  uint8_t details[ERROR_BYTES];
  size_t len;
  memcpy(text, front, strlen(front));
  rpcnet_format(m->error, error, text + strlen(front), ERROR_BYTES);
  if (rpcnet_encode(m->codec, m->error, error, details, sizeof(details), &len, NULL) != RPCNET_OK)
    len = 0;
  rpcnet_call_fail_with(c, code, text, details, len);
}

int rpcnet_typed_send(struct rpcnet_call *c, const struct rpcnet_method *m, const void *item) {
  struct rn_encoded e;
  if (!rn_encoded_init(&e, m->codec, m->response, item, NULL))
    return RPCNET_ERROR;
  const int status = rpcnet_call_send(c, e.data, e.len);
  rn_encoded_fini(&e);
  return status;
}

void rpcnet_typed_send_last(struct rpcnet_call *c, const struct rpcnet_method *m,
                            const void *item) {
  if (rpcnet_typed_send(c, m, item) == RPCNET_OK)
    rpcnet_call_end(c);
  else
    rpcnet_call_error(c, "Internal error: the response cannot be sent");
}
