/* cluster/rumors.c */
#include "cluster/rumors.h"

/* An update that does not fit is skipped, and smaller ones are tried. After this many skips the
 * message goes as it is. */
#define PASSED_OVER_MAX 32u

/* News that one message looks at: what it carries, and what the receiver has already. */
#define LOOKED_AT_MAX 256u

#define RESTLESS_FLAPS 4u
#define MINUTE_NS      UINT64_C(60000000000)

void rn_rumors_init(struct rn_rumors *r) {
  *r = (struct rn_rumors){ 0 };
  for (uint32_t k = 0; k < RN_RUMOR_CLASSES; k++)
    for (uint32_t i = 0; i < RN_RUMOR_ROUNDS_MAX; i++)
      rn_list_init(&r->by_told[k][i]);
}

uint32_t rn_rumors_rounds(uint32_t members) {
  uint32_t log2_up = 1;
  while (log2_up < 20 && UINT32_C(1) << log2_up < members)
    log2_up++;
  return 3 * log2_up;
}

/* ---- which peer has which news ---- */

static void free_peer(struct rn_rumors *r, uint32_t slot) {
  for (uint32_t k = 0; k < RN_RUMOR_CLASSES; k++)
    for (uint32_t i = 0; i < RN_RUMOR_ROUNDS_MAX && r->in_class[k] > 0; i++)
      for (struct rn_list *at = r->by_told[k][i].next; at != &r->by_told[k][i]; at = at->next)
        RN_LIST_ENTRY(at, struct rn_member, rumor)->known_by &= (uint16_t)~(1u << slot);
  r->peers[slot].member = NULL;
  r->peers[slot].used = 0;
}

/* The peer's bit in known_by. A published node has none: it may overwrite what it was told. */
static uint16_t bit_of(struct rn_rumors *r, const struct rn_member *peer) {
  uint32_t slot = 0;
  if (peer == NULL || peer->kind == RN_MEMBER_PUBLISHED)
    return 0;
  for (uint32_t i = 0; i < RN_RUMOR_PEERS && r->peers[slot].member != peer; i++)
    if (r->peers[i].member == peer || r->peers[i].used < r->peers[slot].used)
      slot = i;
  if (r->peers[slot].member != peer && r->peers[slot].member != NULL)
    free_peer(r, slot);
  r->peers[slot].member = peer;
  r->peers[slot].used = ++r->uses;
  return (uint16_t)(1u << slot);
}

void rn_rumors_known(struct rn_rumors *r, struct rn_member *member, const struct rn_member *peer) {
  if (rn_list_empty(&member->rumor))
    return;
  const uint16_t bit = bit_of(r, peer);
  member->known_by |= bit;
}

void rn_rumors_shared(struct rn_rumors *r, const struct rn_member *peer) {
  const uint16_t bit = bit_of(r, peer);
  for (uint32_t k = RN_RUMOR_USUAL; k < RN_RUMOR_CLASSES; k++)
    for (uint32_t i = 0; i < RN_RUMOR_ROUNDS_MAX && r->in_class[k] > 0; i++)
      for (struct rn_list *at = r->by_told[k][i].next; at != &r->by_told[k][i]; at = at->next)
        RN_LIST_ENTRY(at, struct rn_member, rumor)->known_by |= bit;
}

void rn_rumors_lost(struct rn_rumors *r, const struct rn_member *peer) {
  for (uint32_t i = 0; i < RN_RUMOR_PEERS && peer != NULL; i++)
    if (r->peers[i].member == peer)
      free_peer(r, i);
}

/* ---- news comes and goes ---- */

void rn_rumors_forget(struct rn_rumors *r, struct rn_member *member) {
  if (rn_list_empty(&member->rumor))
    return;
  r->count--;
  r->in_class[member->rumor_class]--;
  rn_list_remove(&member->rumor);
}

static void count_flap(struct rn_member *member) {
  const uint8_t minute = (uint8_t)(member->since_ns / MINUTE_NS);
  const uint8_t passed = (uint8_t)(minute - member->flap_minute);
  const uint32_t left = passed < 8 ? (uint32_t)member->flaps >> passed : 0;
  member->flaps = (uint8_t)(left + (left < UINT8_MAX));
  member->flap_minute = minute;
}

static enum rn_rumor_class class_of(const struct rn_member *member, unsigned int changes) {
  if (member->state >= RN_SWIM_FAILED)
    return RN_RUMOR_URGENT;
  if (changes & (RN_MEMBER_TAGS | RN_MEMBER_ADDR) && member->state == RN_SWIM_ALIVE)
    return RN_RUMOR_USUAL;
  if (member->flaps >= RESTLESS_FLAPS)
    return RN_RUMOR_IDLE;
  if (member->state == RN_SWIM_SUSPECT)
    return RN_RUMOR_URGENT;
  if (changes & (RN_MEMBER_STATE | RN_MEMBER_REFUTE))
    return RN_RUMOR_USUAL;
  /* The news that this replaces may not have gone round yet. */
  return rn_list_empty(&member->rumor) ? RN_RUMOR_IDLE : (enum rn_rumor_class)member->rumor_class;
}

