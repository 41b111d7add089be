/* sdk/app/group.c */
#include "app/group.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "app/link.h"
#include "sys/clock.h"
#include "sys/event.h"

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct rn_list groups = { &groups, &groups };

/* ---- groups ---- */

/* Random, because a node in a container sees the same process id, 0, for all processes outside. */
static uint64_t new_key(const struct rn_group *g) {
  uint64_t key = 0;
  if (getrandom(&key, sizeof(key), GRND_NONBLOCK) != sizeof(key))
    key = rn_sys_now_ns() ^ (uintptr_t)g << 16;
  return key | 1;
}

static struct rn_group *find_or_make(const char *name, uint32_t places) {
  for (struct rn_list *n = groups.next; n != &groups; n = n->next) {
    struct rn_group *g = RN_LIST_ENTRY(n, struct rn_group, node);
    if (strcmp(g->name, name) == 0)
      return g;
  }
  struct rn_group *g = calloc(1, sizeof(*g) + strlen(name) + 1);
  if (g == NULL)
    return NULL;
  g->key = new_key(g);
  g->places = places;
  memcpy(g->name, name, strlen(name) + 1);
  rn_list_init(&g->waiting);
  rn_list_push_back(&groups, &g->node);
  return g;
}

struct rn_group *rn_group_get(const char *name, uint32_t places) {
  pthread_mutex_lock(&lock);
  struct rn_group *g = find_or_make(name, places);
  if (g != NULL)
    g->refs++;
  pthread_mutex_unlock(&lock);
  return g;
}

void rn_group_hold(struct rn_group *g) {
  pthread_mutex_lock(&lock);
  g->refs++;
  pthread_mutex_unlock(&lock);
}

void rn_group_release(struct rn_group *g) {
  if (g == NULL)
    return;
  pthread_mutex_lock(&lock);
  if (--g->refs == 0) {
    rn_list_remove(&g->node);
    free(g);
  }
  pthread_mutex_unlock(&lock);
}

void rn_group_forked(void) {
  pthread_mutex_init(&lock, NULL);
  rn_list_remove(&groups);
}

/* ---- places ---- */

bool rn_group_enter(struct rn_group *g, struct rpcnet_call *c) {
  pthread_mutex_lock(&lock);
  const bool is_free = g->used < g->places;
  c->group = g;
  c->has_place = is_free;
  if (is_free)
    g->used++;
  else
    rn_list_push_back(&g->waiting, &c->in_line);
  pthread_mutex_unlock(&lock);
  return is_free;
}

/* The link of a waiting call still has its worker: rn_link_orphan finishes all such calls. */
static void pass_place_on(struct rn_group *g) {
  if (rn_list_empty(&g->waiting)) {
    g->used--;
    return;
  }
  struct rpcnet_call *next = RN_LIST_ENTRY(g->waiting.next, struct rpcnet_call, in_line);
  rn_list_remove(&next->in_line);
  rn_list_push_back(&next->link->placed, &next->in_line);
  next->has_place = true;
  next->link->has_placed = true;
  rn_sys_event_ring(next->link->poke);
}

void rn_group_leave(struct rpcnet_call *c) {
  pthread_mutex_lock(&lock);
  rn_list_remove(&c->in_line);
  if (c->has_place)
    pass_place_on(c->group);
  pthread_mutex_unlock(&lock);
}

struct rpcnet_call *rn_group_next(struct rn_link *l) {
  struct rpcnet_call *c = NULL;
  pthread_mutex_lock(&lock);
  if (!rn_list_empty(&l->placed)) {
    c = RN_LIST_ENTRY(l->placed.next, struct rpcnet_call, in_line);
    rn_list_remove(&c->in_line);
  }
  l->has_placed = !rn_list_empty(&l->placed);
  pthread_mutex_unlock(&lock);
  return c;
}
