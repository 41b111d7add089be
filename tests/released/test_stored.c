/* tests/released/test_stored.c: a file of each format that a release has written opens, and nothing
 * in it is lost. The files in stored never change; a new format gets a new one. Run it in the root
 * of the tree. */
#include "rn_test.h"

#include <inttypes.h>

#include "codec/description.h"
#include "control/host/cores.h"
#include "control/shared/secret_file.h"
#include "control/members/state_file.h"
#include "harness/peer.h"
#include "quic/quic_priv.h"
#include "quic/sessions.h"
#include "quic/tls/tls_pvt.h"
#include "tools/ctl/doctor/doctor.h"
#include "unit/control/machine.h"
#include "util/err.h"

#define PAGES    "/sys/kernel/mm/hugepages/hugepages-2048kB/"
#define RMEM     "/proc/sys/net/core/rmem_max"
#define GOVERNOR "/sys/cpu1/governor"

static char text[4096], why[256];

/* Reads the file into text. Returns its length. */
static size_t stored(const char *name) {
  char path[128];
  snprintf(path, sizeof(path), "tests/released/stored/%s", name);
  FILE *file = fopen(path, "r");
  if (file == NULL) {
    fail_msg("%s cannot be opened", path);
    return 0;
  }
  const size_t len = fread(text, 1, sizeof(text) - 1, file);
  text[len] = '\0';
  fclose(file);
  return len;
}

/* ---- of a node ---- */

static void print_member(void *out, const struct rn_swim_update *u) {
  static const char *const states[] = { [RN_SWIM_ALIVE] = "alive",
                                        [RN_SWIM_SUSPECT] = "suspect",
                                        [RN_SWIM_FAILED] = "failed",
                                        [RN_SWIM_LEFT] = "left" };
  char addr[RN_ADDR_TEXT_BYTES];
  struct rn_swim_tags tags = u->tags;
  fprintf(out, "%.*s %s %" PRIu64 " %s", (int)u->node_id.len, u->node_id.p,
          rn_addr_text(&u->addr, addr), u->incarnation, states[u->state]);
  for (struct rn_bin_str key, value; rn_swim_next_tag(&tags, &key, &value);)
    fprintf(out, " %.*s=%.*s", (int)key.len, key.p, (int)value.len, value.p);
  fputc('\n', out);
}

static void state_file_1(void **state) {
  char members[512] = "";
  FILE *out = fmemopen(members, sizeof(members), "w");
  (void)state;
  assert_int_equal(rn_state_read(text, stored("state-1.json"), print_member, out, why, sizeof(why)),
                   RN_OK);
  fclose(out);
  assert_string_equal(members, "node-192.0.2.8:8080 192.0.2.8:8080 1700000000000 alive role=worker "
                               "zone=eu \"1\"\n"
                               "Z\xc3\xbcrich [2001:db8::9]:443 2 suspect\n"
                               "c 192.0.2.10:1 0 failed weight=3\n"
                               "d 192.0.2.11:65535 4 left\n");
}

/* Each byte of an epoch's secret is the number of that epoch. */
static void secret_file_1(void **state) {
  static const uint8_t epochs[] = { 1, 171 };
  struct rn_secrets s;
  (void)state;
  assert_int_equal(rn_secret_file_parse(text, stored("secret-1.txt"), &s, why, sizeof(why)), RN_OK);
  assert_int_equal(s.count, 2);
  for (size_t i = 0; i < 2; i++) {
    assert_int_equal(s.of[i].epoch, epochs[i]);
    for (size_t b = 0; b < 32; b++)
      assert_int_equal(s.of[i].bytes[b], epochs[i]);
  }
}

/* ---- of a client ---- */

static size_t bytes_of_hex(uint8_t *out, size_t cap) {
  size_t len = 0, more;
  for (char *rest = text, *line; (line = strsep(&rest, "\n")) != NULL;) {
    if (line[0] == '#' || line[0] == '\0')
      continue;
    assert_int_equal(OPENSSL_hexstr2buf_ex(out + len, cap - len, &more, line, '\0'), 1);
    len += more;
  }
  return len;
}

