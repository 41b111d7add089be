/* sdk/client/holdback.h: jobs for which the server had no buffer. The client has their requests, so
 * they wait here, and are sent again until their deadlines.
 *
 * A server does not say when it has room again, so the client probes. After each round without a
 * refusal it sends twice as many jobs. After any other round it sends half as many, or pauses twice
 * as long. Each method and caller key has a queue of its own, so a batch delays no other caller. */
#pragma once
#include "client/job.h"
#include "wire/bincode.h"

/* Takes a job that has just left job->conn, or fails it for lack of memory. first: it was held
 * before, and keeps its turn. refusal: the server's text, which is copied. */
void rn_holdback_add(struct rn_job *job, bool first, struct rn_bin_str refusal);

/* Queues all jobs at once, for a server that has refused none of them yet. */
void rn_holdback_release(struct rpcnet_client *cl);

/* While no job is held back. */
void rn_holdback_free(struct rpcnet_client *cl);
