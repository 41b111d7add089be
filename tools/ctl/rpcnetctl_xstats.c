/* tools/ctl/rpcnetctl_xstats.c: the command xstats. */
#include <inttypes.h>

#include "tools/ctl/rpcnetctl.h"

static void print_card(FILE *out, yyjson_val *card, bool all) {
  const char *name = yyjson_get_str(yyjson_obj_get(card, "card"));
  const char *interface = yyjson_get_str(yyjson_obj_get(card, "interface"));
  const uint64_t omitted = yyjson_get_uint(yyjson_obj_get(card, "omitted"));
  yyjson_obj_iter xstats = yyjson_obj_iter_with(yyjson_obj_get(card, "xstats"));
  fprintf(out, "card %s", name != NULL ? name : "?");
  if (interface != NULL) {
    fprintf(out, " keeps its kernel driver, which has the counters: ethtool -S %s\n", interface);
    return;
  }
  fprintf(out, ", read %.1f s ago\n", yyjson_get_num(yyjson_obj_get(card, "age_ms")) / 1e3);
  for (yyjson_val *key; (key = yyjson_obj_iter_next(&xstats)) != NULL;) {
    const char *counter = yyjson_get_str(key);
    const uint64_t value = yyjson_get_uint(yyjson_obj_iter_get_val(key));
    if (counter != NULL && (all || value != 0))
      fprintf(out, "  %-44s %20" PRIu64 "\n", counter, value);
  }
  if (omitted > 0)
    fprintf(out, "  the node has no room for %" PRIu64 " further counters\n", omitted);
}

static void print_cards(FILE *out, yyjson_val *result, bool all) {
  yyjson_val *cards = yyjson_obj_get(result, "cards");
  if (yyjson_arr_size(cards) == 0)
    fputs("the node has no card of port.driver nic open; for an interface of the kernel, use "
          "ethtool -S\n",
          out);
  for (size_t i = 0; i < yyjson_arr_size(cards); i++) {
    fputs(i > 0 ? "\n" : "", out);
    print_card(out, yyjson_arr_get(cards, i), all);
  }
}

void rn_ctl_print_xstats(FILE *out, yyjson_val *result) { print_cards(out, result, false); }
static void print_all_xstats(FILE *out, yyjson_val *result) { print_cards(out, result, true); }

int rn_ctl_xstats(const struct rn_ctl_args *a) {
  return rn_ctl_show(a, "{\"request\": \"xstats\"}",
                     a->all ? print_all_xstats : rn_ctl_print_xstats);
}
