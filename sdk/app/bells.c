/* sdk/app/bells.c */
#include "app/bells.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct rn_bells *all;

void rn_bells_lock(void) { pthread_mutex_lock(&lock); }
void rn_bells_unlock(void) { pthread_mutex_unlock(&lock); }

void rn_bells_forked(void) {
  pthread_mutex_init(&lock, NULL);
  all = NULL;
}

static void close_all(const int *fds, uint32_t count) {
  for (uint32_t i = 0; i < count; i++)
    close(fds[i]);
}

struct rn_bells *rn_bells_take(uint64_t id, const int *fds, uint32_t count) {
  for (struct rn_bells *b = all; id != 0 && b != NULL; b = b->next) {
    if (b->id == id && b->count == count) {
      close_all(fds, count);
      b->refs++;
      return b;
    }
  }
  struct rn_bells *b = malloc(sizeof(*b));
  if (b == NULL)
    return NULL;
  *b = (struct rn_bells){ .next = all, .id = id, .count = count, .refs = 1 };
  memcpy(b->fds, fds, count * sizeof(int));
  all = b;
  return b;
}

void rn_bells_release(struct rn_bells *b) {
  rn_bells_lock();
  if (--b->refs == 0) {
    struct rn_bells **link = &all;
    while (*link != NULL && *link != b)
      link = &(*link)->next;
    if (*link != NULL)
      *link = b->next;
    close_all(b->fds, b->count);
    free(b);
  }
  rn_bells_unlock();
}
