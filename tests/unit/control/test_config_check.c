/* Keys that are valid by themselves but contradict each other. */
#include "tests/unit/control/config_case.h"

#include "util/err.h"

#define OWNED                   "port: {interface: e, mode: owned, addresses: [192.0.2.7/24]"
#define ROUTE(prefix, gateways) OWNED ", routes: [{prefix: " prefix ", gateways: [" gateways "]}]}"

#define TAPS  "port: {driver: nic, mode: owned, addresses: [192.0.2.7/24], "
#define VHOST "port: {driver: vhost_user, mode: owned, addresses: [192.0.2.7/24], "

static void contradictions_are_found(void **state) {
  (void)state;
  const struct {
    const char *text; /* one line, without the required sections */
    uint32_t column;
    const char *key, *part;
  } cases[] = {
    { "limits: {connections: 100, half_open: 200}", 39, "limits.half_open",
      "found 200; allowed: at most limits.connections, which is 100" },
    { "limits: {half_open: 8, signing_queue: 9}", 39, "limits.signing_queue",
      "at most limits.half_open, which is 8" },
    { "limits: {streams: 9999}", 19, "quic.max_concurrent_streams",
      "found 10000 by default; allowed: at most limits.streams, which is 9999" },
    { "limits: {connections: 65536}", 23, "limits.connections",
      "65536 connections need 770 MiB of limits.connection_heap, and it is 256MiB by default; "
      "allowed: connections: 21750 or less, or connection_heap: 770MiB or more" },
    { "limits: {connection_heap: 32MiB}", 27, "limits.connections",
      "and it is 32MiB; allowed: connections: 2635 or less, or connection_heap: 50MiB or more" },
    { "quic: {connection_window: 1MiB, stream_window: 2MiB}", 48, "quic.stream_window",
      "found 2MiB; allowed: at most quic.connection_window, which is 1MiB" },
    { "quic: {keep_alive_interval: 30s}", 29, "quic.keep_alive_interval",
      "found 30s; allowed: less than quic.max_idle_timeout, which is 30s by default" },
    { "rpc: {max_request_bytes: 512MiB}", 26, "rpc.max_request_bytes",
      "at most limits.request_buffer" },
    { "rpc: {max_item_bytes: 512MiB}", 23, "rpc.max_item_bytes", "at most limits.request_buffer" },
    { "node: {run_dir: run}", 17, "node.run_dir", "begin with /" },
    { "admin: {socket: ''}", 17, "admin.socket", "empty" },
    { "admin: {socket: "
      "01234567894567890123456789012345678901234567890123456789012345678901234567890123456789012345"
      "678901"
      "234}",
      17, "admin.socket", "too long" },
    { "http: {listen: localhost}", 16, "http.listen", "an address and a port" },
    { "http: {listen: 127.0.0.1}", 16, "http.listen", "an address and a port" },
    { "http: {listen: '::1'}", 16, "http.listen", "an address and a port" },
    { "lcores: {count: 2, cores: [1]}", 17, "lcores.count", "another number" },
    { "lcores: {cores: [1, 2, 1]}", 17, "lcores.cores", "[0] and [2] are the same" },
    { "lcores: {cores: [1, auto]}", 17, "lcores.cores", "auto must stand alone" },
    { "memory: {packet_buffers: 1024}", 26, "memory.packet_buffers",
      "fewer than port.rx_descriptors" },
    { "memory: {packet_memory: 16MiB, packet_buffers: 8192}", 25, "memory.packet_memory",
      "too small" },
    { "rpc: {methods: [{name: add}, {name: add}]}", 37, "rpc.methods[1]",
      "the method of rpc.methods[0] again" },
    { "rpc: {methods: [{name: add, max_request_bytes: 1GiB}]}", 24, "rpc.methods[0]",
      "more than limits.request_buffer" },
  };
  for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
    char text[512];
    snprintf(text, sizeof(text), "%s\n" CONFIG_PORT CONFIG_TLS, cases[i].text);
    enum rn_config_error_kind kind =
        strcmp(cases[i].part, "too long") == 0 ? RN_CONFIG_VALUE : RN_CONFIG_CONTRADICTION;
    config_one_error(text, kind, 1, cases[i].column, cases[i].key, cases[i].part);
  }
}

