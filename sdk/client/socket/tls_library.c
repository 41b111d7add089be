/* sdk/client/socket/tls_library.c */
#include "client/socket/tls_library.h"

#include <pthread.h>

#include "quic/tls/library.h"

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct rn_tls_library *library;

/* A child makes its own: at the fork, another thread may have held a lock in the parent's. */
static void leave_to_parent(void) {
  pthread_mutex_init(&lock, NULL);
  library = NULL;
}

static void watch_forks(void) { (void)pthread_atfork(NULL, NULL, leave_to_parent); }

struct rn_tls_library *rn_client_tls_library(void) {
  static pthread_once_t once = PTHREAD_ONCE_INIT;
  pthread_once(&once, watch_forks);
  pthread_mutex_lock(&lock);
  if (library == NULL)
    library = rn_tls_library_new();
  struct rn_tls_library *made = library;
  pthread_mutex_unlock(&lock);
  return made;
}
