/* lib/codec/typed_client.c: the client's side of a typed service; include/rpcnet/generated.h.
 *
 * This is a part of librpcnet-codec. It uses only rpcnet/client.h. An answer is one block:
 *
 *   struct rpcnet_typed_answer | value | its arrays | the response's bytes, or the error's text */
#include <rpcnet/generated.h>

#include <stdlib.h>

#include <rpcnet/client.h>

#include "codec/block.h"

#define SERVICE_ERROR "Stream error: " /* before the {:?} of a service's own error */
#define ERROR_BYTES   1024u
#define FAILED_ITEM   "Error processing request" /* all that a stream says about an error */

/* ---- answers ---- */

/* A Result may need a stricter alignment than its Ok. */
static size_t decoded_offset(const struct rpcnet_method *m) {
  return m->unwraps ? (m->value_offset + 15) & ~(size_t)15 : m->value_offset;
}

static size_t answer_bytes(const struct rpcnet_method *m) {
  return (decoded_offset(m) + m->response->size + 15) & ~(size_t)15;
}

/* Returns the variant of the method's error that a text names; -1 if there is none. */
static int32_t tag_of(const struct rpcnet_method *m, const char *text) {
  if (m->error->kind != RPCNET_KIND_ENUM ||
      strncmp(text, SERVICE_ERROR, strlen(SERVICE_ERROR)) != 0)
    return -1;
  text += strlen(SERVICE_ERROR);
  const struct rpcnet_str name = { text, strcspn(text, "( ") };
  for (size_t i = 0; i < m->error->count; i++)
    if (rpcnet_str_is(name, m->error->members[i].name))
      return (int32_t)i;
  return -1;
}

/* Returns an answer whose value is zero. */
static void *failure(const struct rpcnet_method *m, int32_t status, uint32_t may_have_run,
                     const char *front, struct rpcnet_str text) {
  const size_t bytes = strlen(front) + text.len + 1;
  struct rpcnet_typed_answer *a = calloc(1, answer_bytes(m) + bytes);
  if (a == NULL)
    return NULL;
  char *error = (char *)a + answer_bytes(m);
  (void)snprintf(error, bytes, "%s%.*s", front, RPCNET_STR(text));
  *a = (struct rpcnet_typed_answer){ status, may_have_run,
                                     status == RPCNET_ANSWER_ERROR ? tag_of(m, error) : -1, error };
  return a;
}

/* The one response to a stream of requests travels as a Result. Makes of it the answer that a unary
 * call would have. */
static void *unwrap(const struct rpcnet_method *m, uint8_t *block) {
  const uint8_t *result = block + decoded_offset(m);
  const struct rpcnet_member *side = rn_codec_variant(m->response, result);
  char text[ERROR_BYTES];
  if (side == &m->response->members[0]) {
    memmove(block + m->value_offset, result + side->offset, side->type->size);
    return block;
  }
  rpcnet_format(side->type, result + side->offset, text, sizeof(text));
  free(block);
  return failure(m, RPCNET_ANSWER_ERROR, 1, SERVICE_ERROR, rpcnet_text(text));
}

/* Returns NULL if there is no memory. */
static void *typed(const struct rpcnet_method *m, const struct rpcnet_answer *raw) {
  struct rpcnet_why why;
  if (raw->status != RPCNET_ANSWER_OK)
    return failure(m, raw->status, raw->may_have_run, "",
                   (struct rpcnet_str){ raw->data, raw->len });
  const struct rn_block_order order = { m->codec, m->response,       raw->data,
                                        raw->len, decoded_offset(m), .copy = true };
  struct rpcnet_typed_answer *a = rn_block_decode(&order, &why);
  if (a == NULL)
    return failure(m, RPCNET_ANSWER_MALFORMED, 1,
                   "the response cannot be decoded: ", rpcnet_text(why.text));
  *a = (struct rpcnet_typed_answer){ RPCNET_ANSWER_OK, 1, -1, "" };
  return m->unwraps ? unwrap(m, (uint8_t *)a) : a;
}

/* ---- unary calls ---- */