#define DIRECTOR                                                                                   \
  "cluster: {enabled: true}\n"                                                                     \
  "director: {enabled: true, routes: [{method: 'Work.*'}, {method: Work.all, call_all: true}, "    \
  "{method: '*'}]}\n"

#define CLUSTER "cluster: {enabled: true, tags: {zone: b}}\n"

static void rules_for_applications_make_sense(void **state) {
  (void)state;
  static const struct {
    const char *text, *others; /* text: one line in the section apps */
    uint32_t column;
    const char *key, *part;
  } cases[] = {
    { "socket: control.sock", "", 16, "apps.socket", "the same file as admin.socket" },
    { "socket: ''", "", 16, "apps.socket", "empty" },
    { "tags: {role: worker}", "", 14, "apps.tags", "needs cluster.enabled: true" },
    { "tags: {zone: a}", CLUSTER, 14, "apps.tags", "zone is one of cluster.tags" },
    { "tags: {rpcnet.swim: '2'}", CLUSTER, 14, "apps.tags", "rpcnet.swim is not to be set" },
    { "allow: [{user: a, methods: [b, ready]}]", "", 35, "apps.allow[0].methods[1]",
      "ready is a method that every node serves itself" },
    { "allow: [{user: a, methods: ['a*b']}]", "", 35, "apps.allow[0].methods[0]",
      "a*b has a * that is not at its end" },
    { "allow: [{user: a, methods: ['Work.a*']}]", DIRECTOR, 35, "apps.allow[0].methods[0]",
      "Work.a* is forwarded by a route of this node" },
  };
  for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
    char text[512];
    snprintf(text, sizeof(text), "apps: {%s}\n%s" CONFIG_PORT CONFIG_TLS, cases[i].text,
             cases[i].others);
    config_one_error(text, RN_CONFIG_CONTRADICTION, 1, cases[i].column, cases[i].key,
                     cases[i].part);
  }
  struct config_case c;
  config_load_good(
      &c, "apps: {group: 7, tags: {role: worker}, allow: [{user: billing, methods: "
          "['Billing.*', greet]}, {user: '12', methods: ['*']}]}\n" CLUSTER CONFIG_PORT CONFIG_TLS);
  assert_int_equal(c.cfg.apps.allow_count, 2);
  assert_int_equal(c.cfg.apps.allow[0].methods_count, 2);
  assert_string_equal(c.cfg.apps.allow[0].methods[1], "greet");
  assert_string_equal(c.cfg.apps.allow[1].user, "12");
  config_done(&c);
}

/* As many connections as the error message allows for a heap must be accepted. */
static void connections_fit_their_heap(void **state) {
  (void)state;
  static const char *const right[] = {
    "limits: {connections: 21750}",
    "limits: {connections: 65536, connection_heap: 770MiB}",
    "limits: {connections: 75, connection_heap: 2MiB}",
  };
  for (size_t i = 0; i < sizeof(right) / sizeof(right[0]); i++) {
    char text[512];
    struct config_case c;
    snprintf(text, sizeof(text), "%s\n" CONFIG_PORT CONFIG_TLS, right[i]);
    config_load_good(&c, text);
    config_done(&c);
  }
}

#define RULE "apps: {allow: [{user: billing, methods: ['Billing.*']}]}\n"

