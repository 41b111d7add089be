/* sdk/client/cluster/get_worker.c: DirectorRegistry.get_worker (docs/reference/protocol.md). */
#include <stdio.h>
#include <string.h>

#include "client/calls.h"
#include "cluster/balance/routes.h"
#include "wire/bincode.h"

#define TEXT_BYTES 256u

/* Reads an Option<String> into out[TEXT_BYTES]; None gives "". */
static void read_option(struct rn_bin_reader *r, char *out) {
  const struct rn_bin_str s = rn_bin_bool(r) ? rn_bin_str(r) : (struct rn_bin_str){ "", 0 };
  snprintf(out, TEXT_BYTES, "%.*s", (int)s.len, s.len > 0 ? s.p : "");
}

/* { success: bool, worker_addr: Option<String>, worker_label: Option<String>, connection_id:
 * String, message: Option<String> } */
static struct rpcnet_answer *worker_in(const struct rpcnet_answer *result) {
  struct rn_bin_reader r = { .buf = result->data, .len = result->len, .str_max = UINT16_MAX };
  char address[TEXT_BYTES], id[TEXT_BYTES], message[TEXT_BYTES];
  const bool success = rn_bin_bool(&r);
  read_option(&r, address);
  read_option(&r, id);
  (void)rn_bin_str(&r);
  read_option(&r, message);
  if (r.err != RN_OK)
    return rn_answer_text(RPCNET_ANSWER_LOST, "the director sent an answer that makes no sense");
  if (!success || address[0] == '\0')
    return rn_answer_text(RPCNET_ANSWER_NO_WORKER,
                          message[0] != '\0' ? message : "the director has no worker");
  const struct rpcnet_worker worker = { .id = id, .address = address, .tags = "" };
  return rn_answer_copy(&(struct rpcnet_answer){
      .data = address, .len = strlen(address), .may_have_run = 1, .worker = &worker });
}

struct rpcnet_answer *rpcnet_cluster_get_worker(struct rpcnet_client *cl, uint32_t timeout_ms) {
  static const uint8_t question[9]; /* { connection_id: None, prompt: "" } */
  const struct rn_request r = { RN_TO_SERVER, NULL, RN_ROUTE_GET_WORKER, question, sizeof(question),
                                timeout_ms,   NULL };
  struct rpcnet_answer *result = rn_calls_await(cl, &r);
  if (result->status != RPCNET_ANSWER_OK)
    return result;
  struct rpcnet_answer *worker = worker_in(result);
  rpcnet_answer_free(result);
  return worker;
}
