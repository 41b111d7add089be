/* control/host/check_access.c: the device files through which a process gets the card. */
#include "control/host/check.h"

#include <errno.h>
#include <linux/capability.h>
#include <string.h>

#define VFIO_FILE "/dev/vfio/vfio"

static bool has_driver(const struct rn_host *h) {
  return h->card.kind == RN_CARD_MLX5
             ? rn_host_has(h, RN_HOST_PCI "%s/infiniband_verbs", h->card.pci)
             : strcmp(h->card.driver, rn_card_holder(&h->card)) == 0;
}

/* The file that a process needs besides that of rn_card_open. 0 or an errno. */
static int find_first_file(const struct rn_host *h, char file[RN_HOST_WORD_BYTES]) {
  char path[RN_HOST_PATH_BYTES];
  if (h->card.kind != RN_CARD_VFIO)
    return 0;
  if (!h->card.by_uio)
    return h->ops->open(rn_host_path(h, path, VFIO_FILE));
  snprintf(file, RN_HOST_WORD_BYTES, "/dev/%.32s",
           rn_host_match(h, 0, RN_HOST_PCI "%s/uio/*", h->card.pci).text);
  return rn_host_has(h, "%s", file) ? 0 : ENOENT;
}

static void check(const struct rn_host *h, struct rn_finding *f) {
  char file[RN_HOST_WORD_BYTES] = VFIO_FILE;
  if (!has_driver(h)) {
    rn_found(f, RN_CHECK_UNKNOWN, "the card has to be bound first");
    return;
  }
  int error = find_first_file(h, file);
  if (error == 0)
    error = rn_card_open(h, file);
  if (error == 0 || (error == EBUSY && h->node_runs)) {
    rn_found(f, RN_CHECK_FINE, "%s%s", file, error == 0 ? "" : ", which the node has");
  } else if (error == EBUSY) {
    rn_found(f, RN_CHECK_BROKEN, "another program has %s", file);
    rn_command(f, "fuser -v %s", file);
  } else if (error == EPERM && h->card.no_iommu && !rn_host_may(h, CAP_SYS_RAWIO)) {
    rn_found(f, RN_CHECK_UNKNOWN, "only a process with CAP_SYS_RAWIO may open %s", file);
  } else if (error == EROFS) {
    rn_found(f, RN_CHECK_BROKEN, "%s is read-only", file);
    rn_wanted(f, "a /sys that can be written; for the unit, the drop-in nic-no-iommu.conf");
    rn_command(f, "docker run -v /sys:/sys");
  } else if (error == EACCES) {
    /* rpcnetd may start as another user than the one who asks. */
    rn_found(f, h->is_node ? RN_CHECK_BROKEN : RN_CHECK_UNKNOWN, "this user may not open %s", file);
    rn_wanted(f, "rpcnetd started as root, or as the file's owner");
    rn_command(f, "chown USER %s", file);
  } else {
    rn_found(f, RN_CHECK_BROKEN, "%s: %s", file, strerror(error));
    rn_wanted(f, "this device in the container");
    rn_command(f, "docker run --device %s", file);
  }
}

const struct rn_check rn_check_access = {
  .applies = rn_check_is_card,
  .check = check,
  .privileges = "root on the host",
};
