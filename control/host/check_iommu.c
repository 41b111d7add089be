/* control/host/check_iommu.c: the IOMMU keeps a card within the memory of the process that has it.
 * vfio gives a process a whole IOMMU group, because the devices of one group can reach each
 * other. */
#include "control/host/check.h"

#include <string.h>

static bool applies(const struct rn_host *h) { return h->card.kind == RN_CARD_VFIO; }

/* Drivers that leave a device's DMA alone. */
static bool is_harmless(const char *driver) {
  return driver[0] == '\0' || strcmp(driver, "vfio-pci") == 0 || strcmp(driver, "pci-stub") == 0 ||
         strcmp(driver, "pcieport") == 0;
}

static void check_group(const struct rn_host *h, struct rn_finding *f) {
  const struct rn_card *c = &h->card;
  for (size_t i = 0;; i++) {
    const struct rn_word other =
        rn_host_match(h, i, "/sys/kernel/iommu_groups/%s/devices/*", c->group);
    if (other.text[0] == '\0')
      break;
    const struct rn_word driver = rn_host_link(h, RN_HOST_PCI "%s/driver", other.text);
    if (strcmp(other.text, c->pci) == 0 || is_harmless(driver.text))
      continue;
    rn_found(f, RN_CHECK_BROKEN, "IOMMU group %s also has %s, which the driver %s uses", c->group,
             other.text, driver.text);
    rn_wanted(f, "the card in a slot with a group of its own; or, if the machine can do without "
                 "that device, no driver on it");
    rn_command(f, "echo %s > " RN_HOST_PCI "%s/driver/unbind", other.text, other.text);
    return;
  }
  rn_found(f, RN_CHECK_FINE, "group %s", c->group);
}

static void check(const struct rn_host *h, struct rn_finding *f) {
  const struct rn_word lockdown = rn_host_read(h, "/sys/kernel/security/lockdown");
  if (h->card.by_uio && lockdown.text[0] != '\0' && strstr(lockdown.text, "[none]") == NULL) {
    rn_found(f, RN_CHECK_BROKEN, "the kernel is locked down, so %s may not map a card",
             rn_card_holder(&h->card));
    rn_wanted(f, "Secure Boot turned off; or an IOMMU and vfio-pci; or port.driver: af_xdp");
  } else if (h->card.no_iommu) {
    rn_found(f, RN_CHECK_NOTE,
             "%s works without an IOMMU, which is unsafe: through the card, the data plane can "
             "read and write all memory of the machine",
             h->card.by_uio ? rn_card_holder(&h->card) : "vfio");
  } else if (h->card.group[0] == '\0') {
    rn_found(f, RN_CHECK_BROKEN, "the machine has no IOMMU, or it is off");
    rn_wanted(f, "VT-d or AMD-Vi turned on in the firmware, and on Intel the kernel parameter "
                 "intel_iommu=on; or port.driver: af_xdp, which needs none; or the unsafe way of "
                 "nic-no-iommu.conf");
    rn_command(f, "dmesg | grep -e DMAR -e AMD-Vi");
  } else {
    check_group(h, f);
  }
}

const struct rn_check rn_check_iommu = {
  .applies = applies,
  .check = check,
  .privileges = "access to the firmware, and root on the host",
};
