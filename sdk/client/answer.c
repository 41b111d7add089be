/* sdk/client/answer.c */
#include "client/answer.h"

#include <stdlib.h>
#include <string.h>

static const char memory_text[] = "there is no memory for the answer";
static struct rpcnet_answer no_memory = { .data = memory_text,
                                          .len = sizeof(memory_text) - 1,
                                          .status = RPCNET_ANSWER_LIMIT,
                                          .may_have_run = 1,
                                          .code = RPCNET_CODE_RESOURCE_EXHAUSTED };

/* Memory that is filled from its start. While base is NULL, the bytes are only counted. */
struct block {
  char *base;
  size_t used;
};

static void *take(struct block *b, size_t len) {
  void *at = b->base != NULL ? b->base + b->used : NULL;
  b->used += (len + 7) & ~(size_t)7;
  return at;
}

static void *put(struct block *b, const void *data, size_t len) {
  void *at = take(b, len);
  return at != NULL && len > 0 ? memcpy(at, data, len) : at;
}

static const char *put_text(struct block *b, const char *text) {
  return put(b, text, strlen(text) + 1);
}

static const struct rpcnet_worker *put_worker(struct block *b, const struct rpcnet_worker *w) {
  struct rpcnet_worker copy = *w;
  copy.id = put_text(b, w->id);
  copy.address = put_text(b, w->address);
  copy.tags = put_text(b, w->tags);
  return put(b, &copy, sizeof(copy));
}

static const struct rpcnet_metadata *put_metadata(struct block *b, const struct rpcnet_answer *a) {
  struct rpcnet_metadata *list = take(b, a->metadata_count * sizeof(*list));
  for (size_t i = 0; i < a->metadata_count; i++) {
    struct rpcnet_metadata copy = a->metadata[i];
    copy.key = put_text(b, copy.key);
    copy.value = put(b, copy.value, copy.len + 1); /* with its NUL */
    if (list != NULL)
      list[i] = copy;
  }
  return list;
}

static struct rpcnet_answer *put_answer(struct block *b, const struct rpcnet_answer *a) {
  struct rpcnet_answer copy = *a, *at = take(b, sizeof(*at));
  const struct rpcnet_answer **each = a->count > 0 ? take(b, a->count * sizeof(*each)) : NULL;
  copy.data = put(b, a->data, a->len);
  copy.worker = a->worker != NULL ? put_worker(b, a->worker) : NULL;
  copy.each = each;
  copy.metadata = a->metadata_count > 0 ? put_metadata(b, a) : NULL;
  copy.details = a->details != NULL ? put(b, a->details, a->details_len) : NULL;
  for (size_t i = 0; i < a->count; i++) {
    const struct rpcnet_answer *one = put_answer(b, a->each[i]);
    if (each != NULL)
      each[i] = one;
  }
  if (at != NULL)
    *at = copy;
  return at;
}

struct rpcnet_answer *rn_answer_copy(const struct rpcnet_answer *a) {
  struct block b = { 0 };
  (void)put_answer(&b, a);
  b = (struct block){ .base = malloc(b.used) };
  return b.base != NULL ? put_answer(&b, a) : &no_memory;
}

struct rpcnet_answer *rn_answer_text(int32_t status, const char *text) {
  return rn_answer_copy(&(struct rpcnet_answer){
      .data = text, .len = strlen(text), .status = status, .code = rn_answer_code(status) });
}

int32_t rn_answer_code(int32_t status) {
  static const uint8_t codes[] = {
    [RPCNET_ANSWER_OK] = RPCNET_CODE_OK,
    [RPCNET_ANSWER_ERROR] = RPCNET_CODE_UNKNOWN,
    [RPCNET_ANSWER_UNREACHED] = RPCNET_CODE_UNAVAILABLE,
    [RPCNET_ANSWER_TIMEOUT] = RPCNET_CODE_DEADLINE_EXCEEDED,
    [RPCNET_ANSWER_LOST] = RPCNET_CODE_UNAVAILABLE,
    [RPCNET_ANSWER_CANCELLED] = RPCNET_CODE_CANCELLED,
    [RPCNET_ANSWER_TOOBIG] = RPCNET_CODE_RESOURCE_EXHAUSTED,
    [RPCNET_ANSWER_LIMIT] = RPCNET_CODE_RESOURCE_EXHAUSTED,
    [RPCNET_ANSWER_MISUSE] = RPCNET_CODE_INVALID_ARGUMENT,
    [RPCNET_ANSWER_END] = RPCNET_CODE_OK,
    [RPCNET_ANSWER_NO_WORKER] = RPCNET_CODE_UNAVAILABLE,
    [RPCNET_ANSWER_MALFORMED] = RPCNET_CODE_INTERNAL,
  };
  return codes[status];
}

int32_t rn_answer_error_code(const struct rn_status *s, const char *text, size_t len) {
  return s != NULL && s->code != RPCNET_CODE_OK ? s->code : (int32_t)rn_code_of_text(text, len);
}

bool rn_answer_set_metadata(struct rpcnet_answer *a, struct rn_fields fields, void **mem) {
  size_t count = 0;
  const size_t bytes = rn_metadata_list_bytes(fields, &count);
  *mem = count > 0 ? malloc(bytes) : NULL;
  if (*mem == NULL)
    return count == 0;
  a->metadata = rn_metadata_list(fields, count, *mem);
  a->metadata_count = count;
  return true;
}

const char *rpcnet_answer_metadata(const struct rpcnet_answer *answer, const char *key,
                                   size_t *len) {
  for (size_t i = 0; answer != NULL && i < answer->metadata_count; i++) {
    const struct rpcnet_metadata *m = &answer->metadata[i];
    if (strcmp(m->key, key) != 0)
      continue;
    if (len != NULL)
      *len = m->len;
    return m->value;
  }
  return NULL;
}

void rpcnet_answer_free(struct rpcnet_answer *answer) {
  if (answer != &no_memory)
    free(answer);
}
