/* control/admin/admin_block.c: requests about the block list. */
#include "control/admin/admin_priv.h"

#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "cluster/cluster.h"
#include "config/routes.h"
#include "control/config/config_value.h"
#include "control/members/membership.h"
#include "control/monitor/status.h"
#include "control/node/startup.h"
#include "sys/memfd.h"
#include "topo/blocks.h"
#include "util/err.h"

#define LISTED   1000u /* prefixes in an answer, unless the request says how many */
#define TEXT_MAX RN_CONFIG_VALUE_BYTES

static const struct rn_config_key prefix_key = { .type = RN_CONFIG_PREFIX };

/* Reads "192.0.2.0/24" or an address. Returns NULL, or a text that says what is wrong. */
static const char *read_prefix(const char *text, struct rn_config_prefix *out) {
  struct rn_addr addr;
  if (rn_addr_parse(text, &addr) == RN_OK && addr.port == 0) {
    *out = (struct rn_config_prefix){ .addr = addr, .prefix_bits = addr.family == 4 ? 32 : 128 };
    return NULL;
  }
  if (strchr(text, '/') == NULL)
    return "neither an address nor a prefix, such as 192.0.2.0/24";
  return rn_config_value_parse(&prefix_key, text, strlen(text), out);
}

/* ---- what must not be blocked ---- */

/* Whether the prefix covers this address. If so, writes the refusal into why. */
static bool holds(const struct rn_config_prefix *p, const struct rn_addr *addr, const char *what,
                  char *why, size_t why_bytes) {
  static const struct rn_config_key addr_key = { .type = RN_CONFIG_ADDR };
  char prefix[TEXT_MAX], text[TEXT_MAX];
  if (!rn_blocks_covers(p, addr))
    return false;
  snprintf(why, why_bytes, "%s has %s, %s: --force blocks it all the same",
           rn_config_value_text(&prefix_key, p, prefix),
           rn_config_value_text(&addr_key, addr, text), what);
  return true;
}

static bool holds_member(const struct rn_node *n, const struct rn_config_prefix *p, char *why,
                         size_t why_bytes) {
  const struct rn_cluster *cluster = rn_membership_cluster(n->gossip);
  const struct rn_members *m = cluster != NULL ? rn_cluster_members(cluster) : NULL;
  for (uint32_t i = 0; m != NULL && i < rn_members_count(m); i++) {
    const struct rn_member *member = rn_members_at(m, i);
    if (member->state == RN_SWIM_ALIVE && member != rn_members_self(m) &&
        holds(p, &member->about->addr, "a member of the cluster", why, why_bytes))
      return true;
  }
  return false;
}

/* Whether the prefix covers an address that must not be blocked. spare: a JSON object with more
 * such addresses, which only rpcnetctl knows. Its keys are addresses, its values describe them. */
static bool is_refused(const struct rn_node *n, const struct rn_config_prefix *p, yyjson_val *spare,
                       char *why, size_t why_bytes) {
  const struct rn_config_port *port = &n->cfg->port;
  size_t i, count;
  yyjson_val *key, *value;
  yyjson_obj_foreach(spare, i, count, key, value) {
    struct rn_addr addr;
    const char *what = yyjson_get_str(value);
    if (what != NULL && rn_addr_parse(yyjson_get_str(key), &addr) == RN_OK &&
        holds(p, &addr, what, why, why_bytes))
      return true;
  }
  for (uint32_t r = 0; r < port->routes_count; r++) {
    struct rn_config_gateways route = { 0 };
    (void)rn_config_port_route(port, r, &route);
    for (uint32_t g = 0; g < route.count; g++) {
      if (holds(p, &route.gateways[g], "a gateway", why, why_bytes))
        return true;
    }
  }
  return holds(p, &port->gateway4, "the gateway", why, why_bytes) ||
         holds(p, &port->gateway6, "the gateway", why, why_bytes) ||
         holds_member(n, p, why, why_bytes);
}

/* ---- requests ---- */

