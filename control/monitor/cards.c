/* control/monitor/cards.c */
#include "control/monitor/cards.h"

#include "control/monitor/status.h"
#include "sys/clock.h"

uint32_t rn_cards_of(const struct rn_node *n, struct rn_xstats_card out[RN_CONFIG_MEMBERS_MAX]) {
  uint32_t count = 0;
  for (uint32_t i = 0; i < RN_CONFIG_MEMBERS_MAX && n->state != RN_NODE_NONE; i++)
    count += rn_xstats_card(rn_topo_xstats(&n->view, i), rn_sys_now_ns(), &out[count]);
  return count;
}

static void add_card(yyjson_mut_doc *doc, yyjson_mut_val *o, const struct rn_xstats_card *card) {
  char name[RN_XSTATS_NAME_BYTES];
  yyjson_mut_obj_add_strcpy(doc, o, "card", card->name);
  if (card->interface[0] != '\0')
    yyjson_mut_obj_add_strcpy(doc, o, "interface", card->interface);
  yyjson_mut_obj_add_uint(doc, o, "age_ms", card->age_ns / RN_NS_PER_MS);
  yyjson_mut_obj_add_uint(doc, o, "omitted", card->omitted);
  yyjson_mut_val *xstats = yyjson_mut_obj_add_obj(doc, o, "xstats");
  for (uint32_t i = 0; i < card->count; i++) {
    const uint64_t value = rn_xstats_get(card, i, name);
    yyjson_mut_obj_add(xstats, yyjson_mut_strcpy(doc, name), yyjson_mut_uint(doc, value));
  }
}

char *rn_cards_json(struct rn_node *n, size_t *len) {
  struct rn_xstats_card cards[RN_CONFIG_MEMBERS_MAX];
  const uint32_t count = rn_cards_of(n, cards);
  yyjson_mut_val *result;
  yyjson_mut_doc *doc = rn_status_answer(&result);
  yyjson_mut_val *list = yyjson_mut_obj_add_arr(doc, result, "cards");
  for (uint32_t i = 0; i < count; i++)
    add_card(doc, yyjson_mut_arr_add_obj(doc, list), &cards[i]);
  return rn_status_finish(doc, len);
}
