/* tests/system/programs/wall_clock.c: a library for LD_PRELOAD, which moves a process's wall clock.
 * The file WALL_CLOCK_FILE holds the seconds, as an int64_t, and may change at any time. */
#include <dlfcn.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#define VISIBLE __attribute__((visibility("default")))

static const volatile int64_t *moved_s;
static int (*of_libc)(clockid_t, struct timespec *);

__attribute__((constructor)) static void begin(void) {
  const char *path = getenv("WALL_CLOCK_FILE");
  const int fd = path != NULL ? open(path, O_RDONLY | O_CLOEXEC) : -1;
  *(void **)&of_libc = dlsym(RTLD_NEXT, "clock_gettime");
  void *map = mmap(NULL, sizeof(*moved_s), PROT_READ, MAP_SHARED, fd, 0);
  if (map == MAP_FAILED)
    abort();
  moved_s = map;
  close(fd);
}

/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name) */
VISIBLE int clock_gettime(clockid_t id, struct timespec *out) {
  const int err = of_libc != NULL ? of_libc(id, out) : (int)syscall(SYS_clock_gettime, id, out);
  if (err == 0 && moved_s != NULL && (id == CLOCK_REALTIME || id == CLOCK_REALTIME_COARSE))
    out->tv_sec += *moved_s;
  return err;
}

VISIBLE int gettimeofday(struct timeval *restrict out, void *restrict zone) {
  struct timespec now;
  (void)zone;
  (void)clock_gettime(CLOCK_REALTIME, &now);
  *out = (struct timeval){ now.tv_sec, now.tv_nsec / 1000 };
  return 0;
}

VISIBLE time_t time(time_t *out) {
  struct timespec now;
  (void)clock_gettime(CLOCK_REALTIME, &now);
  if (out != NULL)
    *out = now.tv_sec;
  return now.tv_sec;
}
/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */
