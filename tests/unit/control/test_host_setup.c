/* tests/unit/control/test_host_setup.c: `port init` and `port fini` on a made-up machine. */
#include <errno.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "machine.h"
#include "rn_test.h"
#include "util/err.h"

#define PAGES "/sys/kernel/mm/hugepages/hugepages-2048kB/"
#define LINK                                                                                       \
  "/ip/"                                                                                           \
  "address_show_dev_ens1=[{\"ifname\":\"ens1\",\"flags\":[\"UP\"],\"mtu\":9000,\"addr_info\":["    \
  "{\"family\":\"inet\",\"local\":\"192.0.2.7\",\"prefixlen\":24,\"scope\":\"global\","            \
  "\"valid_life_time\":600,\"preferred_life_time\":500},"                                          \
  "{\"family\":\"inet6\",\"local\":\"fe80::7\",\"prefixlen\":64,\"scope\":\"link\"}]}]|"
#define ROUTES                                                                                     \
  "/ip/-4_route_show_table_all_dev_ens1=[{\"dst\":\"default\",\"gateway\":\"10.0.0.1\","           \
  "\"table\":\"7\"},{\"dst\":\"10.0.0.1\",\"scope\":\"link\"},"                                    \
  "{\"dst\":\"192.0.2.0/24\",\"protocol\":\"kernel\"}]|"
#define SSH(ends) "/proc/self/status=PPid:\t7|/proc/7/environ=SSH_CONNECTION=" ends "|"

/* A card that the kernel uses, and too few huge pages. */
static int setup(void **state) {
  (void)state;
  machine_begin("nic:ens1");
  machine_unbind();
  machine_set(LINK ROUTES PAGES "nr_hugepages=8|" PAGES "free_hugepages=8");
  return 0;
}

static int teardown(void **state) {
  (void)state;
  machine_end();
  return 0;
}

static bool is_as_before(void) {
  return strcmp(rn_host_link(&m.host, DEV "driver").text, "ice") == 0 &&
         strcmp(rn_host_read(&m.host, DEV "driver_override").text, "vfio-pci") != 0 &&
         rn_host_number(&m.host, PAGES "nr_hugepages") == 8 &&
         rn_host_match(&m.host, 0, "/run/rpcnet/port/*").text[0] == '\0';
}

static void fini_puts_back_what_init_found(void **state) {
  (void)state;
  assert_int_equal(rn_host_init(&m.host, false), RN_OK);
  assert_int_equal(rn_host_init(&m.host, false), RN_OK); /* finds nothing to do */
  assert_int_equal(rn_host_fini(&m.host), RN_OK);
  assert_string_equal(
      m.steps, "echo 38 > " PAGES "nr_hugepages\n"
               "modprobe vfio-pci\n"
               "echo vfio-pci > " DEV "driver_override\n"
               "echo " CARD " > " DEV "driver/unbind\n"
               "echo " CARD " > /sys/bus/pci/drivers/vfio-pci/bind\n"
               "# These keys give the node what ens1 had:\n#   port:\n#     driver: nic\n"
               "#     device: \"" CARD "\"\n#     mode: owned\n#     mtu: 9000\n#     addresses:\n"
               "#       - \"192.0.2.7/24\"\n#     gateway4: \"10.0.0.1\"\n"
               "echo > " DEV "driver_override\n"
               "echo " CARD " > " DEV "driver/unbind\n"
               "echo " CARD " > /sys/bus/pci/drivers/ice/bind\n"
               "ip link set dev ens1 mtu 9000 up\n"
               "ip address replace 192.0.2.7/24 dev ens1 valid_lft 600 preferred_lft 500\n"
               "ip -4 route add 10.0.0.1 dev ens1 scope link\n"
               "ip -4 route add default via 10.0.0.1 dev ens1 table 7\n"
               "echo 8 > " PAGES "nr_hugepages\n");
  assert_true(is_as_before());
  assert_int_equal(rn_host_fini(&m.host), RN_ERR_NOENT);
}

