/* sdk/client/terms.c: from options to terms. librpcnet-testing has this file too. */
#include "client/terms.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sys/clock.h"
#include "util/err.h"
#include "util/identity.h"
#include "wire/schema.h"
#include "wire/trace_state.h"

#define NAMES_MOST   (RN_IDENTITY_SHA256_BYTES + RN_IDENTITY_NAMES_BYTES)
#define OPTIONS_MOST 4096u /* upper limit for the bytes of any version's options */

bool rn_library_take_sized(void *out, size_t bytes, const void *given) {
  if (given == NULL)
    return true;
  const uint32_t size = *(const uint32_t *)given;
  bool known = size >= sizeof(size) && size <= OPTIONS_MOST;
  if (known)
    memcpy(out, given, size < bytes ? size : bytes);
  for (size_t i = bytes; known && i < size; i++)
    known = ((const uint8_t *)given)[i] == 0;
  return known;
}

void rn_options_take(const struct rpcnet_call_options *options, struct rn_options *out) {
  *out = (struct rn_options){ 0 };
  out->known = rn_library_take_sized(&out->given, sizeof(out->given), options);
  if (!out->known)
    out->given = (struct rpcnet_call_options){ 0 };
}

/* Keeps the first reason. */
__attribute__((format(printf, 3, 4))) static void refuse(struct rn_terms *t, int32_t status,
                                                         const char *format, ...) {
  if (t->wrong[0] != '\0')
    return;
  va_list args;
  va_start(args, format);
  (void)vsnprintf(t->wrong, sizeof(t->wrong), format, args);
  va_end(args);
  t->wrong_status = status;
}

/* Terms without anything, with room for these bytes. NULL: no memory. */
static struct rn_terms *terms_alloc(size_t bytes) {
  struct rn_terms *t = malloc(sizeof(*t) + bytes);
  if (t == NULL)
    return NULL;
  t->wrong[0] = '\0';
  t->context = (struct rn_context){ 0 };
  t->is_cancelled = NULL;
  t->job = NULL;
  t->admit = NULL;
  t->parent = NULL;
  t->has_parents_time = false;
  return t;
}

/* At least what the entries take, unless that is more than they may. */
static size_t metadata_room(const struct rpcnet_call_options *o) {
  size_t bytes = 0;
  for (size_t i = 0; o->metadata != NULL && i < o->metadata_count; i++) {
    const struct rpcnet_metadata *m = &o->metadata[i];
    if (m->len >= RPCNET_CONTEXT_BYTES || bytes >= RPCNET_CONTEXT_BYTES)
      return RPCNET_CONTEXT_BYTES;
    bytes += 4 + (m->key != NULL ? strlen(m->key) : 0) + m->len;
  }
  return bytes < RPCNET_CONTEXT_BYTES ? bytes : RPCNET_CONTEXT_BYTES;
}

static void put_metadata(struct rn_terms *t, const struct rpcnet_call_options *o, size_t room) {
  size_t len = 0;
  if (o->metadata == NULL && o->metadata_count > 0)
    refuse(t, RPCNET_ANSWER_MISUSE, "the option metadata is NULL, but metadata_count is not 0");
  for (size_t i = 0; o->metadata != NULL && i < o->metadata_count && t->wrong[0] == '\0'; i++) {
    const struct rpcnet_metadata *m = &o->metadata[i];
    if (m->value == NULL && m->len > 0) {
      refuse(t, RPCNET_ANSWER_MISUSE, "the option metadata: the value of entry %zu is NULL", i);
      break;
    }
    const int err = rn_metadata_add(t->bytes, room, &len, m->key, m->value, m->len);
    if (err == RN_ERR_INVAL)
      refuse(t, RPCNET_ANSWER_MISUSE,
             "the option metadata: the key of entry %zu has to be 1 to 255 of a-z, 0-9, '-', '_' "
             "and '.'",
             i);
    else if (err != RN_OK)
      refuse(t, RPCNET_ANSWER_TOOBIG, "the option metadata takes more than %d bytes",
             RPCNET_CONTEXT_BYTES);
  }
  t->context.fields = (struct rn_fields){ t->bytes, len };
  t->context.has |= len > 0 ? RN_HAS(METADATA) : 0;
}

