/* tests/sim/harmless/keys.c: more keys of threads than libc's 1,024. OpenSSL takes several for each
 * lcore, and here one process has the lcores of all nodes. Destructors are not called. */
#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>

#define KEYS 16384U

static _Thread_local void *values[KEYS];

int pthread_key_create(pthread_key_t *key, void (*destr_function)(void *)) {
  static _Atomic pthread_key_t next;
  (void)destr_function;
  *key = next++;
  return *key < KEYS ? 0 : EAGAIN;
}

int pthread_key_delete(pthread_key_t key) { return key < KEYS ? 0 : EINVAL; }

void *pthread_getspecific(pthread_key_t key) { return values[key]; }

int pthread_setspecific(pthread_key_t key, const void *pointer) {
  memcpy((void *)&values[key], (const void *)&pointer, sizeof(pointer));
  return 0;
}
