/* lib/wait/admission_tickets.c: grants that a call of any lcore can take over.
 *
 * The table of all lcores has a word for each such grant. The lcore that clears the word owns the
 * grant's slots: the call with the ticket, or else the claim's own lcore. */
#include "wait/admission_priv.h"

#include <assert.h>
#include <string.h>

struct word {
  uint32_t ticket;
  uint32_t group : 12, thread : 10, lcore_idx : 6;
  uint32_t has_thread : 1, has_slot : 1, is_stream : 1, is_for_backlog : 1;
};
static_assert(sizeof(struct word) == sizeof(uint64_t) && RN_SLOTS_LCORES_MAX <= 64 &&
                  RN_GROUPS <= 0xfff && RN_THREADS <= 0x3ff,
              "it fits");

static _Atomic uint64_t *entry_of(const struct rn_admission *a, const struct rn_entry *e) {
  return &a->p.tickets[e->ticket % RN_TICKETS];
}

static uint64_t word_of(const struct rn_admission *a, const struct rn_entry *claim) {
  const struct word w = { .ticket = claim->ticket,
                          .group = claim->group & 0xfffU,
                          .thread = claim->thread & 0x3ffU,
                          .lcore_idx = a->slots.p.lcore_idx & 63,
                          .has_thread = claim->has_thread,
                          .has_slot = claim->has_slot,
                          .is_stream = claim->is_stream,
                          .is_for_backlog = claim->is_for_backlog };
  uint64_t bits;
  memcpy(&bits, &w, sizeof(bits));
  return bits;
}

/* Without declared slots, what is free on this lcore says nothing about the others. */
void ticket_open(struct rn_admission *a, struct rn_entry *claim) {
  uint64_t none = 0;
  if (claim->ticket == 0 || a->p.tickets == NULL || claim->method->declared.count == 0 ||
      !atomic_compare_exchange_strong(entry_of(a, claim), &none, word_of(a, claim)))
    return;
  claim->is_open_to_ticket = true;
  rn_list_push_back(&a->ticketed, &claim->w.node);
  a->slots.listeners++;
}

bool ticket_close(struct rn_admission *a, struct rn_entry *claim) {
  if (!claim->is_open_to_ticket)
    return true;
  uint64_t own = word_of(a, claim);
  claim->is_open_to_ticket = false;
  rn_list_remove(&claim->w.node);
  a->slots.listeners--;
  if (atomic_compare_exchange_strong(entry_of(a, claim), &own, 0))
    return true;
  claim->has_slot = false;
  claim->group = 0;
  return false;
}

bool ticket_redeem(struct rn_admission *a, struct rn_entry *e) {
  uint64_t bits = a->p.tickets != NULL ? atomic_load(entry_of(a, e)) : 0;
  struct word w;
  memcpy(&w, &bits, sizeof(w));
  if (w.ticket != e->ticket || w.is_stream != e->is_stream ||
      !atomic_compare_exchange_strong(entry_of(a, e), &bits, 0))
    return false;
  rn_slots_ring(&a->slots, UINT64_C(1) << w.lcore_idx);
  e->is_for_backlog = w.is_for_backlog;
  if (!w.has_thread)
    return true;
  e->thread = w.thread;
  e->group = w.group;
  e->has_slot = w.has_slot;
  admission_inherit(a, e);
  return true;
}

struct rn_entry *ticket_redeemed(const struct rn_admission *a) {
  for (struct rn_list *n = a->ticketed.next; n != &a->ticketed; n = n->next) {
    struct rn_entry *claim = RN_LIST_ENTRY(n, struct rn_entry, w.node);
    if (atomic_load(entry_of(a, claim)) != word_of(a, claim))
      return claim;
  }
  return NULL;
}
