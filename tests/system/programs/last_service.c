/* tests/system/programs/last_service.c: the service behind the gateway of client_context.py. The
 * parameters of `greet` say what it does: tell its context, fail, or wait and print when it is
 * cancelled. `caller` tells the caller's address and names. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include <rpcnet/app.h>

static void print_time(struct rpcnet_call *c) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  printf("%jd%09ld\n", (intmax_t)now.tv_sec, now.tv_nsec);
  rpcnet_call_error(c, "cancelled");
}

static void greet(struct rpcnet_call *c, const void *params, size_t len) {
  char trace[RPCNET_TRACE_TEXT_BYTES] = "none";
  const char *token = rpcnet_call_metadata(c, "token", NULL);
  if (rpcnet_call_trace(c) != NULL)
    rpcnet_trace_format(rpcnet_call_trace(c), trace);
  if (len == 4 && memcmp(params, "wait", len) == 0) {
    rpcnet_call_on_cancel(c, print_time);
    puts("waits");
  } else if (len == 4 && memcmp(params, "fail", len) == 0) {
    rpcnet_call_fail(c, RPCNET_CODE_NOT_FOUND, "nobody");
  } else {
    rpcnet_call_replyf(c, "%" PRIu64 " %s %s %s", rpcnet_call_left_ns(c) / 1000000, trace,
                       rpcnet_call_trace_state(c), token != NULL ? token : "none");
  }
}

static void caller(struct rpcnet_call *c, const void *params, size_t len) {
  char text[1024];
  const char *name = rpcnet_call_caller_address(c);
  size_t used = 0;
  (void)params, (void)len;
  for (size_t i = 0; name != NULL && used < sizeof(text); name = rpcnet_call_caller_name(c, i++))
    used += (size_t)snprintf(text + used, sizeof(text) - used, "%s ", name);
  rpcnet_call_reply(c, text, used < sizeof(text) ? used : 0);
}

int main(void) {
  (void)setvbuf(stdout, NULL, _IOLBF, 0);
  struct rpcnet_app *app = rpcnet_app_open(NULL, NULL);
  rpcnet_app_unary(app, "greet", greet);
  rpcnet_app_unary(app, "caller", caller);
  return rpcnet_app_run(app);
}
