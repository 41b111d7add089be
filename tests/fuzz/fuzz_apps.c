/* tests/fuzz/fuzz_apps.c: rpcnet-control with applications that send anything. Its lcores answer
 * in time, late, not at all, or with lies.
 *
 *   per step   1 octet: bits 0-3: which step; bits 4-7: which application or lcore; then the step's
 *              arguments
 *
 * Checked: rn_apps_check passes after each step. An application gets at most one answer to each
 * request. When all applications and the data plane have gone, no place is taken and no
 * descriptor is left. */
#include "fuzz.h"

#include <fcntl.h>

#include "fake_apps.h"

#define APPS 4u

static struct fake_apps t;

struct client {
  int fd; /* -1: not connected */
  uint32_t asked, answered;
};
static struct client clients[APPS];

static unsigned int open_fds(void) {
  unsigned int n = 0;
  for (int fd = 0; fd < 512; fd++)
    n += fcntl(fd, F_GETFD) >= 0;
  return n;
}

static void close_all(const int *fds, size_t count) {
  for (size_t i = 0; i < count; i++)
    close(fds[i]);
}

/* ---- applications ---- */

static void hear(struct client *c) {
  struct rn_attach_msg m;
  int fds[8], err = c->fd >= 0 ? RN_OK : RN_ERR_CLOSED;
  while (err == RN_OK) {
    size_t len, fd_count = 8;
    err = rn_sys_recv(c->fd, &m, sizeof(m), &len, fds, &fd_count);
    if (err != RN_OK)
      break;
    CHECK(len == sizeof(m) && memchr(m.text, 0, sizeof(m.text)) != NULL);
    CHECK(m.type == RN_ATTACH_WELCOME || fd_count == 0);
    close_all(fds, fd_count);
    c->answered++;
  }
  if (err != RN_ERR_AGAIN && c->fd >= 0) {
    CHECK(c->answered <= c->asked + 1); /* one extra message may say why it was closed */
    close(c->fd);
    c->fd = -1;
  }
  CHECK(c->fd < 0 || c->answered <= c->asked);
}

static void ask(struct client *c, struct fuzz_in *in) {
  static const char *const names[] = { "", "greet", "echo", "a.b", "a.c", "\n" };
  struct rn_attach_msg m = { .type = fuzz_u8(in) % (RN_ATTACH_TYPE_COUNT + 1),
                             .version = 1,
                             .version_least = 1,
                             .number = fuzz_u8(in) };
  const uint8_t how = fuzz_u8(in);
  m.kind = how & 3;
  m.idempotent = how >> 2 & 1;
  m.calls = how;
  strcpy(m.text, names[how % 6]);
  if (how == 0xff)
    memset(m.text, 'x', sizeof(m.text));
  if (c->fd >= 0 && rn_sys_send(c->fd, &m, sizeof(m), NULL, 0) == RN_OK)
    c->asked++;
}

static void scribble(struct client *c, struct fuzz_in *in) {
  uint8_t bytes[2048] = { 0 };
  const size_t len = 1 + fuzz_le(in, 2) % sizeof(bytes);
  const bool with_fd = (fuzz_u8(in) & 1) != 0;
  bytes[0] = fuzz_u8(in);
  if (c->fd >= 0 && rn_sys_send(c->fd, bytes, len, &c->fd, with_fd) == RN_OK)
    c->asked++;
}

static void come_or_go(struct client *c) {
  if (c->fd >= 0)
    close(c->fd);
  *c = (struct client){ .fd = c->fd >= 0 ? -1 : fake_apps_dial(&t) };
}

/* ---- the data plane ---- */

static void map_one(int status, uint32_t lie) {
  struct rn_attach_map m;
  int fds[8];
  size_t len, fd_count = 8;
  if (rn_sys_recv(t.maps, &m, sizeof(m), &len, fds, &fd_count) != RN_OK)
    return;
  close_all(fds, fd_count);
  if (m.type == RN_ATTACH_UNMAP_ALL)
    return;
  m.type = m.type == RN_ATTACH_MAP ? RN_ATTACH_MAPPED : RN_ATTACH_UNMAPPED;
  m.status = status;
  m.generation += lie;
  (void)rn_sys_send(t.maps, &m, sizeof(m), NULL, 0);
}

