/* tests/unit/control/test_multus.c: ${multus:NETWORK:FIELD} in a configuration. */
#include "rn_cases.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "control/config/config_expand.h"

static void use_sample(void) {
  char path[1024];
  const char *root = getenv("RN_SOURCE_ROOT");
  (void)snprintf(path, sizeof(path), "%s/tests/kubernetes/annotations.txt",
                 root != NULL ? root : ".");
  setenv("RPCNET_NETWORK_STATUS", path, 1);
}

static void use_text(const char *text) {
  char path[64];
  const int fd = memfd_create("status", 0);
  assert_int_equal(write(fd, text, strlen(text)), strlen(text));
  (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
  setenv("RPCNET_NETWORK_STATUS", path, 1);
}

static void gives(const char *text, const char *value) {
  char out[RN_CONFIG_EXPANDED_BYTES];
  size_t len;
  if (!rn_config_expand(text, strlen(text), out, &len) || strcmp(out, value) != 0)
    fail_msg("%s: %s", text, out);
}

static void fails(const char *text, const char *why) {
  char out[RN_CONFIG_EXPANDED_BYTES];
  size_t len;
  if (rn_config_expand(text, strlen(text), out, &len) || strstr(out, why) == NULL)
    fail_msg("%s: %s", text, out);
}

TEST(fields_come_from_the_annotations_of_a_pod) {
  use_sample();
  gives("${multus:rpcnet:pci},rx_low_latency=1", "0000:3b:02.0,rx_low_latency=1");
  gives("${multus:rpcnet:ipv4}/24", "192.0.2.17/24");
  gives("[${multus:rpcnet/rpcnet:ipv6}]:8080", "[2001:db8::17]:8080");
  gives("${multus:rpcnet:interface} ${multus:rpcnet:mac}", "net1 02:00:00:00:00:17");
  gives("${multus:pair@net3:pci}", "0000:5e:02.1");
  gives("${multus:cbr0:ipv4}", "10.244.1.7");
}

TEST(the_file_may_have_the_status_alone) {
  use_text("\r\n[{\"name\": \"a/n\", \"ips\": [\"192.0.2.5/24\"]}, {\"name\": \"b/n\"}]");
  gives("${multus:a/n:ipv4}", "192.0.2.5");
  fails("${multus:n:ipv4}", "name one in full; it has a/n, b/n");
}

TEST(a_wrong_query_names_its_cause) {
  use_sample();
  fails("${multus:rpc:pci}", "no such network; it has cbr0@eth0, rpcnet/rpcnet@net1,");
  fails("${multus:other/rpcnet:pci}", "no such network");
  fails("${multus:pair:pci}", "several such networks");
  fails("${multus:pair@net2:ipv4}", "IPAM");
  fails("${multus:cbr0:ipv6}", "IPAM");
  fails("${multus:cbr0:pci}", "PCIDEVICE_");
  fails("${multus:rpcnet}", "NETWORK:FIELD");
  fails("${multus:rpcnet:ip}", "NETWORK:FIELD");
  fails("${multus::pci}", "NETWORK:FIELD");
}

TEST(a_wrong_file_names_its_cause) {
  static const char *const cases[][2] = {
    { "", "some seconds after" },
    { "k8s.v1.cni.cncf.io/networks=\"n\"", "some seconds after" },
    { "k8s.v1.cni.cncf.io/network-status=\"[{\"", "not valid JSON" },
    { "[{\"name\": ", "not valid JSON" },
    { "k8s.v1.cni.cncf.io/networks-status=\"[]\"", "update Multus" },
    { "[]", "it has none" },
    { "[7, {\"name\": \"n\", \"ips\": {}}]", "has no ipv4" },
  };
  for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
    use_text(cases[i][0]);
    fails("${multus:n:ipv4}", cases[i][1]);
  }
  setenv("RPCNET_NETWORK_STATUS", "/dev/zero", 1);
  fails("${multus:n:ipv4}", "/dev/zero: File too large");
}

TEST(an_environment_variable_may_be_named_multus) {
  gives("${multus:-a:pci}", "a:pci");
  setenv("multus", "set", 1);
  gives("${multus}", "set");
}
