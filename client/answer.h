/* client/answer.h: answers that the user frees. Each is one block of memory, with all that it
 * points to. Any thread. No function returns NULL: without memory, the answer says so. */
#pragma once
#include <rpcnet/cluster.h>

struct rpcnet_answer *rn_answer_copy(const struct rpcnet_answer *a);
/* An answer about a call that has not run. */
struct rpcnet_answer *rn_answer_text(int32_t status, const char *text);
