/* lib/config/port.c: the section port, and the memory that a port needs. */
#include <stdio.h>
#include <string.h>

#include "config/table.h"
#include "util/err.h"

#define STANDARD_MTU       1900
#define BUFFER_BYTES       3072u  /* of a packet buffer with its headers, rounded up */
#define JUMBO_BUFFER_BYTES 10240u /* the same for an MTU of 9216 */
#define JUMBO_SLOT_BYTES   17408u /* the same for a slot of a packet socket, a power of two */
#define PACKET_SLACK_MB    64u    /* driver queues, and what EAL needs itself */

enum rn_config_key_id rn_config_driver_key(enum rn_config_driver driver) {
  enum {
    INTERFACE = RN_CONFIG_port_interface,
    SOCKET = RN_CONFIG_port_socket,
    DEVICE = RN_CONFIG_port_device,
    NOTHING = RN_CONFIG_KEY_COUNT
  };
  static const enum rn_config_key_id keys[] = {
#define RN_DRIVER(name, opens, needs, help)                                                        \
  [RN_CONFIG_DRIVER_##name] = (enum rn_config_key_id)(opens),
#include "schema/drivers.def"
  };
  return driver < RN_CONFIG_DRIVER_COUNT ? keys[driver] : RN_CONFIG_KEY_COUNT;
}

bool rn_config_driver_has_interface(enum rn_config_driver driver) {
  return rn_config_driver_key(driver) == RN_CONFIG_port_interface;
}

const char *rn_config_port_place(const struct rn_config_port *p, char *out) {
  const enum rn_config_key_id key = rn_config_driver_key(p->driver);
  out[0] = 0;
  if (key == RN_CONFIG_port_socket)
    snprintf(out, RN_CONFIG_PLACE_BYTES, "%s:%s",
             rn_config_choice_word(RN_CONFIG_SET_ROLE, p->role), p->socket);
  else if (key != RN_CONFIG_KEY_COUNT)
    snprintf(out, RN_CONFIG_PLACE_BYTES, "%s", (const char *)p + rn_config_keys[key].offset);
  return out;
}

int rn_config_port_parse(const char *text, struct rn_config_port *out) {
  const char *colon = strchr(text, ':'), *place = colon != NULL ? colon + 1 : "";
  uint32_t driver, role = out->role;
  if (colon == NULL ||
      !rn_config_choice_value(RN_CONFIG_SET_DRIVER, text, (size_t)(colon - text), &driver))
    return RN_ERR_INVAL;
  const enum rn_config_key_id id = rn_config_driver_key(driver);
  colon = strchr(place, ':');
  if (id == RN_CONFIG_port_socket && colon != NULL &&
      rn_config_choice_value(RN_CONFIG_SET_ROLE, place, (size_t)(colon - place), &role))
    place = colon + 1;
  const size_t len = strlen(place);
  if (id == RN_CONFIG_KEY_COUNT || (driver == RN_CONFIG_DRIVER_udp && len == 0)
          ? len > 0
          : len == 0 || rn_config_text_fault(&rn_config_keys[id], place, len) != NULL)
    return RN_ERR_INVAL;
  if (id != RN_CONFIG_KEY_COUNT)
    memcpy((char *)out + rn_config_keys[id].offset, place, len + 1);
  out->driver = driver;
  out->role = role;
  return RN_OK;
}

int rn_config_of_port(const char *text, struct rn_config *out) {
  rn_config_defaults(out);
  const int err = rn_config_port_parse(text, &out->port);
  if (!rn_config_driver_has_interface(out->port.driver))
    out->port.mode = RN_CONFIG_MODE_OWNED;
  out->port.dial_ports = out->lcores.count = 1;
  out->memory.hugepages = rn_config_port_is_card(&out->port);
  return err;
}

bool rn_config_port_is_card(const struct rn_config_port *p) {
  return p->driver == RN_CONFIG_DRIVER_nic && strncmp(p->device, "net_tap", 7) != 0;
}

/* packet_memory 0 means auto. An MTU of 0 does not tell whether there are jumbo frames. Without
 * huge pages memory is taken only when touched, so the size then allows for jumbo frames. */
uint32_t rn_config_packet_memory_mb(const struct rn_config *c) {
  const struct rn_config_memory *m = &c->memory;
  if (m->packet_memory != 0)
    return (uint32_t)(m->packet_memory >> 20);
  if (c->port.driver == RN_CONFIG_DRIVER_udp) /* it has no packet buffers */
    return PACKET_SLACK_MB;
  bool jumbo = c->port.mtu > STANDARD_MTU || (c->port.mtu == 0 && !m->hugepages);
  const bool slots =
      rn_config_driver_has_interface(c->port.driver) || c->port.mode == RN_CONFIG_MODE_SHARED;
  const uint64_t buffer_bytes = !jumbo  ? BUFFER_BYTES
                                : slots ? JUMBO_SLOT_BYTES
                                        : JUMBO_BUFFER_BYTES;
  return PACKET_SLACK_MB + (uint32_t)(c->lcores.count * m->packet_buffers * buffer_bytes >> 20);
}
