/* lib/attach/service_context.h: the functions of include/rpcnet/service.h about a call's context,
 * for an attached application and for a plugin. Included after attach/service_impl.h, on its terms.
 *
 * Most handlers never ask. So the context gets its public form only at the first question. */
#pragma once
#include <string.h>

#include "attach/service_impl.h"
#include "util/addr.h"
#include "util/err.h"

/* False: the call has none. Its pointers need not outlive the next use of c. */
static bool context_of(const SERVICE_CALL *c, struct rn_context *out);
/* Sends fields of metadata. Returns as rpcnet_call_add_metadata. */
static int send_metadata(SERVICE_CALL *c, const uint8_t *fields, size_t len);
/* Returns as rpcnet_call_send_metadata. */
static int send_ahead(SERVICE_CALL *c);
/* For struct rpcnet_parent. A call that is finished is no mistake here. */
static uint64_t parent_left_ns(const struct rpcnet_call *handle);
static int parent_is_cancelled(const struct rpcnet_call *handle);

/* In the call's memory. The list of metadata, the names and the trace state follow it. */
struct rn_service_context {
  struct rpcnet_parent parent;
  const struct rpcnet_metadata *metadata;
  size_t metadata_count;
  const char *names; /* as rn_identity.names */
  size_t names_bytes;
  char address[RN_ADDR_TEXT_BYTES];
};

static uint64_t no_time_left(const struct rpcnet_call *handle) {
  (void)handle;
  return 0;
}

static int always_cancelled(const struct rpcnet_call *handle) {
  (void)handle;
  return 1;
}

static const struct rn_service_context no_context = {
  .parent = { .size = sizeof(struct rpcnet_parent),
              .trace_state = "",
              .left_ns = no_time_left,
              .is_cancelled = always_cancelled },
};

/* Returns a copy at `to`, with a NUL behind it. */
static char *copy_text(char *to, const char *text, size_t len) {
  if (len > 0)
    memcpy(to, text, len);
  to[len] = '\0';
  return to;
}

static const struct rn_service_context *known_of(struct rpcnet_call *handle) {
  SERVICE_CALL *c = call_of(handle);
  if (c == NULL || c->known_context != NULL)
    return c != NULL ? c->known_context : &no_context;
  struct rn_context x;
  size_t count = 0;
  if (!context_of(c, &x))
    x = (struct rn_context){ 0 };
  const size_t list_bytes = rn_metadata_list_bytes(x.fields, &count);
  struct rn_service_context *k =
      call_alloc(c, sizeof(*k) + list_bytes + x.caller_names_bytes + 1 + x.trace_state_bytes + 1);
  if (k == NULL)
    return &no_context;
  char *names = (char *)(k + 1) + list_bytes, *state = names + x.caller_names_bytes + 1;
  *k = (struct rn_service_context){
    .parent = { .size = sizeof(k->parent),
                .trace = x.trace,
                .trace_state = copy_text(state, x.trace_state, x.trace_state_bytes),
                .call = handle,
                .left_ns = parent_left_ns,
                .is_cancelled = parent_is_cancelled },
    .metadata = rn_metadata_list(x.fields, count, k + 1),
    .metadata_count = count,
    .names = copy_text(names, x.caller_names, x.caller_names_bytes),
    .names_bytes = x.caller_names_bytes,
  };
  if (x.caller_addr.family != 0)
    rn_addr_text(&x.caller_addr, k->address);
  c->known_context = k;
  return k;
}

/* ---- who calls ---- */

const char *rpcnet_call_caller_address(struct rpcnet_call *c) { return known_of(c)->address; }

const char *rpcnet_call_caller_name(struct rpcnet_call *c, size_t idx) {
  static const char digest[] = "sha256:";
  const struct rn_service_context *k = known_of(c);
  for (int digests = 0; digests < 2; digests++) { /* those come last */
    for (size_t at = 0; at < k->names_bytes; at += strlen(k->names + at) + 1) {
      if ((strncmp(k->names + at, digest, sizeof(digest) - 1) == 0) == digests && idx-- == 0)
        return k->names + at;
    }
  }
  return NULL;
}

/* ---- metadata and traces ---- */

const char *rpcnet_call_metadata(struct rpcnet_call *c, const char *key, size_t *len) {
  const struct rn_service_context *k = known_of(c);
  size_t i = 0;
  while (i < k->metadata_count && strcmp(k->metadata[i].key, key) != 0)
    i++;
  if (len != NULL)
    *len = i < k->metadata_count ? k->metadata[i].len : 0;
  return i < k->metadata_count ? k->metadata[i].value : NULL;
}

const struct rpcnet_metadata *rpcnet_call_all_metadata(struct rpcnet_call *c, size_t *count) {
  const struct rn_service_context *k = known_of(c);
  *count = k->metadata_count;
  return k->metadata;
}

const struct rpcnet_trace *rpcnet_call_trace(struct rpcnet_call *c) {
  const struct rpcnet_trace *t = &known_of(c)->parent.trace;
  return rpcnet_trace_is_valid(t) ? t : NULL;
}

const char *rpcnet_call_trace_state(struct rpcnet_call *c) {
  return known_of(c)->parent.trace_state;
}

const struct rpcnet_parent *rpcnet_call_parent(struct rpcnet_call *c) {
  return &known_of(c)->parent;
}

int rpcnet_call_add_metadata(struct rpcnet_call *handle, const char *key, const void *value,
                             size_t len) {
  uint8_t field[RPCNET_METADATA_BYTES];
  size_t bytes = 0;
  SERVICE_CALL *c = call_of(handle);
  if (c == NULL)
    return RPCNET_CLOSED;
  const int err =
      rn_metadata_add(field, sizeof(field) - c->metadata_bytes, &bytes, key, value, len);
  if (err != RN_OK)
    return err == RN_ERR_TOOBIG ? RPCNET_TOOBIG : RPCNET_ERROR;
  c->metadata_bytes += (uint32_t)bytes;
  return send_metadata(c, field, bytes);
}

int rpcnet_call_send_metadata(struct rpcnet_call *handle) {
  SERVICE_CALL *c = call_of(handle);
  return c != NULL ? send_ahead(c) : RPCNET_CLOSED;
}
