/* lib/config/config.h: a node's configuration as plain structures, without pointers.
 *
 * Control reads it from YAML (control/config/config.h) and copies it unchanged into the shared
 * region (lib/topo/topo.h), where the data plane finds the same structures. The keys are declared
 * once, in lib/schema/config.def. lib/config/table.h has their ranges, which both processes
 * check. */
#pragma once
#include <assert.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "quic/quic.h"
#include "schema/strategy.h"
#include "util/addr.h"
#include "util/identity.h"
#include "util/log_level.h"
#include "util/target.h"
#include "wire/tags.h"

#define RN_CONFIG_LCORES_MAX 64u
#define RN_CONFIG_ROUTES_MAX 63u /* get_worker has a route of its own */

#define RN_CONFIG_APP_RULES_MAX 16u
#define RN_CONFIG_PLUGINS_MAX   8u
#define RN_CONFIG_MEMBERS_MAX   4u /* port.members */

#define RN_CONFIG_AUTO (UINT64_C(1) << 62) /* the word auto, of a key that has it as its default */

/* The value of a timeout that is auto: the caller's deadline holds (rpc/deadline.h). Calls without
 * a deadline then get one of the two times below. */
#define RN_CONFIG_AUTO_NS            RN_CONFIG_AUTO
#define RN_CONFIG_REQUEST_TIMEOUT_NS UINT64_C(35000000000)
#define RN_CONFIG_ROUTE_TIMEOUT_NS   UINT64_C(30000000000)

/* Times after a method's last service has gone. With apps.grace auto, the node keeps apps.tags for
 * the first, and calls wait for the second. The method is known for the third, or a longer
 * grace. */
#define RN_CONFIG_RESTART_NS UINT64_C(5000000000)
#define RN_CONFIG_GRACE_NS   UINT64_C(60000000000)
#define RN_CONFIG_KNOWN_NS   UINT64_C(600000000000)

/* The time that a value of apps.grace stands for. */
static inline uint64_t rn_config_grace_ns(uint64_t set_ns) {
  return set_ns != RN_CONFIG_AUTO_NS ? set_ns : RN_CONFIG_GRACE_NS;
}

/* The time that a value of node.drain_timeout stands for, if services ask for declared_ns. */
static inline uint64_t rn_config_drain_ns(uint64_t set_ns, uint64_t declared_ns) {
  const uint64_t least_ns = UINT64_C(30000000000), most_ns = UINT64_C(3600000000000);
  if (set_ns != RN_CONFIG_AUTO_NS)
    return set_ns;
  return declared_ns < least_ns ? least_ns : declared_ns < most_ns ? declared_ns : most_ns;
}

/* RN_CONFIG_DRIVER_af_packet and so on. */
enum rn_config_driver {
#define RN_DRIVER(name, opens, needs, help) RN_CONFIG_DRIVER_##name,
#include "schema/drivers.def"
  RN_CONFIG_DRIVER_COUNT
};
/* Whether a driver uses a network interface of the kernel. */
bool rn_config_driver_has_interface(enum rn_config_driver driver);

/* Which side of a vhost-user socket a port is, and whether it listens there. */
enum rn_config_role {
  RN_CONFIG_ROLE_BACKEND,
  RN_CONFIG_ROLE_FRONTEND,
  RN_CONFIG_ROLE_BACKEND_SERVER,
  RN_CONFIG_ROLE_FRONTEND_CLIENT
};
static inline bool rn_config_role_is_frontend(enum rn_config_role role) {
  return role == RN_CONFIG_ROLE_FRONTEND || role == RN_CONFIG_ROLE_FRONTEND_CLIENT;
}
static inline bool rn_config_role_listens(enum rn_config_role role) {
  return role == RN_CONFIG_ROLE_FRONTEND || role == RN_CONFIG_ROLE_BACKEND_SERVER;
}

