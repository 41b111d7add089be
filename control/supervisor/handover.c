/* control/supervisor/handover.c: one list of the values, walk_state, serves to write and to read
 * them. */
#include "control/supervisor/handover.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/mman.h>
#include <unistd.h>

#include "control/supervisor/parent.h"
#include "sys/privs.h"
#include "sys/process.h"
#include "util/err.h"

#define FIRST_LINE "rpcnetd-handover 1\n"
#define TEXT_BYTES (1u << 20)
#define NAME_BYTES 64u
#define TAKEN      '#' /* replaces the first letter of a line that has been read */

struct walk {
  enum { WALK_WRITE, WALK_READ, WALK_INHERIT } does;
  char *text; /* TEXT_BYTES, with a NUL after len */
  size_t len;
  char name[NAME_BYTES];  /* of the present value */
  char wrong[NAME_BYTES]; /* of the first value that could not be written or read */
};

/* ---- one value ---- */

/* Names the next value. */
__attribute__((format(printf, 2, 3))) static struct walk *at(struct walk *w, const char *fmt, ...) {
  va_list ap;
  va_start(ap, fmt);
  vsnprintf(w->name, sizeof(w->name), fmt, ap);
  va_end(ap);
  return w;
}

static void mark_wrong(struct walk *w) {
  if (w->wrong[0] == '\0')
    memcpy(w->wrong, w->name, sizeof(w->wrong));
}

__attribute__((format(printf, 2, 3))) static void append(struct walk *w, const char *fmt, ...) {
  va_list ap;
  va_start(ap, fmt);
  const size_t len = (size_t)vsnprintf(w->text + w->len, TEXT_BYTES - w->len, fmt, ap);
  va_end(ap);
  if (len < TEXT_BYTES - w->len)
    w->len += len;
  else
    mark_wrong(w);
}

/* The text of the present value, up to a newline; NULL: the state has none. */
static const char *take_line(struct walk *w) {
  char start[NAME_BYTES + 2];
  const int len = snprintf(start, sizeof(start), "\n%s ", w->name);
  char *line = strstr(w->text, start);
  if (line == NULL)
    return NULL;
  line[1] = TAKEN;
  return line + len;
}

/* Returns the number to use from now on: the one that was read, else `value`. */
static uint64_t number(struct walk *w, uint64_t value, uint64_t max) {
  if (w->does == WALK_WRITE)
    append(w, "%s %" PRIu64 "\n", w->name, value);
  const char *text = w->does == WALK_READ ? take_line(w) : NULL;
  if (text == NULL)
    return value;
  char *end;
  errno = 0;
  const uint64_t read = strtoull(text, &end, 10);
  if (*text >= '0' && *text <= '9' && *end == '\n' && errno == 0 && read <= max)
    return read;
  mark_wrong(w);
  return value;
}

static void walk_u64(struct walk *w, uint64_t *v) { *v = number(w, *v, UINT64_MAX); }
static void walk_u32(struct walk *w, uint32_t *v) { *v = (uint32_t)number(w, *v, UINT32_MAX); }
static void walk_bool(struct walk *w, bool *v) { *v = number(w, *v, 1) != 0; }

/* Its name begins with "fd.". A descriptor of -1 is left out. */
static void walk_fd(struct walk *w, int *fd) {
  if (w->does == WALK_INHERIT && *fd >= 0)
    (void)fcntl(*fd, F_SETFD, 0);
  if (w->does == WALK_WRITE && *fd >= 0)
    (void)number(w, (uint64_t)*fd, INT32_MAX);
  if (w->does != WALK_READ)
    return;
  const uint64_t read = number(w, UINT64_MAX, INT32_MAX);
  *fd = read != UINT64_MAX ? (int)read : -1;
  if (*fd >= 0 && fcntl(*fd, F_GETFD) < 0)
    mark_wrong(w);
}

static void walk_needed_fd(struct walk *w, int *fd) {
  walk_fd(w, fd);
  if (w->does == WALK_READ && *fd < 0)
    mark_wrong(w);
}

