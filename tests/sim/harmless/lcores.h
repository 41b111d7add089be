/* tests/sim/harmless/lcores.h: the data plane of a simulated node. Its lcores are the product's,
 * with all modules but plugins. Only their loop is replaced, by one that never waits. */
#pragma once
#include <stdbool.h>
#include <stddef.h>

#include "config/config.h"

#define LCORES_MOST 64U

struct lcores;

/* Starts on the running machine. fds: those of RN_PARENT_START. channel: for attach/map.h. */
struct lcores *lcores_start(const int *fds, int channel);
/* Runs until all lcores would sleep. False: they have ended. */
bool lcores_run(struct lcores *d);
/* Handles a message of the channel, which must be readable. */
void lcores_map(struct lcores *d);
/* Brings the statistics pages up to date. */
void lcores_publish(struct lcores *d);
/* The two steps of a reload. */
void lcores_prepare(struct lcores *d, const struct rn_config *next);
void lcores_configure(struct lcores *d, const struct rn_config *next);