/* A value without effect is refused, and the error says where to set it instead. */
static void values_of_a_method_have_an_effect(void **state) {
  (void)state;
  static const struct {
    const char *method, *others, *part; /* part NULL: valid */
  } cases[] = {
    { "sleep", "", NULL },
    { "health", "", NULL },
    { "greet", "", NULL }, /* served by an application */
    { "Billing.charge", RULE, NULL },
    { "slep", RULE,
      "slep: this node neither serves nor forwards a method of this name, and apps.allow lets no "
      "application do so; it serves: echo " },
    { "echo_stream", "", "rpc.stream_item_timeout" },
    { "DirectorRegistry.get_worker", RULE, "neither serves nor forwards" },
    { "DirectorRegistry.get_worker", DIRECTOR, NULL },
    { "health", DIRECTOR, NULL }, /* the node's own, even with a route for * */
    { "sleep", DIRECTOR, "its calls are forwarded: set the timeout of its route" },
    { "Work.do", DIRECTOR, "its calls are forwarded: set the timeout of its route" },
    { "Work.all", DIRECTOR, "its calls go to every worker: set the timeout of its route" },
    { "Work.all, max_request_bytes: 1KiB", DIRECTOR, NULL },
    { "greet, early: true", "", NULL },
    { "gr*", "", "patterns are not allowed" },
    { "echo_stream, early: true", "", "never early" },
    { "Work.all, early: true", DIRECTOR, "never early" },
  };
  for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
    bool size_only = strchr(cases[i].method, ',') != NULL;
    char text[1024];
    snprintf(text, sizeof(text), "rpc: {methods: [{name: %s%s}]}\n%s" CONFIG_PORT CONFIG_TLS,
             cases[i].method, size_only ? "" : ", request_timeout: 5s", cases[i].others);
    if (cases[i].part != NULL) {
      config_one_error(text, RN_CONFIG_CONTRADICTION, 1, 24, "rpc.methods[0]", cases[i].part);
      continue;
    }
    struct config_case c;
    config_load_good(&c, text);
    config_done(&c);
  }
}

struct port_case {
  const char *text;
  uint32_t column;
  const char *key, *part;
};

static void ports_are_refused(const struct port_case *cases, size_t count) {
  for (size_t i = 0; i < count; i++) {
    char text[512];
    snprintf(text, sizeof(text), "%s\n" CONFIG_TLS, cases[i].text);
    config_one_error(text, RN_CONFIG_CONTRADICTION, 1, cases[i].column, cases[i].key,
                     cases[i].part);
  }
}