static void an_interface_in_use_needs_force(void **state) {
  static const char *const rows[][2] = {
    { "/ip/-4_route_show_table_all_default=[{\"dev\":\"ens1\"}]", "default route" },
    { "/ip/-6_route_show_table_all_default=[{\"nexthops\":[{\"dev\":\"ens1\"}]}]",
      "default route" },
    { SSH("198.51.100.9 50000 192.0.2.7 22"), "SSH session" },
    { SSH("fe80::9%ens1 50000 fe80::7%ens1 22"), "SSH session" },
    { SSH("10.1.1.1 1 10.2.2.2 22") "/ip/route_get_10.1.1.1=[{\"dev\":\"ens1\"}]", "SSH session" },
    { "/sys/class/net/ens1/upper_bond0=", "bond0 depends on ens1" },
    { DEV "sriov_numvfs=2", "virtual functions" },
  };
  for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
    machine_set(rows[i][0]);
    assert_int_equal(rn_host_init(&m.host, false), RN_ERR_REFUSED);
    assert_non_null(strstr(m.host.why, rows[i][1]));
    assert_true(is_as_before());
    assert_int_equal(rn_host_init(&m.host, true), RN_OK);
    teardown(state);
    setup(state);
  }
  machine_set(
      SSH("10.1.1.1 1 10.2.2.2 22") "/ip/-4_route_show_table_all_default=[{\"dev\":\"e\"}]");
  assert_int_equal(rn_host_init(&m.host, false), RN_OK);
}

static void nothing_is_changed_without_an_iommu(void **state) {
  (void)state;
  machine_set(DEV "iommu_group");
  assert_int_equal(rn_host_init(&m.host, true), RN_ERR_REFUSED);
  assert_true(is_as_before());
}

static void without_an_iommu_uio_takes_the_card_once_it_is_loaded(void **state) {
  (void)state;
  machine_set(DEV "iommu_group|/sys/bus/pci/drivers/uio_pci_generic/bind=");
  assert_int_equal(rn_host_init(&m.host, false), RN_OK);
  assert_string_equal(rn_host_link(&m.host, DEV "driver").text, "uio_pci_generic");
  m.open_error = EBUSY;
  assert_int_equal(rn_host_fini(&m.host), RN_ERR_REFUSED);
  m.open_error = 0;
  assert_int_equal(rn_host_fini(&m.host), RN_OK);
  assert_true(is_as_before());
}

static void a_card_without_a_reset_is_stopped_before_it_gets_its_addresses(void **state) {
  (void)state;
  machine_set(DEV "reset");
  assert_int_equal(rn_host_init(&m.host, false), RN_OK);
  assert_int_equal(rn_host_fini(&m.host), RN_OK);
  assert_non_null(strstr(m.steps, "ip link set dev ens1 up\nip link set dev ens1 down\n"
                                  "ip link set dev ens1 mtu 9000 up\nip address"));
}

static void too_few_huge_pages_leave_the_card_alone(void **state) {
  (void)state;
  m.most_pages = 20;
  assert_int_equal(rn_host_init(&m.host, false), RN_ERR_LIMIT);
  assert_non_null(strstr(m.host.why, "hugepages=38"));
  assert_true(is_as_before());
}

static void a_card_that_vfio_refuses_goes_back_at_once(void **state) {
  (void)state;
  machine_set("/refuses=");
  assert_int_equal(rn_host_init(&m.host, false), RN_ERR_SYS);
  assert_non_null(strstr(m.host.why, "vfio-pci/bind: Invalid argument"));
  assert_string_equal(rn_host_link(&m.host, DEV "driver").text, "ice");
  assert_non_null(strstr(m.steps, "ip address replace 192.0.2.7/24"));
}

static void fini_keeps_what_it_could_not_put_back(void **state) {
  (void)state;
  assert_int_equal(rn_host_init(&m.host, false), RN_OK);
  m.open_error = EBUSY;
  assert_int_equal(rn_host_fini(&m.host), RN_ERR_REFUSED);
  m.open_error = 0;
  m.changes_left = 4;
  assert_int_equal(rn_host_fini(&m.host), RN_ERR_SYS);
  m.changes_left = UINT32_MAX;
  assert_int_equal(rn_host_fini(&m.host), RN_OK);
  assert_true(is_as_before());
}

static void fini_leaves_the_huge_pages_of_others(void **state) {
  (void)state;
  assert_int_equal(rn_host_init(&m.host, false), RN_OK);
  machine_set(PAGES "nr_hugepages=138");
  assert_int_equal(rn_host_fini(&m.host), RN_OK);
  assert_int_equal(rn_host_number(&m.host, PAGES "nr_hugepages"), 108);
}

