/* tools/ctl/rpcnetctl_local.h: calls to the node on this machine. */
#pragma once
#include "tools/ctl/doctor/doctor.h"

/* The address at which this process can call the node that gave this answer to "status". It belongs
 * to the answer. NULL: there is none, or the node is in another network namespace. */
const char *rn_ctl_local_addr(yyjson_doc *status);

/* Calls the method health of the sample's node, and fills in s->call. */
void rn_ctl_local_probe(struct rn_doctor_sample *s);
