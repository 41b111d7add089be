/* control/bpf/loader.c */
#include "control/bpf/loader.h"

#include <errno.h>
#include <linux/if_link.h>
#include <net/if.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <bpf/bpf.h>
#include <bpf/libbpf.h>

/* bpftool's output, which our warnings are too strict for. */
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wconversion"
#pragma GCC diagnostic ignored "-Wsign-conversion"
#include "filter.skel.h"
#pragma GCC diagnostic pop

#include "sys/log.h"
#include "util/err.h"
#include "util/hash.h"

/* libbpf logs many lines. They are shown only at log level debug. */
static int libbpf_line(enum libbpf_print_level level, const char *fmt, va_list ap) {
  char text[512];
  (void)level;
  int n = vsnprintf(text, sizeof(text), fmt, ap);
  if (n > 0 && rn_log_enabled(RN_LOG_DEBUG))
    rn_debug("libbpf: %.*s", (int)strcspn(text, "\n"), text);
  return n;
}

static int bpf_refuse(int error, const char *what, char *why, size_t why_bytes) {
  if (error == EPERM) {
    snprintf(why, why_bytes,
             "BPF may not be loaded (it takes CAP_BPF and CAP_NET_ADMIN, or CAP_SYS_ADMIN)");
    return RN_ERR_REFUSED;
  }
  snprintf(why, why_bytes, "the kernel does not %s the BPF program (%s)%s", what, strerror(error),
           error == EACCES ? ": some kernels want CAP_PERFMON beside CAP_BPF" : "");
  return RN_ERR_SYS;
}

static uint64_t our_code(void) {
  static const uint8_t key[16];
  size_t bytes;
  const void *elf = rn_filter__elf_bytes(&bytes);
  return rn_siphash(key, elf, bytes);
}

bool rn_bpf_is_old(const struct rn_bpf *b) { return b->inherited && b->code != our_code(); }

static int load_programs(uint16_t udp_port, uint64_t udp_ports, struct rn_port_range far,
                         bool for_socket, bool owned, struct rn_bpf *out, char *why,
                         size_t why_bytes) {
  libbpf_set_print(libbpf_line);
  struct rn_filter *s = rn_filter__open();
  if (s == NULL)
    return bpf_refuse(errno, "load", why, why_bytes);
  s->rodata->udp_port = udp_port;
  s->rodata->udp_ports = udp_ports;
  s->rodata->far_first = far.first;
  s->rodata->far_count = far.count;
  s->rodata->owned = owned;
  (void)bpf_program__set_autoload(s->progs.rn_filter, !for_socket);
  (void)bpf_program__set_autoload(s->progs.rn_socket, for_socket);
  (void)bpf_program__set_autoload(s->progs.rn_ingress, for_socket);
  const int err = rn_filter__load(s);
  if (err != 0) {
    rn_filter__destroy(s);
    return bpf_refuse(-err, "load", why, why_bytes);
  }
  *out = (struct rn_bpf){ .skeleton = s,
                          .code = our_code(),
                          .for_socket = for_socket,
                          .filter_fd = for_socket ? bpf_program__fd(s->progs.rn_socket) : -1,
                          .program_fd = bpf_program__fd(for_socket ? s->progs.rn_ingress
                                                                   : s->progs.rn_filter),
                          .blocks_fd = bpf_map__fd(s->maps.rn_blocks),
                          .page_fd = bpf_map__fd(s->maps.rn_page),
                          .sockets_fd = bpf_map__fd(s->maps.rn_sockets),
                          .link_fd = -1 };
  return RN_OK;
}

int rn_bpf_load(uint16_t udp_port, uint64_t udp_ports, struct rn_port_range far, struct rn_bpf *out,
                char *why, size_t why_bytes) {
  return load_programs(udp_port, udp_ports, far, false, false, out, why, why_bytes);
}

int rn_bpf_load_for_socket(uint16_t udp_port, uint64_t udp_ports, struct rn_port_range far,
                           bool owned, struct rn_bpf *out, char *why, size_t why_bytes) {
  return load_programs(udp_port, udp_ports, far, true, owned, out, why, why_bytes);
}

static int refuse_other(unsigned int ifindex, const char *interface, char *why, size_t why_bytes) {
  LIBBPF_OPTS(bpf_xdp_query_opts, other);
  (void)bpf_xdp_query((int)ifindex, 0, &other);
  snprintf(why, why_bytes, "%s has another XDP program (bpftool prog show id %u)", interface,
           other.prog_id);
  return RN_ERR_EXIST;
}

int rn_bpf_attach(struct rn_bpf *b, const char *interface, unsigned int modes, char *why,
                  size_t why_bytes) {
  const unsigned int ifindex = if_nametoindex(interface);
  int error = 0;
  if (ifindex == 0) {
    snprintf(why, why_bytes, "there is no network interface %s", interface);
    return RN_ERR_NOENT;
  }
  for (enum rn_bpf_mode mode = RN_BPF_NATIVE; mode <= RN_BPF_GENERIC && error != EPERM; mode++) {
    LIBBPF_OPTS(bpf_link_create_opts, opts,
                .flags = mode == RN_BPF_NATIVE ? XDP_FLAGS_DRV_MODE : XDP_FLAGS_SKB_MODE);
    if ((modes & mode) == 0)
      continue;
    const int fd = b->for_socket
                       ? bpf_link_create(b->program_fd, (int)ifindex, BPF_TCX_INGRESS, NULL)
                       : bpf_link_create(b->program_fd, (int)ifindex, BPF_XDP, &opts);
    if (fd >= 0) {
      if (b->link_fd >= 0)
        close(b->link_fd);
      b->link_fd = fd;
      b->mode = mode;
      return RN_OK;
    }
    error = -fd;
    if (error == EBUSY || error == EEXIST)
      return refuse_other(ifindex, interface, why, why_bytes);
  }
  return bpf_refuse(error, "attach", why, why_bytes);
}

void rn_bpf_release(struct rn_bpf *b) {
  const int fds[] = { b->link_fd, b->program_fd, b->blocks_fd, b->page_fd, b->sockets_fd };
  for (size_t i = 0; b->inherited && i < sizeof(fds) / sizeof(fds[0]); i++)
    close(fds[i]);
  if (b->inherited && b->for_socket)
    close(b->filter_fd);
  if (b->skeleton != NULL && b->link_fd >= 0)
    close(b->link_fd);
  rn_filter__destroy(b->skeleton); /* NULL is fine */
  *b = (struct rn_bpf){ 0 };
}