/* Which side answers ARP, NDP and ICMP: the kernel (shared), or the data plane (owned). */
enum rn_config_mode { RN_CONFIG_MODE_SHARED, RN_CONFIG_MODE_OWNED };
enum rn_config_bond { RN_CONFIG_BOND_NONE, RN_CONFIG_BOND_ACTIVE_BACKUP, RN_CONFIG_BOND_LACP };
enum rn_config_idle { RN_CONFIG_IDLE_ADAPTIVE, RN_CONFIG_IDLE_SPIN };
enum rn_config_bpf { RN_CONFIG_BPF_AUTO, RN_CONFIG_BPF_OFF, RN_CONFIG_BPF_REQUIRED };
enum rn_config_xdp {
  RN_CONFIG_XDP_AUTO,
  RN_CONFIG_XDP_COPY,
  RN_CONFIG_XDP_ZERO_COPY,
  RN_CONFIG_XDP_GENERIC
};
/* What counts as one client in rpc.rates. */
enum rn_config_per { RN_CONFIG_PER_IDENTITY, RN_CONFIG_PER_ADDRESS, RN_CONFIG_PER_NETWORK };
/* By their numbers in TLS (IANA). */
enum rn_config_cipher {
  RN_CONFIG_CIPHER_AES_128_GCM = 0x1301,
  RN_CONFIG_CIPHER_AES_256_GCM = 0x1302,
  RN_CONFIG_CIPHER_CHACHA20_POLY1305 = 0x1303,
};
enum rn_config_group {
  RN_CONFIG_GROUP_P256 = 23,
  RN_CONFIG_GROUP_P384 = 24,
  RN_CONFIG_GROUP_P521 = 25,
  RN_CONFIG_GROUP_X25519 = 29,
  RN_CONFIG_GROUP_X25519MLKEM768 = 4588,
};

/* A time to wait: fixed, or a percentile of the calls' latency. */
struct rn_config_delay {
  uint64_t ns;         /* 0: no delay, or percentile is used */
  uint32_t percentile; /* 50..99; 0: ns is used */
};

/* An address and the prefix of its link, as in 192.0.2.7/24. */
struct rn_config_prefix {
  struct rn_addr addr;  /* port 0 */
  uint32_t prefix_bits; /* 1..32 or 1..128 */
};

/* struct rn_config_<section>: durations end in _ns; sizes are bytes, rates bytes per second. A
 * value is 0 where the key's special word was given ("none", "auto", "keep", "unlimited"). But in
 * lcores, limits and port.dial_ports, auto was already replaced by a number. Texts are
 * NUL-terminated, empty when not set. Lists have a <key>_count. */
/* clang-format off */
#define RN_SECTION(section, help) struct rn_config_##section {
#define RN_ITEM(section, help) struct rn_config_##section {
#define RN_END(section) };
#define RN_TEXT(section, key, when, bytes, ...) char key[bytes];
#define RN_NAME(section, key, when, bytes, ...) char key[bytes];
#define RN_BOOL(section, key, ...) bool key;
#define RN_UINT(section, key, ...) uint32_t key;
#define RN_SIZE(section, key, ...) uint64_t key;
#define RN_RATE(section, key, ...) uint64_t key;
#define RN_DURATION(section, key, ...) uint64_t key##_ns;
#define RN_DELAY(section, key, ...) struct rn_config_delay key;
#define RN_ENUM(section, key, when, set, type, ...) type key;
#define RN_ADDR(section, key, ...) struct rn_addr key;
#define RN_ENDPOINT(section, key, ...) struct rn_addr key;
#define RN_TAGS(section, key, ...) struct rn_tags key;
#define RN_LIST(key, type, count_max)                                                              \
  uint32_t key##_count;                                                                            \
  type key[count_max];
#define RN_UINT_LIST(section, key, when, n, ...) RN_LIST(key, uint32_t, n)
#define RN_ENUM_LIST(section, key, when, n, set, type, ...) RN_LIST(key, type, n)
#define RN_PREFIX_LIST(section, key, when, n, ...) RN_LIST(key, struct rn_config_prefix, n)
#define RN_TARGET_LIST(section, key, when, n, ...) RN_LIST(key, struct rn_target, n)
#define RN_IDENTITY_LIST(section, key, when, count_max, ...)                                       \
  uint32_t key##_count;                                                                            \
  char key[count_max][RN_IDENTITY_TEXT_BYTES];
#define RN_TEXT_LIST(section, key, when, count_max, bytes, ...)                                    \
  uint32_t key##_count;                                                                            \
  char key[count_max][bytes];
