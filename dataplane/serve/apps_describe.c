/* dataplane/serve/apps_describe.c: answers for a service's describer from the annex of one of its
 * threads (attach/annex.h), because all of them may be in handlers. The schema of a method comes
 * from there too. Each attachment has its own, so a call is checked when it is given to one. */
#include "dataplane/serve/apps_priv.h"
#include "rpc/describe.h"

/* Its text is NULL if there is none. */
static struct rn_version description_in(const struct attached *app, const char *method) {
  struct rn_version d = { 0 };
  if (app->reads_up && app->annex != NULL)
    d.text = rn_annex_find(app->annex, method, strlen(method), &d.len);
  return d;
}

static uint64_t schema_in(const struct attached *app, const struct app_method *m,
                          const struct rn_call *rpc) {
  const struct rn_version d = description_in(app, m->name);
  if (d.text != NULL)
    return rn_schema_hash(d.text, d.len);
  const struct rn_handler *h = rn_rpc_describer(rpc, m->name);
  if (h == NULL || h->request != apps_describe)
    return RN_SCHEMA_PLAIN;
  const struct app_method *describer = RN_LIST_ENTRY(h, struct app_method, handler);
  return rn_wait_method_knows(&describer->wait, app->idx) ? RN_SCHEMA_UNDESCRIBED : RN_SCHEMA_PLAIN;
}

bool apps_schema_fits(const struct attached *app, const struct app_call *c, uint64_t wanted) {
  uint64_t *own = &c->method->schemas[app->idx];
  if (c->method->handler.request == apps_describe || (*own != 0 && rn_schema_fits(wanted, *own)))
    return true;
  *own = schema_in(app, c->method, c->rpc); /* a description may have come after its method */
  return rn_schema_fits(wanted, *own);
}

void apps_divert(struct apps *a, const struct attached *app, struct app_call *c) {
  struct rn_call *rpc = c->rpc;
  const uint64_t own = c->method->schemas[app->idx], wanted = rn_rpc_schema(rpc);
  const bool is_unmarked = !apps_mark_fits(app, c);
  struct rn_bitset fitting = { 0 };
  RN_BITSET_EACH (i, &c->method->wait.threads) {
    const struct attached *other = &a->apps[i];
    if (other != app && apps_mark_fits(other, c) &&
        (wanted == 0 || apps_schema_fits(other, c, wanted)))
      rn_bitset_add(&fitting, i);
  }
  if (rn_admission_move(&a->admission, &c->entry, &fitting)) {
    apps_queue_give(a, c);
    return;
  }
  if (c->past > PAST_GIVEN) {
    apps_queue_refuse(a, c, RN_REASON_APP_LOST);
    return;
  }
  apps_call_free(a, c);
  if (is_unmarked)
    rn_call_refuse_unmarked(rpc);
  else
    rn_rpc_refuse_schema(rpc, own);
}

/* NULL: no attachment serves it. */
static struct app_method *served(const struct apps *a, const uint8_t *name, size_t len) {
  for (const struct rn_list *n = a->methods.next; n != &a->methods; n = n->next) {
    struct app_method *m = RN_LIST_ENTRY(n, struct app_method, node);
    if (m->wait.threads.count != 0 && strlen(m->name) == len && memcmp(m->name, name, len) == 0)
      return m;
  }
  return NULL;
}

/* Of the versions of m that are attached, the one that the caller asks for. */
static struct rn_version nearest(struct app_method *m, const struct rn_call *rpc) {
  const uint64_t wanted = rn_rpc_schema(rpc);
  const struct attached *best = NULL;
  RN_BITSET_EACH (i, &m->wait.threads) {
    const struct attached *app = &m->apps->apps[i];
    uint64_t *own = &m->schemas[app->idx];
    if (!rn_schema_is_hash(*own))
      *own = schema_in(app, m, rpc);
    if (rn_schema_is_hash(*own) &&
        (best == NULL || rn_schema_is_nearer(wanted, *own, m->schemas[best->idx])))
      best = app;
  }
  return best != NULL ? description_in(best, m->name) : (struct rn_version){ 0 };
}

/* False: a process has left its version to its describer, or none has one. */
static bool collect(const struct app_method *m, const struct app_method *describer,
                    struct rn_versions *out) {
  RN_BITSET_EACH (i, &m->wait.threads) {
    const struct attached *app = &m->apps->apps[i];
    const struct rn_version d = description_in(app, m->name);
    if (d.text != NULL ? !rn_versions_add(out, d)
                       : rn_bitset_has(&describer->wait.threads, app->idx))
      return false;
  }
  return out->count > 0;
}

void apps_describe(struct rn_call *rpc, const uint8_t *name, size_t len) {
  const struct app_method *describer =
      RN_LIST_ENTRY(rn_call_handler(rpc), struct app_method, handler);
  struct app_method *m = served(describer->apps, name, len);
  struct rn_versions all = { 0 };
  if (m != NULL && rn_rpc_schema(rpc) == RN_SCHEMA_ALL && collect(m, describer, &all)) {
    rn_rpc_describe_versions(rpc, &all);
    return;
  }
  const struct rn_version d = m != NULL ? nearest(m, rpc) : (struct rn_version){ 0 };
  if (d.text != NULL) {
    rn_call_reply(rpc, d.text, d.len);
    return;
  }
  if (m != NULL && !rn_bitset_meets(&m->wait.threads, &describer->wait.threads)) {
    rn_rpc_describe_plain(rpc);
    return;
  }
  /* The call came for rpcnet.describe, so the server has not shown it to `admit`. */
  struct app_call **admitted = (struct app_call **)rn_call_scratch(rpc);
  *admitted = NULL;
  apps_unary.admit(rpc, true);
  if (*admitted != NULL)
    apps_unary.request(rpc, name, len);
}
