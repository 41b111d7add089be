/* tests/unit/app/node.c */
#include "node.h"

#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "rn_test.h"
#include "sys/channel.h"
#include "sys/clock.h"
#include "sys/event.h"
#include "sys/memfd.h"
#include "util/err.h"

#define WAIT_NS (30 * RN_NS_PER_S)

struct partial {
  struct partial *next;
  struct node_said said;
  uint32_t total;
};

struct attachment {
  int sock;    /* -1: none */
  bool leaves; /* LEAVE received, not answered yet */
  bool waits;  /* HELLO received, WELCOME not sent yet */
  int app_bell, bells[NODE_LCORES];
  void *map;
  struct rn_ring_tx down[NODE_LCORES];
  struct rn_ring_rx up[NODE_LCORES];
  struct partial *partials;
  struct rn_attach_msg hello, last_serve;
  uint32_t calls;  /* 0: the default */
  uint32_t offers; /* whose pieces have not begun */
  char *methods[RN_ATTACH_METHODS_MAX];
  bool idempotent[RN_ATTACH_METHODS_MAX];
};

struct node {
  char dir[64], path[96];
  pthread_t thread;
  pthread_mutex_t lock;
  int listener, wake;
  bool stop, hold_leave, hold_welcome, left, hears_taken;
  char refuse[256];
  struct attachment at[NODE_ATTACH_MAX];
  uint32_t count, used;
};

static const struct rn_attach_size size = { .lcore_count = NODE_LCORES,
                                            .ring = { NODE_SLOTS, NODE_BYTES } };

/* --- the socket --- */

static void answer(const struct attachment *a, uint32_t type, const char *text) {
  struct rn_attach_msg m = { .type = type };
  snprintf(m.text, sizeof(m.text), "%s", text);
  rn_sys_send(a->sock, &m, sizeof(m), NULL, 0);
}

static void welcome(struct attachment *a) {
  int fds[2 + NODE_LCORES];
  const size_t bytes = rn_annex_map_bytes(&size, SIZE_MAX);
  assert_int_equal(rn_sys_memfd("test", bytes, &fds[0]), RN_OK);
  assert_int_equal(rn_sys_map(fds[0], bytes, &a->map), RN_OK);
  assert_int_equal(rn_sys_event(&a->app_bell), RN_OK);
  fds[1] = a->app_bell;
  for (uint32_t i = 0; i < NODE_LCORES; i++) {
    void *down = rn_attach_down(a->map, &size, i), *up = rn_attach_up(a->map, &size, i);
    rn_ring_format(down, &size.ring, rn_attach_schema(), 1);
    rn_ring_format(up, &size.ring, rn_attach_schema(), 1);
    assert_int_equal(rn_ring_tx_attach(&a->down[i], down, &size.ring, rn_attach_schema()), RN_OK);
    assert_int_equal(rn_ring_rx_attach(&a->up[i], up, &size.ring, rn_attach_schema()), RN_OK);
    assert_int_equal(rn_sys_event(&a->bells[i]), RN_OK);
    fds[2 + i] = a->bells[i];
  }
  const struct rn_attach_msg m = { .type = RN_ATTACH_WELCOME,
                                   .version = RN_ATTACH_VERSION,
                                   .calls = a->calls != 0 ? a->calls : NODE_SLOTS / 2,
                                   .lcore_count = NODE_LCORES,
                                   .slot_count = NODE_SLOTS,
                                   .bytes_cap = NODE_BYTES,
                                   .answer_max = NODE_ANSWER_MAX,
                                   .text = "test" };
  /* the application may have disconnected already */
  (void)rn_sys_send(a->sock, &m, sizeof(m), fds, 2 + NODE_LCORES);
  close(fds[0]);
}

static void hang_up(struct attachment *a) {
  if (a->sock >= 0)
    close(a->sock);
  a->sock = -1;
}

static void serve(struct node *n, struct attachment *a) {
  struct rn_attach_msg m;
  size_t len, fd_count = 0;
  if (rn_sys_recv(a->sock, &m, sizeof(m), &len, NULL, &fd_count) != RN_OK) {
    hang_up(a);
    return;
  }
  if (n->refuse[0] != '\0' && m.type != RN_ATTACH_LEAVE) {
    answer(a, RN_ATTACH_REFUSED, n->refuse);
    if (m.type == RN_ATTACH_HELLO)
      hang_up(a);
    return;
  }
  char **method = &a->methods[m.number % RN_ATTACH_METHODS_MAX];
  switch (m.type) {
  case RN_ATTACH_HELLO:
    a->hello = m;
    a->waits = n->hold_welcome;
    if (!a->waits)
      welcome(a);
    n->used = (uint32_t)(a - n->at);
    return;
  case RN_ATTACH_SERVE:
    a->last_serve = m;
    *method = strdup(m.text);
    a->idempotent[m.number % RN_ATTACH_METHODS_MAX] = m.idempotent;
    break;
  case RN_ATTACH_FORGET:
    free(*method);
    *method = NULL;
    break;
  case RN_ATTACH_LEAVE:
    n->left = true;
    a->leaves = n->hold_leave;
    if (a->leaves)
      return;
  }
  answer(a, RN_ATTACH_DONE, "");
}