static void list(struct rn_admin_client *c, yyjson_val *request) {
  const struct rn_blocks *b = rn_admin_node(c)->blocks;
  yyjson_val *asked = yyjson_obj_get(request, "limit");
  const uint64_t most = yyjson_is_uint(asked) ? yyjson_get_uint(asked) : LISTED;
  struct rn_config_prefix p;
  uint32_t at = 0;
  yyjson_mut_val *r;
  yyjson_mut_doc *doc = rn_status_answer(&r);
  yyjson_mut_obj_add_uint(doc, r, "count", b->count);
  yyjson_mut_val *prefixes = yyjson_mut_obj_add_arr(doc, r, "prefixes");
  for (uint64_t n = 0; n < most && rn_blocks_next(b, &at, &p); n++) {
    char text[TEXT_MAX];
    yyjson_mut_arr_add_strcpy(doc, prefixes, rn_config_value_text(&prefix_key, &p, text));
  }
  rn_admin_answer_doc(c, doc);
}

/* Answers an add or del request with the result err. text: prefix p as the client wrote it. */
static void answer_change(struct rn_admin_client *c, int err, const struct rn_config_prefix *p,
                          const char *text) {
  const struct rn_node *n = rn_admin_node(c);
  char why[2 * TEXT_MAX];
  yyjson_mut_val *r;
  if (err == RN_OK) {
    if (n->xdp_blocks != NULL)
      rn_blocks_mirror(n->blocks, p, n->xdp_blocks);
    rn_admin_answer_doc(c, rn_status_answer(&r));
    return;
  }
  if (err == RN_ERR_LIMIT)
    snprintf(why, sizeof(why), "%.200s is not blocked: the list is full, with %u prefixes", text,
             n->blocks->count);
  else
    snprintf(why, sizeof(why), "%.200s is %s", text,
             err == RN_ERR_EXIST ? "in the list already" : "not in the list");
  rn_admin_error(c, why);
}

static void change(struct rn_admin_client *c, yyjson_val *request, bool add) {
  struct rn_node *n = rn_admin_node(c);
  const char *text = yyjson_get_str(yyjson_obj_get(request, "prefix"));
  struct rn_config_prefix p, trimmed;
  char why[2 * TEXT_MAX], right[TEXT_MAX];
  const char *wrong = text != NULL ? read_prefix(text, &p) : "there is none";
  if (wrong != NULL) {
    snprintf(why, sizeof(why), "prefix %.200s: %s", text != NULL ? text : "", wrong);
  } else if (rn_blocks_trim(&p, &trimmed)) {
    snprintf(why, sizeof(why), "%.200s has host bits set: write %s", text,
             rn_config_value_text(&prefix_key, &trimmed, right));
  } else if (!add) {
    answer_change(c, rn_blocks_remove(n->blocks, &p), &p, text);
    return;
  } else if (yyjson_get_bool(yyjson_obj_get(request, "force")) ||
             !is_refused(n, &p, yyjson_obj_get(request, "spare"), why, sizeof(why))) {
    answer_change(c, rn_blocks_add(n->blocks, &p), &p, text);
    return;
  }
  rn_admin_error(c, why);
}

static void on_block(struct rn_admin_client *c, yyjson_val *request) {
  const char *action = yyjson_get_str(yyjson_obj_get(request, "action"));
  if (rn_admin_node(c)->blocks == NULL)
    rn_admin_error(c, "this node has no block list");
  else if (action == NULL)
    list(c, request);
  else if (strcmp(action, "add") == 0 || strcmp(action, "del") == 0)
    change(c, request, action[0] == 'a');
  else
    rn_admin_error(c, "block: action must be add or del");
}

const struct rn_admin_request rn_admin_block_requests[] = { { "block", .run = on_block }, { 0 } };

/* Maps the block list. rpcnetd keeps its memory, so the list outlives each control process. */
static int open_blocks(struct rn_node *n, struct rn_startup *s) {
  uint64_t key[2];
  size_t bytes;
  void *map;
  if (rn_sys_memfd_check(RN_PARENT_FD_BLOCKS, &bytes) != RN_OK ||
      bytes < sizeof(struct rn_blocks) || getrandom(key, sizeof(key), 0) != sizeof(key) ||
      rn_sys_map(RN_PARENT_FD_BLOCKS, sizeof(struct rn_blocks), &map) != RN_OK) {
    rn_error("the block list cannot be read");
    return RN_ERR_SYS;
  }
  close(RN_PARENT_FD_BLOCKS);
  key[0] |= 1;
  n->blocks = map;
  rn_blocks_open(n->blocks, key);
  n->xdp_blocks = s->xdp_blocks;
  if (n->xdp_blocks != NULL) /* the previous control process may have died within a change */
    rn_blocks_mirror(n->blocks, NULL, n->xdp_blocks);
  return RN_OK;
}

const struct rn_feature rn_feature_admin_block = { .load = open_blocks };
