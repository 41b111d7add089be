/* tests/harness/fixed.h: makes OpenSSL repeatable. Its randomness comes from a seed and its clock
 * stands still, so that keys, certificates, ClientHellos and signatures are the same in each run.
 * For tests only, and for the whole process. */
#pragma once
#include <stdint.h>

/* 2026-01-01 00:00:00 UTC: returned by time() and gettimeofday() from the first fixed_seed on. */
#define FIXED_TIME_S 1767225600

/* From now on OpenSSL's random bytes follow from seed. May be called again. */
void fixed_seed(uint64_t seed);
/* Moves the time of time() and gettimeofday() ahead, with or without fixed_seed. */
void fixed_jump(int64_t seconds);
