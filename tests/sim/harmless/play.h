/* tests/sim/harmless/play.h: plays a plan on simulated machines. */
#pragma once
#include "harness/pki.h"
#include "record.h"

/* Runs until all calls that must succeed have ended, or hang. Returns a record for each call. It
 * frees nothing, so a process plays only once. dir: for sockets, whose names are the hosts'
 * numbers. */
const struct record *play(const struct plan *p, const struct pki *pki, const char *dir);
