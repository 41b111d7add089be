/* control/admin/admin_calls.c: the request of the admin socket for the access log.
 *
 *   calls   "errors": true: calls whose code is not OK; "slow_ns": calls that took at least this
 *           time; with neither: all calls
 *
 * The answer is the line {"ok": true}, and then a line for each call until the client closes the
 * connection (control/records/records.h). */
#include "control/admin/admin_priv.h"

#include "control/records/records.h"
#include "util/err.h"

static void calls_write(void *arg, const void *lines, size_t len) {
  rn_admin_stream(arg, lines, len);
}

static size_t calls_backlog(void *arg) { return rn_admin_backlog(arg); }

void rn_admin_calls(struct rn_admin_client *c, yyjson_val *request) {
  static const char first[] = "{\"ok\": true}\n";
  yyjson_val *slow_ns = yyjson_obj_get(request, "slow_ns");
  const bool errors = yyjson_get_bool(yyjson_obj_get(request, "errors"));
  const struct rn_call_reader reader = {
    .filter = { .slow_ns = slow_ns == NULL && errors ? UINT64_MAX : yyjson_get_uint(slow_ns),
                .errors = errors },
    .write = calls_write,
    .backlog = calls_backlog,
    .arg = c,
  };
  if (slow_ns != NULL && !yyjson_is_uint(slow_ns))
    rn_admin_error(c, "slow_ns must be a whole number of nanoseconds");
  else if (rn_call_readers_add(rn_admin_node(c), &reader) != RN_OK)
    rn_admin_error(c, "the access log has 4 readers already, which is the limit");
  else
    rn_admin_stream(c, first, sizeof(first) - 1);
}
