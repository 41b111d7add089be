/* tests/unit/control/fake_apps.h: control's side of attaching applications. The test plays the data
 * plane: it holds the other ends of two lcores' rings, and of the channel for regions. */
#pragma once
#include "fake_node.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "control/apps/apps_priv.h"
#include "sys/channel.h"
#include "util/err.h"

static const struct rn_ring_size fake_ring = { 8, 8192 };

struct fake_apps {
  struct fake_node f;
  uv_loop_t loop;
  struct rn_apps *apps;
  struct sockaddr_un addr; /* of the socket at which applications attach */
  socklen_t addr_len;
  int maps; /* the data plane's end of the channel */
  struct rn_ring_rx lcores[FAKE_LCORES];
  uint32_t users[RN_CONFIG_APP_RULES_MAX];
};

/* Starts a data plane; control may not know of it yet. */
static inline void fake_apps_serve(struct fake_apps *t) {
  int pair[2];
  RN_ASSERT(rn_sys_channel(pair) == RN_OK);
  rn_node_take_channel(&t->f.node, pair[0]);
  t->maps = pair[1];
  for (uint32_t i = 0; i < FAKE_LCORES; i++) {
    void *mem = aligned_alloc(64, rn_ring_footprint(&fake_ring));
    RN_ASSERT(mem != NULL && rn_ring_format(mem, &fake_ring, 1, 1) == RN_OK);
    RN_ASSERT(rn_ring_tx_attach(&t->f.node.lcores[i].to, mem, &fake_ring, 1) == RN_OK &&
              rn_ring_rx_attach(&t->lcores[i], mem, &fake_ring, 1) == RN_OK);
  }
  t->f.node.state = RN_NODE_SERVING;
}

static inline void fake_apps_lose(struct fake_apps *t) {
  t->f.node.state = RN_NODE_NONE;
  rn_feature_apps.lost(&t->f.node);
  rn_node_take_channel(&t->f.node, -1);
  close(t->maps);
  for (uint32_t i = 0; i < FAKE_LCORES; i++)
    free(t->lcores[i].hdr);
}

static inline void fake_apps_init(struct fake_apps *t) {
  memset(t, 0, sizeof(*t));
  fake_node_init(&t->f);
  t->f.cfg.apps.open_calls = 16384;
  t->f.node.apps_fd = t->f.node.channel = -1;
  t->addr.sun_family = AF_UNIX;
  t->addr_len = sizeof(t->addr);
  int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  /* The kernel chooses a free name in the abstract namespace. */
  RN_ASSERT(fd >= 0 && bind(fd, (struct sockaddr *)&t->addr, sizeof(t->addr.sun_family)) == 0 &&
            getsockname(fd, (struct sockaddr *)&t->addr, &t->addr_len) == 0 &&
            listen(fd, RN_ATTACH_APPS_MAX) == 0);
  RN_ASSERT(uv_loop_init(&t->loop) == 0);
  fake_apps_serve(t);
  RN_ASSERT(rn_apps_new(&t->loop, fd, &t->f.node, t->users) == RN_OK);
  t->apps = t->f.node.apps;
}

static inline void fake_apps_close(uv_handle_t *h, void *arg) {
  (void)arg;
  if (!uv_is_closing(h))
    uv_close(h, NULL);
}

static inline void fake_apps_fini(struct fake_apps *t) {
  fake_apps_lose(t);
  for (uint32_t i = 0; i < RN_ATTACH_APPS_MAX; i++) {
    if (t->apps->of[i] != NULL)
      rn_app_end(t->apps->of[i], false, "test");
  }
  uv_walk(&t->loop, fake_apps_close, NULL);
  uv_run(&t->loop, UV_RUN_DEFAULT);
  rn_feature_apps.fini(&t->f.node);
  RN_ASSERT(uv_loop_close(&t->loop) == 0);
}

static inline void fake_apps_turn(struct fake_apps *t) {
  for (int i = 0; i < 8; i++)
    uv_run(&t->loop, UV_RUN_NOWAIT);
}

static inline int fake_apps_dial(const struct fake_apps *t) {
  int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  RN_ASSERT(fd >= 0 && connect(fd, (const struct sockaddr *)&t->addr, t->addr_len) == 0);
  return fd;
}
