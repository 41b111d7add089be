/* control/host/addresses.c */
#include "control/host/addresses.h"

#include <inttypes.h>
#include <stdarg.h>
#include <string.h>

#include "control/host/check.h"
#include "util/err.h"

#define FOREVER 0xffffffffu /* a lifetime */

/* Loops over the elements of a JSON array; NULL is an empty one. */
#define EACH(element, array)                                                                       \
  for (yyjson_mut_arr_iter it_##element = yyjson_mut_arr_iter_with(array);                         \
       ((element) = yyjson_mut_arr_iter_next(&it_##element)) != NULL;)

static const char *const families[] = { "-4", "-6" };
static const char *const route_keys[] = { "routes4", "routes6" };

static bool has_text(yyjson_mut_val *object, const char *key, const char *text) {
  return strcmp(rn_kept_text(object, key), text) == 0;
}

static bool has_flag(yyjson_mut_val *object, const char *flag) {
  yyjson_mut_val *one;
  EACH(one, yyjson_mut_obj_get(object, "flags")) {
    if (yyjson_mut_equals_str(one, flag))
      return true;
  }
  return false;
}

static yyjson_mut_val *link_of(struct rn_host *h) {
  return yyjson_mut_arr_get_first(
      rn_host_ask(h, "ip -json address show dev %s", h->card.interface));
}

static yyjson_mut_val *addresses_of(yyjson_mut_val *link) {
  return yyjson_mut_obj_get(link, "addr_info");
}

/* ---- whether it is in use ---- */

static bool leads_over(yyjson_mut_val *routes, const char *interface) {
  yyjson_mut_val *route;
  EACH(route, routes) {
    if (has_text(route, "dev", interface) ||
        leads_over(yyjson_mut_obj_get(route, "nexthops"), interface))
      return true;
  }
  return false;
}

static bool has_session(struct rn_host *h, yyjson_mut_val *link) {
  struct rn_word client, server;
  yyjson_mut_val *address;
  if (!rn_host_ssh(h, &client, &server))
    return false;
  EACH(address, addresses_of(link)) {
    if (has_text(address, "local", server.text))
      return true;
  }
  return leads_over(rn_host_ask(h, "ip -json route get %s", client.text), h->card.interface);
}

int rn_addresses_unused(struct rn_host *h) {
  const char *name = h->card.interface;
  if (name[0] == '\0' && h->card.driver[0] != '\0')
    return rn_host_fail(h, RN_ERR_REFUSED,
                        "the driver %s has %s, but its interface is not in this network namespace",
                        h->card.driver, h->card.pci);
  if (name[0] == '\0')
    return RN_OK;
  yyjson_mut_val *link = link_of(h);
  if (link == NULL)
    return RN_ERR_SYS;
  if (has_session(h, link))
    return rn_host_fail(h, RN_ERR_REFUSED, "%s carries your SSH session", name);
  for (size_t i = 0; i < 2; i++) {
    if (leads_over(rn_host_ask(h, "ip -json %s route show table all default", families[i]), name))
      return rn_host_fail(h, RN_ERR_REFUSED, "%s carries the default route", name);
  }
  const struct rn_word upper = rn_host_match(h, 0, "/sys/class/net/%s/upper_*", name);
  if (upper.text[0] != '\0')
    return rn_host_fail(h, RN_ERR_REFUSED, "the interface %s depends on %s",
                        upper.text + strlen("upper_"), name);
  if (h->card.pci[0] != '\0' && rn_host_number(h, RN_HOST_PCI "%s/sriov_numvfs", h->card.pci) > 0)
    return rn_host_fail(h, RN_ERR_REFUSED, "virtual functions depend on %s", name);
  return RN_OK;
}

/* ---- keeping ---- */

/* The kernel makes the link-local address of IPv6 by itself. */
static bool is_configured(yyjson_mut_val *address) {
  return !has_text(address, "family", "inet6") || !has_text(address, "scope", "link");
}

static bool has_configured(yyjson_mut_val *link) {
  yyjson_mut_val *address;
  EACH(address, addresses_of(link)) {
    if (is_configured(address))
      return true;
  }
  return false;
}

int rn_addresses_keep(struct rn_host *h, yyjson_mut_val *kept) {
  yyjson_mut_val *link = link_of(h);
  if (link == NULL)
    return RN_ERR_SYS;
  /* After a fini that was cut short the interface is bare, and the earlier record is the right
   * one. */
  if (yyjson_mut_obj_get(kept, "link") != NULL && !has_configured(link))
    return RN_OK;
  yyjson_mut_obj_remove_key(kept, "link");
  yyjson_mut_obj_add_val(h->kept, kept, "link", link);
  for (size_t i = 0; i < 2; i++) { /* a kernel without IPv6 has no such routes */
    yyjson_mut_val *routes =
        rn_host_ask(h, "ip -json %s route show table all dev %s", families[i], h->card.interface);
    yyjson_mut_obj_remove_key(kept, route_keys[i]);
    if (routes != NULL)
      yyjson_mut_obj_add_val(h->kept, kept, route_keys[i], routes);
  }
  return RN_OK;
}

void rn_addresses_print(const struct rn_host *h, yyjson_mut_val *kept) {
  yyjson_mut_val *link = yyjson_mut_obj_get(kept, "link"), *address, *route;
  size_t count = 0;
  EACH(address, addresses_of(link)) {
    if (!is_configured(address))
      continue;
    if (count++ == 0)
      fprintf(h->steps,
              "# These keys give the node what %s had:\n#   port:\n#     driver: nic\n"
              "#     device: \"%s\"\n#     mode: owned\n#     mtu: %" PRIu64 "\n#     addresses:\n",
              rn_kept_text(link, "ifname"), h->card.pci, rn_kept_number(link, "mtu"));
    fprintf(h->steps, "#       - \"%s/%" PRIu64 "\"\n", rn_kept_text(address, "local"),
            rn_kept_number(address, "prefixlen"));
  }
  for (size_t i = 0; i < 2 && count > 0; i++) {
    EACH(route, yyjson_mut_obj_get(kept, route_keys[i])) {
      if (!has_text(route, "dst", "default") || has_text(route, "gateway", ""))
        continue;
      fprintf(h->steps, "#     gateway%c: \"%s\"\n", families[i][1],
              rn_kept_text(route, "gateway"));
      break;
    }
  }
}

/* ---- restoring ---- */

/* Words for the end of a command of ip. */
struct options {
  char text[420];
};

RN_PRINTF(2) static void add_words(struct options *o, const char *words, ...) {
  const size_t used = strlen(o->text);
  va_list ap;
  va_start(ap, words);
  vsnprintf(o->text + used, sizeof(o->text) - used, words, ap);
  va_end(ap);
}

/* Appends " word VALUE" if the object has the key. */
static void add_option(struct options *o, const char *word, yyjson_mut_val *object,
                       const char *key) {
  yyjson_mut_val *value = yyjson_mut_obj_get(object, key);
  if (yyjson_mut_is_str(value))
    add_words(o, " %s %s", word, yyjson_mut_get_str(value));
  else if (yyjson_mut_is_uint(value))
    add_words(o, " %s %" PRIu64, word, yyjson_mut_get_uint(value));
}

static int restore_link(struct rn_host *h, yyjson_mut_val *link) {
  yyjson_mut_val *now = link_of(h);
  struct options o = { "" };
  if (now == NULL)
    return RN_ERR_SYS;
  if (!has_text(now, "ifname", rn_kept_text(link, "ifname")))
    add_option(&o, "name", link, "ifname");
  if (!has_text(now, "address", rn_kept_text(link, "address")))
    add_option(&o, "address", link, "address");
  add_option(&o, "mtu", link, "mtu");
  add_option(&o, "master", link, "master");
  return rn_host_run(h, "ip link set dev %s%s%s", h->card.interface, o.text,
                     has_flag(link, "UP") ? " up" : "");
}

/* An address from DHCP or a router keeps the lifetime that it had left. */
static int restore_address(struct rn_host *h, const char *interface, yyjson_mut_val *address) {
  struct options peer = { "" }, o = { "" };
  add_option(&peer, "peer", address, "address");
  add_option(&o, "broadcast", address, "broadcast");
  add_option(&o, "metric", address, "metric");
  if (!has_text(address, "label", interface))
    add_option(&o, "label", address, "label");
  if (!has_text(address, "scope", "global"))
    add_option(&o, "scope", address, "scope");
  if (rn_kept_number(address, "valid_life_time") != FOREVER) {
    add_option(&o, "valid_lft", address, "valid_life_time");
    add_option(&o, "preferred_lft", address, "preferred_life_time");
  }
  /* The kernel takes no address as the source of a route while it still looks for duplicates. */
  return rn_host_run(h, "ip address replace %s%s/%" PRIu64 " dev %s%s%s",
                     rn_kept_text(address, "local"), peer.text,
                     rn_kept_number(address, "prefixlen"), interface, o.text,
                     has_text(address, "family", "inet6") ? " nodad" : "");
}

/* Appends where a route, or one of its several next hops, leads. */
static void add_hop(struct options *o, const char *interface, yyjson_mut_val *hop) {
  add_option(o, "via", hop, "gateway");
  add_option(o, "via inet6", yyjson_mut_obj_get(hop, "via"), "host");
  add_words(o, " dev %s", has_text(hop, "dev", "") ? interface : rn_kept_text(hop, "dev"));
  add_option(o, "weight", hop, "weight");
  if (has_flag(hop, "onlink"))
    add_words(o, " onlink");
}

static bool has_gateway(yyjson_mut_val *route) {
  return !has_text(route, "gateway", "") || yyjson_mut_obj_get(route, "via") != NULL ||
         yyjson_mut_obj_get(route, "nexthops") != NULL;
}

static int restore_route(struct rn_host *h, const char *interface, const char *family,
                         yyjson_mut_val *route) {
  static const char *const options[][2] = { { "table", "table" },   { "proto", "protocol" },
                                            { "scope", "scope" },   { "src", "prefsrc" },
                                            { "metric", "metric" }, { "from", "from" } };
  yyjson_mut_val *hops = yyjson_mut_obj_get(route, "nexthops"), *hop;
  yyjson_mut_val *metrics = yyjson_mut_arr_get_first(yyjson_mut_obj_get(route, "metrics"));
  struct options o = { "" };
  if (has_text(route, "protocol", "kernel") || has_text(route, "protocol", "ra"))
    return RN_OK; /* they come back by themselves */
  if (hops == NULL)
    add_hop(&o, interface, route);
  for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++)
    add_option(&o, options[i][0], route, options[i][1]);
  add_option(&o, "mtu", metrics, "mtu");
  add_option(&o, "advmss", metrics, "advmss");
  add_option(&o, "initcwnd", metrics, "initcwnd");
  EACH(hop, hops) {
    add_words(&o, " nexthop");
    add_hop(&o, interface, hop);
  }
  /* A route that is there stays: the operator may have moved it to another interface meanwhile. */
  const int err =
      rn_host_run(h, "ip %s route add %s%s", family, rn_kept_text(route, "dst"), o.text);
  return err != RN_OK && strstr(h->why, "File exists") != NULL ? RN_OK : err;
}

int rn_addresses_restore(struct rn_host *h, yyjson_mut_val *kept) {
  yyjson_mut_val *link = yyjson_mut_obj_get(kept, "link"), *address, *route;
  const char *interface = rn_kept_text(link, "ifname");
  if (restore_link(h, link) != RN_OK)
    return RN_ERR_SYS;
  bool ok = true;
  EACH(address, addresses_of(link)) {
    if (is_configured(address))
      ok = restore_address(h, interface, address) == RN_OK && ok;
  }
  /* A route over a gateway needs the route to that gateway, so those without one come first. */
  for (size_t pass = 0; pass < 4; pass++) {
    EACH(route, yyjson_mut_obj_get(kept, route_keys[pass % 2])) {
      if (has_gateway(route) == (pass >= 2))
        ok = restore_route(h, interface, families[pass % 2], route) == RN_OK && ok;
    }
  }
  return ok ? RN_OK : RN_ERR_SYS;
}
