/* lib/quic/path.c: addresses in our form and in ngtcp2's, and changes of path. */
#include "quic/quic_priv.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <string.h>

#include "quic/quirks/ids.h"

static void addr_to_native(const struct rn_addr *a, union sockaddr_any *sa, ngtcp2_addr *out) {
  memset(sa, 0, sizeof(*sa));
  if (a->family == 6) {
    sa->in6.sin6_family = AF_INET6;
    sa->in6.sin6_port = htons(a->port);
    memcpy(&sa->in6.sin6_addr, a->ip, 16);
    out->addrlen = sizeof(sa->in6);
  } else {
    sa->in.sin_family = AF_INET;
    sa->in.sin_port = htons(a->port);
    memcpy(&sa->in.sin_addr, a->ip, 4);
    out->addrlen = sizeof(sa->in);
  }
  out->addr = &sa->sa;
}

void path_to_native(const struct rn_path *p, struct native_path *out) {
  addr_to_native(&p->local, &out->local, &out->path.local);
  addr_to_native(&p->remote, &out->remote, &out->path.remote);
  out->path.user_data = NULL;
}

static void addr_from_native(const ngtcp2_addr *a, struct rn_addr *out) {
  memset(out, 0, sizeof(*out));
  const union sockaddr_any *sa = (const union sockaddr_any *)(const void *)a->addr;
  if (a->addr->sa_family == AF_INET6) {
    out->family = 6;
    out->port = ntohs(sa->in6.sin6_port);
    memcpy(out->ip, &sa->in6.sin6_addr, 16);
  } else {
    out->family = 4;
    out->port = ntohs(sa->in.sin_port);
    memcpy(out->ip, &sa->in.sin_addr, 4);
  }
}

static bool same_native(const ngtcp2_addr *a, const union sockaddr_any *b) {
  return memcmp(a->addr, b, (size_t)a->addrlen) == 0;
}

void path_of_packet(const struct rn_quic_conn *c, const ngtcp2_path *np, struct rn_path *out) {
  if (same_native(&np->remote, &c->path_remote) && same_native(&np->local, &c->path_local)) {
    *out = c->path;
    return;
  }
  addr_from_native(&np->local, &out->local);
  addr_from_native(&np->remote, &out->remote);
}

void path_adopt(struct rn_quic_conn *c, const ngtcp2_path *np) {
  addr_from_native(&np->local, &c->path.local);
  addr_from_native(&np->remote, &c->path.remote);
  memcpy(&c->path_local, np->local.addr, (size_t)np->local.addrlen);
  memcpy(&c->path_remote, np->remote.addr, (size_t)np->remote.addrlen);
}

/* ngtcp2 does not validate a known path again, so no callback tells of a return to it. */
void path_follow(struct rn_quic_conn *c) {
  const ngtcp2_path *used = ids_validated_path(c);
  if (used != NULL &&
      !(same_native(&used->remote, &c->path_remote) && same_native(&used->local, &c->path_local)))
    path_adopt(c, used);
}

void rn_quic_conn_path(const struct rn_quic_conn *c, struct rn_path *out) { *out = c->path; }

const struct rn_addr *rn_quic_conn_remote(const struct rn_quic_conn *c) { return &c->path.remote; }

int rn_quic_conn_migrate(struct rn_quic_conn *c, uint64_t now_ns, const struct rn_addr *local) {
  if (c->state != CONN_READY || c->server || !conn_awake(c))
    return RN_ERR_STATE;
  struct rn_path to = { .local = *local, .remote = c->path.remote };
  struct native_path np;
  path_to_native(&to, &np);
  c->steady = false;
  if (ngtcp2_conn_initiate_immediate_migration(conn_ng(c), &np.path, now_ns) != 0)
    return RN_ERR_STATE;
  path_adopt(c, &np.path);
  conn_mark_dirty(c);
  return RN_OK;
}
