/* cluster/gone.h: the members in whose name a node may send stateless resets.
 *
 * A member allows that by the tag RN_GONE_TAG, which has the server ID of its connection IDs as
 * hexadecimal digits. It counts as gone from its suspicion on, because a client's retransmissions
 * have become rare by the time of the final verdict. That is no danger to a living member as long
 * as the balancer still sends it its own clients. */
#pragma once
#include <stdint.h>

#include "cluster/members.h"

#define RN_GONE_TAG "rpcnet.server"

/* Writes the IDs of up to `room` members that are not Alive. An ID that an Alive member or this
 * node has too is left out. Returns how many there are; *left_out: those without room. */
uint32_t rn_gone_list(const struct rn_members *m, uint64_t *out, uint32_t room, uint32_t *left_out);

/* An Alive member that has this node's server ID too; NULL: there is none. */
const struct rn_member *rn_gone_twin(const struct rn_members *m);
