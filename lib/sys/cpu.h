/* lib/sys/cpu.h: what differs between x86-64 and ARM64: the counter of time, pages and caches. */
#pragma once
#include <stdint.h>

/* RN_PAGE_BYTES_MAX is a multiple of the page size of every kernel for this processor.
 *
 * rn_cpu_ticks reads a counter with a constant rate, which is as low as 24 MHz on some ARM64
 * machines. The processor may read it early or late, but not across rn_cpu_ticks_fence.
 *
 * rn_cpu_prefetch_to_write also takes the cache line away from other cores. For plain x86-64, the
 * compiler's builtin would only read it. Processors without the instruction ignore it. */
#if defined(__x86_64__)
#define RN_PAGE_BYTES_MAX 4096u

static inline uint64_t rn_cpu_ticks(void) { return __builtin_ia32_rdtsc(); }
static inline void rn_cpu_ticks_fence(void) { __builtin_ia32_lfence(); }
static inline void rn_cpu_prefetch_to_write(const void *p) {
  __asm__ volatile("prefetchw (%0)" : : "r"(p));
}

#elif defined(__aarch64__)
#define RN_PAGE_BYTES_MAX 65536u

static inline uint64_t rn_cpu_ticks(void) {
  uint64_t ticks;
  __asm__ volatile("mrs %0, cntvct_el0" : "=r"(ticks));
  return ticks;
}
static inline void rn_cpu_ticks_fence(void) { __asm__ volatile("isb" ::: "memory"); }
static inline void rn_cpu_prefetch_to_write(const void *p) { __builtin_prefetch(p, 1); }
#endif