static void ports_are_whole(void **state) {
  (void)state;
  const struct port_case cases[] = {
    { "port: {driver: af_packet}", 16, "port.interface", "required by port.driver af_packet" },
    { "port: {driver: 'null', mode: owned, addresses: [192.0.2.7/24], interface: e}", 75,
      "port.interface", "a key of port.driver af_packet or af_xdp or udp; null has no such key" },
    { VHOST "socket: /a, interface: e}", 91, "port.interface",
      "a key of port.driver af_packet or af_xdp or udp; vhost_user has port.socket" },
    { "port: {interface: e, socket: /run/a.sock}", 30, "port.socket",
      "a key of port.driver vhost_user; af_packet has port.interface" },
    { "port: {interface: e, role: frontend}", 28, "port.role",
      "a key of port.driver vhost_user; af_packet has port.interface" },
    { VHOST "role: frontend}", 16, "port.socket",
      "required by port.driver vhost_user and not given" },
    { VHOST "mac: 52:54:00:12:34, socket: /a}", 73, "port.mac", "not a MAC address" },
    { VHOST "mac: 52:54:00:12:34:567, socket: /a}", 73, "port.mac", "not a MAC address" },
    { VHOST "mac: 01:00:5e:00:00:01, socket: /a}", 73, "port.mac", "multicast" },
    { VHOST "mac: 00:00:00:00:00:00, socket: /a}", 73, "port.mac", "all zero" },
    { "port: {interface: e, mac: 52:54:00:12:34:56}", 27, "port.mac", "vhost_user or dpdk" },
    { VHOST "socket: a.sock}", 76, "port.socket", "has to begin with /" },
    { VHOST "socket: '/run/a,b'}", 76, "port.socket", "one of , [ ]" },
    { "port: {driver: vhost_user, socket: /run/a.sock}", 16, "port.mode", "allowed: owned" },
    { "port: {interface: e, device: net_ring0}", 30, "port.device",
      "a key of port.driver nic or dpdk" },
    { TAPS "members: [net_tap0, net_tap1]}", 70, "port.members", "needs port.bond" },
    { TAPS "bond: lacp, members: [net_tap0]}", 82, "port.members", "at least two" },
    { TAPS "bond: lacp, members: [net_tap0, net_tap0]}", 82, "port.members", "listed twice" },
    { TAPS "bond: lacp, members: [net_tap0,a=1, net_tap1]}", 82, "port.members", "in quotes" },
    { TAPS "bond: lacp, members: [net_tap0, a+b]}", 82, "port.members", "has a + in it" },
    { TAPS "bond: lacp, members: [net_tap0, net_tap1], device: a}", 112, "port.device",
      "has no meaning with port.bond" },
    { "port: {driver: nic, bond: lacp, members: [net_tap0, net_tap1]}", 27, "port.bond",
      "needs port.mode: owned" },
    { "port: {interface: e, bond: lacp, members: [a, b]}", 43, "port.members",
      "needs port.driver: nic" },
    { "port: {interface: e, vlan: 7}", 28, "port.vlan", "name the VLAN's interface" },
    { "port: {driver: nic, device: net_tap0, vlan: 7}", 45, "port.vlan", "needs port.mode: owned" },
    { "port: {interface: e, xdp: copy}", 27, "port.xdp", "a key of port.driver af_xdp" },
    { "port: {driver: af_xdp, interface: e, bpf: off}", 43, "port.bpf", "allowed: auto, required" },
    { "port: {driver: nic, device: ens1}", 16, "memory.hugepages", "nic needs memory.hugepages" },
    { "port: {driver: dpdk, mode: owned, addresses: [192.0.2.7/24]}", 16, "port.device",
      "required by port.driver dpdk" },
    { "port: {driver: 'null'}", 16, "port.mode", "allowed: owned" },
    { "port: {driver: 'null', mode: owned, addresses: [192.0.2.7/24], bpf: required}", 69,
      "port.bpf", "allowed: auto, off" },
    { "port: {driver: udp, mode: owned}", 27, "port.mode", "allowed: shared" },
    { "port: {driver: udp, bpf: required}", 26, "port.bpf", "attaches no program" },
    { "port: {driver: udp, service_addresses: [10.0.0.1]}", 40, "port.service_addresses", "udp" },
    { "port: {interface: e, rx_descriptors: 1000}", 38, "port.rx_descriptors",
      "not a power of two" },
    { VHOST "socket: /s, rx_descriptors: 16384}\nmemory: {packet_buffers: 32768}", 96,
      "port.rx_descriptors", "too many for driver vhost_user" },
    { "port: {interface: e, tx_descriptors: 1000}", 38, "port.tx_descriptors",
      "not a power of two" },
    { "port: {interface: e, listen_port: 65530, dial_ports: 7}", 54, "port.dial_ports",
      "more ports than there are from port.listen_port to 65535" },
  };
  ports_are_refused(cases, sizeof(cases) / sizeof(cases[0]));
}

