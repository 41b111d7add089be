/* Serves kv.rpc.rs as an application: "Typed calls from the shell" in shell.md. The entries are in
 * an array, in the order of their keys. One thread runs all handlers, so it needs no lock. */
#include <stdlib.h>
#include <string.h>

#include "kv/server.h"

static struct kv_entry *entries;
static size_t count;

static int compare(struct rpcnet_str a, struct rpcnet_str b) {
  const size_t len = a.len < b.len ? a.len : b.len;
  const int order = len > 0 ? memcmp(a.data, b.data, len) : 0;
  return order != 0 ? order : (a.len > b.len) - (a.len < b.len);
}

/* The place of the first entry whose key is not less than this one. */
static size_t place_of(struct rpcnet_str key) {
  size_t low = 0, high = count;
  while (low < high) {
    const size_t middle = low + (high - low) / 2;
    if (compare(entries[middle].key, key) < 0)
      low = middle + 1;
    else
      high = middle;
  }
  return low;
}

static struct kv_entry *find(struct rpcnet_str key) {
  const size_t at = place_of(key);
  return at < count && compare(entries[at].key, key) == 0 ? &entries[at] : NULL;
}

/* A request is valid only until its handler returns. This example ends if there is no memory. */
static struct rpcnet_str copy(struct rpcnet_str text) {
  char *data = malloc(text.len + 1);
  if (data == NULL)
    abort();
  return (struct rpcnet_str){ text.len > 0 ? memcpy(data, text.data, text.len) : data, text.len };
}

static struct kv_entry *insert(struct rpcnet_str key) {
  const size_t at = place_of(key);
  struct kv_entry *more = realloc(entries, (count + 1) * sizeof(*entries));
  if (more == NULL)
    abort();
  entries = more;
  memmove(&entries[at + 1], &entries[at], (count++ - at) * sizeof(*entries));
  entries[at] = (struct kv_entry){ .key = copy(key) };
  return &entries[at];
}

static void get(struct rpcnet_call *c, const struct kv_get_request *request) {
  const struct kv_entry *entry = find(request->key);
  if (request->key.len == 0)
    kv_get_fail_with(c, RPCNET_CODE_INVALID_ARGUMENT,
                     &(struct kv_error){ .tag = KV_ERROR_EMPTY_KEY });
  else if (entry == NULL)
    kv_get_fail_with(c, RPCNET_CODE_NOT_FOUND,
                     &(struct kv_error){ KV_ERROR_NOT_FOUND, .not_found = request->key });
  else
    kv_get_reply(c, entry);
}

static void put(struct rpcnet_call *c, const struct kv_put_request *request) {
  struct kv_entry *entry = find(request->key);
  const struct kv_error_conflict versions = { .expected = request->if_version.value,
                                              .found = entry != NULL ? entry->version : 0 };
  if (request->key.len == 0) {
    kv_put_fail_with(c, RPCNET_CODE_INVALID_ARGUMENT,
                     &(struct kv_error){ .tag = KV_ERROR_EMPTY_KEY });
  } else if (request->if_version.some && versions.expected != versions.found) {
    kv_put_fail_with(c, RPCNET_CODE_ABORTED,
                     &(struct kv_error){ KV_ERROR_CONFLICT, .conflict = versions });
  } else {
    entry = entry != NULL ? entry : insert(request->key);
    free((void *)entry->value.data);
    entry->value = copy(request->value);
    entry->version++;
    kv_put_reply(c, entry);
  }
}

/* How far a request of scan has got. Keys are never freed, so `last` stays valid. */
struct progress {
  struct rpcnet_str last;
  uint32_t sent;
};

static void scan_open(struct rpcnet_call *c) {
  struct progress *p = rpcnet_call_alloc(c, sizeof(*p));
  if (p == NULL)
    abort();
  p->sent = 0;
  rpcnet_call_set_state(c, p);
}

static bool has_prefix(struct rpcnet_str key, struct rpcnet_str prefix) {
  return key.len >= prefix.len && compare((struct rpcnet_str){ key.data, prefix.len }, prefix) == 0;
}

/* If the caller reads too slowly, this refuses the request, and gets it again later. */
static int scan(struct rpcnet_call *c, const struct kv_scan_request *request) {
  struct progress *p = rpcnet_call_state(c);
  int status = RPCNET_OK;
  size_t at = p->sent > 0 ? place_of(p->last) + 1 : place_of(request->prefix);
  for (; at < count && has_prefix(entries[at].key, request->prefix); at++) {
    if (request->limit != 0 && p->sent == request->limit)
      break;
    status = kv_scan_send(c, &entries[at]);
    if (status != RPCNET_OK)
      break;
    *p = (struct progress){ entries[at].key, p->sent + 1 };
  }
  if (status == RPCNET_OK && p->sent == 0)
    status = kv_scan_send_error(
        c, &(struct kv_error){ KV_ERROR_NOT_FOUND, .not_found = request->prefix });
  if (status == RPCNET_AGAIN)
    return RPCNET_AGAIN;
  p->sent = 0;
  if (status != RPCNET_OK)
    rpcnet_call_error(c, "an entry cannot be sent");
  return RPCNET_OK;
}

int main(void) {
  static const struct kv_service service = {
    .get = get,
    .put = put,
    .scan = { .open = scan_open, .item = scan },
  };
  struct rpcnet_app *app = rpcnet_app_open(NULL, NULL);
  kv_serve(app, &service);
  return rpcnet_app_run(app);
}
