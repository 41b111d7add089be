/* client/answer.c */
#include "client/answer.h"

#include <stdlib.h>
#include <string.h>

static const char memory_text[] = "there is no memory for the answer";
static struct rpcnet_answer no_memory = { .data = memory_text,
                                          .len = sizeof(memory_text) - 1,
                                          .status = RPCNET_ANSWER_LIMIT,
                                          .may_have_run = 1 };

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

static struct rpcnet_answer *put_answer(struct block *b, const struct rpcnet_answer *a) {
  struct rpcnet_answer copy = *a, *at = take(b, sizeof(*at));
  const struct rpcnet_answer **each = a->count > 0 ? take(b, a->count * sizeof(*each)) : NULL;
  copy.data = put(b, a->data, a->len);
  copy.worker = a->worker != NULL ? put_worker(b, a->worker) : NULL;
  copy.each = each;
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
  return rn_answer_copy(
      &(struct rpcnet_answer){ .data = text, .len = strlen(text), .status = status });
}

void rpcnet_answer_free(struct rpcnet_answer *answer) {
  if (answer != &no_memory)
    free(answer);
}
