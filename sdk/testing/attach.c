/* sdk/testing/attach.c: lets the application of a test attach, and keeps the list of its
 * methods. */
#include "testing/testing.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "schema/builtin.h"
#include "sys/channel.h"
#include "sys/event.h"
#include "sys/memfd.h"
#include "util/err.h"

/* The application frees a call a little after it has answered, so it needs more than the limit. */
static const struct rn_attach_size size = { .lcore_count = 1,
                                            .ring = { 2 * RN_TEST_CALLS_MAX, 1u << 22 } };

void rn_test_attach_init(struct rpcnet_test *t) {
  const size_t bytes = rn_attach_bytes(&size);
  const uint32_t schema = rn_attach_schema();
  rn_test_need(rn_sys_channel(t->sockets) == RN_OK && rn_sys_event(&t->stop) == RN_OK &&
                   rn_sys_event(&t->app_fds[RN_TEST_APP_BELL]) == RN_OK &&
                   rn_sys_event(&t->app_fds[RN_TEST_NODE_BELL]) == RN_OK &&
                   rn_sys_memfd("rpcnet-test", bytes, &t->app_fds[RN_TEST_REGION]) == RN_OK,
               "descriptors");
  rn_test_need(rn_sys_map(t->app_fds[RN_TEST_REGION], bytes, &t->map) == RN_OK, "memory");
  void *down = rn_attach_down(t->map, &size, 0), *up = rn_attach_up(t->map, &size, 0);
  (void)rn_ring_format_zeroed(down, &size.ring, schema, 1);
  (void)rn_ring_format_zeroed(up, &size.ring, schema, 1);
  (void)rn_ring_tx_attach(&t->down, down, &size.ring, schema);
  (void)rn_ring_rx_attach(&t->up, up, &size.ring, schema);
  t->piece_bytes = rn_attach_piece(&size);
}

void rn_test_attach_fini(struct rpcnet_test *t) {
  for (uint32_t n = 0; n < RN_ATTACH_METHODS_MAX; n++)
    free(t->methods[n].name);
  rn_sys_unmap(t->map, rn_attach_bytes(&size));
  for (int i = RN_TEST_REGION; i <= RN_TEST_NODE_BELL; i++)
    close(t->app_fds[i]);
  close(t->sockets[0]);
  close(t->sockets[1]);
  close(t->stop);
}

int rn_test_method(const struct rpcnet_test *t, const char *name) {
  for (uint32_t n = 0; n < RN_ATTACH_METHODS_MAX && !t->leaving; n++) {
    if (t->methods[n].name != NULL && strcmp(t->methods[n].name, name) == 0)
      return (int)n;
  }
  return -1;
}

static void welcome(const struct rpcnet_test *t) {
  const struct rn_attach_msg m = { .type = RN_ATTACH_WELCOME,
                                   .version = RN_ATTACH_VERSION,
                                   .calls = RN_TEST_CALLS_MAX,
                                   .lcore_count = size.lcore_count,
                                   .slot_count = size.ring.slot_count,
                                   .bytes_cap = size.ring.bytes_cap,
                                   .answer_max = t->options.max_bytes };
  (void)rn_sys_send(t->sockets[0], &m, sizeof(m), t->app_fds, 3);
}

/* refusal: NULL for DONE. */
static void reply(const struct rpcnet_test *t, const char *refusal) {
  struct rn_attach_msg m = { .type = refusal != NULL ? RN_ATTACH_REFUSED : RN_ATTACH_DONE };
  snprintf(m.text, sizeof(m.text), "%s", refusal != NULL ? refusal : "");
  (void)rn_sys_send(t->sockets[0], &m, sizeof(m), NULL, 0);
}

/* Returns NULL, or why a node would refuse the method. */
static const char *add_method(struct rn_test_method *method, const struct rn_attach_msg *m) {
  if (rn_builtin_keeps(m->text))
    return "every node serves it itself";
  method->streaming = m->kind == RN_ATTACH_STREAMING;
  if (method->streaming && strlen(m->text) < 3)
    return "the name of a streaming method has at least 3 bytes";
  method->name = strdup(m->text);
  rn_test_need(method->name != NULL, "memory");
  return NULL;
}

void rn_test_attach_serve(struct rpcnet_test *t) {
  struct rn_attach_msg m;
  size_t len, fd_count = 0;
  while (rn_sys_recv(t->sockets[0], &m, sizeof(m), &len, NULL, &fd_count) == RN_OK) {
    if (m.type == RN_ATTACH_HELLO) {
      welcome(t);
    } else if (m.type == RN_ATTACH_SERVE) {
      reply(t, add_method(&t->methods[m.number], &m));
    } else if (m.type == RN_ATTACH_FORGET) {
      free(t->methods[m.number].name);
      t->methods[m.number].name = NULL;
      reply(t, NULL);
    } else {
      t->leaving = true;
    }
  }
  if (t->leaving && !t->left && t->call_count == 0) {
    t->left = true;
    reply(t, NULL);
  }
}