void rn_rumors_tell(struct rn_rumors *r, struct rn_member *member, unsigned int changes) {
  if (changes & RN_MEMBER_STATE && !(changes & RN_MEMBER_ADDED))
    count_flap(member);
  const enum rn_rumor_class k = class_of(member, changes);
  rn_rumors_forget(r, member);
  if (rn_member_bytes(member) > RN_RUMOR_BYTES_MAX) {
    r->too_long++;
    return;
  }
  member->rumor_class = k & 3u;
  member->known_by = 0;
  rn_list_push_back(&r->by_told[k][0], &member->rumor);
  r->count++;
  r->in_class[k]++;
}

size_t rn_member_about_bytes(const struct rn_member_about *about) {
  const size_t addr = 4 + (about->addr.family == 6 ? 16 : 4) + 2;
  /* On the wire each text has 8 bytes of length; in the table it has one. */
  return 8 + about->id_len + addr + 8 + 4 + 8 + about->tags.bytes + 14u * about->tags.count;
}

/* ---- the news of one message ---- */

struct choice {
  const struct rn_member *to;
  uint16_t bit;
  size_t left; /* bytes */
  struct rn_member **out;
  uint32_t count, cap;
  /* News that was chosen, or that the receiver has. It is in no list meanwhile, so that it is not
   * chosen twice. */
  struct rn_member *sent[LOOKED_AT_MAX];
  uint8_t times[LOOKED_AT_MAX];
  uint32_t sent_count;
};

/* Chooses news of one class, and leaves spare_bytes to the others. The first update may use those
 * too: a large one would never be sent otherwise. */
static void choose(struct rn_rumors *r, struct choice *ch, enum rn_rumor_class k,
                   size_t spare_bytes) {
  const uint32_t before = ch->count;
  uint32_t passed_over = 0;
  for (uint32_t i = 0; i < RN_RUMOR_ROUNDS_MAX && r->in_class[k] > 0; i++) {
    const struct rn_list *head = &r->by_told[k][i];
    for (struct rn_list *at = head->next, *next = at->next; at != head;
         at = next, next = at->next) {
      struct rn_member *member = RN_LIST_ENTRY(at, struct rn_member, rumor);
      if (ch->count == ch->cap || ch->sent_count == LOOKED_AT_MAX || passed_over == PASSED_OVER_MAX)
        return;
      if (member->alias || member == ch->to)
        continue;
      const bool is_news = (member->known_by & ch->bit) == 0;
      if (is_news) {
        if (rn_member_bytes(member) + (ch->count > before ? spare_bytes : 0) > ch->left) {
          passed_over++;
          continue;
        }
        ch->left -= rn_member_bytes(member);
        ch->out[ch->count++] = member;
        member->known_by |= ch->bit;
      }
      rn_rumors_forget(r, member);
      ch->times[ch->sent_count] = (uint8_t)(i + is_news);
      ch->sent[ch->sent_count++] = member;
    }
  }
}

uint32_t rn_rumors_pick(struct rn_rumors *r, uint32_t rounds, const struct rn_member *to,
                        size_t budget_bytes, struct rn_member **out, uint32_t cap) {
  if (r->count == 0)
    return 0;
  struct choice ch = { .to = to,
                       .bit = bit_of(r, to),
                       .left = budget_bytes,
                       .out = out,
                       .cap = cap < RN_RUMOR_PICK_MAX ? cap : RN_RUMOR_PICK_MAX };
  const size_t for_usual = r->in_class[RN_RUMOR_USUAL] > 0 ? budget_bytes / 4 : 0;
  const size_t for_idle = r->in_class[RN_RUMOR_IDLE] > 0 ? budget_bytes / 4 : 0;
  choose(r, &ch, RN_RUMOR_URGENT, for_usual + for_idle);
  choose(r, &ch, RN_RUMOR_USUAL, for_idle);
  choose(r, &ch, RN_RUMOR_IDLE, 0);
  if (for_usual + for_idle > 0) /* what these classes did not need */
    choose(r, &ch, RN_RUMOR_URGENT, 0);
  if (for_idle > 0)
    choose(r, &ch, RN_RUMOR_USUAL, 0);
  /* Known news grows old only once the peer has all of it: until then the cluster is busy. Many
   * messages in a row to one peer count once, or the others would never get the news. */
  const bool grows_old = ch.count == 0 && ch.bit != r->last_bit;
  r->last_bit = ch.bit;
  for (uint32_t i = 0; i < ch.sent_count; i++) {
    struct rn_member *member = ch.sent[i];
    const uint32_t times = ch.times[i] + (grows_old ? 1u : 0);
    if (times >= rounds)
      continue;
    rn_list_push_back(&r->by_told[member->rumor_class][times], &member->rumor);
    r->count++;
    r->in_class[member->rumor_class]++;
  }
  return ch.count;
}

bool rn_rumors_pressing(struct rn_rumors *r, const struct rn_member *to) {
  const uint16_t bit = bit_of(r, to);
  uint32_t looked_at = 0;
  for (uint32_t k = 0; k < RN_RUMOR_IDLE; k++)
    for (uint32_t i = 0; i < RN_RUMOR_ROUNDS_MAX && r->in_class[k] > 0; i++)
      for (struct rn_list *at = r->by_told[k][i].next;
           at != &r->by_told[k][i] && looked_at++ < LOOKED_AT_MAX; at = at->next) {
        const struct rn_member *member = RN_LIST_ENTRY(at, struct rn_member, rumor);
        if (!member->alias && member != to && (member->known_by & bit) == 0)
          return true;
      }
  return false;
}