/* Writes bytes[0..len), or reads at most cap bytes. Returns their number. */
static size_t walk_bytes(struct walk *w, void *bytes, size_t len, size_t cap) {
  uint8_t *b = bytes;
  if (w->does == WALK_WRITE) {
    append(w, "%s ", w->name);
    for (size_t i = 0; i < len; i++)
      append(w, "%02x", b[i]);
    append(w, "\n");
  }
  const char *text = w->does == WALK_READ ? take_line(w) : NULL;
  if (text == NULL)
    return len;
  const size_t digits = strspn(text, "0123456789abcdef");
  if (text[digits] != '\n' || digits % 2 != 0 || digits / 2 > cap) {
    mark_wrong(w);
    return len;
  }
  for (size_t i = 0; i < digits / 2; i++)
    b[i] = (uint8_t)strtoul((char[]){ text[2 * i], text[2 * i + 1], '\0' }, NULL, 16);
  return digits / 2;
}

static void walk_text(struct walk *w, char *text, size_t cap) {
  text[walk_bytes(w, text, strlen(text), cap - 1)] = '\0';
}

/* ---- all values ---- */

static void walk_programs(struct walk *w, const char *set, struct rn_programs *all) {
  const struct {
    const char *name;
    struct rn_program *of;
  } each[] = { { "rpcnetd", &all->rpcnetd },     { "control", &all->control },
               { "dataplane", &all->dataplane }, { "resolve", &all->resolve },
               { "relay", &all->relay },         { "export", &all->exporter } };
  for (size_t i = 0; i < sizeof(each) / sizeof(each[0]); i++) {
    walk_text(at(w, "%s.%s", set, each[i].name), each[i].of->path, sizeof(each[i].of->path));
    walk_fd(at(w, "fd.%s.%s", set, each[i].name), &each[i].of->fd);
  }
}

static void walk_user(struct walk *w, const char *name, struct rn_user *u) {
  walk_u32(at(w, "%s.uid", name), &u->uid);
  walk_u32(at(w, "%s.gid", name), &u->gid);
}

static void walk_mark(struct walk *w, const char *name, uint32_t i, struct rn_cert_mark *m) {
  walk_u64(at(w, "cert.%u.%s.dev", i, name), &m->dev);
  walk_u64(at(w, "cert.%u.%s.ino", i, name), &m->ino);
  walk_u64(at(w, "cert.%u.%s.bytes", i, name), &m->bytes);
  walk_u64(at(w, "cert.%u.%s.changed_s", i, name), &m->changed_s);
  walk_u64(at(w, "cert.%u.%s.changed_ns", i, name), &m->changed_ns);
}

/* Nothing is offered during an upgrade. */
static void walk_certs(struct walk *w, struct rn_cert_files *f) {
  for (uint32_t i = 0; i < RN_PARENT_CERT_FILES; i++) {
    walk_fd(at(w, "fd.cert.%u", i), &f->in_use[i]);
    walk_mark(w, "known", i, &f->known[i]);
    walk_mark(w, "in_use", i, &f->in_use_text[i]);
  }
  walk_bool(at(w, "cert.served"), &f->served);
  walk_u64(at(w, "cert.again_ns"), &f->again_ns);
}

static void walk_bpf(struct walk *w, struct rn_port_attach *a) {
  struct rn_bpf *b = &a->bpf;
  walk_needed_fd(at(w, "fd.bpf.program"), &b->program_fd);
  walk_needed_fd(at(w, "fd.bpf.blocks"), &b->blocks_fd);
  walk_needed_fd(at(w, "fd.bpf.page"), &b->page_fd);
  walk_needed_fd(at(w, "fd.bpf.sockets"), &b->sockets_fd);
  walk_needed_fd(at(w, "fd.bpf.link"), &b->link_fd);
  b->mode = (enum rn_bpf_mode)number(at(w, "bpf.mode"), b->mode, RN_BPF_GENERIC);
  walk_u64(at(w, "bpf.code"), &b->code);
  walk_bool(at(w, "bpf.for_socket"), &b->for_socket);
  if (b->for_socket)
    walk_needed_fd(at(w, "fd.bpf.filter"), &b->filter_fd);
  b->inherited |= w->does == WALK_READ;
  a->grant.page_fd = b->page_fd;
  a->grant.sockets_fd = b->sockets_fd;
  a->grant.has_filter = b->for_socket;
  a->grant.filter_fd = b->filter_fd;
}

