/* tests/sim/harm/known.h: the losses that "Known faults" in docs/reference/failures.md explains.
 * The search counts them apart, and prints the largest of each kind. */
#pragma once
#include "workload.h"

/* In the order of that page. */
enum known { KNOWN_ERRORS, KNOWN_UPLOADS, KNOWN_SHARES, KNOWN_COUNT };

/* The fault that explains the loss of this good call; KNOWN_COUNT: none does. idle_ms: the
 * longest time in which it has waited beside a free slot of a process that was well. */
enum known known_fault(const struct workload *w, const struct harm_calls *calls,
                       const struct harm_fate *fates, uint32_t call, uint32_t idle_ms);