static void answer(uint32_t lcore, int status) {
  struct rn_msg m, r = { 0 };
  if (rn_msg_pop(&t.lcores[lcore], RN_MSG_TO_LCORE, &m) != RN_OK)
    return;
  rn_ring_release(&t.lcores[lcore]);
  const struct rn_msg_app_close *who = &m.app_close; /* all begin with the same fields */
  const uint32_t number = m.type == RN_MSG_APP_OPEN ? RN_APP_OPENED : m.app_serve.number;
  r.type = m.type == RN_MSG_APP_CLOSE   ? RN_MSG_APP_CLOSED
           : m.type == RN_MSG_APP_LEAVE ? RN_MSG_APP_IDLE
           : m.type == RN_MSG_APPS      ? RN_MSG_APPS_END
                                        : RN_MSG_APP_DONE;
  if (r.type == RN_MSG_APP_DONE)
    r.app_done = (struct rn_msg_app_done){ who->app, who->generation, number, status };
  else if (r.type == RN_MSG_APPS_END)
    r.apps_end = (struct rn_msg_apps_end){ m.apps.job, 1 };
  else
    r.app_closed = (struct rn_msg_app_closed){ who->app, who->generation, status, 1 };
  rn_feature_apps.message(&t.f.node, lcore, &r);
}

static void lie(uint32_t lcore, struct fuzz_in *in) {
  static const uint16_t types[] = { RN_MSG_APP_DONE, RN_MSG_APP_IDLE, RN_MSG_APP_CLOSED, RN_MSG_APP,
                                    RN_MSG_APPS_END };
  struct rn_msg m = { .type = types[fuzz_u8(in) % 5] };
  const uint32_t place = fuzz_u8(in) % (RN_ATTACH_APPS_MAX + 1);
  const struct rn_app *app = place < RN_ATTACH_APPS_MAX ? t.apps->of[place] : NULL;
  const uint32_t generation = app != NULL ? app->generation : fuzz_u8(in);
  if (m.type == RN_MSG_APP)
    m.app = (struct rn_msg_app){ .job = t.apps->job, .app = place, .generation = generation };
  else
    m.app_done = (struct rn_msg_app_done){ place, generation, fuzz_u8(in), (int8_t)fuzz_u8(in) };
  rn_feature_apps.message(&t.f.node, lcore, &m);
}

static void start_again(bool adopted) {
  fake_apps_lose(&t);
  fake_apps_serve(&t);
  t.f.node.adopted = adopted;
  rn_feature_apps.serving(&t.f.node);
}

static void step(struct fuzz_in *in) {
  const uint8_t what = fuzz_u8(in), which = what >> 4;
  struct client *c = &clients[which % APPS];
  switch (what & 15) {
  case 0:
  case 1:
    come_or_go(c);
    break;
  case 2:
  case 3:
  case 4:
    ask(c, in);
    break;
  case 5:
    scribble(c, in);
    break;
  case 6:
    map_one((int8_t)fuzz_u8(in), which == 15);
    break;
  case 7:
    answer(which % FAKE_LCORES, (int8_t)fuzz_u8(in));
    break;
  case 8:
    lie(which % FAKE_LCORES, in);
    break;
  case 9:
    start_again(which & 1);
    break;
  case 10:
    rn_feature_apps.tick(&t.f.node, 0);
    break;
  default: /* the data plane behaves well for a while */
    for (uint32_t i = 0; i < 8; i++) {
      map_one(RN_OK, 0);
      answer(i % FAKE_LCORES, RN_OK);
      fake_apps_turn(&t);
    }
  }
  fake_apps_turn(&t);
  for (uint32_t i = 0; i < APPS; i++)
    hear(&clients[i]);
  CHECK(rn_apps_check(t.apps) == RN_OK);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len) {
  /* Open descriptors, with those that libuv keeps for the life of the process. */
  static unsigned int before;
  struct fuzz_in in = { data, data + len };
  if (before == 0) {
    rn_log_set_level(RN_LOG_ERROR);
    fake_apps_init(&t);
    fake_apps_fini(&t);
    before = open_fds();
  }
  fake_apps_init(&t);
  strcpy(t.f.cfg.apps.allow[0].methods[0], "a.*");
  t.f.cfg.apps.allow[0].methods_count = 1;
  t.f.cfg.apps.allow_count = len % 2;
  t.users[0] = getuid();
  for (uint32_t i = 0; i < APPS; i++)
    clients[i].fd = -1;
  while (fuzz_more(&in))
    step(&in);
  for (uint32_t i = 0; i < APPS; i++) {
    if (clients[i].fd >= 0)
      close(clients[i].fd);
  }
  fake_apps_turn(&t);
  fake_apps_fini(&t);
  CHECK(open_fds() == before);
  return 0;
}
