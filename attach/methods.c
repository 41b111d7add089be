/* attach/methods.c */
#include "attach/methods.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "attach/bytes.h"
#include "messages.pb-c.h"

#define HEALTH        "grpc.health.v1.Health."
#define REFLECTION    "grpc.reflection."
#define NAME_LETTERS  "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-."
#define SERVICES_MOST 4096u

static const char bad_name[] =
    "a method needs a name such as shop.v1.Shop/GetItem, of at most 1,023 bytes";

bool rn_at_is_reflection(const char *name) {
  return strncmp(name, REFLECTION, strlen(REFLECTION)) == 0;
}

static const struct rn_at_method *find(const struct rn_at_methods *t, const char *name) {
  for (size_t i = 0; i < t->count; i++) {
    if (strcmp(t->of[i].name, name) == 0)
      return &t->of[i];
  }
  return NULL;
}

const char *rn_at_methods_add(struct rn_at_methods *t, const char *name, bool is_stream,
                              bool is_idempotent) {
  char dotted[RN_ATTACH_TEXT_BYTES];
  const size_t len = (size_t)snprintf(dotted, sizeof(dotted), "%s", name + (name[0] == '/'));
  char *slash = strchr(dotted, '/');
  if (slash != NULL && strchr(slash, '.') == NULL)
    *slash = '.';
  const char *dot = strrchr(dotted, '.');
  if (strspn(dotted, NAME_LETTERS) != len || dot == NULL || dotted[0] == '.' || dot[1] == '\0')
    return bad_name;
  if (strncmp(dotted, HEALTH, strlen(HEALTH)) == 0 ||
      (t->allow != NULL && rn_routes_match(t->allow, dotted, len) == RN_ROUTE_NONE))
    return NULL;
  const struct rn_at_method *known = find(t, dotted);
  if (known != NULL)
    return known->is_stream == is_stream ? NULL : "a method cannot be both unary and streaming";
  if (t->count == RN_ATTACH_METHODS_MAX)
    return "there are more than 256 methods: choose some with --allow";
  t->of[t->count++] = (struct rn_at_method){ rn_at_need(strdup(dotted)), is_stream, is_idempotent };
  return NULL;
}

/* ---- descriptors ---- */

/* False: the server does not list the service, which only shares a file or an import with one. */
static bool mark_described(struct rn_at_services *listed, const char *name) {
  for (size_t i = 0; i < listed->count; i++) {
    if (strcmp(listed->of[i].name, name) == 0) {
      listed->of[i].is_described = true;
      return true;
    }
  }
  return false;
}

static const char *add_service(struct rn_at_methods *t, struct rn_at_services *listed,
                               const char *package, const Pb__Service *service) {
  char name[RN_ATTACH_TEXT_BYTES];
  const size_t len = (size_t)snprintf(name, sizeof(name), "%s%s%s", package,
                                      package[0] != '\0' ? "." : "", service->name);
  if (len >= sizeof(name))
    return bad_name;
  if (listed != NULL && !mark_described(listed, name))
    return NULL;
  const char *wrong = NULL;
  for (size_t i = 0; wrong == NULL && i < service->n_methods; i++) {
    const Pb__Method *m = service->methods[i];
    const int32_t level = m->options != NULL ? m->options->idempotency_level : 0;
    if ((size_t)snprintf(name + len, sizeof(name) - len, "/%s", m->name) >= sizeof(name) - len)
      return bad_name;
    wrong = rn_at_methods_add(t, name, m->client_streaming || m->server_streaming,
                              level == 1 || level == 2);
  }
  return wrong;
}

static const char *add_files(struct rn_at_methods *t, struct rn_at_services *listed,
                             const Pb__FileSet *set) {
  const char *wrong = NULL;
  for (size_t f = 0; f < set->n_files; f++) {
    for (size_t s = 0; wrong == NULL && s < set->files[f]->n_services; s++)
      wrong = add_service(t, listed, set->files[f]->package, set->files[f]->services[s]);
  }
  return wrong;
}

const char *rn_at_methods_add_set(struct rn_at_methods *t, struct rn_http_bytes set) {
  Pb__FileSet *files = pb__file_set__unpack(NULL, set.len, set.data);
  const char *wrong = files != NULL && files->n_files > 0
                          ? add_files(t, NULL, files)
                          : "not a descriptor set: make one with protoc --descriptor_set_out";
  pb__file_set__free_unpacked(files, NULL);
  return wrong;
}

static const char *take_list(struct rn_at_services *listed, const Pb__ServiceList *list) {
  if (list->n_services > SERVICES_MOST)
    return "it lists more than 4,096 services";
  listed->count = list->n_services;
  listed->of = rn_at_need(calloc(listed->count + 1, sizeof(*listed->of)));
  for (size_t i = 0; i < listed->count; i++)
    listed->of[i].name = rn_at_need(strndup(list->services[i]->name, RN_ATTACH_TEXT_BYTES));
  return NULL;
}

const char *rn_at_methods_reflect(struct rn_at_methods *t, struct rn_at_services *listed,
                                  struct rn_http_bytes response) {
  Pb__ReflectionResponse *r = pb__reflection_response__unpack(NULL, response.len, response.data);
  const char *wrong = NULL;
  if (r == NULL)
    wrong = "its response is not valid protobuf";
  else if (r->listed != NULL && listed->of == NULL)
    wrong = take_list(listed, r->listed);
  else if (r->found != NULL && listed->of != NULL)
    wrong = add_files(t, listed, r->found);
  pb__reflection_response__free_unpacked(r, NULL);
  return wrong;
}

/* ---- whole tables ---- */

bool rn_at_methods_equal(const struct rn_at_methods *a, const struct rn_at_methods *b) {
  for (size_t i = 0; i < a->count; i++) {
    const struct rn_at_method *m = &a->of[i], *other = find(b, m->name);
    if (other == NULL || other->is_stream != m->is_stream ||
        other->is_idempotent != m->is_idempotent)
      return false;
  }
  return a->count == b->count;
}

void rn_at_methods_copy(struct rn_at_methods *to, const struct rn_at_methods *from) {
  rn_at_methods_clear(to);
  *to = *from;
  for (size_t i = 0; i < to->count; i++)
    to->of[i].name = rn_at_need(strdup(from->of[i].name));
}

void rn_at_methods_clear(struct rn_at_methods *t) {
  while (t->count > 0)
    free(t->of[--t->count].name);
}

void rn_at_services_clear(struct rn_at_services *s) {
  while (s->count > 0)
    free(s->of[--s->count].name);
  free(s->of);
  s->of = NULL;
}
