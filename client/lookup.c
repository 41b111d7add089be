/* client/lookup.c */
#include "client/lookup.h"

#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "sys/event.h"
#include "sys/resolve.h"
#include "util/err.h"

struct rn_lookup {
  _Atomic uint32_t refs; /* the caller and the thread */
  _Atomic bool done;     /* the fields below are final */
  int status;            /* of rn_sys_resolve, if count is 0 */
  const char *why;
  uint32_t count;
  struct rn_found found[RN_LOOKUP_ADDRS];
  int bell;
  uint32_t target_count;
  struct rn_target targets[];
};

void rn_lookup_free(struct rn_lookup *l) {
  if (l == NULL || atomic_fetch_sub(&l->refs, 1) > 1)
    return;
  if (l->bell >= 0)
    close(l->bell);
  free(l);
}

static void resolve_all(struct rn_lookup *l) {
  for (uint32_t t = 0; t < l->target_count; t++) {
    struct rn_addr addrs[RN_LOOKUP_ADDRS];
    uint32_t count = RN_LOOKUP_ADDRS / l->target_count;
    const int err = rn_sys_resolve(&l->targets[t], addrs, &count, &l->why);
    if (err != RN_OK && l->status != RN_ERR_SYS)
      l->status = err;
    for (uint32_t i = 0; err == RN_OK && i < count; i++)
      l->found[l->count++] = (struct rn_found){ addrs[i], t };
  }
  l->done = true;
}

static void *look_up(void *arg) {
  struct rn_lookup *l = arg;
  resolve_all(l);
  rn_sys_event_ring(l->bell);
  rn_lookup_free(l);
  return NULL;
}

/* The thread gets no signals: they are the program's. */
static int start_thread(struct rn_lookup *l) {
  sigset_t all, before;
  pthread_attr_t attr;
  pthread_t thread;
  sigfillset(&all);
  pthread_attr_init(&attr);
  pthread_attr_setdetachstate(&attr, PTHREAD_CREATE_DETACHED);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  const int err = pthread_create(&thread, &attr, look_up, l);
  pthread_sigmask(SIG_SETMASK, &before, NULL);
  pthread_attr_destroy(&attr);
  return err == 0 ? RN_OK : RN_ERR_SYS;
}

int rn_lookup_new(const struct rn_target *targets, uint32_t count, int bell,
                  struct rn_lookup **out) {
  struct rn_lookup *l = calloc(1, sizeof(*l) + count * sizeof(*targets));
  bool names = false;
  if (l == NULL)
    return RN_ERR_SYS;
  for (; l->target_count < count; l->target_count++) {
    l->targets[l->target_count] = targets[l->target_count];
    names |= targets[l->target_count].name[0] != '\0';
  }
  l->bell = -1;
  l->refs = 1;
  if (!names) {
    resolve_all(l);
    *out = l;
    return RN_OK;
  }
  l->refs = 2;
  l->bell = fcntl(bell, F_DUPFD_CLOEXEC, 0);
  if (l->bell < 0 || start_thread(l) != RN_OK) {
    l->refs = 1;
    rn_lookup_free(l);
    return RN_ERR_SYS;
  }
  *out = l;
  return RN_OK;
}

int rn_lookup_result(const struct rn_lookup *l, struct rn_found out[RN_LOOKUP_ADDRS],
                     uint32_t *count, const char **why) {
  if (!l->done)
    return RN_ERR_AGAIN;
  memcpy(out, l->found, sizeof(l->found));
  *count = l->count;
  *why = l->why;
  return l->count > 0 ? RN_OK : l->status;
}