static void walk_port(struct walk *w, struct rn_port_attach *a) {
  struct rn_port_grant *g = &a->grant;
  walk_text(at(w, "port.pci"), g->pci, sizeof(g->pci));
  walk_text(at(w, "port.interface"), g->interface, sizeof(g->interface));
  g->member_count = (uint32_t)number(at(w, "port.members"), g->member_count, RN_GRANT_MEMBERS_MAX);
  for (uint32_t i = 0; i < g->member_count; i++) {
    struct rn_grant_member *m = &g->members[i];
    walk_text(at(w, "port.member.%u.pci", i), m->pci, sizeof(m->pci));
    walk_text(at(w, "port.member.%u.interface", i), m->interface, sizeof(m->interface));
  }
  walk_bool(at(w, "port.no_iommu"), &g->no_iommu);
  walk_bool(at(w, "port.zero_copy"), &g->zero_copy);
  walk_bool(at(w, "port.has_xdp"), &g->has_xdp);
  walk_u32(at(w, "port.ifindex"), &a->ifindex);
  walk_u64(at(w, "port.udp_ports"), &a->udp_ports);
  (void)walk_bytes(at(w, "port.far_ports"), &a->far_ports, sizeof(a->far_ports),
                   sizeof(a->far_ports));
  (void)walk_bytes(at(w, "port.cores"), a->cores, sizeof(a->cores), sizeof(a->cores));
  for (uint32_t i = 0; i < 2 * MIN(RN_NEAR_PORTS_MAX + a->far_ports.count, RN_PORT_GUARDS_MAX); i++)
    walk_fd(at(w, "fd.guard.%u.%u", i / 2, i % 2), &a->guard_fds[i / 2][i % 2]);
  a->sockets.count =
      (uint32_t)number(at(w, "socket.count"), a->sockets.count, (uint64_t)RN_UDP_SOCKETS_MAX);
  walk_u32(at(w, "socket.addrs"), &a->sockets.addrs);
  for (uint32_t i = 0; i < a->sockets.count; i++)
    walk_needed_fd(at(w, "fd.socket.%u", i), &a->sockets.fds[i]);
  if (g->has_xdp)
    walk_bpf(w, a);
}

/* Times are of the monotonic clock, which goes on through exec. */
static void walk_dataplane(struct walk *w, struct rn_parent *p) {
  struct rn_child *c = &p->dataplane;
  c->pid = (pid_t)number(at(w, "dataplane.pid"), (uint64_t)c->pid, INT32_MAX);
  if (c->pid != 0)
    walk_needed_fd(at(w, "fd.dataplane"), &c->pidfd);
  walk_u32(at(w, "dataplane.starts"), &c->starts);
  walk_u64(at(w, "dataplane.started_ns"), &c->started_ns);
  walk_u64(at(w, "dataplane.backoff_ns"), &c->backoff_ns);
  walk_u64(at(w, "dataplane.start_from_ns"), &c->start_from_ns);
  walk_u64(at(w, "dataplane.kill_at_ns"), &p->dp_kill_at_ns);
  walk_u64(at(w, "dataplane.file.dev"), &p->dp_file.dev);
  walk_u64(at(w, "dataplane.file.ino"), &p->dp_file.ino);
  p->dp_fd_count = (uint32_t)number(at(w, "start.count"), p->dp_fd_count, 2 + RN_TOPO_LCORES_MAX);
  if (c->pid != 0 && p->dp_fd_count < 3)
    mark_wrong(w);
  for (uint32_t i = 0; i < p->dp_fd_count; i++)
    walk_needed_fd(at(w, "fd.start.%u", i), &p->dp_fds[i]);
  walk_fd(at(w, "fd.dataplane_apps"), &p->dp_apps);
  walk_fd(at(w, "fd.dataplane_keeper"), &p->dp_keeper);
  walk_fd(at(w, "fd.dataplane_vhost"), &p->vhost.channel);
  p->parcel_count = (uint32_t)number(at(w, "parcel.count"), p->parcel_count, RN_PARENT_PARCEL_FDS);
  for (uint32_t i = 0; i < p->parcel_count; i++)
    walk_needed_fd(at(w, "fd.parcel.%u", i), &p->parcel_fds[i]);
}

