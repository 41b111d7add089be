/* lib/codec/typed.c */
#include "codec/typed.h"

#include <stdlib.h>

#include "codec/block.h"

#define SERVICE_ERROR "Stream error: " /* before the {:?} of a service's own error */
/* With a description that is made for it, a few bytes can stand for any amount of JSON. */
#define MESSAGE_BYTES_MAX ((size_t)1 << 29)

bool rn_typed_init(struct rn_typed *t, const char *method, const void *text, size_t len,
                   struct rpcnet_why *why) {
  *t = (struct rn_typed){ .wire = rn_description_new(text, len, 0, why), .memory_bytes = SIZE_MAX };
  if (t->wire == NULL)
    return false;
  if (t->wire->method == NULL || strcmp(t->wire->method, method) != 0) {
    rn_codec_why(why, "it is not about this method");
    return false;
  }
  t->people = rn_description_new(text, len, RN_DESCRIPTION_FOR_PEOPLE, why);
  return t->people != NULL;
}

void rn_typed_fini(struct rn_typed *t) {
  rn_description_free(t->wire);
  rn_description_free(t->people);
  *t = (struct rn_typed){ 0 };
}

static void *decode(const struct rpcnet_codec *codec, const struct rpcnet_type *type,
                    const void *data, size_t len, size_t *room, struct rpcnet_why *why) {
  return rn_block_decode(&(struct rn_block_order){ codec, type, data, len, 0, false, room }, why);
}

static bool encode(const struct rpcnet_codec *codec, const struct rpcnet_type *type,
                   const void *value, size_t room, struct rn_message *out, struct rpcnet_why *why) {
  size_t len = 0;
  if (rpcnet_encode(codec, type, value, NULL, 0, &len, why) == RPCNET_ERROR)
    return false;
  out->is_too_large = len > room;
  char *data = len <= MESSAGE_BYTES_MAX && len <= room ? malloc(len + 1) : NULL;
  if (data == NULL) {
    rn_codec_why(why, "there is no room for its %zu bytes", len);
    return false;
  }
  (void)rpcnet_encode(codec, type, value, data, len, &len, why);
  *out = (struct rn_message){ .data = data, .len = len };
  return true;
}

bool rn_typed_request(const struct rn_typed *t, const char *json, size_t len,
                      struct rn_message *out, struct rpcnet_why *why) {
  const struct rpcnet_type *type = t->people->request;
  if (json == NULL) {
    json = type->kind == RPCNET_KIND_STRUCT ? "{}" : "null";
    len = strlen(json);
  }
  size_t room = t->memory_bytes;
  void *value = decode(&rpcnet_json, type, json, len, &room, why);
  out->is_too_large = room == 0;
  const bool good =
      value != NULL && encode(t->wire->codec, t->wire->request, value, room, out, why);
  free(value);
  return good;
}

bool rn_typed_response(const struct rn_typed *t, const void *data, size_t len,
                       struct rn_message *out, bool *is_error, struct rpcnet_why *why) {
  const struct rpcnet_type *type = t->people->response;
  size_t room = t->memory_bytes;
  uint8_t *value = decode(t->wire->codec, t->wire->response, data, len, &room, why);
  out->is_too_large = room == 0;
  if (value == NULL)
    return false;
  const struct rpcnet_member *side =
      t->wire->response_is_result ? rn_codec_variant(type, value) : NULL;
  *is_error = side != NULL && side != type->members;
  /* The one response to a stream of requests looks like that of a unary call. */
  const bool good = side != NULL && !*is_error && !t->wire->gives_stream
                        ? encode(&rpcnet_json, side->type, value + side->offset, room, out, why)
                        : encode(&rpcnet_json, type, value, room, out, why);
  free(value);
  return good;
}

static void *error_of(const struct rn_description *d, const struct rpcnet_answer *a) {
  const size_t front = strlen(SERVICE_ERROR);
  if (a->len <= front || memcmp(a->data, SERVICE_ERROR, front) != 0)
    return NULL;
  void *value = a->details_len > 0
                    ? rpcnet_decode(d->codec, d->error, a->details, a->details_len, NULL)
                    : NULL;
  return value != NULL ? value
                       : rn_debug_read(d->error, (const char *)a->data + front, a->len - front);
}

bool rn_typed_error(const struct rn_typed *t, const struct rpcnet_answer *a,
                    struct rn_message *out) {
  const struct rpcnet_member field = { .name = "Err", .type = t->people->error };
  const struct rpcnet_type wrapper = { RPCNET_KIND_STRUCT, .count = 1, .members = &field };
  void *value = a->status == RPCNET_ANSWER_ERROR ? error_of(t->wire, a) : NULL;
  const bool good =
      value != NULL && encode(&rpcnet_json, &wrapper, value, t->memory_bytes, out, NULL);
  free(value);
  return good;
}