void *rpcnet_typed_call(struct rpcnet_client *cl, const struct rpcnet_method *m,
                        const void *request, uint32_t timeout_ms) {
  struct rn_encoded e;
  struct rpcnet_why why;
  if (!rn_encoded_init(&e, m->codec, m->request, request, &why))
    return failure(m, RPCNET_ANSWER_MISUSE, 0,
                   "the request cannot be encoded: ", rpcnet_text(why.text));
  struct rpcnet_answer *raw = rpcnet_client_call(cl, m->name, e.data, e.len, timeout_ms);
  rn_encoded_fini(&e);
  void *answer = typed(m, raw);
  rpcnet_answer_free(raw);
  return answer;
}

struct started {
  const struct rpcnet_method *method;
  rpcnet_deliver *deliver;
  rpcnet_function *done;
  void *user;
  /* A started call gets an answer, even if there is no memory for one by then. */
  _Alignas(16) struct rpcnet_typed_answer spare[];
};

static void on_answer(void *arg, const struct rpcnet_answer *raw) {
  struct started *s = arg;
  void *answer = typed(s->method, raw);
  s->spare[0] = (struct rpcnet_typed_answer){ RPCNET_ANSWER_LIMIT, raw->may_have_run, -1,
                                              "there is no memory for the answer" };
  if (s->done != NULL)
    s->deliver(s->done, s->user, answer != NULL ? answer : s->spare);
  free(answer);
  free(s);
}

uint64_t rpcnet_typed_start(struct rpcnet_client *cl, const struct rpcnet_method *m,
                            const void *request, uint32_t timeout_ms, rpcnet_deliver *deliver,
                            rpcnet_function *done, void *user) {
  struct rn_encoded e;
  struct started *s = calloc(1, sizeof(*s) + answer_bytes(m));
  uint64_t call = 0;
  if (s != NULL && rn_encoded_init(&e, m->codec, m->request, request, NULL)) {
    *s = (struct started){ m, deliver, done, user };
    call = rpcnet_client_start(cl, m->name, e.data, e.len, timeout_ms, on_answer, s);
    rn_encoded_fini(&e);
  }
  if (call == 0)
    free(s);
  return call;
}

/* ---- streams ---- */

int rpcnet_typed_write(struct rpcnet_stream *s, const struct rpcnet_method *m, const void *item,
                       uint32_t wait_ms) {
  struct rn_encoded e;
  if (!rn_encoded_init(&e, m->codec, m->request, item, NULL))
    return RPCNET_ERROR;
  /* A stream cannot carry an empty item. The server takes the end of the stream for it. */
  const int status = e.len > 0 ? rpcnet_stream_send(s, e.data, e.len, wait_ms) : RPCNET_OK;
  rn_encoded_fini(&e);
  return status;
}

struct rpcnet_stream *rpcnet_typed_ask(struct rpcnet_stream *s, const struct rpcnet_method *m,
                                       const void *request) {
  const int status = rpcnet_typed_write(s, m, request, 0);
  if (status != RPCNET_OK && status != RPCNET_CLOSED) { /* a closed stream says why by itself */
    rpcnet_stream_close(s);
    return NULL;
  }
  (void)rpcnet_stream_end(s);
  return s;
}

void *rpcnet_typed_next(struct rpcnet_stream *s, const struct rpcnet_method *m, uint32_t wait_ms) {
  struct rpcnet_answer *raw = rpcnet_stream_next(s, wait_ms);
  if (raw == NULL)
    return NULL;
  const struct rpcnet_str item = { raw->data, raw->len };
  void *answer;
  /* Each item that failed is one error, the last item too. The end follows it. */
  if (raw->status == RPCNET_ANSWER_OK && rpcnet_str_is(item, FAILED_ITEM))
    answer = failure(m, RPCNET_ANSWER_ERROR, 1, "", item);
  else if (raw->status == RPCNET_ANSWER_ERROR && raw->failed_item == 0)
    answer =
        failure(m, RPCNET_ANSWER_END, 1, m->name, rpcnet_text(": the server has sent all items"));
  else
    answer = typed(m, raw);
  rpcnet_answer_free(raw);
  return answer;
}
