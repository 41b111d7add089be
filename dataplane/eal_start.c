/* dataplane/eal_start.c: replaces two functions of libc while EAL starts. A node does not serve
 * during that time, if its data plane has died (bench/system/restart).
 *
 * nanosleep(): if the CPU does not tell the frequency of its time stamp counter, EAL measures it
 * for 100 ms. 2 ms are enough for the delays of drivers. The lcores' clocks do not use this figure
 * (tsc.h).
 *
 * access(): EAL looks for each of the CPUs that it was built for, on each NUMA node that it was
 * built for. These 5,000 system calls take 13 ms. Most ask for CPUs that this machine cannot
 * have. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "dataplane/lcore.h"

#define EAL_LOOKS_NS 100000000
#define WE_LOOK_NS   2000000
#define SYSTEM_DIR   "/sys/devices/system/"

static _Atomic bool starting;
static unsigned long last_cpu;

/* The highest number that a CPU of this machine can have; ULONG_MAX: not known. */
static unsigned long last_possible_cpu(void) {
  unsigned long last = ULONG_MAX, cpu;
  FILE *f = fopen(SYSTEM_DIR "cpu/possible", "re"); /* such as "0-3,8-11" */
  if (f == NULL)
    return last;
  while (fscanf(f, "%lu%*c", &cpu) == 1)
    last = cpu;
  fclose(f);
  return last;
}

void rn_eal_shortcuts(bool on) {
  if (on)
    last_cpu = last_possible_cpu();
  atomic_store(&starting, on);
}

int nanosleep(const struct timespec *wanted, struct timespec *left) {
  struct timespec t = *wanted;
  if (atomic_load(&starting) && t.tv_sec == 0 && t.tv_nsec == EAL_LOOKS_NS)
    t.tv_nsec = WE_LOOK_NS;
  int err = clock_nanosleep(CLOCK_MONOTONIC, 0, &t, left);
  if (err == 0)
    return 0;
  errno = err;
  return -1;
}

static bool names_impossible_cpu(const char *path) {
  if (strncmp(path, SYSTEM_DIR, strlen(SYSTEM_DIR)) != 0)
    return false;
  const char *cpu = strstr(path + strlen(SYSTEM_DIR), "/cpu");
  return cpu != NULL && strtoul(cpu + strlen("/cpu"), NULL, 10) > last_cpu;
}

int access(const char *path, int mode) {
  if (!atomic_load(&starting) || !names_impossible_cpu(path))
    return faccessat(AT_FDCWD, path, mode, 0);
  errno = ENOENT;
  return -1;
}
