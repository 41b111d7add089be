/* examples/whoami.c: tells a caller what the service knows of it. The call needs the metadata
 * "tenant". */
#include <inttypes.h>

#include <rpcnet/plugin.h>

static void whoami(struct rpcnet_call *c, const void *params, size_t len) {
  (void)params, (void)len;
  size_t tenant_len = 0;
  const char *tenant = rpcnet_call_metadata(c, "tenant", &tenant_len);
  if (tenant == NULL) {
    rpcnet_call_fail(c, RPCNET_CODE_INVALID_ARGUMENT, "the metadata `tenant` is missing");
    return;
  }
  const char *name = rpcnet_call_caller_name(c, 0);
  char trace[RPCNET_TRACE_TEXT_BYTES] = "none";
  if (rpcnet_call_trace(c) != NULL)
    rpcnet_trace_format(rpcnet_call_trace(c), trace);
  rpcnet_call_add_metadata(c, "tenant", tenant, tenant_len);
  rpcnet_call_replyf(c, "%s at %s, trace %s, %" PRIu64 " ms left", name != NULL ? name : "nobody",
                     rpcnet_call_caller_address(c), trace, rpcnet_call_left_ns(c) / 1000000);
}

static int setup(struct rpcnet_app *app) { return rpcnet_app_unary(app, "whoami", whoami); }

RPCNET_SERVICE("whoami", setup);
