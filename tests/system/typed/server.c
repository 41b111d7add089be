/* tests/system/typed/server.c: serves tests/harness/zoo/zoo.rpc.rs, as that file describes it. */
#include "zoo/server.h"

/* Gives the answer the caller's entry `token`. Returns whether there is one. */
static bool return_token(struct rpcnet_call *c) {
  size_t len = 0;
  const char *token = rpcnet_call_metadata(c, "token", &len);
  return token != NULL && rpcnet_call_add_metadata(c, "token", token, len) == RPCNET_OK;
}

static void mirror(struct rpcnet_call *c, const struct zoo_everything *request) {
  return_token(c);
  zoo_mirror_reply(c, request);
}

static void refuse(struct rpcnet_call *c, const struct zoo_error *request) {
  if (return_token(c))
    zoo_refuse_fail_with(c, RPCNET_CODE_PERMISSION_DENIED, request);
  else
    zoo_refuse_fail(c, request);
}

static void garble(struct rpcnet_call *c, const struct rpcnet_unit *request) {
  (void)request;
  rpcnet_call_reply(c, "\xc1", 1);
}

struct counting {
  uint64_t next, end;
};

static void count_on(struct rpcnet_call *c) {
  const struct zoo_error three = { ZOO_ERROR_TOO_MANY, .too_many = 3 };
  struct counting *n = rpcnet_call_state(c);
  int status = RPCNET_OK;
  while (n->next < n->end && status == RPCNET_OK) {
    status = n->next == 3 ? zoo_count_send_error(c, &three) : zoo_count_send(c, &n->next);
    n->next += status == RPCNET_OK;
  }
  if (status != RPCNET_AGAIN)
    rpcnet_call_end(c);
}

static void count(struct rpcnet_call *c, const uint64_t *request) {
  struct counting *n = rpcnet_call_alloc(c, sizeof(*n));
  *n = (struct counting){ 0, *request };
  rpcnet_call_set_state(c, n);
  count_on(c);
}

static void hello(struct rpcnet_call *c, const struct zoo_nothing *request) {
  (void)request;
  const struct rpcnet_str word = rpcnet_call_strf(c, "%300s", "hello");
  zoo_hello_send(c, &word);
  zoo_hello_fail_with(c, RPCNET_CODE_ABORTED,
                      &(struct zoo_error){ ZOO_ERROR_TOO_MANY, .too_many = 2 });
}

static void sum_open(struct rpcnet_call *c) {
  uint64_t *sum = rpcnet_call_alloc(c, sizeof(*sum));
  *sum = 0;
  return_token(c);
  rpcnet_call_set_state(c, sum);
}

static int sum_item(struct rpcnet_call *c, const uint64_t *item) {
  *(uint64_t *)rpcnet_call_state(c) += *item;
  return RPCNET_OK;
}

static void sum_end(struct rpcnet_call *c) {
  const uint64_t *sum = rpcnet_call_state(c);
  if (*sum > 1000000)
    zoo_sum_fail(c, &(struct zoo_error){ ZOO_ERROR_TOO_MANY, .too_many = *sum });
  else
    zoo_sum_reply(c, sum);
}

static int juggle(struct rpcnet_call *c, const struct zoo_shape *item) {
  return zoo_juggle_send(c, item) == RPCNET_AGAIN ? RPCNET_AGAIN : RPCNET_OK;
}

static int setup(struct rpcnet_app *app) {
  static const struct zoo_service service = {
    .mirror = mirror,
    .refuse = refuse,
    .garble = garble,
    .count = { .request = count, .writable = count_on },
    .hello.request = hello,
    .sum = { .open = sum_open, .item = sum_item, .end = sum_end },
    .juggle.item = juggle,
  };
  return zoo_serve(app, &service);
}

RPCNET_SERVICE("zoo", setup);