/* A child runs init and fini, and ends before its nth change. Both together make 13. */
static void fini_works_after_a_kill_at_each_step(void **state) {
  (void)state;
  for (uint32_t nth = 0; nth < 13; nth++) {
    int status = -1;
    if (fork() == 0) {
      m.changes_left = nth;
      m.is_killed = true;
      (void)rn_host_init(&m.host, false);
      (void)rn_host_fini(&m.host);
      _exit(1);
    }
    assert_true(wait(&status) > 0 && status == 0);
    assert_int_equal(rn_host_fini(&m.host), RN_OK);
    assert_true(is_as_before());
  }
}

static void addresses_that_were_set_since_an_init_are_the_ones_that_come_back(void **state) {
  (void)state;
  assert_int_equal(rn_host_init(&m.host, false), RN_OK);
  machine_unbind(); /* by hand */
  machine_set(
      "/ip/address_show_dev_ens1=[{\"ifname\":\"ens1\",\"addr_info\":[{\"local\":\"10.9.9.9\"}]}]");
  assert_int_equal(rn_host_init(&m.host, false), RN_OK);
  machine_unbind();
  machine_set("/ip/address_show_dev_ens1=[{\"ifname\":\"ens1\"}]");
  assert_int_equal(rn_host_init(&m.host, false), RN_OK);
  assert_int_equal(rn_host_fini(&m.host), RN_OK);
  assert_non_null(strstr(m.steps, "ip address replace 10.9.9.9"));
}

static void a_directory_that_others_can_write_is_not_obeyed(void **state) {
  char path[RN_HOST_PATH_BYTES];
  (void)state;
  assert_int_equal(rn_host_init(&m.host, false), RN_OK);
  assert_int_equal(chmod(rn_host_path(&m.host, path, "/run/rpcnet/port"), 0757), 0);
  assert_int_equal(rn_host_fini(&m.host), RN_ERR_STATE);
}

static void a_damaged_file_is_named(void **state) {
  (void)state;
  machine_set("/run/rpcnet/port/" CARD ".json={");
  assert_int_equal(rn_host_fini(&m.host), RN_ERR_SYS);
  assert_non_null(strstr(m.host.why, CARD ".json is damaged"));
}

static void settings_of_an_interface_go_back_to_what_they_were(void **state) {
  (void)state;
  machine_begin("af_xdp:ens1");
  m.cfg.lcores.count = 2;
  m.channels.combined_count = 6;
  m.hash_fields = RXH_IP_SRC;
  m.offloads = ETH_FLAG_LRO | ETH_FLAG_RXHASH;
  assert_int_equal(rn_host_init(&m.host, false), RN_OK);
  assert_int_equal(m.offloads, ETH_FLAG_RXHASH);
  m.cfg.lcores.count = 4;
  assert_int_equal(rn_host_init(&m.host, false), RN_OK);
  assert_int_equal(m.channels.combined_count, 4);
  assert_int_equal(rn_host_fini(&m.host), RN_OK);
  assert_string_equal(m.steps,
                      "ethtool -L ens1 combined 2\nethtool -N ens1 rx-flow-hash udp4 sdfn\n"
                      "ethtool -K ens1 lro off\nethtool -L ens1 combined 4\n"
                      "ethtool -K ens1 lro on\nethtool -N ens1 rx-flow-hash udp4 s\n"
                      "ethtool -L ens1 combined 6\n");
  assert_true(m.channels.combined_count == 6 && m.hash_fields == RXH_IP_SRC &&
              m.offloads == (ETH_FLAG_LRO | ETH_FLAG_RXHASH));
}

/* ---- a bond of ens1 and a second card, which has no driver ---- */

#define SECOND     "0000:3b:00.1"
#define SECOND_DEV RN_HOST_PCI SECOND "/"

static const struct rn_host_ops *first_ops;

static int write_for_both(const char *path, const char *text) {
  if (strcmp(text, SECOND) != 0)
    return first_ops->write(path, text);
  machine_set(strstr(path, "unbind") != NULL ? SECOND_DEV "driver"
                                             : SECOND_DEV "driver>../vfio-pci");
  return 0;
}

