/* control/apps/expected.c: remembers the methods of applications over a restart.
 *
 * A new data plane serves before the applications have attached again. It is told their methods
 * first, so that calls wait for apps.grace and do not get "Unknown method". rpcnetd keeps the list
 * in a file beside apps.socket, for the next start of the node:
 *
 *   rpcnet methods 1
 *   u NAME OF A UNARY METHOD
 *   s NAME OF A STREAMING METHOD
 *
 * A name that a service has taken from an example is never forgotten. Telling it to the lcores
 * removes the example, whose made-up answers would look like the service's. */
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "control/apps/apps_priv.h"
#include "control/config/app_names.h"
#include "control/node/startup.h"
#include "schema/builtin.h"
#include "util/err.h"
#include "util/text.h"

#define HEAD        "rpcnet methods 1\n"
#define HEAD_BYTES  (sizeof(HEAD) - 1)
#define LINE_EXTRA  3u          /* the kind, a blank and the line feed */
#define METHODS_MAX 512u        /* as many as an lcore can have */
#define LINES_BYTES (24u << 10) /* less than half of the smallest ring to an lcore */

struct method {
  uint64_t forget_ns; /* when it leaves the list, unless an application serves it; 0: not set */
  uint16_t kind;      /* enum rn_attach_kind */
  uint16_t len;
  char name[RN_MSG_APP_SERVE_TAIL_MAX + 1];
};

static struct {
  struct method of[METHODS_MAX];
  uint32_t count;
  size_t bytes; /* of their lines */
  bool loaded, changed, saving, has_failed;
} known;

/* ---- the list ---- */

static void add(struct rn_node *n, uint16_t kind, const char *name, size_t len) {
  n->examples.own |= rn_example_bit(name, len);
  for (struct method *m = known.of; m < known.of + known.count; m++) {
    if (m->kind == kind && m->len == len && memcmp(m->name, name, len) == 0) {
      m->forget_ns = 0;
      return;
    }
  }
  if (known.count == METHODS_MAX || known.bytes + len + LINE_EXTRA > LINES_BYTES) {
    n->stats.apps_unremembered++;
    return;
  }
  struct method *m = &known.of[known.count++];
  *m = (struct method){ .kind = kind, .len = (uint16_t)len };
  memcpy(m->name, name, len);
  known.bytes += len + LINE_EXTRA;
  known.changed = true;
}

static bool hides_example(const struct rn_node *n, const struct method *m) {
  return n->cfg->rpc.examples && rn_example_bit(m->name, m->len) != 0;
}

static bool is_served(const struct rn_apps *a, const struct method *m) {
  for (uint32_t i = 0; i < RN_ATTACH_APPS_MAX; i++) {
    const struct rn_app_method *own = a->of[i] != NULL ? rn_app_method(a->of[i], m->name) : NULL;
    if (own != NULL && own->kind == m->kind)
      return true;
  }
  return false;
}

/* ---- the file ---- */

static int load(struct rn_node *n, struct rn_startup *s) {
  known.loaded = true;
  if (s->methods_bytes < HEAD_BYTES || memcmp(s->methods, HEAD, HEAD_BYTES) != 0)
    return RN_OK;
  const char *end = s->methods + s->methods_bytes, *feed;
  for (const char *at = s->methods + HEAD_BYTES;
       (feed = memchr(at, '\n', (size_t)(end - at))) != NULL; at = feed + 1) {
    const size_t len = feed - at > 2 ? (size_t)(feed - at) - 2 : 0;
    if (len > 0 && len <= RN_MSG_APP_SERVE_TAIL_MAX && (at[0] == 'u' || at[0] == 's') &&
        at[1] == ' ' && rn_text_printable(at + 2, len))
      add(n, at[0] == 's' ? RN_ATTACH_STREAMING : RN_ATTACH_UNARY, at + 2, len);
  }
  known.changed = false;
  return RN_OK;
}

static void save(const struct rn_node *n) {
  static char text[sizeof(HEAD) + LINES_BYTES] = HEAD;
  size_t at = HEAD_BYTES;
  if (!known.changed || known.saving)
    return;
  for (const struct method *m = known.of; m < known.of + known.count; m++)
    at += (size_t)snprintf(text + at, sizeof(text) - at, "%c %s\n",
                           m->kind == RN_ATTACH_STREAMING ? 's' : 'u', m->name);
  known.saving = rn_node_tell_text(n, RN_PARENT_METHODS, text, at) == RN_OK;
  known.changed = !known.saving;
}

static void on_saved(struct rn_node *n, const struct rn_parent_msg *m, int fd) {
  (void)fd;
  if (m->status != RN_OK && !known.has_failed)
    rn_warn("the methods of applications are not saved for the next start: %s", m->text);
  known.saving = false;
  known.has_failed = m->status != RN_OK;
  if (known.has_failed)
    known.changed = true; /* the next tick tries again */
  else
    save(n);
}

/* ---- the lcores ---- */

static void tell_kind(struct rn_node *n, uint16_t kind) {
  const struct rn_msg_app_expect head = { .kind = kind };
  const struct method *m = known.of, *end = known.of + known.count;
  char names[RN_MSG_APP_EXPECT_TAIL_MAX];
  while (m < end) {
    size_t at = 0;
    for (; m < end && at + m->len < sizeof(names); m++) {
      if (m->kind != kind || rn_app_name_taken(n->cfg, m->name) != NULL)
        continue;
      memcpy(names + at, m->name, m->len + 1u);
      at += m->len + 1u;
    }
    for (uint32_t i = 0; at > 0 && i < n->topo.lcore_count; i++)
      rn_node_send(n, i, RN_MSG_APP_EXPECT, &head, names, at);
  }
}

/* The messages wait in the rings, and each lcore reads them in its first turn. */
static void tell_lcores(struct rn_node *n) {
  if (n->adopted)
    return;
  tell_kind(n, RN_ATTACH_UNARY);
  tell_kind(n, RN_ATTACH_STREAMING);
}

/* ---- changes ---- */

void rn_apps_remember(struct rn_node *n, const struct rn_app_method *m) {
  if (!known.loaded)
    return;
  add(n, m->kind, m->name, strlen(m->name));
  rn_examples_settle(n);
  save(n);
}

void rn_apps_forget(const struct rn_app_method *removed) {
  for (struct method *m = known.of; m < known.of + known.count; m++) {
    if (m->kind == removed->kind && strcmp(m->name, removed->name) == 0)
      m->forget_ns = 1;
  }
}

static void forget_missing(struct rn_node *n, uint64_t now_ns) {
  for (uint32_t i = known.count; i-- > 0;) {
    struct method *m = &known.of[i];
    if (n->apps == NULL || !n->apps->ready || is_served(n->apps, m) || hides_example(n, m)) {
      m->forget_ns = 0;
    } else if (m->forget_ns == 0) {
      m->forget_ns = now_ns + MAX(RN_CONFIG_KNOWN_NS, rn_config_grace_ns(n->cfg->apps.grace_ns));
    } else if (now_ns >= m->forget_ns) {
      known.bytes -= m->len + LINE_EXTRA;
      known.changed = true;
      *m = known.of[--known.count];
    }
  }
  save(n);
}

const struct rn_feature rn_feature_expected = {
  .load = load,
  .attach = tell_lcores,
  .replies = RN_FEATURE_WANTS_PARENT(METHODS),
  .reply = on_saved,
  .tick = forget_missing,
};
