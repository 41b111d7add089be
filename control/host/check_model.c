/* control/host/check_model.c: what single models of cards need beyond their driver. */
#include "control/host/check.h"

#include <string.h>

#define VENDOR_INTEL  0x8086
#define VENDOR_AMAZON 0x1d0f
#define POLLS         ",control_path_poll_interval="
#define DDP           "/intel/ice/ddp"
#define PACKAGE       "/lib/firmware" DDP "/ice.pkg"

/* The PCI devices of the driver ice, as ranges. Their virtual functions (0x1889) need no
 * package. */
static bool is_ice(const struct rn_host *h) {
  static const int64_t ranges[][2] = { { 0x0dbd, 0x0dbd }, { 0x0dcd, 0x0dcd }, { 0x124c, 0x124f },
                                       { 0x12d1, 0x12de }, { 0x151d, 0x151d }, { 0x1591, 0x1593 },
                                       { 0x1599, 0x159b }, { 0x1888, 0x1888 }, { 0x188a, 0x189a },
                                       { 0x579c, 0x579f } };
  const int64_t device = rn_host_number(h, RN_HOST_PCI "%s/device", h->card.pci);
  for (size_t i = 0; i < sizeof(ranges) / sizeof(ranges[0]); i++) {
    if (device >= ranges[i][0] && device <= ranges[i][1])
      return h->card.vendor == VENDOR_INTEL;
  }
  return false;
}

static bool applies(const struct rn_host *h) {
  return h->card.kind == RN_CARD_VFIO && (h->card.vendor == VENDOR_AMAZON || is_ice(h));
}

/* The driver also takes a file that is named after the card's serial number. */
static bool has_package_in(const struct rn_host *h, const char *directory) {
  return rn_host_has(h, "%s/ice.pkg", directory) ||
         rn_host_match(h, 0, "%s/ice-????????????????.pkg", directory).text[0] != '\0';
}

/* Looks where ice_load_pkg of DPDK does. */
static bool has_package(const struct rn_host *h) {
  const struct rn_word own = rn_host_read(h, "/sys/module/firmware_class/parameters/path");
  return (own.text[0] != '\0' && has_package_in(h, own.text)) ||
         has_package_in(h, "/lib/firmware/updates" DDP) || has_package_in(h, "/lib/firmware" DDP);
}

static void check_ice(const struct rn_host *h, struct rn_finding *f) {
  const char *device = rn_config_port_device(&h->cfg->port, h->member);
  const char *argument = strstr(device, ",ddp_pkg_file=");
  const enum rn_verdict without =
      strstr(device, ",safe-mode-support=1") != NULL ? RN_CHECK_SLOW : RN_CHECK_BROKEN;
  struct rn_word named = { "" };
  if (argument != NULL)
    (void)sscanf(argument, ",ddp_pkg_file=%127[^,]", named.text);
  if (argument != NULL ? rn_host_has(h, "%s", named.text) : has_package(h)) {
    rn_found(f, RN_CHECK_FINE, "the driver ice finds its package");
  } else if (argument != NULL) {
    rn_found(f, without, "there is no file %s, which ddp_pkg_file names", named.text);
    rn_wanted(f, "that file, in a container too");
  } else if (rn_host_has(h, PACKAGE ".xz") || rn_host_has(h, PACKAGE ".zst")) {
    rn_found(f, without, "the driver ice needs " PACKAGE ", and cannot read a compressed one");
    rn_command(f, "%s > " PACKAGE,
               rn_host_has(h, PACKAGE ".xz") ? "xzcat " PACKAGE ".xz" : "zstdcat " PACKAGE ".zst");
  } else {
    rn_found(f, without, "the driver ice needs " PACKAGE ", which is missing");
    rn_wanted(f, "that file, from the machine's firmware packages; in a container, "
                 "-v /lib/firmware:/lib/firmware:ro");
  }
}

static void check(const struct rn_host *h, struct rn_finding *f) {
  if (h->card.vendor != VENDOR_AMAZON) {
    check_ice(h, f);
    return;
  }
  if (strcmp(rn_card_holder(&h->card), RN_CARD_IGB_UIO) == 0) { /* /sys hides its parameter */
    rn_found(f, RN_CHECK_NOTE, "an ena card sends slowly without write-combining");
    rn_wanted(f, RN_CARD_IGB_UIO " loaded with wc_activate=1");
    return;
  }
  if (h->card.by_uio && strstr(rn_config_port_device(&h->cfg->port, h->member), POLLS) == NULL) {
    rn_found(f, RN_CHECK_BROKEN, RN_CARD_UIO " passes on no interrupts of an ena card");
    rn_wanted(f, "port.device: \"%s" POLLS "500\"", h->card.pci);
    return;
  }
  /* Nothing shows from outside whether the module has Amazon's patch. */
  rn_found(f, RN_CHECK_NOTE,
           "an ena card sends slowly without write-combining, which the vfio-pci of an ordinary "
           "kernel lacks");
  rn_wanted(f,
            "vfio-pci with the patch of Amazon's guide to the ENA driver of DPDK; or port.driver: "
            "af_xdp");
}

const struct rn_check rn_check_model = {
  .applies = applies,
  .check = check,
  .privileges = "root on the host, or the right to change the node's container",
};