static void take(struct node *n) {
  const int sock = accept4(n->listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
  if (sock < 0)
    return;
  assert_true(n->count < NODE_ATTACH_MAX);
  n->at[n->count++].sock = sock;
}

static void *run(void *arg) {
  struct node *n = arg;
  for (;;) {
    struct pollfd p[2 + NODE_ATTACH_MAX] = { { .fd = n->wake, .events = POLLIN } };
    pthread_mutex_lock(&n->lock);
    p[1] = (struct pollfd){ .fd = n->listener, .events = POLLIN };
    for (uint32_t i = 0; i < NODE_ATTACH_MAX; i++)
      p[2 + i] = (struct pollfd){ .fd = n->at[i].sock, .events = POLLIN };
    const bool stop = n->stop;
    pthread_mutex_unlock(&n->lock);
    if (stop)
      return NULL;
    poll(p, 2 + NODE_ATTACH_MAX, -1);
    pthread_mutex_lock(&n->lock);
    rn_sys_event_clear(n->wake);
    if (p[1].revents != 0 && p[1].fd == n->listener)
      take(n);
    for (uint32_t i = 0; i < NODE_ATTACH_MAX; i++) {
      if (p[2 + i].revents != 0 && p[2 + i].fd == n->at[i].sock)
        serve(n, &n->at[i]);
    }
    pthread_mutex_unlock(&n->lock);
  }
}

static void start_listening(struct node *n) {
  struct sockaddr_un at = { .sun_family = AF_UNIX };
  snprintf(at.sun_path, sizeof(at.sun_path), "%s", n->path);
  n->listener = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  assert_int_equal(bind(n->listener, (struct sockaddr *)&at, sizeof(at)), 0);
  assert_int_equal(listen(n->listener, 16), 0);
}

static void stop_listening(struct node *n) {
  if (n->listener >= 0)
    close(n->listener);
  n->listener = -1;
  unlink(n->path);
}

struct node *node_new(void) {
  struct node *n = calloc(1, sizeof(*n));
  assert_non_null(n);
  const char *tmp = getenv("TMPDIR");
  const bool fits = tmp != NULL && strlen(tmp) < 48; /* the path of a socket is short */
  snprintf(n->dir, sizeof(n->dir), "%.48s/rpcnet-XXXXXX", fits ? tmp : "/tmp");
  assert_non_null(mkdtemp(n->dir));
  snprintf(n->path, sizeof(n->path), "%s/app.sock", n->dir);
  pthread_mutex_init(&n->lock, NULL);
  for (uint32_t i = 0; i < NODE_ATTACH_MAX; i++)
    n->at[i].sock = -1;
  assert_int_equal(rn_sys_event(&n->wake), RN_OK);
  start_listening(n);
  assert_int_equal(pthread_create(&n->thread, NULL, run, n), 0);
  return n;
}

void node_free(struct node *n) {
  pthread_mutex_lock(&n->lock);
  n->stop = true;
  pthread_mutex_unlock(&n->lock);
  rn_sys_event_ring(n->wake);
  pthread_join(n->thread, NULL);
  stop_listening(n);
  rmdir(n->dir);
  for (uint32_t i = 0; i < n->count; i++) {
    struct attachment *a = &n->at[i];
    hang_up(a);
    for (uint32_t m = 0; m < RN_ATTACH_METHODS_MAX; m++)
      free(a->methods[m]);
    while (a->partials != NULL) {
      struct partial *p = a->partials;
      a->partials = p->next;
      free(p->said.data);
      free(p);
    }
    if (a->map == NULL)
      continue;
    rn_sys_unmap(a->map, rn_annex_map_bytes(&size, SIZE_MAX));
    close(a->app_bell);
    for (uint32_t l = 0; l < NODE_LCORES; l++)
      close(a->bells[l]);
  }
  close(n->wake);
  pthread_mutex_destroy(&n->lock);
  free(n);
}

const char *node_path(const struct node *n) { return n->path; }

void node_restart(struct node *n, bool absent) {
  pthread_mutex_lock(&n->lock);
  for (uint32_t i = 0; i < n->count; i++)
    hang_up(&n->at[i]);
  if (absent)
    stop_listening(n);
  else if (n->listener < 0)
    start_listening(n);
  pthread_mutex_unlock(&n->lock);
  rn_sys_event_ring(n->wake);
}

void node_refuse(struct node *n, const char *text) {
  pthread_mutex_lock(&n->lock);
  snprintf(n->refuse, sizeof(n->refuse), "%s", text != NULL ? text : "");
  pthread_mutex_unlock(&n->lock);
}

void node_hold_welcome(struct node *n, bool hold) {
  pthread_mutex_lock(&n->lock);
  n->hold_welcome = hold;
  for (uint32_t i = 0; !hold && i < n->count; i++) {
    if (n->at[i].waits)
      welcome(&n->at[i]);
    n->at[i].waits = false;
  }
  pthread_mutex_unlock(&n->lock);
}

void node_hold_leave(struct node *n, bool hold) {
  pthread_mutex_lock(&n->lock);
  n->hold_leave = hold;
  for (uint32_t i = 0; !hold && i < n->count; i++) {
    if (n->at[i].leaves)
      answer(&n->at[i], RN_ATTACH_DONE, "");
    n->at[i].leaves = false;
  }
  pthread_mutex_unlock(&n->lock);
}

bool node_was_left(struct node *n) {
  pthread_mutex_lock(&n->lock);
  const bool left = n->left;
  pthread_mutex_unlock(&n->lock);
  return left;
}

uint32_t node_attachments(struct node *n) {
  uint32_t count = 0;
  pthread_mutex_lock(&n->lock);
  while (count < n->count && n->at[count].map != NULL)
    count++;
  pthread_mutex_unlock(&n->lock);
  return count;
}

bool node_wait(struct node *n, uint32_t count) {
  const uint64_t end_ns = rn_sys_now_ns() + WAIT_NS;
  for (;;) {
    const bool there = node_attachments(n) >= count;
    if (there || rn_sys_now_ns() > end_ns)
      return there;
    poll(NULL, 0, 1);
  }
}

void node_use(struct node *n, uint32_t attachment) { n->used = attachment; }

static struct attachment *used(struct node *n) {
  pthread_mutex_lock(&n->lock);
  struct attachment *a = &n->at[n->used];
  pthread_mutex_unlock(&n->lock);
  return a;
}

int node_method(struct node *n, const char *name) {
  int found = -1;
  pthread_mutex_lock(&n->lock);
  for (uint32_t m = 0; m < RN_ATTACH_METHODS_MAX; m++) {
    const char *there = n->at[n->used].methods[m];
    if (there != NULL && strcmp(there, name) == 0)
      found = (int)m;
  }
  pthread_mutex_unlock(&n->lock);
  return found;
}

bool node_is_idempotent(struct node *n, const char *name) {
  const int number = node_method(n, name);
  return number >= 0 && used(n)->idempotent[number];
}

const struct rn_attach_msg *node_hello(struct node *n) { return &used(n)->hello; }
const struct rn_attach_msg *node_last_serve(struct node *n) { return &used(n)->last_serve; }
struct rn_annex *node_annex(struct node *n) { return rn_annex_of(used(n)->map, &size, SIZE_MAX); }

void node_allow_calls(struct node *n, uint32_t calls) {
  pthread_mutex_lock(&n->lock);
  for (uint32_t i = n->count; i < NODE_ATTACH_MAX; i++)
    n->at[i].calls = calls;
  pthread_mutex_unlock(&n->lock);
}

void node_babble(struct node *n, const void *msg, size_t len) {
  assert_int_equal(rn_sys_send(used(n)->sock, msg, len, NULL, 0), RN_OK);
}

/* --- rings to the application --- */

static bool push(struct node *n, uint32_t lcore, uint16_t type, const struct rn_ring_part *parts,
                 unsigned int count) {
  struct attachment *a = used(n);
  if (rn_ring_push(&a->down[lcore], type, parts, count) != RN_OK)
    return false;
  if (rn_ring_must_wake(&a->down[lcore]))
    rn_sys_event_ring(a->app_bell);
  return true;
}

bool node_say_raw(struct node *n, uint32_t lcore, uint16_t type, const void *payload,
                  uint32_t len) {
  return push(n, lcore, type, &(struct rn_ring_part){ payload, len }, 1);
}

bool node_say(struct node *n, uint32_t lcore, uint16_t type, const struct rn_attach_head *head,
              const void *data, size_t len) {
  const size_t piece = rn_attach_piece(&size);
  size_t at = 0;
  do {
    struct rn_attach_head h = *head;
    const size_t part = len - at < piece ? len - at : piece;
    h.total = (uint32_t)(len - at);
    if (!push(n, lcore, at == 0 ? type : RN_DOWN_MORE,
              (struct rn_ring_part[]){ { &h, sizeof(h) },
                                       { (const uint8_t *)data + at, (uint32_t)part } },
              2))
      return false;
    at += part;
  } while (at < len);
  return true;
}

void node_call(struct node *n, uint32_t lcore, uint64_t call, const char *method,
               const void *params, size_t len) {
  const int number = node_method(n, method);
  assert_true(number >= 0);
  const struct rn_attach_head head = { .call = call, .method = (uint32_t)number };
  assert_true(node_say(n, lcore, RN_DOWN_CALL, &head, params, len));
}

void *node_down_ring(struct node *n, uint32_t lcore) {
  return rn_attach_down(used(n)->map, &size, lcore);
}

/* --- rings from the application --- */

/* Adds a piece. True if the piece completes the message, which is then in *out. */
static bool gather(struct attachment *a, uint16_t type, const struct rn_attach_head *h,
                   const uint8_t *data, uint32_t len, struct node_said *out) {
  struct partial **at = &a->partials;
  while (*at != NULL && (*at)->said.call != h->call)
    at = &(*at)->next;
  if (type == RN_UP_OFFER) {
    a->offers++;
    *out = (struct node_said){ .type = type, .call = h->call, .value = h->value, .len = h->total };
    return true;
  }
  if (type != RN_UP_MORE || (*at == NULL && a->offers-- > 0)) {
    assert_null(*at);
    struct partial *p = calloc(1, sizeof(*p));
    p->said = (struct node_said){
      .type = type, .call = h->call, .value = h->value, .data = malloc((size_t)h->total + 1)
    };
    p->total = h->total;
    *at = p;
  }
  struct partial *p = *at;
  assert_non_null(p);
  assert_int_equal(h->total, p->total - p->said.len);
  assert_true(len <= h->total);
  if (len > 0)
    memcpy(p->said.data + p->said.len, data, len);
  p->said.len += len;
  if (p->said.len < p->total)
    return false;
  p->said.data[p->total] = 0;
  *out = p->said;
  *at = p->next;
  free(p);
  return true;
}

bool node_hear(struct node *n, uint32_t lcore, struct node_said *out) {
  struct attachment *a = used(n);
  struct rn_ring_msg msg;
  const uint8_t *payload;
  struct rn_attach_head h;
  while (rn_ring_look(&a->up[lcore], &msg, &payload) == RN_OK) {
    assert_true(msg.len >= sizeof(h));
    memcpy(&h, payload, sizeof(h));
    bool whole = false;
    if (msg.type == RN_UP_ROOM)
      node_say(n, lcore, RN_DOWN_ROOM, &(struct rn_attach_head){ .call = 0 }, NULL, 0);
    else if (msg.type != RN_UP_TAKEN || n->hears_taken)
      whole = gather(a, msg.type, &h, payload + sizeof(h), msg.len - (uint32_t)sizeof(h), out);
    rn_ring_release(&a->up[lcore]);
    if (whole)
      return true;
  }
  return false;
}

void node_drop(struct node *n) {
  struct attachment *a = used(n);
  struct rn_ring_msg msg;
  const uint8_t *payload;
  for (uint32_t i = 0; i < NODE_LCORES; i++) {
    while (rn_ring_look(&a->up[i], &msg, &payload) == RN_OK) {
      if (msg.type == RN_UP_ROOM)
        node_say(n, i, RN_DOWN_ROOM, &(struct rn_attach_head){ .call = 0 }, NULL, 0);
    }
    rn_ring_release(&a->up[i]);
  }
}

uint32_t node_under_way(struct node *n) {
  uint32_t count = 0;
  for (const struct partial *p = used(n)->partials; p != NULL; p = p->next)
    count++;
  return count;
}

void node_sleep(struct node *n, uint32_t lcore) { assert_true(rn_ring_sleep(&used(n)->up[lcore])); }

uint64_t node_rings(struct node *n, uint32_t lcore) {
  uint64_t count = 0;
  return read(used(n)->bells[lcore], &count, sizeof(count)) == sizeof(count) ? count : 0;
}

void node_hear_taken(struct node *n, bool taken) { n->hears_taken = taken; }

bool node_await(struct node *n, uint32_t lcore, struct node_said *out) {
  const uint64_t end_ns = rn_sys_now_ns() + WAIT_NS;
  while (!node_hear(n, lcore, out)) {
    if (rn_sys_now_ns() > end_ns)
      return false;
    poll(NULL, 0, 1);
  }
  return true;
}