/* Appends to the metadata. */
static void put_schema(struct rn_terms *t, uint64_t schema) {
  rn_schema_put(schema, t->bytes + t->context.fields.len);
  t->context.fields.len += RN_SCHEMA_FIELD_BYTES;
  t->context.has |= RN_HAS_OTHERS;
}

static void put_hash_key(struct rn_terms *t, const struct rpcnet_call_options *o, uint8_t *at) {
  if (o->hash_key_len == 0)
    return;
  if (o->hash_key == NULL || o->hash_key_len > RN_HASH_KEY_MAX) {
    refuse(t, RPCNET_ANSWER_MISUSE, "the option hash_key has 1 to %u bytes", RN_HASH_KEY_MAX);
    return;
  }
  t->context.has |= RN_HAS(HASH_KEY);
  t->context.hash_key = memcpy(at, o->hash_key, o->hash_key_len);
  t->context.hash_key_bytes = (uint16_t)o->hash_key_len;
}

/* The state belongs to its trace: another trace than the parent's does not get the parent's. */
static const char *trace_state_of(const struct rpcnet_call_options *o) {
  const bool inherits =
      o->parent != NULL &&
      (o->trace == NULL || !rpcnet_trace_is_valid(o->trace) ||
       memcmp(o->trace->trace_id, o->parent->trace.trace_id, sizeof(o->trace->trace_id)) == 0);
  const char *state = o->trace_state == NULL && inherits ? o->parent->trace_state : o->trace_state;
  return state != NULL ? state : "";
}

/* A trace is never a reason to refuse a call. */
static void put_trace(struct rn_terms *t, const struct rpcnet_call_options *o, const char *state,
                      char *at, size_t room) {
  if (o->trace != NULL && rpcnet_trace_is_valid(o->trace))
    t->context.trace = *o->trace;
  else if (o->parent != NULL && rpcnet_trace_is_valid(&o->parent->trace))
    t->context.trace = o->parent->trace;
  else
    return;
  const size_t state_bytes = rn_trace_state_fit(state, strlen(state), at, room);
  t->context.has |= RN_HAS(TRACE) | (state_bytes > 0 ? RN_HAS(TRACE_STATE) : 0);
  t->context.trace_state = at;
  t->context.trace_state_bytes = (uint16_t)state_bytes;
}

static void put_origin(struct rn_terms *t, const struct rpcnet_origin *from, char *at) {
  const size_t len = from->names_len;
  if ((from->family != 4 && from->family != 6) || len > NAMES_MOST ||
      (len > 0 && (from->names == NULL || from->names[len - 1] != '\0'))) {
    refuse(t, RPCNET_ANSWER_MISUSE,
           "the option origin needs the family 4 or 6, and names of at most %u bytes with a NUL "
           "behind each",
           NAMES_MOST);
    return;
  }
  t->context.has |= RN_HAS(CALLER_ADDR) | (len > 0 ? RN_HAS(CALLER_NAMES) : 0);
  t->context.caller_addr = (struct rn_addr){ .port = from->port, .family = from->family };
  memcpy(t->context.caller_addr.ip, from->address, from->family == 6 ? 16 : 4);
  t->context.caller_names = len > 0 ? memcpy(at, from->names, len) : NULL;
  t->context.caller_names_bytes = (uint16_t)len;
}

/* The rest of a block is for the fields of fixed size. */
static void check_size(struct rn_terms *t) {
  const struct rn_context *x = &t->context;
  if (x->fields.len + x->hash_key_bytes + x->trace_state_bytes + x->caller_names_bytes <=
      RPCNET_CONTEXT_BYTES)
    return;
  refuse(t, RPCNET_ANSWER_TOOBIG,
         "the options metadata, hash_key, trace_state and origin take more than %d bytes",
         RPCNET_CONTEXT_BYTES);
  t->context = (struct rn_context){ 0 };
}