static void has_ticket(const struct rn_list *node, const char *server, const char *name,
                       const char *ticket, size_t params_bytes) {
  /* NOLINTNEXTLINE(bugprone-casting-through-void) */
  const struct rn_kept_ticket *k = RN_LIST_ENTRY(node, const struct rn_kept_ticket, node);
  char addr[RN_ADDR_TEXT_BYTES];
  const uint8_t *bytes;
  uint8_t key[64];
  size_t len;
  assert_string_equal(rn_addr_text(&k->server, addr), server);
  assert_string_equal(k->name, name);
  assert_int_equal(k->used, strstr(ticket, "used") != NULL);
  assert_int_equal(k->params.bytes, params_bytes);
  SSL_SESSION_get0_ticket(k->session, &bytes, &len);
  assert_int_equal(len, strlen(ticket));
  assert_memory_equal(bytes, ticket, len);
  assert_int_equal(SSL_SESSION_get_master_key(k->session, key, sizeof(key)), 32);
  assert_int_equal(key[31], 0x11);
}

static void sessions_file_1(void **state) {
  static struct peer client;
  char addr[RN_ADDR_TEXT_BYTES];
  uint8_t bytes[1024];
  (void)state;
  peer_prepare(&client, NULL, 1);
  peer_start(&client, NULL, &(struct rn_quic_tls_config){ .session_tickets = true });
  (void)stored("sessions-1.hex");
  assert_int_equal(rn_quic_sessions_load(client.q, bytes, bytes_of_hex(bytes, sizeof(bytes))),
                   RN_OK);
  assert_int_equal(client.q->kept_count, 1);
  const struct kept_token *token = client.q->kept_tokens;
  assert_string_equal(rn_addr_text(&token->server, addr), "192.0.2.8:8080");
  assert_int_equal(token->len, strlen("a token"));
  assert_memory_equal(token->bytes, "a token", token->len);
  const struct rn_kept_tickets *kept = &client.tls->kept;
  assert_int_equal(kept->count, 2);
  has_ticket(kept->list.next, "192.0.2.8:8080", "localhost", "a ticket", 9);
  has_ticket(kept->list.prev, "[2001:db8::9]:443", "", "a used ticket", 0);
  peer_stop(&client);
}

/* ---- of rpcnet-gen ---- */

static void reads_as(const struct rn_description *d, const struct rpcnet_type *type,
                     const char *bytes, size_t len, const char *wanted) {
  void *value = rpcnet_decode(d->codec, type, bytes, len, NULL);
  assert_non_null(value);
  (void)rpcnet_format(type, value, text, sizeof(text));
  assert_string_equal(text, wanted);
  free(value);
}

/* A line for each method: those of examples/kv.rpc.rs, then others with more kinds of types. */
static void descriptions_1(void **state) {
  static char line[1 << 16];
  uint32_t known = 0;
  (void)state;
  FILE *file = fopen("tests/released/stored/descriptions-1.jsonl", "r");
  while (file != NULL && fgets(line, sizeof(line), file) != NULL) {
    struct rpcnet_why wrong;
    struct rn_description *d = rn_description_new(line, strlen(line), 0, &wrong);
    assert_non_null(d);
    if (strcmp(d->method, "Kv.put") == 0) {
      known++;
      assert_false(d->takes_stream || d->gives_stream || d->idempotent);
      assert_non_null(strstr(d->docs, "Writes a value"));
      reads_as(d, d->request, "\1\0\0\0\0\0\0\0k\1\0\0\0\0\0\0\0v\1\7\0\0\0\0\0\0\0", 27,
               "PutRequest { key: \"k\", value: \"v\", if_version: Some(7) }");
      reads_as(d, d->error, "\1\0\0\0\1\0\0\0\0\0\0\0k", 13, "NotFound(\"k\")");
    } else if (strcmp(d->method, "Kv.scan") == 0) {
      known++;
      assert_true(d->takes_stream && d->gives_stream && d->response_is_result);
      reads_as(d, d->response, "\1\0\0\0\0\0\0\0", 8, "Err(EmptyKey)");
    }
    rn_description_free(d);
  }
  if (file != NULL)
    fclose(file);
  assert_int_equal(known, 2);
}

/* ---- of rpcnetctl, on made-up machines ---- */

static void put_record(const char *path, const char *name) {
  char change[sizeof(text) + 128];
  (void)stored(name);
  snprintf(change, sizeof(change), "%s=%s", path, text);
  machine_set(change);
}

static int end_machine(void **state) {
  (void)state;
  machine_end();
  return 0;
}

