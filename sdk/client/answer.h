/* sdk/client/answer.h: answers that the user frees. Each is one block of memory, with all that it
 * points to. Any thread. No function returns NULL: without memory, the answer says so. */
#pragma once
#include <stdbool.h>

#include <rpcnet/cluster.h>

#include "wire/context.h"

struct rpcnet_answer *rn_answer_copy(const struct rpcnet_answer *a);
/* An answer about a call that has not run. */
struct rpcnet_answer *rn_answer_text(int32_t status, const char *text);

/* The code that follows from a status (rpcnet/client.h). */
int32_t rn_answer_code(int32_t status);
/* The code of a server's error. s may be NULL. */
int32_t rn_answer_error_code(const struct rn_status *s, const char *text, size_t len);
/* Gives the answer the metadata among these fields. The caller frees *mem when the answer is no
 * longer used. False: no memory. */
bool rn_answer_set_metadata(struct rpcnet_answer *a, struct rn_fields fields, void **mem);
