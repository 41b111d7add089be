/* cluster/rumors.h: which updates go out with the next message. News of a member is sent often
 * enough to reach all members. The news that was sent least often goes first (SWIM: Das, Gupta,
 * Motivala 2002, section 4.1), within its class. Newer news of the same member replaces it. A peer
 * that is known to have the news does not get it again. One thread owns each object. */
#pragma once
#include <stdint.h>

#include "cluster/members.h"
#include "util/list.h"

#define RN_RUMOR_ROUNDS_MAX 64u
#define RN_RUMOR_PICK_MAX   32u /* in one message */
/* Largest update that is sent, in bytes. A longer update would not fit a message that has the
 * longest ids. */
#define RN_RUMOR_BYTES_MAX 780u

#define RN_RUMOR_PEERS 16u /* the bits of rn_member.known_by */

/* The first class goes first. Each of the others keeps a quarter of a message, if it has news. */
enum rn_rumor_class {
  RN_RUMOR_URGENT, /* Suspect, Failed, Left */
  RN_RUMOR_USUAL,  /* joined, Alive again, other tags, another address */
  RN_RUMOR_IDLE,   /* only a higher incarnation; a restless member, unless it is Failed or Left */
  RN_RUMOR_CLASSES
};

struct rn_rumors {
  /* Members, by class and by how often their news was sent. */
  struct rn_list by_told[RN_RUMOR_CLASSES][RN_RUMOR_ROUNDS_MAX];
  uint32_t count, in_class[RN_RUMOR_CLASSES];
  uint64_t too_long; /* news not sent: above RN_RUMOR_BYTES_MAX */
  struct {
    const struct rn_member *member; /* NULL: not in use */
    uint64_t used;                  /* the value of `uses` then */
  } peers[RN_RUMOR_PEERS];          /* those that we talked to last */
  uint64_t uses;
  uint16_t last_bit; /* in known_by, of the receiver of the last message */
};

void rn_rumors_init(struct rn_rumors *r); /* no news */

/* How often news is sent in a cluster of that size: 3 * log2(members), rounded up;
 * 3..RN_RUMOR_ROUNDS_MAX. */
uint32_t rn_rumors_rounds(uint32_t members);

/* Begins to send the news of a member, as if it had never been sent. changes: bits of enum
 * rn_member_change. A member is restless after four changes of state; the count is halved each
 * minute. */
void rn_rumors_tell(struct rn_rumors *r, struct rn_member *member, unsigned int changes);
/* The peer has the present news of the member. Published nodes are told it all the same. */
void rn_rumors_known(struct rn_rumors *r, struct rn_member *member, const struct rn_member *peer);
/* The peer has the same Alive members as we have. */
void rn_rumors_shared(struct rn_rumors *r, const struct rn_member *peer);
/* Forgets which news the peer has: a message to it may be lost. Call it also before the peer is
 * removed from the table. */
void rn_rumors_lost(struct rn_rumors *r, const struct rn_member *peer);
/* Drops the news of a member, if there is any. Call it before the member is removed from the
 * table. */
void rn_rumors_forget(struct rn_rumors *r, struct rn_member *member);

/* Chooses the members whose updates go into a message to `to` (may be NULL) with room for
 * budget_bytes. Fills out[0..cap), at most RN_RUMOR_PICK_MAX, and counts each as sent; news that
 * was sent `rounds` times is dropped. Leaves out aliases, which are not real ids, and `to`:
 * message.c adds the news about `to` itself. News that `to` has counts as sent if there is no
 * other. Returns how many were chosen. */
uint32_t rn_rumors_pick(struct rn_rumors *r, uint32_t rounds, const struct rn_member *to,
                        size_t budget_bytes, struct rn_member **out, uint32_t cap);

/* Whether there is news above RN_RUMOR_IDLE that `to` does not have. */
bool rn_rumors_pressing(struct rn_rumors *r, const struct rn_member *to);

/* Bytes that rn_member_put writes. */
size_t rn_member_about_bytes(const struct rn_member_about *about);
static inline size_t rn_member_bytes(const struct rn_member *member) {
  return rn_member_about_bytes(member->about);
}
