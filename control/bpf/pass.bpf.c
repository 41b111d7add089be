/* control/bpf/pass.bpf.c: lets every frame pass.
 *
 * It is attached for a side effect. While an XDP program is on one end of a veth, the kernel
 * switches off the segmentation offloads of the other end. So the kernel cuts a peer's large sends
 * into single datagrams, and the node need not do it. */
#include <linux/bpf.h>

#include <bpf/bpf_helpers.h>

SEC("xdp")
int rn_pass(struct xdp_md *ctx) {
  (void)ctx;
  return XDP_PASS;
}

/* bpf_link and XDP_PASS need no helper that is reserved for the GPL. */
char LICENSE[] SEC("license") = "Dual BSD/GPL";
