/* sdk/app/declared.c */
#include "app/declared.h"

#include <stdlib.h>
#include <string.h>

#include "app/group.h"
#include "app/worker.h"
#include "util/err.h"
#include "wire/describe.h"

struct rn_group_rule {
  struct rn_group_rule *next;
  struct rn_group *group;
  char methods[];
};

struct rn_described {
  struct rn_described *next;
  const char *text; /* behind the name */
  size_t len;
  char method[];
};

static int no_memory(struct rn_app_thread *w, const char *name) {
  rn_app_thread_trouble(w, "%s: no memory for the declaration", name);
  return RN_ERR_LIMIT;
}

/* ---- groups ---- */

/* How exactly the pattern fits the method. 0: it does not. */
static size_t fit(const char *pattern, const char *method) {
  const size_t len = strlen(pattern);
  if (rn_is_describer(method, strlen(method)))
    return 0;
  if (strcmp(pattern, method) == 0)
    return SIZE_MAX;
  return pattern[len - 1] == '*' && strncmp(pattern, method, len - 1) == 0 ? len : 0;
}

/* The best fit of any rule. Sets *group unless that is 0. */
static size_t best_fit(const struct rn_declared *d, const char *method, struct rn_group **group) {
  size_t best = 0;
  for (const struct rn_group_rule *r = d->rules; r != NULL; r = r->next) {
    const size_t own = fit(r->methods, method);
    if (own > best) {
      best = own;
      *group = r->group;
    }
  }
  return best;
}

struct rn_group *rn_declared_group(const struct rn_declared *d, const char *method) {
  struct rn_group *g = NULL;
  if (best_fit(d, method, &g) > 0)
    rn_group_hold(g);
  return g;
}

/* A method that is served already, and that the pattern would govern. NULL: there is none. */
static const char *served_already(const struct rpcnet_app *app, const char *pattern) {
  struct rn_group *unused;
  for (uint32_t n = 0; n < RN_ATTACH_METHODS_MAX; n++) {
    const struct rn_method *m = app->methods[n];
    const size_t own = m != NULL ? fit(pattern, m->name) : 0;
    if (own > 0 && own >= best_fit(&app->declared, m->name, &unused))
      return m->name;
  }
  return NULL;
}

static void drop_rule(struct rn_group_rule **at) {
  struct rn_group_rule *r = *at;
  *at = r->next;
  rn_group_release(r->group);
  free(r);
}

static int add_rule(struct rn_app_thread *w, const char *methods, struct rn_group *g) {
  struct rn_group_rule **at = &w->app->declared.rules;
  while (*at != NULL && strcmp((*at)->methods, methods) != 0)
    at = &(*at)->next;
  if (*at != NULL && (*at)->group == g)
    return RN_OK;
  const char *served = served_already(w->app, methods);
  if (served != NULL) {
    rn_app_thread_trouble(w, "%s: declare the concurrency before you add the method", served);
    return RN_ERR_INVAL;
  }
  struct rn_group_rule *r = malloc(sizeof(*r) + strlen(methods) + 1);
  if (r == NULL)
    return no_memory(w, methods);
  if (*at != NULL)
    drop_rule(at);
  rn_group_hold(g);
  r->group = g;
  r->next = *at;
  memcpy(r->methods, methods, strlen(methods) + 1);
  *at = r;
  return RN_OK;
}

int rn_declare_group(struct rn_app_thread *w, const char *methods, uint32_t places,
                     const char *group) {
  if (methods == NULL || methods[0] == '\0' || places == 0 || places > RN_ATTACH_PLACES_MAX) {
    rn_app_thread_trouble(w, "a concurrency needs the name of a method, and 1 to 1,000,000 places");
    return RN_ERR_INVAL;
  }
  struct rn_group *g = rn_group_get(group != NULL ? group : methods, places);
  if (g == NULL)
    return no_memory(w, methods);
  int err = RN_ERR_INVAL;
  if (g->places == places)
    err = add_rule(w, methods, g);
  else
    rn_app_thread_trouble(w, "%s: the group %s has a concurrency of %u already, not %u", methods,
                          g->name, g->places, places);
  rn_group_release(g);
  return err;
}

/* ---- descriptions ---- */

int rn_declare_description(struct rn_app_thread *w, const char *method, const char *text,
                           size_t len) {
  if (method == NULL || text == NULL || len == 0) {
    rn_app_thread_trouble(w, "a description needs the name of a method, and a text");
    return RN_ERR_INVAL;
  }
  struct rn_described **end = &w->app->declared.described;
  bool is_known = false;
  for (; *end != NULL; end = &(*end)->next) {
    if (strcmp((*end)->method, method) == 0)
      is_known = (*end)->len == len && memcmp((*end)->text, text, len) == 0;
  }
  if (is_known)
    return RN_OK;
  struct rn_described *d = malloc(sizeof(*d) + strlen(method) + 1 + len);
  if (d == NULL)
    return no_memory(w, method);
  d->next = NULL;
  d->len = len;
  d->text = memcpy(mempcpy(d->method, method, strlen(method) + 1), text, len);
  *end = d;
  return RN_OK;
}

/* A description that finds no room is left to the service's describer. */
void rn_declared_publish(const struct rn_declared *d, struct rn_link *l) {
  const struct rn_described *next = l->published != NULL ? l->published->next : d->described;
  for (; next != NULL && l->annex != NULL; next = next->next) {
    (void)rn_annex_add(l->annex, next->method, next->text, next->len);
    l->published = next;
  }
}

void rn_declared_fini(struct rn_declared *d) {
  while (d->rules != NULL)
    drop_rule(&d->rules);
  while (d->described != NULL) {
    struct rn_described *first = d->described;
    d->described = first->next;
    free(first);
  }
}