static void addresses_and_routes_fit_the_port(void **state) {
  (void)state;
  const struct port_case cases[] = {
    { "port: {interface: e, mode: owned}", 28, "port.addresses", "required by port.mode owned" },
    { "port: {interface: e, addresses: [192.0.2.7/24]}", 33, "port.addresses", "port.mode shared" },
    { "port: {interface: e, gateway4: 192.0.2.1}", 32, "port.gateway4",
      "no meaning in shared mode" },
    { OWNED ", gateway4: 192.0.2.7}", 72, "port.gateway4", "one of port.addresses itself" },
    { OWNED ", gateway4: 192.0.3.1}", 72, "port.gateway4", "on no link" },
    { OWNED ", gateway6: 2001:db8::1}", 72, "port.gateway6", "on no link" },
    { OWNED ", gateway6: fec0::1}", 72, "port.gateway6", "on no link" }, /* not link-local */
    { "port: {interface: e, routes: [{prefix: 10.0.0.0/8, gateways: [192.0.2.1]}]}", 30,
      "port.routes", "no meaning in shared mode" },
    { ROUTE("10.0.0.0", "192.0.2.1"), 100, "port.routes[0]", "not an address with a length" },
    { ROUTE("10.0.0.0/33", "192.0.2.1"), 103, "port.routes[0]", "not 0 to 32" },
    { ROUTE("10.0.0.1/8", "192.0.2.1"), 102, "port.routes[0]", "bits set beyond" },
    { ROUTE("10.0.0.0/8", ""), 102, "port.routes[0]", "gateways is empty" },
    { ROUTE("10.0.0.0/8", "router"), 102, "port.routes[0]", "not the address of a router" },
    { ROUTE("10.0.0.0/8", "224.0.0.1"), 102, "port.routes[0]", "not the address of a router" },
    { ROUTE("10.0.0.0/8", "fe80::1"), 102, "port.routes[0]", "another address family" },
    { ROUTE("10.0.0.0/8", "192.0.2.7"), 102, "port.routes[0]", "one of port.addresses itself" },
    { ROUTE("10.0.0.0/8", "10.0.0.1, 10.0.0.1"), 102, "port.routes[0]", "listed twice" },
    { ROUTE("'::/0'", "fe80::1"), 98, "port.routes[0]", "no address of the family" },
    { OWNED ", service_addresses: [203.0.113.7]}", 81, "port.service_addresses",
      "needs port.mode: shared" },
    { "port: {interface: e, service_addresses: [127.0.0.1]}", 41, "port.service_addresses[0]",
      "loopback" },
    { "port: {interface: e, service_addresses: ['::1']}", 41, "port.service_addresses[0]",
      "loopback" },
    { "port: {interface: e, service_addresses: [10.0.0.1/32]}", 41, "port.service_addresses[0]",
      "without prefix and port" },
    { "port: {interface: e, mode: owned, addresses: [192.0.2.7/24, 192.0.2.7/25]}", 46,
      "port.addresses", "[0] and [1] are the same" },
  };
  ports_are_refused(cases, sizeof(cases) / sizeof(cases[0]));
}

static void the_receive_queue_of_af_packet_needs_no_buffers(void **state) {
  (void)state;
  struct config_case c;
  config_load_good(&c, "port: {interface: e, rx_descriptors: 32768}\n" CONFIG_TLS);
  assert_int_equal(c.cfg.port.rx_descriptors, 32768);
  config_done(&c);
}

static void a_director_dials_from_ports_of_each_lcore(void **state) {
  (void)state;
  static const struct {
    const char *text;
    uint32_t ports;
  } cases[] = {
    { "port: {interface: e}", 1 },
    { "port: {interface: e}\nlcores: {count: 4}", 1 },
    { "port: {interface: e, dial_ports: 3}", 3 },
    { "port: {interface: e}\ncluster: {enabled: true}\ndirector: {enabled: true}", 16 },
    { "port: {interface: e}\ncluster: {enabled: true}\ndirector: {enabled: true}\n"
      "lcores: {count: 2}",
      32 },
    { "port: {interface: e}\ncluster: {enabled: true}\ndirector: {enabled: true}\n"
      "lcores: {count: 32}",
      1024 },
    { "port: {interface: e, driver: af_xdp}\ncluster: {enabled: true}\ndirector: {enabled: true}\n"
      "lcores: {count: 32}",
      64 },
    { "port: {interface: e, listen_port: 65530}\ncluster: {enabled: true}\n"
      "director: {enabled: true}",
      6 },
  };
  for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
    char text[512];
    struct config_case c;
    snprintf(text, sizeof(text), "%s\n" CONFIG_TLS, cases[i].text);
    config_load_good(&c, text);
    assert_int_equal(c.cfg.port.dial_ports, cases[i].ports);
    config_done(&c);
  }
}