/* Shortens *span_ns to the parent's time. */
static void put_parent(struct rn_terms *t, const struct rpcnet_parent *p, uint64_t *span_ns) {
  const uint64_t left_ns = p->left_ns != NULL ? p->left_ns(p->call) : UINT64_MAX;
  if (left_ns == 0)
    refuse(t, RPCNET_ANSWER_TIMEOUT, "the parent call has no time left");
  else if (p->is_cancelled != NULL && p->is_cancelled(p->call) != 0)
    refuse(t, RPCNET_ANSWER_CANCELLED, RN_PARENT_ENDED);
  t->has_parents_time = left_ns != UINT64_MAX && (*span_ns == 0 || left_ns < *span_ns);
  if (t->has_parents_time)
    *span_ns = left_ns < RN_TERMS_SPAN_MOST_NS ? left_ns : RN_TERMS_SPAN_MOST_NS;
  t->parent = p->call;
  t->is_cancelled = p->is_cancelled;
}

/* Terms that only say why the job must not begin. */
static bool terms_wrong(const char *why, struct rn_terms **out) {
  *out = terms_alloc(0);
  if (*out != NULL)
    refuse(*out, RPCNET_ANSWER_MISUSE, "%s", why);
  return *out != NULL;
}

uint64_t rn_terms_span_ns(uint32_t timeout_ms) {
  const uint64_t span_ns = timeout_ms * RN_NS_PER_MS;
  return span_ns < RN_TERMS_SPAN_MOST_NS ? span_ns : RN_TERMS_SPAN_MOST_NS;
}

bool rn_terms_new(const struct rn_options *options, struct rn_terms **out, uint64_t *span_ns) {
  const struct rpcnet_call_options *o = &options->given;
  const uint32_t limit_ms = o->limit_ms < UINT32_MAX ? (uint32_t)o->limit_ms : UINT32_MAX;
  *span_ns = rn_terms_span_ns(o->timeout_ms != 0 ? o->timeout_ms : limit_ms);
  *out = NULL;
  if (!options->known)
    return terms_wrong("options of the call: begin with RPCNET_SIZE, and set nothing that this "
                       "version of librpcnet does not know",
                       out);
  if (o->parent != NULL && o->parent->size < sizeof(*o->parent))
    return terms_wrong("the option parent has to come from rpcnet_call_parent", out);
  if (o->metadata_count == 0 && o->hash_key_len == 0 && o->trace == NULL && o->parent == NULL &&
      o->origin == NULL && o->caller_key == 0 && o->schema == 0 && o->admit == NULL)
    return true;
  const char *state = trace_state_of(o);
  const size_t room = metadata_room(o) + RN_SCHEMA_FIELD_BYTES;
  const size_t state_room = strnlen(state, RPCNET_TRACE_STATE_BYTES);
  const size_t key_bytes = o->hash_key_len <= RN_HASH_KEY_MAX ? o->hash_key_len : 0;
  struct rn_terms *t =
      terms_alloc(room + key_bytes + state_room + (o->origin != NULL ? NAMES_MOST : 0));
  if (t == NULL)
    return false;
  t->context.caller_key = (uint32_t)o->caller_key;
  t->context.has = t->context.caller_key != 0 ? RN_HAS(CALLER_KEY) : 0;
  put_metadata(t, o, room - RN_SCHEMA_FIELD_BYTES);
  if (o->schema != 0)
    put_schema(t, o->schema);
  put_hash_key(t, o, t->bytes + room);
  put_trace(t, o, state, (char *)t->bytes + room + key_bytes, state_room);
  if (o->origin != NULL)
    put_origin(t, o->origin, (char *)t->bytes + room + key_bytes + state_room);
  check_size(t);
  t->admit = o->admit;
  if (o->parent != NULL)
    put_parent(t, o->parent, span_ns);
  *out = t;
  return true;
}

bool rn_terms_copy(const struct rn_terms *from, struct rn_terms **out) {
  *out = NULL;
  if (from == NULL)
    return true;
  const size_t room = rn_context_room(&from->context);
  struct rn_terms *t = terms_alloc(room);
  if (t == NULL)
    return false;
  t->has_parents_time = from->has_parents_time;
  size_t len = rn_context_put(&from->context, t->bytes, room);
  const int err = rn_context_get(t->bytes, len, &t->context, &len);
  RN_ASSERT(err == RN_OK); /* all options together fit a block */
  *out = t;
  return true;
}
