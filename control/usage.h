/* control/usage.h: CPU time and memory of a process. */
#pragma once
#include <stdint.h>

struct rn_usage {
  double cpu_s;          /* user and system time since the process started */
  uint64_t memory_bytes; /* resident */
};

/* Reads the usage of process pid from /proc; zeros if there is no such process, and for pid 0. */
struct rn_usage rn_usage_of(uint32_t pid);