#define RN_ITEM_LIST(section, key, when, n, item, ...) RN_LIST(key, struct rn_config_##item, n)
#include "schema/config.def"
#undef RN_LIST
/* clang-format on */

/* The whole configuration. */
struct rn_config {
#define RN_SECTION(section, help) struct rn_config_##section section;
#include "schema/config.def"
};

/* Tools for thousands of simulated members have smaller tags (wire/tags.h). They may not look at a
 * configuration. */
static_assert(sizeof(struct rn_tags) == 512, "shared layout");

/* The configuration of a file without any key, except that required keys are empty texts. */
void rn_config_defaults(struct rn_config *out);

/* Sets all keys that only control uses back to their defaults (CONTROL in config.def). */
void rn_config_drop_control(struct rn_config *cfg);

/* Checks that cfg is a configuration that control/config/config.h could have read, as far as the
 * data plane relies on it. Any bytes are safe. It checks each value by itself, and the relations
 * between keys. RN_OK, or RN_ERR_INVAL with the key and what is wrong with it in why. */
int rn_config_check(const struct rn_config *cfg, char *why, size_t why_bytes);

#define RN_CONFIG_PLACE_BYTES 512u

/* Writes what a port opens, in one word, into out[RN_CONFIG_PLACE_BYTES]: "eth0",
 * "backend:/run/vhost/a.sock", "ens1f0+ens1f1" for a bond, or "" if its driver opens nothing.
 * Returns out. */
const char *rn_config_port_place(const struct rn_config_port *p, char *out);
/* Reads a port from a command line: the word of a driver, ':' and the place, such as
 * af_packet:eth0. A socket without a role keeps the role of out. nic:ens1f0+ens1f1 is a bond,
 * active_backup unless out has a mode. Sets the keys that the text names
 * and no others. RN_OK; RN_ERR_INVAL for any other text, out unchanged. */
int rn_config_port_parse(const char *text, struct rn_config_port *out);

/* The configuration of a node with one lcore on such a port, and otherwise the defaults. The same
 * results. */
int rn_config_of_port(const char *text, struct rn_config *out);
/* Whether the port is a PCI card that DPDK drives. False for net_tap, which stands in for one. */
bool rn_config_port_is_card(const struct rn_config_port *p);
/* The highest port.dial_ports of this driver and mode. */
uint32_t rn_config_dial_ports_most(const struct rn_config_port *p);

/* Whether the port's device has no MAC address of its own, so that the node chooses one. */
bool rn_config_port_chooses_mac(const struct rn_config_port *p);
/* That address: port.mac, or else one that follows from the port's first IP address. Returns NULL,
 * or what is wrong with port.mac as static text; out is undefined then. */
const char *rn_config_port_mac(const struct rn_config_port *p, uint8_t out[6]);

/* How many devices the port has: the members of a bond, or else 1. */
uint32_t rn_config_port_devices(const struct rn_config_port *p);
/* The text of one of them: from port.members, or else port.device. */
const char *rn_config_port_device(const struct rn_config_port *p, uint32_t idx);
/* The contradiction between port.bond and port.members, as static text; NULL: none. */
const char *rn_config_bond_fault(const struct rn_config_port *p);

/* Packet buffers per lcore: memory.packet_buffers, and those for the further members of a bond. */
uint32_t rn_config_packet_buffers(const struct rn_config *c);
/* MiB of packet memory, with `auto` worked out. */
uint32_t rn_config_packet_memory_mb(const struct rn_config *c);
/* What a packet buffer of a DPDK device holds at this MTU. The packet memory is planned by it. */
uint32_t rn_config_frame_bytes(uint32_t mtu);
/* The largest MTU that the packet memory is planned for: port.mtu; if that is auto, 1500 or
 * 9216. */
uint16_t rn_config_planned_mtu(const struct rn_config *c);

#define RN_CONFIG_NAMES_BYTES 256u

/* Writes OpenSSL's names of the configured suites or groups, ':' between them, into
 * out[RN_CONFIG_NAMES_BYTES]. The text is empty if the list is empty. Returns out. */
const char *rn_config_cipher_text(const struct rn_config *cfg, char *out);
const char *rn_config_group_text(const struct rn_config *cfg, char *out);
