/* tests/sim/harmless/callers.h: a program on librpcnet that makes the calls of its machine's
 * callers.
 *
 * On the gateway's machine, several callers share one client with the gateway's options. HTTP and
 * the gateway's own code are left to the run with real processes. */
#pragma once
#include "record.h"

struct callers;

/* For the running machine. records: of all calls, by their numbers. */
struct callers *callers_new(const struct plan *p, struct record *records);
void callers_run(struct callers *c);
/* A client falls silent. The gateway sees its user's connection end, and cancels that user's
 * calls. */
void callers_kill(struct callers *c, uint32_t caller);