static int setup_bond(void **state) {
  static struct rn_host_ops ops;
  setup(state);
  first_ops = m.host.ops;
  ops = *first_ops;
  ops.write = write_for_both;
  m.host.ops = &ops;
  machine_set(SECOND_DEV "vendor=0x8086|" SECOND_DEV "class=0x020000|" SECOND_DEV
                         "iommu_group>../13|"
                         "/sys/kernel/iommu_groups/13/devices/" SECOND "=|/dev/vfio/13=");
  return rn_config_of_port("nic:ens1+" SECOND, &m.cfg);
}

static void init_and_fini_cover_each_member(void **state) {
  (void)state;
  assert_int_equal(rn_host_init(&m.host, false), RN_OK);
  assert_string_equal(rn_host_link(&m.host, DEV "driver").text, "vfio-pci");
  assert_string_equal(rn_host_link(&m.host, SECOND_DEV "driver").text, "vfio-pci");
  assert_int_equal(rn_host_number(&m.host, PAGES "nr_hugepages"),
                   rn_config_packet_memory_mb(&m.cfg) / 2);
  assert_int_equal(rn_host_fini(&m.host), RN_OK);
  assert_false(rn_host_link(&m.host, SECOND_DEV "driver").text[0]);
  assert_true(is_as_before());
  assert_int_equal(rn_host_fini(&m.host), RN_ERR_NOENT);
}

static void no_member_is_taken_if_the_last_cannot_be(void **state) {
  (void)state;
  machine_set(SECOND_DEV "iommu_group");
  assert_int_equal(rn_host_init(&m.host, true), RN_ERR_REFUSED);
  assert_true(is_as_before());
}

static void a_member_that_is_gone_does_not_hold_up_fini(void **state) {
  (void)state;
  assert_int_equal(rn_host_init(&m.host, false), RN_OK);
  machine_set(RN_HOST_PCI SECOND);
  assert_int_equal(rn_host_fini(&m.host), RN_ERR_REFUSED);
  assert_non_null(strstr(m.host.why, SECOND));
  assert_string_equal(rn_host_link(&m.host, DEV "driver").text, "ice");
}

static void members_take_the_cards_of_a_variable_in_turn_and_once(void **state) {
  static const char *const rows[][2] = { { CARD "," SECOND, "" },
                                         { CARD, "fewer cards" },
                                         { CARD ",ens1", "twice" } };
  (void)state;
  assert_int_equal(rn_config_of_port("nic:env:RN_CARDS+env:RN_CARDS", &m.cfg), RN_OK);
  m.host.member = 1;
  for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
    setenv("RN_CARDS", rows[i][0], 1);
    rn_card_find(&m.host);
    assert_non_null(strstr(m.host.card.missing, rows[i][1]));
    assert_int_equal(strcmp(m.host.card.pci, SECOND) == 0, i == 0);
  }
}

#define BOND(name) cmocka_unit_test_setup_teardown(name, setup_bond, teardown)
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void) {
  const struct CMUnitTest tests[] = {
    CASE(fini_puts_back_what_init_found),
    CASE(an_interface_in_use_needs_force),
    CASE(nothing_is_changed_without_an_iommu),
    CASE(without_an_iommu_uio_takes_the_card_once_it_is_loaded),
    CASE(a_card_without_a_reset_is_stopped_before_it_gets_its_addresses),
    CASE(too_few_huge_pages_leave_the_card_alone),
    CASE(a_card_that_vfio_refuses_goes_back_at_once),
    CASE(fini_keeps_what_it_could_not_put_back),
    CASE(fini_leaves_the_huge_pages_of_others),
    CASE(fini_works_after_a_kill_at_each_step),
    CASE(addresses_that_were_set_since_an_init_are_the_ones_that_come_back),
    CASE(a_directory_that_others_can_write_is_not_obeyed),
    CASE(a_damaged_file_is_named),
    BOND(init_and_fini_cover_each_member),
    BOND(no_member_is_taken_if_the_last_cannot_be),
    BOND(a_member_that_is_gone_does_not_hold_up_fini),
    BOND(members_take_the_cards_of_a_variable_in_turn_and_once),
    cmocka_unit_test_teardown(settings_of_an_interface_go_back_to_what_they_were, teardown),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