static void walk_relay(struct walk *w, struct rn_parent_relay *r) {
  r->child.pid = (pid_t)number(at(w, "relay.pid"), (uint64_t)r->child.pid, INT32_MAX);
  if (r->child.pid != 0)
    walk_needed_fd(at(w, "fd.relay"), &r->child.pidfd);
  walk_fd(at(w, "fd.relay.memory"), &r->memory_fd);
  walk_fd(at(w, "fd.relay.bell"), &r->bell_fd);
  for (uint32_t i = 0; i < 2; i++) {
    walk_fd(at(w, "fd.relay.loopback.%u", i), &r->loopback_fds[i]);
    walk_fd(at(w, "fd.relay.rest.%u", i), &r->rest_fds[i]);
  }
}

static void walk_gateway(struct walk *w, struct rn_parent_gateway *g) {
  struct rn_dev_origins *o = &g->origins;
  g->child.pid = (pid_t)number(at(w, "gateway.pid"), (uint64_t)g->child.pid, INT32_MAX);
  if (g->child.pid != 0)
    walk_needed_fd(at(w, "fd.gateway"), &g->child.pidfd);
  for (uint32_t i = 0; i < 2; i++)
    walk_fd(at(w, "fd.gateway.socket.%u", i), &g->fds[i]);
  walk_fd(at(w, "fd.gateway.cert"), &g->cert_fd);
  walk_text(at(w, "gateway.path"), g->path, sizeof(g->path));
  o->count = (uint32_t)number(at(w, "gateway.origins"), o->count, RN_DEV_ORIGINS_MAX);
  for (uint32_t i = 0; i < o->count; i++)
    walk_text(at(w, "gateway.origin.%u", i), o->of[i], sizeof(o->of[i]));
}

static void walk_upgrade(struct walk *w, struct rn_upgrade *u) {
  bool proving = u->step == RN_UPGRADE_PROVING;
  walk_bool(at(w, "upgrade.proving"), &proving);
  if (proving) {
    u->step = RN_UPGRADE_PROVING;
    walk_programs(w, "old", &u->other);
  }
  walk_u32(at(w, "upgrade.number"), &u->news.number);
  walk_u32(at(w, "upgrade.state"), &u->news.state);
  walk_text(at(w, "upgrade.from"), u->news.from, sizeof(u->news.from));
  walk_text(at(w, "upgrade.to"), u->news.to, sizeof(u->news.to));
  walk_text(at(w, "upgrade.why"), u->news.why, sizeof(u->news.why));
}

