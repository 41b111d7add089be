/* tools/ctl/rpcnetctl_local.c */
#include "tools/ctl/rpcnetctl_local.h"

#include <ctype.h>
#include <unistd.h>

#include <rpcnet/client.h>

#include "sys/clock.h"
#include "sys/udp.h"

#define PROBE_MS 3000u

const char *rn_ctl_local_addr(yyjson_doc *status) {
  yyjson_val *port = yyjson_doc_ptr_get(status, "/result/port");
  const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (fd < 0)
    return NULL;
  const bool here = rn_sys_socket_netns(fd) == yyjson_get_uint(yyjson_obj_get(port, "netns"));
  close(fd);
  return here ? yyjson_get_str(yyjson_obj_get(port, "local_addr")) : NULL;
}

/* NULL: nothing speaks against a call. */
static const char *probe_obstacle(const struct rn_doctor_sample *s) {
  yyjson_doc *status = s->answers[RN_DOCTOR_STATUS], *config = s->answers[RN_DOCTOR_CONFIG];
  if (!yyjson_get_bool(yyjson_doc_ptr_get(status, "/result/health/accepts")))
    return "the node takes no new clients";
  if (yyjson_doc_ptr_get(status, "/result/port/local_addr") == NULL)
    return "this port takes no calls from its own machine";
  if (rn_ctl_local_addr(status) == NULL)
    return "the node is in another network namespace";
  if (yyjson_equals_str(yyjson_doc_ptr_get(config, "/result/values/tls.require_client_cert"),
                        "true"))
    return "the node requires a client certificate";
  return NULL;
}

void rn_ctl_local_probe(struct rn_doctor_sample *s) {
  /* The call carries no data, and another check judges the certificate. */
  const struct rpcnet_client_options o = { RPCNET_SIZE(o), .unverified = 1,
                                           .directors = RPCNET_DIRECTORS_NAMED };
  struct rn_doctor_call *call = &s->call;
  const char *obstacle = probe_obstacle(s);
  if (obstacle != NULL) {
    snprintf(call->why, sizeof(call->why), "%s", obstacle);
    return;
  }
  struct rpcnet_client *cl =
      rpcnet_client_open(rn_ctl_local_addr(s->answers[RN_DOCTOR_STATUS]), &o);
  const uint64_t start_ns = rn_sys_now_ns();
  struct rpcnet_answer *a = rpcnet_client_call(cl, "health", "", 0, PROBE_MS);
  call->took_ns = rn_sys_now_ns() - start_ns;
  /* An error is an answer too: rpc.access may forbid the method. */
  const bool answered = a->status == RPCNET_ANSWER_OK || a->status == RPCNET_ANSWER_ERROR;
  call->result = answered ? RN_DOCTOR_CALL_ANSWERED : RN_DOCTOR_CALL_FAILED;
  for (size_t i = 0; !answered && i < a->len && i + 1 < sizeof(call->why); i++) {
    const unsigned char c = ((const unsigned char *)a->data)[i];
    call->why[i] = (char)(isprint(c) ? c : '?');
  }
  rpcnet_answer_free(a);
  rpcnet_client_close(cl);
}
