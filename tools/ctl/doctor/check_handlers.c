/* tools/ctl/doctor/check_handlers.c: handlers that run on long after their callers have gone. */
#include "tools/ctl/doctor/check.h"

struct culprit {
  yyjson_val *app, *method;
  double handlers;
  bool is_hung; /* they have all slots of the method */
};

/* A method that shares its slots can be hung without such a handler of its own. It is no
 * culprit. */
static void find_worst(yyjson_val *app, struct culprit *worst) {
  yyjson_val *methods = yyjson_obj_get(app, "methods"), *m = NULL;
  size_t i = 0, count = 0;
  yyjson_arr_foreach(methods, i, count, m) {
    const struct culprit c = { app, m, rn_json_number(m, "abandoned"),
                               yyjson_get_bool(yyjson_obj_get(m, "hung")) };
    if (c.handlers > 0 && (c.is_hung != worst->is_hung ? c.is_hung : c.handlers > worst->handlers))
      *worst = c;
  }
}

void rn_doctor_handlers(const struct rn_span *s, struct rn_finding *f) {
  yyjson_val *apps = yyjson_obj_get(rn_doctor_result(s->last, RN_DOCTOR_APPS), "applications");
  yyjson_val *app = NULL;
  struct culprit worst = { 0 };
  size_t i = 0, count = 0;
  yyjson_arr_foreach(apps, i, count, app) find_worst(app, &worst);
  if (worst.method == NULL) {
    rn_found(f, RN_CHECK_FINE, "no handler runs on without its caller");
    return;
  }
  rn_found(f, worst.is_hung ? RN_CHECK_BROKEN : RN_CHECK_SLOW,
           "handlers of %s in %s (pid %.0f) run on long after their callers have gone: %.0f",
           rn_json_text(worst.method, "name"), rn_json_text(worst.app, "name"),
           rn_json_number(worst.app, "pid"), worst.handlers);
  if (worst.is_hung)
    rn_found_more(f, ". No slot is left for another call");
  rn_wanted(f, "handlers that return when their call is cancelled. If they hang, restart the "
               "service");
  rn_command(f, "rpcnetctl apps");
}
