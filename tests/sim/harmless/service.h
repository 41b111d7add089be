/* tests/sim/harmless/service.h: a process on librpcnet-app, whose handlers do what the plan
 * says. */
#pragma once
#include "record.h"

struct service;

/* Attaches to the node of the running machine. records: of all calls, by their numbers. */
struct service *service_start(const char *socket, struct record *records);
/* Does what is due. Returns whether there was something. s may be NULL. */
bool service_run(struct service *s);
void service_terminate(struct service *s);
void service_kill(struct service *s);
