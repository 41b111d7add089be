/* dataplane/module.c: calls the functions of an lcore's modules. */
#include "dataplane/module.h"

#include <assert.h>
#include <stdio.h>

#include "util/err.h"

static_assert(RN_MSG_TYPE_COUNT <= 64, "rn_module.messages has a bit for each");

int rn_modules_share(const struct rn_module *const *list, const struct rn_topo *t,
                     void *(*memory)(size_t bytes), void *out[RN_MODULES_MAX]) {
  for (size_t i = 0; list[i] != NULL; i++) {
    const size_t bytes = list[i]->shared_bytes != NULL ? list[i]->shared_bytes(t) : 0;
    out[i] = bytes > 0 ? memory(bytes) : NULL;
    if (bytes > 0 && out[i] == NULL)
      return RN_ERR_SYS;
  }
  return RN_OK;
}

static void report(const struct rn_module *module, int err, char *why, size_t why_bytes) {
  snprintf(why, why_bytes, "%s: %s", module->name, rn_err_text(err));
}

/* Makes the object of module i, if it has memory for one and c is the first to need it. */
static int make(struct rn_modules *m, size_t i, const struct rn_config *c) {
  const struct rn_module *module = m->list[i];
  if (m->unmade[i] == NULL || (module->is_needed != NULL && !module->is_needed(c)))
    return RN_OK;
  int err = module->init(m->unmade[i], &m->env, m->shared[i]);
  if (err == RN_OK) {
    m->self[i] = m->unmade[i];
    m->unmade[i] = NULL;
  }
  return err;
}

int rn_modules_init(struct rn_modules *m, const struct rn_module *const *list,
                    const struct rn_module_env *env, void *(*memory)(size_t bytes),
                    void *const shared[RN_MODULES_MAX], char *why, size_t why_bytes) {
  *m = (struct rn_modules){ .list = list, .env = *env };
  m->env.modules = m;
  for (size_t i = 0; list[i] != NULL; i++) {
    RN_ASSERT(i < RN_MODULES_MAX);
    const size_t bytes = list[i]->footprint(env->topo);
    m->unmade[i] = bytes > 0 ? memory(bytes) : NULL;
    m->shared[i] = shared[i];
    int err = bytes > 0 && m->unmade[i] == NULL ? RN_ERR_SYS : make(m, i, &env->topo->config);
    if (err != RN_OK) {
      report(list[i], err, why, why_bytes);
      return err;
    }
  }
  return RN_OK;
}

int rn_modules_start(const struct rn_module *const *list, const struct rn_topo *t,
                     void *const shared[RN_MODULES_MAX], char *why, size_t why_bytes) {
  for (size_t i = 0; list[i] != NULL; i++) {
    if (list[i]->start == NULL || list[i]->footprint(t) == 0)
      continue;
    const int fd = list[i]->descriptor != NULL ? list[i]->descriptor(t) : -1;
    int err = list[i]->start(shared[i], t, fd);
    if (err != RN_OK) {
      report(list[i], err, why, why_bytes);
      return err;
    }
  }
  return RN_OK;
}

int rn_modules_prepare(struct rn_modules *m, const struct rn_config *next, char *why,
                       size_t why_bytes) {
  for (size_t i = 0; m->list[i] != NULL; i++) {
    why[0] = '\0';
    int err = make(m, i, next);
    if (m->self[i] != NULL && m->list[i]->prepare != NULL)
      err = m->list[i]->prepare(m->self[i], &m->env, next, why, why_bytes);
    if (err != RN_OK && why[0] == '\0')
      report(m->list[i], err, why, why_bytes);
    if (err != RN_OK)
      return err;
  }
  return RN_OK;
}

void rn_modules_configure(struct rn_modules *m) {
  for (size_t i = 0; m->list[i] != NULL; i++) {
    if (m->self[i] != NULL && m->list[i]->configure != NULL)
      m->list[i]->configure(m->self[i], &m->env);
  }
}

void *rn_modules_find(const struct rn_modules *m, const struct rn_module *which) {
  for (size_t i = 0; m->list[i] != NULL; i++) {
    if (m->list[i] == which)
      return m->self[i];
  }
  return NULL;
}

int rn_modules_message(struct rn_modules *m, const struct rn_msg *msg) {
  int err = RN_ERR_NOENT;
  for (size_t i = 0; m->list[i] != NULL; i++) {
    if (m->self[i] == NULL || (m->list[i]->messages >> msg->type & 1) == 0)
      continue;
    m->last = m->list[i];
    err = m->list[i]->message(m->self[i], msg);
    if (err != RN_OK)
      break;
  }
  return err;
}

void rn_modules_watch(struct rn_modules *m, const void *self, bool on) {
  for (size_t i = 0; m->list[i] != NULL; i++) {
    if (m->self[i] == self)
      m->watched = on ? m->watched | 1u << i : m->watched & ~(1u << i);
  }
}

uint32_t rn_modules_look(struct rn_modules *m) {
  uint32_t work = 0;
  for (uint32_t left = m->watched; left != 0; left &= left - 1) {
    const uint32_t i = (uint32_t)__builtin_ctz(left);
    const uint32_t done = m->list[i]->turn(m->self[i]);
    work += done;
    if (done > 0)
      m->last = m->list[i];
  }
  return work;
}

int rn_modules_sleep(struct rn_modules *m, struct pollfd fds[RN_MODULES_MAX]) {
  int n = 0;
  for (uint32_t left = m->watched; left != 0; left &= left - 1, n++) {
    const uint32_t i = (uint32_t)__builtin_ctz(left);
    fds[n] = (struct pollfd){ .fd = m->list[i]->sleep(m->self[i]), .events = POLLIN };
    if (fds[n].fd >= 0)
      continue;
    const uint32_t asleep = m->watched & ((1u << i) - 1);
    for (uint32_t k = asleep; k != 0; k &= k - 1)
      m->list[__builtin_ctz(k)]->awake(m->self[__builtin_ctz(k)], false);
    return -1;
  }
  return n;
}

void rn_modules_awake(struct rn_modules *m, const struct pollfd fds[RN_MODULES_MAX]) {
  for (uint32_t left = m->watched; left != 0; left &= left - 1, fds++) {
    const uint32_t i = (uint32_t)__builtin_ctz(left);
    m->list[i]->awake(m->self[i], fds->revents != 0);
  }
}

void rn_modules_publish(struct rn_modules *m, struct rn_lcore_stats *out) {
  rn_stats_clear_modules(out);
  for (size_t i = 0; m->list[i] != NULL; i++) {
    if (m->self[i] != NULL && m->list[i]->publish != NULL)
      m->list[i]->publish(m->self[i], out);
  }
}
