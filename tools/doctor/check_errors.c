/* tools/doctor/check_errors.c: calls that fail. */
#include "tools/doctor/check.h"

#define ERROR_SHARE  0.01
#define ERRORS_LEAST 5

static const struct reason {
  const char *counter, *why, *command;
} reasons[] = {
  { "rpc.errors_handler", "the method itself returned an error", "rpcnetctl methods" },
  { "rpc.errors_unknown", "nobody serves the method", "rpcnetctl apps" },
  { "rpc.errors_denied", "rpc.access does not allow the client", "rpcnetctl trace" },
  { "rpc.errors_timeout", "they took longer than rpc.request_timeout", "rpcnetctl methods" },
  { "rpc.errors_response", "the result was above rpc.max_response_bytes", "rpcnetctl methods" },
  { "rpc.errors_overload", "the node had no room for them", "rpcnetctl doctor limits" },
  { "rpc.too_large", "the request was above rpc.max_request_bytes", "rpcnetctl connections" },
  { "forward.errors_no_worker", "their route had no worker", "rpcnetctl workers" },
  { "forward.errors_timeout", "the worker did not answer in time", "rpcnetctl workers" },
  { "forward.errors_broken", "the worker was lost with the call", "rpcnetctl workers" },
};

void rn_doctor_errors(const struct rn_span *s, struct rn_finding *f) {
  const double calls = rn_span_calls(s);
  const struct reason *most = reasons;
  double errors = 0;
  for (size_t i = 0; i < sizeof(reasons) / sizeof(reasons[0]); i++) {
    errors += rn_span_growth(s, reasons[i].counter);
    if (rn_span_growth(s, reasons[i].counter) > rn_span_growth(s, most->counter))
      most = &reasons[i];
  }
  if (errors < ERRORS_LEAST || errors <= ERROR_SHARE * calls) {
    rn_found(f, RN_CHECK_FINE, "%.0f of %.0f calls failed", errors, calls);
    return;
  }
  /* An error of a method can be its right answer. */
  rn_found(f, most == reasons ? RN_CHECK_NOTE : RN_CHECK_SLOW,
           "%.0f of %.0f calls failed, %.0f of them because %s", errors,
           calls > errors ? calls : errors, rn_span_growth(s, most->counter), most->why);
  rn_command(f, "%s", most->command);
}
