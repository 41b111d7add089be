/* control/apps/apps_memory.c: the region of an attachment, and the bells that go with it. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "attach/annex.h"
#include "control/apps/apps_priv.h"
#include "sys/event.h"
#include "sys/memfd.h"
#include "util/err.h"

/* A thread has two rings for each lcore, so they get smaller as the lcores grow in number. Before
 * version 7, a piece of a smaller ring could not hold a call's context. */
struct rn_attach_size rn_app_size(const struct rn_app *app) {
  const uint32_t lcores = app->apps->node->topo.lcore_count;
  const uint32_t kib = lcores <= 8 || app->version < 7 ? 256 : lcores <= 16 ? 128 : 64;
  return (struct rn_attach_size){ lcores, { RN_APP_SLOTS, kib << 10 } };
}

void rn_apps_close_bells(struct rn_apps *a, uint32_t holder) {
  struct rn_app_bells *b = a->bells[holder];
  for (uint32_t i = 0; b != NULL && i < b->count; i++)
    close(b->fds[i]);
  free(b);
  a->bells[holder] = NULL;
}

static int make_bells(const struct rn_app *app) {
  struct rn_apps *a = app->apps;
  struct rn_app_bells *b = a->bells[app->holder] = calloc(1, sizeof(*b));
  if (b == NULL)
    return RN_ERR_SYS;
  b->id = app->generation;
  for (; b->count < a->node->topo.lcore_count; b->count++) {
    if (rn_sys_event(&b->fds[b->count]) != RN_OK) {
      rn_apps_close_bells(a, app->holder);
      return RN_ERR_SYS;
    }
  }
  return RN_OK;
}

int rn_app_make_fds(struct rn_app *app) {
  const struct rn_attach_size size = rn_app_size(app);
  const size_t annex_bytes = app->version >= 3 ? rn_annex_bytes(size.lcore_count) : 0;
  int err = rn_sys_memfd("rpcnet-app", rn_attach_bytes(&size) + annex_bytes, &app->fds[0]);
  app->fd_count = err == RN_OK;
  if (err == RN_OK)
    err = rn_sys_event_pair(&app->fds[1], &app->bell);
  app->fd_count += err == RN_OK;
  return err == RN_OK && app->apps->bells[app->holder] == NULL ? make_bells(app) : err;
}

uint32_t rn_app_list_fds(const struct rn_app *app, int out[2 + RN_TOPO_LCORES_MAX]) {
  const struct rn_app_bells *b = app->apps->bells[app->holder];
  memcpy(mempcpy(out, app->fds, sizeof(app->fds)), b->fds, b->count * sizeof(int));
  return 2 + b->count;
}
