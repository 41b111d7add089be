/* control/node/usage.h: CPU time and memory of a process. */
#pragma once
#include <stdint.h>

struct rn_usage {
  double cpu_s;          /* user and system time since the process started */
  uint64_t memory_bytes; /* resident */
};

/* Reads the usage of process pid from /proc; zeros if there is no such process, and for pid 0. */
struct rn_usage rn_usage_of(uint32_t pid);

/* The time for which a thread could run, and had to wait for its core. 0: not known. */
uint64_t rn_usage_wait_ns(uint32_t pid, uint32_t tid);