static void keys_of_tls_need_each_other(void **state) {
  (void)state;
  config_one_error(CONFIG_PORT "tls: {cert: a.crt, key: a.key, require_client_cert: true}\n",
                   RN_CONFIG_CONTRADICTION, 2, 53, "tls.require_client_cert", "needs tls.ca");
  config_one_error(
      CONFIG_PORT
      "tls: {cert: a.crt, key: a.key, early_data: true, session_tickets_enabled: false}\n",
      RN_CONFIG_CONTRADICTION, 2, 44, "tls.early_data", "comes with a ticket");
  config_one_error(
      CONFIG_PORT
      "tls: {cert: a.crt, key: a.key, early_data: true}\nquic: {address_token_lifetime: none}\n",
      RN_CONFIG_CONTRADICTION, 2, 44, "tls.early_data", "from a proven address");
  config_one_error("rpc: {methods: [{name: fail, early: true}], access: [{method: f*, clients: "
                   "[]}]}\n" CONFIG_PORT "tls: {cert: a.crt, key: a.key, ca: ca.crt}\n",
                   RN_CONFIG_CONTRADICTION, 1, 24, "rpc.methods[0]", "never early");
  config_one_error(CONFIG_PORT "tls: {cert: a.crt, key: a.key, groups: [P-256, P-256]}\n",
                   RN_CONFIG_CONTRADICTION, 2, 40, "tls.groups", "[0] and [1] are the same");
  config_one_error(CONFIG_PORT "tls: {cert: a.crt, key: a.key, cipher_suites: "
                               "[TLS13_AES_128_GCM_SHA256, TLS13_AES_128_GCM_SHA256]}\n",
                   RN_CONFIG_CONTRADICTION, 2, 47, "tls.cipher_suites", "[0] and [1] are the same");
}

static void a_socket_path_has_to_fit(void **state) {
  (void)state;
  config_one_error(
      "admin: {socket: 0123456789012345678901234567890123456789}\n"
      "node: {run_dir: "
      "/0123456789012345678901234567890123456789012345678901234567890123456789}\n" CONFIG_PORT
          CONFIG_TLS,
      RN_CONFIG_CONTRADICTION, 1, 17, "admin.socket", "longer than the 107 bytes");
}

static void a_bad_value_contradicts_nothing(void **state) {
  (void)state;
  /* connections has no valid value, so half_open is not compared with the default of connections,
   * which is lower. */
  config_one_error("limits: {connections: 10k, half_open: 5000}\n" CONFIG_PORT CONFIG_TLS,
                   RN_CONFIG_VALUE, 1, 23, "limits.connections", "not a whole number");
}

static void fewer_connections_need_no_other_key(void **state) {
  (void)state;
  struct config_case c;
  config_load_good(&c, "limits: {connections: 100}\n" CONFIG_PORT CONFIG_TLS);
  assert_int_equal(c.cfg.limits.half_open, 100);
  assert_int_equal(c.cfg.limits.signing_queue, 100);
  assert_int_equal(c.cfg.limits.calls, c.cfg.limits.streams);
  config_done(&c);
}

#define TLS_CA "tls: {cert: a.crt, key: a.key, ca: clients.crt}\n"

static void rates_and_tracing_make_sense(void **state) {
  (void)state;
  const struct {
    const char *text;
    uint32_t column;
    const char *key, *part;
  } wrong[] = {
    { "rpc: {rates: [{method: 'a*b'}]}", 24, "rpc.rates[0]", "only at the end" },
    { "rpc: {rates: [{method: a}, {method: a}]}", 37, "rpc.rates[1]", "would never count" },
    { "rpc: {rates: [{method: a, clients: [dns:a]}]}", 24, "rpc.rates[0]", "needs tls.ca" },
    { "rpc: {rates: [{method: a, calls_per_second: unlimited, burst: 2}]}", 24, "rpc.rates[0]",
      "burst has no effect" },
    { "tracing: {endpoint: 'collector:4317'}", 21, "tracing.endpoint", "URL of OTLP/HTTP" },
    { "tracing: {endpoint: 'http://:4318'}", 21, "tracing.endpoint", "no host" },
    { "tracing: {endpoint: 'https://u:p@collector'}", 21, "tracing.endpoint", "password" },
    { "tracing: {ca: c, endpoint: 'http://collector'}", 15, "tracing.ca", "not an https URL" },
    { "tracing: {metadata: [Tenant]}", 21, "tracing.metadata", "only a-z" },
    { "tracing: {metadata: [a, a]}", 21, "tracing.metadata", "twice" },
  };
  for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
    char text[512];
    snprintf(text, sizeof(text), "%s\n" CONFIG_PORT CONFIG_TLS, wrong[i].text);
    config_one_error(text, RN_CONFIG_CONTRADICTION, 1, wrong[i].column, wrong[i].key,
                     wrong[i].part);
  }
}