static void walk_state(struct walk *w, struct rn_parent *p) {
  walk_needed_fd(at(w, "fd.config_of_start"), &p->start_fd);
  walk_needed_fd(at(w, "fd.config"), &p->config_fd);
  walk_needed_fd(at(w, "fd.admin"), &p->admin_fd);
  walk_needed_fd(at(w, "fd.apps"), &p->apps_fd);
  walk_needed_fd(at(w, "fd.blocks"), &p->blocks_fd);
  walk_needed_fd(at(w, "fd.blocks_reader"), &p->blocks_reader_fd);
  walk_fd(at(w, "fd.orders"), &p->orders_fd);
  walk_fd(at(w, "fd.http"), &p->http_fd);
  walk_text(at(w, "admin_path"), p->admin_path, sizeof(p->admin_path));
  walk_text(at(w, "apps_path"), p->apps_path, sizeof(p->apps_path));
  if (walk_bytes(at(w, "seed"), p->seed, w->does == WALK_READ ? 0 : sizeof(p->seed),
                 sizeof(p->seed)) != sizeof(p->seed))
    mark_wrong(w);
  walk_bool(at(w, "look_again"), &p->look_again);
  walk_user(w, "control", &p->users.control);
  walk_user(w, "dataplane", &p->users.dataplane);
  walk_user(w, "resolve", &p->users.resolve);
  walk_user(w, "relay", &p->users.relay);
  walk_user(w, "export", &p->users.exporter);
  walk_u32(at(w, "apps.gid"), &p->users.apps_gid);
  p->plugins.count =
      (uint32_t)number(at(w, "plugin.count"), p->plugins.count, RN_CONFIG_PLUGINS_MAX);
  for (uint32_t i = 0; i < p->plugins.count; i++)
    walk_needed_fd(at(w, "fd.plugin.%u", i), &p->plugins.fds[i]);
  walk_programs(w, "program", &p->programs);
  walk_certs(w, &p->certs);
  walk_port(w, &p->port);
  walk_dataplane(w, p);
  walk_relay(w, &p->relay);
  walk_gateway(w, &p->gateway);
  walk_upgrade(w, &p->upgrade);
}

/* ---- the text ---- */

/* The text has the seed. */
static void free_walk(struct walk *w) {
  if (w->text != NULL)
    explicit_bzero(w->text, w->len);
  free(w->text);
}

int rn_handover_write(struct rn_parent *p, int *out_fd) {
  struct walk w = { .does = WALK_WRITE, .text = malloc(TEXT_BYTES) };
  if (w.text == NULL)
    return RN_ERR_SYS;
  append(&w, FIRST_LINE);
  (void)number(at(&w, "capabilities"), rn_sys_caps(), UINT64_MAX);
  walk_state(&w, p);
  errno = EOVERFLOW;
  const int fd = w.wrong[0] == '\0' ? memfd_create("rpcnet-handover", 0) : -1;
  const bool ok = fd >= 0 && write(fd, w.text, w.len) == (ssize_t)w.len;
  free_walk(&w);
  if (ok)
    *out_fd = fd;
  else if (fd >= 0)
    close(fd);
  return ok ? RN_OK : RN_ERR_SYS;
}

void rn_handover_inherit(struct rn_parent *p) {
  walk_state(&(struct walk){ .does = WALK_INHERIT }, p);
}

void rn_handover_keep_fds(void) { rn_sys_close_on_exec(STDERR_FILENO + 1); }

static void close_unknown_fds(const char *text) {
  int fd;
  while ((text = strstr(text + 1, "\nfd.")) != NULL) {
    if (sscanf(text, "%*s %9d", &fd) == 1 && fd > STDERR_FILENO)
      close(fd);
  }
}

int rn_handover_read(int fd, struct rn_parent *p, char *why, size_t why_bytes) {
  struct walk w = { .does = WALK_READ, .text = calloc(1, TEXT_BYTES) };
  const ssize_t len = w.text != NULL ? pread(fd, w.text, TEXT_BYTES - 1, 0) : -1;
  int err = RN_ERR_CORRUPT;
  w.len = len > 0 ? (size_t)len : 0;
  if (len <= 0 || strncmp(w.text, FIRST_LINE, strlen(FIRST_LINE)) != 0) {
    snprintf(why, why_bytes, "the new rpcnetd does not know the format of the old one's state");
    goto out;
  }
  /* A new file does not have the capabilities that setcap gave to the old one. */
  if ((number(at(&w, "capabilities"), 0, UINT64_MAX) & ~rn_sys_caps()) != 0) {
    snprintf(why, why_bytes, "the new rpcnetd has fewer capabilities than the old one");
    goto out;
  }
  walk_state(&w, p);
  if (w.wrong[0] != '\0') {
    snprintf(why, why_bytes, "the state of the old rpcnetd has no valid %s", w.wrong);
    goto out;
  }
  close_unknown_fds(w.text);
  p->ready_once = true;
  err = RN_OK;
out:
  free_walk(&w);
  return err;
}
