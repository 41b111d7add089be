/* attach/node.c */
#include "attach/node.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>

#include "sys/clock.h"
#include "sys/log.h"

#define TURN_MESSAGES 256u

static void close_app(struct rn_at_node *n, size_t idx) {
  rpcnet_app_close(n->apps[idx]);
  n->is_attached &= idx + 1 < n->app_count;
  for (n->app_count--; idx < n->app_count; idx++)
    n->apps[idx] = n->apps[idx + 1];
}

static void report(struct rn_at_node *n, const char *trouble) {
  if (strncmp(n->trouble, trouble, sizeof(n->trouble) - 1) == 0)
    return;
  (void)snprintf(n->trouble, sizeof(n->trouble), "%s", trouble);
  if (trouble[0] != '\0')
    rn_error("%s", trouble);
  else
    rn_info("the node is back");
}

/* The application remembers its first error. */
static void serve(struct rpcnet_app *app, const struct rn_at_options *o,
                  const struct rn_at_method *m) {
  const size_t len = strlen(m->name);
  const uint32_t group = rn_routes_match(&o->groups, m->name, len);
  /* Tools keep their reflection stream open during their call, which would wait for its slot. */
  if (group != RN_ROUTE_NONE && !rn_at_is_reflection(m->name))
    (void)rpcnet_app_concurrency(app, m->name, o->slots[group], o->groups.of[group].text);
  if (m->is_stream)
    (void)rpcnet_app_stream(app, m->name, &rn_at_relay_events);
  else if (m->is_idempotent || rn_routes_match(&o->idempotent, m->name, len) != RN_ROUTE_NONE)
    (void)rpcnet_app_idempotent(app, m->name, rn_at_relay_unary);
  else
    (void)rpcnet_app_unary(app, m->name, rn_at_relay_unary);
  rn_debug("%s is %s", m->name, m->is_stream ? "streaming" : "unary");
}

static void warn_of_unused(const char *option, const struct rn_routes *patterns,
                           const struct rn_at_methods *t) {
  for (uint32_t p = 0; p < patterns->count; p++) {
    size_t i = 0;
    while (i < t->count && !rn_route_fits(&patterns->of[p], t->of[i].name, strlen(t->of[i].name)))
      i++;
    if (i == t->count)
      rn_warn("%s %s matches no method", option, patterns->of[p].text);
  }
}

bool rn_at_node_attach(struct rn_at_node *n, const struct rn_at_methods *methods) {
  const struct rn_at_options *o = n->options;
  const struct rpcnet_app_options options = { RPCNET_SIZE(options), .name = o->name,
                                              .drain_ms = (uint32_t)(o->drain_ns / RN_NS_PER_MS),
                                              .user = n->relay };
  if (n->app_count == RN_AT_APPS_MOST) {
    rn_warn("%u attachments still drain, so the oldest loses its calls", RN_AT_APPS_MOST);
    close_app(n, 0);
  }
  struct rpcnet_app *app = rpcnet_app_open(o->socket, &options);
  for (size_t i = 0; i < methods->count; i++)
    serve(app, o, &methods->of[i]);
  const int fd = rpcnet_app_fd(app);
  struct epoll_event ev = { .events = EPOLLIN };
  if (fd < 0 || epoll_ctl(n->epoll, EPOLL_CTL_ADD, fd, &ev) != 0) {
    report(n, fd < 0 ? rpcnet_app_error(app) : strerror(errno));
    rpcnet_app_close(app);
    return false;
  }
  n->apps[n->app_count++] = app;
  n->is_attached = true;
  n->trouble[0] = '\0';
  rn_at_methods_copy(&n->methods, methods);
  warn_of_unused("--allow", &o->allow, methods);
  warn_of_unused("--concurrency", &o->groups, methods);
  warn_of_unused("--idempotent", &o->idempotent, methods);
  return true;
}

void rn_at_node_detach(struct rn_at_node *n) {
  if (n->is_attached)
    rpcnet_app_stop(n->apps[n->app_count - 1]);
  n->is_attached = false;
}

void rn_at_node_drain(struct rn_at_node *n) {
  if (n->is_attached)
    rpcnet_app_drain(n->apps[n->app_count - 1]);
  n->is_attached = false;
}

void rn_at_node_process(struct rn_at_node *n) {
  for (size_t i = n->app_count; i > 0; i--) {
    if (rpcnet_app_process(n->apps[i - 1], TURN_MESSAGES) < 0)
      close_app(n, i - 1);
  }
}

void rn_at_node_tick(struct rn_at_node *n) {
  if (n->is_attached)
    report(n, rpcnet_app_error(n->apps[n->app_count - 1]));
}

void rn_at_node_close(struct rn_at_node *n) {
  while (n->app_count > 0)
    close_app(n, 0);
}
