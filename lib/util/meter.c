/* lib/util/meter.c */
#include "util/meter.h"

#include <assert.h>
#include <string.h>

#include "util/record.h"
#include "util/text.h"

#define READ_TRIES 100u

static_assert(sizeof(struct rn_meter_label) % sizeof(uint64_t) == 0, "read and written as words");

struct rn_meter_label rn_meter_label(enum rn_meter_kind kind, const char *name, size_t len) {
  struct rn_meter_label label;
  memset(&label, 0, sizeof(label));
  label.kind = kind;
  memcpy(label.name, name, len < sizeof(label.name) ? len : sizeof(label.name) - 1);
  return label;
}

void rn_meter_set(struct rn_meter *m, const struct rn_meter_label *label) {
  rn_record_write(&m->seq, m->label, label, RN_METER_LABEL_WORDS);
}

static void zero(_Atomic uint64_t *v) { atomic_store_explicit(v, 0, memory_order_relaxed); }

void rn_meter_clear(struct rn_meter *m) {
  rn_meter_set(m, &(struct rn_meter_label){ .kind = RN_METER_UNUSED });
  zero(&m->begun);
  zero(&m->ended);
  zero(&m->errors);
  zero(&m->latency.sum_ns);
  for (size_t i = 0; i < RN_TALLY_CELLS; i++)
    zero(&m->latency.cells[i]);
}

bool rn_meter_read(const struct rn_meter *m, struct rn_meter_copy *out) {
  struct rn_meter_label *label = &out->label;
  for (uint32_t tries = 1; !rn_record_read(&m->seq, m->label, label, RN_METER_LABEL_WORDS); tries++)
    if (tries == READ_TRIES)
      return false;
  if (label->kind == RN_METER_UNUSED || label->kind >= RN_METER_KIND_COUNT)
    return false;
  label->name[sizeof(label->name) - 1] = '\0';
  rn_text_mask(label->name, strlen(label->name), '?');
  rn_tally_read(&m->latency, &out->latency);
  out->errors = atomic_load_explicit(&m->errors, memory_order_relaxed);
  out->calls = atomic_load_explicit(&m->begun, memory_order_relaxed);
  const uint64_t ended = atomic_load_explicit(&m->ended, memory_order_relaxed);
  out->in_flight = out->calls > ended ? out->calls - ended : 0;
  return true;
}

void rn_meter_merge(struct rn_meter_copy *to, const struct rn_meter_copy *from) {
  to->label.ejected |= from->label.ejected;
  to->label.connections = (uint16_t)(to->label.connections + from->label.connections);
  to->label.ejections += from->label.ejections;
  to->calls += from->calls;
  to->in_flight += from->in_flight;
  to->errors += from->errors;
  rn_tally_merge(&to->latency, &from->latency);
}

const char *rn_meter_kind_name(enum rn_meter_kind kind) {
  static const char *const names[RN_METER_KIND_COUNT] = { "unused", "other",     "unary",
                                                          "stream", "forwarded", "worker" };
  return names[kind];
}