static void rules_for_clients_make_sense(void **state) {
  (void)state;
  struct config_case c;
  config_load_good(&c, "rpc: {access: [{method: 'Billing.*', clients: ['spiffe://a.org/billing/*', "
                       "'dns:Ops.a.org']}, {method: sleep, clients: []}]}\n" CONFIG_PORT TLS_CA);
  assert_int_equal(c.cfg.rpc.access_count, 2);
  assert_string_equal(c.cfg.rpc.access[0].clients[1], "dns:ops.a.org");
  assert_int_equal(c.cfg.rpc.access[1].clients_count, 0);
  config_done(&c);
  static const struct {
    const char *rules, *tls;
    enum rn_config_error_kind kind;
    uint32_t column;
    const char *key, *part;
  } wrong[] = {
    { "{method: a, clients: []}", CONFIG_TLS, RN_CONFIG_CONTRADICTION, 15, "rpc.access",
      "needs tls.ca: without it clients are not asked for a certificate" },
    { "{method: a}", TLS_CA, RN_CONFIG_MISSING, 16, "rpc.access[0]", "clients is required" },
    { "{method: '*.a', clients: []}", TLS_CA, RN_CONFIG_CONTRADICTION, 41, "rpc.access[0]",
      "*.a: a * is allowed only at the end of a method" },
    { "{method: a, clients: []}, {method: a, clients: []}", TLS_CA, RN_CONFIG_CONTRADICTION, 63,
      "rpc.access[1]", "a: an earlier rule has the same method" },
    { "{method: a, clients: ['*']}", TLS_CA, RN_CONFIG_VALUE, 38, "rpc.access[0].clients[0]",
      "begins with none of spiffe://, dns: and sha256:" },
  };
  for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
    char text[512];
    snprintf(text, sizeof(text), "rpc: {access: [%s]}\n" CONFIG_PORT "%s", wrong[i].rules,
             wrong[i].tls);
    config_one_error(text, wrong[i].kind, 1, wrong[i].column, wrong[i].key, wrong[i].part);
  }
}

static void owned_mode_without_a_kernel_is_fine(void **state) {
  (void)state;
  struct config_case c;
  config_load_good(&c,
                   "port: {driver: 'null', mode: owned, addresses: [192.0.2.7/24]}\n" CONFIG_TLS);
  assert_int_equal(c.cfg.port.driver, RN_CONFIG_DRIVER_null);
  config_done(&c);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(contradictions_are_found),
    cmocka_unit_test(rules_for_applications_make_sense),
    cmocka_unit_test(connections_fit_their_heap),
    cmocka_unit_test(values_of_a_method_have_an_effect),
    cmocka_unit_test(rules_for_clients_make_sense),
    cmocka_unit_test(rates_and_tracing_make_sense),
    cmocka_unit_test(ports_are_whole),
    cmocka_unit_test(addresses_and_routes_fit_the_port),
    cmocka_unit_test(the_receive_queue_of_af_packet_needs_no_buffers),
    cmocka_unit_test(a_director_dials_from_ports_of_each_lcore),
    cmocka_unit_test(keys_of_tls_need_each_other),
    cmocka_unit_test(a_socket_path_has_to_fit),
    cmocka_unit_test(a_bad_value_contradicts_nothing),
    cmocka_unit_test(fewer_connections_need_no_other_key),
    cmocka_unit_test(owned_mode_without_a_kernel_is_fine),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
