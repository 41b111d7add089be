/* bench/micro/attachment.c */
#include "bench/micro/attachment.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "attach/hello.h"
#include "bench/wire.h"
#include "sys/channel.h"
#include "sys/event.h"
#include "sys/memfd.h"

#define HANG_MS 600000

void attachment_listen(struct attachment *a) {
  int32_t any_cpus[RN_ATTACH_LCORES_MAX];
  struct sockaddr_un at = { .sun_family = AF_UNIX };
  memset(any_cpus, -1, sizeof(any_cpus));
  a->lcores += a->lcores == 0;
  must(rn_app_maps_start(a->maps, a->lcores, any_cpus, -1), "maps");
  snprintf(a->path, sizeof(a->path), "/tmp/rpcnet-bench-app.%d", (int)getpid());
  snprintf(at.sun_path, sizeof(at.sun_path), "%s", a->path);
  a->listener = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
  if (a->listener < 0 || bind(a->listener, (struct sockaddr *)&at, sizeof(at)) != 0 ||
      listen(a->listener, 1) != 0)
    err(1, "%s", a->path);
}

static struct rn_attach_msg hear(const struct attachment *a) {
  struct pollfd p = { .fd = a->app, .events = POLLIN };
  struct rn_attach_msg m;
  size_t len, no_fds = 0;
  (void)poll(&p, 1, HANG_MS);
  must(rn_sys_recv(a->app, &m, sizeof(m), &len, NULL, &no_fds), "the application");
  return m;
}

static void serve_method(const struct attachment *a) {
  const struct rn_attach_msg m = hear(a), done = { .type = RN_ATTACH_DONE };
  struct rn_msg serve = { .type = RN_MSG_APP_SERVE,
                          .tail_bytes = (uint16_t)strlen(m.text),
                          .app_serve = { .generation = a->generation, .number = m.number } };
  memcpy(serve.tail, m.text, serve.tail_bytes);
  a->tell(a->ctx, &serve);
  must(rn_sys_send(a->app, &done, sizeof(done), NULL, 0), "the application");
}

void attachment_accept(struct attachment *a, uint32_t methods) {
  const struct rn_attach_map map = {
    .type = RN_ATTACH_MAP,
    .version = RN_ATTACH_VERSION,
    .generation = ++a->generation,
    .size = { .lcore_count = a->lcores, .ring = { .slot_count = 256, .bytes_cap = 1u << 18 } }
  };
  const struct rn_msg open = { .type = RN_MSG_APP_OPEN,
                               .app_open = { .generation = a->generation, .calls = a->calls } };
  const struct rn_attach_msg welcome = { .type = RN_ATTACH_WELCOME,
                                         .version = RN_ATTACH_VERSION,
                                         .calls = a->calls,
                                         .lcore_count = a->lcores,
                                         .slot_count = map.size.ring.slot_count,
                                         .bytes_cap = map.size.ring.bytes_cap,
                                         .text = "bench" };
  struct rn_attach_map answer;
  const uint32_t count = 2 + a->lcores;
  int fds[2 + RN_ATTACH_LCORES_MAX], its_fds[2 + RN_ATTACH_LCORES_MAX];
  a->app = accept4(a->listener, NULL, NULL, SOCK_CLOEXEC);
  (void)hear(a);
  must(rn_sys_memfd("bench", rn_attach_bytes(&map.size), &fds[0]), "memory");
  must(rn_sys_event_pair(&fds[1], &its_fds[1]), "the application's bell");
  for (uint32_t i = 2; i < count; i++) {
    must(rn_sys_event(&fds[i]), "an lcore's bell");
    its_fds[i] = dup(fds[i]);
  }
  its_fds[0] = dup(fds[0]);
  (void)rn_app_maps_handle(a->maps, &map, fds, count, &answer);
  must(answer.status, "the application's memory");
  must(rn_sys_send(a->app, &welcome, sizeof(welcome), its_fds, count), "the application");
  for (uint32_t i = 0; i < count; i++)
    close(its_fds[i]);
  a->tell(a->ctx, &open);
  for (uint32_t i = 0; i < methods; i++)
    serve_method(a);
}