static void record_of_port_init_1_for_a_card(void **state) {
  (void)state;
  machine_begin("nic:" CARD);
  machine_set(PAGES "nr_hugepages=38|" PAGES "free_hugepages=38");
  put_record("/run/rpcnet/port/" CARD ".json", "port-nic-1.json");
  assert_int_equal(rn_host_fini(&m.host), RN_OK);
  assert_string_equal(m.steps,
                      "echo > " DEV "driver_override\n"
                      "echo " CARD " > " DEV "driver/unbind\n"
                      "echo " CARD " > /sys/bus/pci/drivers/ice/bind\n"
                      "ip link set dev ens1 mtu 9000 up\n"
                      "ip address replace 192.0.2.7/24 dev ens1 valid_lft 600 preferred_lft 500\n"
                      "ip -4 route add 10.0.0.1 dev ens1 scope link\n"
                      "ip -4 route add default via 10.0.0.1 dev ens1 table 7\n"
                      "ip -6 route add 2001:db8::/32 via fe80::1 dev ens1 metric 5\n"
                      "echo 8 > " PAGES "nr_hugepages\n");
}

/* The card is on NUMA node 1. Somebody else has added a page to node 0 since. */
static void record_of_port_init_1_with_numa_nodes(void **state) {
#define SMALL_PAGES(node) RN_HOST_NODE #node "/hugepages/hugepages-2048kB/nr_hugepages"
  (void)state;
  machine_begin("nic:" CARD);
  machine_set(RN_HOST_NODE "0/cpulist=0-3|" RN_HOST_NODE "1/cpulist=4-7|" DEV "numa_node=1");
  machine_set(SMALL_PAGES(0) "=23|" SMALL_PAGES(1) "=22");
  put_record("/run/rpcnet/port/" CARD ".json", "port-numa-1.json");
  assert_int_equal(rn_host_fini(&m.host), RN_OK);
  assert_string_equal(m.steps, "echo 4 > " SMALL_PAGES(0) "\necho 5 > " SMALL_PAGES(1) "\n");
}

static void record_of_port_init_1_for_an_interface(void **state) {
  (void)state;
  machine_begin("af_xdp:ens1");
  m.channels.combined_count = 2;
  m.hash_fields = RXH_IP_SRC | RXH_IP_DST | RXH_L4_B_0_1 | RXH_L4_B_2_3;
  m.offloads = 0;
  put_record("/run/rpcnet/port/ens1.json", "port-af_xdp-1.json");
  assert_int_equal(rn_host_fini(&m.host), RN_OK);
  assert_int_equal(m.channels.combined_count, 6);
  assert_int_equal(m.hash_fields, RXH_IP_SRC);
  assert_int_equal(m.offloads, ETH_FLAG_LRO);
}

/* After a boot only the change that was kept is left to undo. */
static void record_of_doctor_fix_1(void **state) {
  (void)state;
  for (int booted = 0; booted < 2; booted++) {
    machine_begin("af_xdp:ens1");
    machine_set(RMEM "=9|" GOVERNOR "=performance|/etc/sysctl.d/90-rpcnet-doctor.conf=x");
    machine_set(booted ? "/proc/sys/kernel/random/boot_id=second"
                       : "/proc/sys/kernel/random/boot_id=first");
    put_record("/var/lib/rpcnet-doctor/old.json", "doctor-fix-1.json");
    assert_int_equal(rn_doctor_undo(&m.host), booted ? 1 : 2);
    assert_string_equal(rn_host_read(&m.host, RMEM).text, "1");
    assert_string_equal(rn_host_read(&m.host, GOVERNOR).text, booted ? "performance" : "powersave");
    assert_false(rn_host_has(&m.host, "/etc/sysctl.d/90-rpcnet-doctor.conf"));
    machine_end();
  }
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(state_file_1),
    cmocka_unit_test(secret_file_1),
    cmocka_unit_test(sessions_file_1),
    cmocka_unit_test(descriptions_1),
    cmocka_unit_test_teardown(record_of_port_init_1_for_a_card, end_machine),
    cmocka_unit_test_teardown(record_of_port_init_1_with_numa_nodes, end_machine),
    cmocka_unit_test_teardown(record_of_port_init_1_for_an_interface, end_machine),
    cmocka_unit_test(record_of_doctor_fix_1),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
