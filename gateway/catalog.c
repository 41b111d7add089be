/* gateway/catalog.c */
#include "gateway/catalog.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "sys/clock.h"
#include "sys/log.h"
#include "gateway/upstream.h"
#include "util/err.h"
#include "wire/describe.h"
#include "wire/schema.h"

#define NO_MEMORY    "the gateway has no memory left"
#define PAUSE_NS     RN_NS_PER_S
#define HURRY_NS     (5 * RN_NS_PER_MS) /* the shortest pause between two lists */
#define DOUBT_NS     (RN_NS_PER_S / 2)
#define SPREAD_NS    (RN_NS_PER_S / 2) /* or all threads of all gateways would ask at once */
#define OLD_NS       (2 * RN_NS_PER_S)
#define STALE_NS     (10 * RN_NS_PER_S)
#define ANSWER_MS    (RN_GW_CONNECT_MS + 5000) /* the error of the connection says more */
#define METHODS_MOST (2 * (size_t)RN_DESCRIBE_LINES_MAX)
#define GONE_LEAST   256u /* methods that are remembered after lists have dropped them */

struct rn_gw_method {
  struct rn_gw_loop *loop;
  bool unary, streaming, typed, listed, doubted;
  bool absent;      /* the latest list says only that its service has gone */
  bool is_away;     /* as the last answer about its description says */
  uint64_t seen_ns; /* when it was last listed, or answered since then; 0: it never was listed */
  struct rn_gw_question description, search;
  struct rn_gw_types *types;
  struct rn_gw_versions versions, found; /* by the last search, and by the one that runs */
  char name[];
};

void rn_gw_types_release(struct rn_gw_types *t) {
  if (t == NULL || --t->holders > 0)
    return;
  rn_typed_fini(&t->typed);
  free(t);
}

void rn_gw_types_hold(struct rn_gw_types **holder, struct rn_gw_types *t) {
  if (t != NULL)
    t->holders++;
  rn_gw_types_release(*holder);
  *holder = t;
}

static void release_versions(struct rn_gw_versions *v) {
  while (v->count > 0)
    rn_gw_types_release(v->of[--v->count]);
}

/* ---- the table ---- */

/* The place of the first method whose name is not below name[0..len). */
static size_t place_of(const struct rn_gw_catalog *c, const char *name, size_t len) {
  size_t from = 0, to = c->count;
  while (from < to) {
    const size_t middle = from + (to - from) / 2;
    if (strncmp(c->methods[middle]->name, name, len) < 0)
      from = middle + 1;
    else
      to = middle;
  }
  return from;
}

static struct rn_gw_method *look_up(const struct rn_gw_catalog *c, const char *name, size_t len) {
  const size_t at = place_of(c, name, len);
  struct rn_gw_method *m = at < c->count ? c->methods[at] : NULL;
  return m != NULL && strncmp(m->name, name, len) == 0 && m->name[len] == '\0' ? m : NULL;
}

static bool may_forget(const struct rn_gw_method *m) {
  return !m->listed && m->description.upstream == NULL && m->search.upstream == NULL;
}

/* Forgets those that were last seen between these times, or at them. */
static void forget_unlisted(struct rn_gw_catalog *c, uint64_t from_ns, uint64_t to_ns) {
  size_t kept = 0;
  for (size_t i = 0; i < c->count; i++) {
    struct rn_gw_method *m = c->methods[i];
    RN_ASSERT(m != NULL);
    if (!may_forget(m) || m->seen_ns < from_ns || m->seen_ns > to_ns) {
      c->methods[kept++] = m;
      continue;
    }
    rn_gw_types_release(m->types);
    release_versions(&m->versions);
    free(m->description.trouble);
    free(m->search.trouble);
    free(m);
  }
  c->count = kept;
}

/* Deployments with new names leave their old ones behind. All workers may also be away at once, so
 * there is room for the longest list. Those that the server calls absent take that room too. */
static void forget_oldest(struct rn_gw_catalog *c) {
  uint64_t oldest_ns = UINT64_MAX;
  size_t gone = 0, listed = 0;
  for (size_t i = 0; i < c->count; i++) {
    const struct rn_gw_method *m = c->methods[i];
    listed += m->listed;
    gone += m->absent;
    if (m->seen_ns == 0 || m->absent || !may_forget(m))
      continue;
    gone++;
    oldest_ns = MIN(oldest_ns, m->seen_ns);
  }
  c->most_listed = MAX(c->most_listed, listed);
  if (gone > c->most_listed + GONE_LEAST)
    forget_unlisted(c, oldest_ns, oldest_ns);
}

/* NULL: there is no room. */
static struct rn_gw_method *method_of(struct rn_gw_loop *l, const char *name, size_t len) {
  struct rn_gw_catalog *c = &l->catalog;
  struct rn_gw_method *m = look_up(c, name, len);
  if (m != NULL)
    return m;
  if (c->methods == NULL)
    c->methods = (struct rn_gw_method **)calloc(METHODS_MOST, sizeof(struct rn_gw_method *));
  if (c->methods != NULL && c->count == METHODS_MOST) {
    rn_gw_count(l, RN_GW_LIMIT_METHODS);
    forget_unlisted(c, 0, UINT64_MAX);
  }
  m = c->methods != NULL && c->count < METHODS_MOST ? calloc(1, sizeof(*m) + len + 1) : NULL;
  if (m == NULL)
    return NULL;
  m->loop = l;
  memcpy(m->name, name, len);
  const size_t at = place_of(c, name, len);
  memmove((void *)(c->methods + at + 1), (void *)(c->methods + at),
          (c->count++ - at) * sizeof(struct rn_gw_method *));
  c->methods[at] = m;
  return m;
}

/* ---- questions ---- */

/* trouble may be NULL. */
static void note_answer(struct rn_gw_loop *l, struct rn_gw_question *q, const char *trouble,
                        size_t len) {
  q->upstream = NULL;
  q->answered_ns = rn_gw_now(l);
  q->answer_asked_ns = q->asked_ns;
  free(q->trouble);
  q->trouble = trouble != NULL ? strndup(trouble, len) : NULL;
  rn_list_append(&l->runnable, &l->catalog.waiting);
}

struct query {
  const char *method, *about;
  uint32_t timeout_ms;
  uint64_t schema;
};

static struct query describe(const char *about, uint64_t schema) {
  return (struct query){ RN_DESCRIBE_METHOD, about, ANSWER_MS, schema };
}

/* Without memory, `done` is called at once. */
static void ask(struct rn_gw_loop *l, struct rn_gw_question *q, struct query what,
                rpcnet_done *done, void *user) {
  static const struct rpcnet_answer no_memory = { .data = NO_MEMORY,
                                                  .len = sizeof(NO_MEMORY) - 1,
                                                  .status = RPCNET_ANSWER_LIMIT,
                                                  .code = RPCNET_CODE_RESOURCE_EXHAUSTED };
  const struct rpcnet_call_options o = { RPCNET_SIZE(o), .timeout_ms = what.timeout_ms,
                                         .schema = what.schema };
  q->upstream = rn_gw_upstream_take(l);
  q->asked_ns = rn_gw_now(l);
  if (rpcnet_client_start_with(q->upstream->client, what.method, what.about, strlen(what.about), &o,
                               done, user) == 0)
    done(user, &no_memory);
}

/* Until when the last answer is known to have been true. */
static uint64_t held_ns(const struct rn_gw_loop *l, const struct rn_gw_question *q) {
  const struct rn_gw_catalog *c = &l->catalog;
  const bool is_watched = q->answer_asked_ns >= c->watch.from_ns && q->trouble == NULL &&
                          !c->is_partial && !c->has_unlisted;
  return is_watched ? MAX(q->answered_ns, MIN(c->watch.until_ns, rn_gw_now(l))) : q->answered_ns;
}

static bool is_old(const struct rn_gw_loop *l, const struct rn_gw_question *q) {
  return q->upstream == NULL && (q->answered_ns == 0 || rn_gw_now(l) - held_ns(l, q) > OLD_NS);
}

/* Whether a call that has come at since_ns cannot expect a better answer. */
static bool is_final(const struct rn_gw_question *q, uint64_t since_ns) {
  return (q->trouble != NULL ? q->answered_ns : q->answer_asked_ns) >= since_ns;
}

static bool is_stale(const struct rn_gw_loop *l, const struct rn_gw_question *q,
                     uint64_t since_ns) {
  return q->answered_ns == 0 || held_ns(l, q) + STALE_NS < since_ns;
}

/* ---- the list ---- */

/* The built-in methods, and gRPC's own, are no sign that anything useful is served. */
static bool is_of_service(const char *method) {
  static const char *const built_in[] = {
#define RN_METHOD(name, kind, about_node) name,
#include "schema/methods.def"
  };
  static const char *const starts[] = { "rpcnet.", "DirectorRegistry.", "grpc.health.",
                                        "grpc.reflection.", "grpc.channelz." };
  for (size_t i = 0; i < sizeof(built_in) / sizeof(built_in[0]); i++) {
    if (strcmp(method, built_in[i]) == 0)
      return false;
  }
  for (size_t i = 0; i < sizeof(starts) / sizeof(starts[0]); i++) {
    if (strncmp(method, starts[i], strlen(starts[i])) == 0)
      return false;
  }
  return true;
}

static void take_method(struct rn_gw_loop *l, const struct rn_listed *line) {
  struct rn_gw_method *m = method_of(l, line->name, line->name_bytes);
  if (m == NULL || (line->absent && m->listed))
    return;
  m->unary = (m->listed && m->unary) || line->kind == RN_LISTED_UNARY;
  m->streaming = (m->listed && m->streaming) || line->kind == RN_LISTED_STREAM;
  m->typed = line->typed || ((line->absent || m->listed) && m->typed);
  m->seen_ns = rn_gw_now(l);
  m->absent = line->absent;
  m->listed = !line->absent;
  m->doubted = false;
  l->catalog.has_services =
      l->catalog.has_services || (m->listed && (m->typed || is_of_service(m->name)));
}

static void take_list(struct rn_gw_loop *l, const char *list, size_t len) {
  struct rn_gw_catalog *c = &l->catalog;
  size_t pos = 0, lines[RN_LISTED_KIND_COUNT][2] = { 0 }; /* by kind and `absent` */
  c->has_services = false;
  for (size_t i = 0; i < c->count; i++)
    c->methods[i]->listed = c->methods[i]->absent = false;
  for (struct rn_listed line; rn_listed_next(list, len, &pos, &line);) {
    lines[line.kind][line.absent]++;
    if (line.kind == RN_LISTED_UNARY || line.kind == RN_LISTED_STREAM)
      take_method(l, &line);
  }
  forget_oldest(c);
  const struct rn_gw_method *own = look_up(c, RN_DESCRIBE_METHOD, strlen(RN_DESCRIBE_METHOD));
  c->tells = own != NULL && own->listed && own->streaming;
  if (c->tells)
    rn_gw_watch_open(l);
  c->is_partial = lines[RN_LISTED_PARTIAL][true] > 0;
  c->has_unlisted = len == 0 || lines[RN_LISTED_PARTIAL][false] > 0 ||
                    lines[RN_LISTED_ROUTE][false] > lines[RN_LISTED_ROUTE][true];
}

static bool is_passing(const struct rpcnet_answer *a) {
  return a->status != RPCNET_ANSWER_ERROR || a->code == RPCNET_CODE_UNAVAILABLE ||
         a->code == RPCNET_CODE_RESOURCE_EXHAUSTED || a->code == RPCNET_CODE_DEADLINE_EXCEEDED;
}

/* Only the first thread logs, because all have the same news. */
static void warn(const struct rn_gw_loop *l, const char *what, const char *why, size_t len) {
  if (l->metrics == l->all_metrics)
    rn_warn("%s: %.*s", what, (int)(len < RN_LOG_LINE_BYTES ? len : RN_LOG_LINE_BYTES), why);
}

/* A server that lacks rpcnet.describe, or denies it, lists nothing. */
static void on_list(void *user, const struct rpcnet_answer *a) {
  struct rn_gw_loop *l = user;
  struct rn_gw_question *q = &l->catalog.list;
  const bool good = a->status == RPCNET_ANSWER_OK, troubled = !good && is_passing(a);
  if (!good && a->status != RPCNET_ANSWER_CANCELLED &&
      (troubled ? q->trouble == NULL : q->answered_ns == 0))
    warn(l, troubled ? "the server cannot be used" : "the server lists no methods", a->data,
         a->len);
  else if (!troubled && q->trouble != NULL && l->metrics == l->all_metrics)
    rn_info("the server answers again");
  l->catalog.is_unreached = a->status == RPCNET_ANSWER_UNREACHED;
  if (!troubled)
    take_list(l, a->data, good ? a->len : 0);
  note_answer(l, q, troubled ? a->data : NULL, a->len);
}

static void ask_for_list(struct rn_gw_loop *l) {
  rn_wheel_cancel(&l->wheel, &l->catalog.timer);
  l->catalog.pause_ns = PAUSE_NS;
  rn_gw_count(l, RN_GW_LISTS);
  ask(l, &l->catalog.list, describe("", 0), on_list, l);
}

void rn_gw_catalog_refresh(struct rn_gw_loop *l) {
  struct rn_gw_catalog *c = &l->catalog;
  if (c->list.upstream != NULL)
    return;
  if (rn_gw_now(l) < c->list.asked_ns + c->pause_ns)
    rn_wheel_set(&l->wheel, &c->timer, c->list.asked_ns + c->pause_ns);
  else
    ask_for_list(l);
}

void rn_gw_catalog_refresh_later(struct rn_gw_loop *l) {
  if (!rn_timer_is_set(&l->catalog.timer)) /* else a call may be waiting for it */
    rn_wheel_set(&l->wheel, &l->catalog.timer,
                 rn_gw_now(l) + RN_NS_PER_MS + (l->host_key[0] * SPREAD_NS >> 8U));
}

void rn_gw_catalog_hurry(struct rn_gw_loop *l, uint64_t pause_ns) {
  l->catalog.pause_ns = MIN(l->catalog.pause_ns, MAX(pause_ns, HURRY_NS));
}

static void on_timer(struct rn_timer *t) {
  rn_gw_catalog_refresh(RN_LIST_ENTRY(t, struct rn_gw_loop, catalog.timer));
}

static void on_doubt_over(struct rn_timer *t) {
  struct rn_gw_loop *l = RN_LIST_ENTRY(t, struct rn_gw_loop, catalog.doubt_timer);
  rn_list_append(&l->runnable, &l->catalog.waiting);
}

/* Gives a new list a moment to come. False: the call waits, and is woken to ask again. */
static bool has_waited(struct rn_gw_loop *l, uint64_t since_ns, uint64_t most_ns) {
  struct rn_gw_catalog *c = &l->catalog;
  if (is_final(&c->list, since_ns) ||
      (c->list.upstream != NULL && rn_gw_now(l) >= c->list.asked_ns + most_ns))
    return true;
  rn_gw_catalog_refresh(l);
  if (!rn_timer_is_set(&c->doubt_timer))
    rn_wheel_set(&l->wheel, &c->doubt_timer, rn_gw_now(l) + DOUBT_NS / 4);
  return false;
}

void rn_gw_catalog_init(struct rn_gw_catalog *c) {
  *c = (struct rn_gw_catalog){ 0 };
  rn_timer_init(&c->timer, on_timer);
  rn_timer_init(&c->doubt_timer, on_doubt_over);
  rn_list_init(&c->waiting);
  rn_gw_watch_init(&c->watch);
}

/* ---- descriptions ---- */

/* A typed service may have methods without a description. */
static bool says_none(const struct rpcnet_answer *a) {
  return (a->code == RPCNET_CODE_NOT_FOUND || a->code == RPCNET_CODE_UNKNOWN) &&
         !rn_describe_says_unknown(a->data, a->len);
}

/* With one count. NULL: why has the reason. */
static struct rn_gw_types *types_of(const struct rn_gw_method *m, struct rn_version description,
                                    struct rpcnet_why *why) {
  struct rn_gw_types *t = calloc(1, sizeof(*t));
  if (t != NULL)
    t->holders = 1;
  if (t == NULL || !rn_typed_init(&t->typed, m->name, description.text, description.len, why)) {
    rn_gw_types_release(t);
    return NULL;
  }
  t->typed.schema = rn_schema_hash(description.text, description.len);
  t->typed.memory_bytes = rn_gw_conversion_bytes(m->loop->options);
  return t;
}

/* Notes the answer to q. Returns its types, with one count; NULL: it has none. */
static struct rn_gw_types *take_types(struct rn_gw_method *m, struct rn_gw_question *q,
                                      const struct rpcnet_answer *a) {
  struct rpcnet_why why = { NO_MEMORY };
  if (a->status != RPCNET_ANSWER_OK) {
    note_answer(m->loop, q, says_none(a) ? NULL : a->data, a->len);
    return NULL;
  }
  struct rn_gw_types *t = types_of(m, (struct rn_version){ a->data, a->len }, &why);
  note_answer(m->loop, q, t != NULL ? NULL : why.text, sizeof(why.text));
  return t;
}

static void on_description(void *user, const struct rpcnet_answer *a) {
  struct rn_gw_method *m = user;
  struct rn_gw_types *t = take_types(m, &m->description, a);
  const bool has_left = rn_describe_says_unknown(a->data, a->len);
  m->is_away = has_left || rn_gw_says_away(a);
  if (has_left && !m->listed && m->types == NULL) /* it is as unknown as any other method */
    m->typed = false;
  /* The workers may have left since the list was made. Their successors will be typed too. */
  if (t != NULL) {
    rn_gw_types_release(m->types);
    m->types = t;
  }
}

static bool find_types(struct rn_gw_method *m, uint64_t since_ns, struct rn_gw_found *out) {
  struct rn_gw_question *q = &m->description;
  if (m->absent) { /* only a service describes its methods */
    out->types = m->types;
    out->is_away = m->types == NULL;
    return true;
  }
  const bool lacks = m->types == NULL && q->trouble != NULL;
  const bool waits = !is_final(q, since_ns) && (lacks || is_stale(m->loop, q, since_ns));
  if (q->upstream == NULL && (waits || (m->listed && is_old(m->loop, q))))
    ask(m->loop, q, describe(m->name, 0), on_description, m);
  out->types = m->types;
  out->trouble = m->types == NULL ? q->trouble : NULL;
  out->is_away = out->trouble != NULL && m->is_away;
  return !waits || q->upstream == NULL;
}

/* ---- versions ---- */

static struct rn_gw_types *version_in(const struct rn_gw_versions *v, uint64_t schema) {
  for (uint32_t i = 0; i < v->count; i++) {
    if (v->of[i]->typed.schema == schema)
      return v->of[i];
  }
  return NULL;
}

static void take_all(struct rn_gw_method *m, const struct rpcnet_answer *a) {
  struct rpcnet_why why = { NO_MEMORY };
  bool has_all = true;
  for (struct rn_version rest = { a->data, a->len }, v;
       m->found.count < RN_VERSIONS_MAX && rn_versions_next(&rest, &v);) {
    struct rn_gw_types *t = types_of(m, v, &why);
    has_all = has_all && t != NULL;
    if (t != NULL)
      m->found.of[m->found.count++] = t;
  }
  note_answer(m->loop, &m->search, has_all ? NULL : why.text, sizeof(why.text));
}

static void on_version(void *user, const struct rpcnet_answer *a);

static void ask_for_version(struct rn_gw_method *m, uint64_t schema) {
  rn_gw_count(m->loop, RN_GW_VERSION_QUESTIONS);
  ask(m->loop, &m->search, describe(m->name, schema), on_version, m);
}

/* An older server, worker or library sends one version at a time. Asks for the next, until one
 * comes a second time. False: the search is over. */
static bool search_on(struct rn_gw_method *m, const struct rpcnet_answer *a) {
  struct rn_gw_types *t = take_types(m, &m->search, a);
  if (t == NULL || m->found.count == RN_VERSIONS_MAX ||
      version_in(&m->found, t->typed.schema) != NULL) {
    rn_gw_types_release(t);
    return false;
  }
  m->found.of[m->found.count++] = t;
  ask_for_version(m, t->typed.schema + 1);
  return true;
}

static void on_version(void *user, const struct rpcnet_answer *a) {
  struct rn_gw_method *m = user;
  m->versions.is_partial |= m->versions.trouble != NULL;
  m->versions.trouble = NULL; /* the answer replaces its text */
  if (a->status == RPCNET_ANSWER_OK && rn_versions_are_all(a->data, a->len))
    take_all(m, a);
  else if (search_on(m, a))
    return;
  release_versions(&m->versions);
  m->versions = m->found;
  m->versions.is_away = rn_gw_says_away(a);
  m->versions.is_partial =
      a->status != RPCNET_ANSWER_OK && (is_passing(a) || rn_describe_says_unknown(a->data, a->len));
  m->versions.trouble = m->versions.is_partial ? NULL : m->search.trouble;
  m->found.count = 0;
}

const struct rn_gw_versions *rn_gw_catalog_versions(struct rn_gw_loop *l, const char *method,
                                                    uint64_t since_ns) {
  static const struct rn_gw_versions none = { .trouble = NO_MEMORY };
  struct rn_gw_method *m = method_of(l, method, strlen(method));
  if (m == NULL)
    return &none;
  if (m->versions.asked_ns < since_ns && m->search.upstream == NULL) {
    m->found.asked_ns = rn_gw_now(l);
    ask_for_version(m, l->catalog.tells ? RN_SCHEMA_ALL : RN_SCHEMA_UNDESCRIBED);
  }
  return m->versions.asked_ns >= since_ns ? &m->versions : NULL;
}

struct rn_gw_types *rn_gw_catalog_version(const struct rn_gw_loop *l, const char *method,
                                          uint64_t schema) {
  const struct rn_gw_method *m = look_up(&l->catalog, method, strlen(method));
  if (m == NULL)
    return NULL;
  struct rn_gw_types *t = version_in(&m->versions, schema);
  return t != NULL ? t : version_in(&m->found, schema);
}

void rn_gw_catalog_prefer(struct rn_gw_loop *l, const char *method, struct rn_gw_types *t) {
  struct rn_gw_method *m = look_up(&l->catalog, method, strlen(method));
  if (m == NULL)
    return;
  m->typed = m->typed || t != NULL;
  rn_gw_types_hold(&m->types, t);
}

/* ---- for calls ---- */

bool rn_gw_catalog_find(struct rn_gw_loop *l, const struct rn_gw_wish *wish,
                        struct rn_gw_found *out) {
  l->catalog.watch.is_used = true;
  const struct rn_gw_question *q = &l->catalog.list;
  if (l->catalog.is_unreached && q->trouble != NULL) {
    *out = (struct rn_gw_found){ .trouble = q->trouble };
    return has_waited(l, wish->since_ns, DOUBT_NS); /* its client may then go elsewhere in time */
  }
  const size_t len = strlen(wish->method);
  struct rn_gw_method *m = look_up(&l->catalog, wish->method, len);
  const bool named = (m == NULL || !m->listed) &&
                     rn_routes_match(&l->options->streaming, wish->method, len) != RN_ROUTE_NONE;
  const bool misses = wish->is_retry || (m != NULL ? m->doubted : !named);
  const bool waits = wish->is_retry || is_stale(l, q, wish->since_ns);
  if (!is_final(q, wish->since_ns) && (waits || is_old(l, q)))
    rn_gw_catalog_refresh(l);
  const bool needs_list = misses || wish->is_json;
  if (waits &&
      !(needs_list ? is_final(q, wish->since_ns) : has_waited(l, wish->since_ns, DOUBT_NS)))
    return false;
  *out = (struct rn_gw_found){ .unary = m != NULL && m->unary && !named,
                               .streaming = named || (m != NULL && m->streaming),
                               .listed = m != NULL && m->listed,
                               .typed = m != NULL && m->typed,
                               .doubted = m != NULL && m->doubted,
                               .trouble = m == NULL && waits && needs_list ? q->trouble : NULL };
  return m == NULL || !m->typed || !wish->types || find_types(m, wish->since_ns, out);
}

void rn_gw_catalog_learn(struct rn_gw_loop *l, const char *method) {
  struct rn_gw_method *m = method_of(l, method, strlen(method));
  if (m != NULL && !m->listed) {
    m->seen_ns = m->seen_ns != 0 ? rn_gw_now(l) : 0;
    m->unary = m->unary || !m->streaming;
    m->doubted = false;
  }
}

/* A listed method may refuse so by itself, and its calls must not wait because of that. */
void rn_gw_catalog_doubt(struct rn_gw_loop *l, const char *method) {
  struct rn_gw_method *m = look_up(&l->catalog, method, strlen(method));
  if (m != NULL && !m->listed)
    m->doubted = true;
  else if (m != NULL)
    rn_gw_catalog_refresh(l);
}

void rn_gw_catalog_unreached(struct rn_gw_loop *l, const char *why, size_t len) {
  struct rn_gw_catalog *c = &l->catalog;
  if (c->is_unreached)
    return;
  free(c->list.trouble);
  c->list.trouble = strndup(why, len);
  c->is_unreached = c->list.trouble != NULL;
  warn(l, "the server cannot be used", why, len);
}

/* ---- for health checks ---- */

/* A server of the Rust crate has no such method. It is ready if it answers. */
static void on_ready(void *user, const struct rpcnet_answer *a) {
  static const char unready[] = "the server is not ready\n";
  struct rn_gw_loop *l = user;
  struct rn_gw_question *q = &l->catalog.ready;
  if (a->status == RPCNET_ANSWER_OK)
    note_answer(l, q, a->len > 0 && *(const uint8_t *)a->data == 1 ? NULL : unready,
                sizeof(unready));
  else
    note_answer(l, q, a->code == RPCNET_CODE_UNIMPLEMENTED ? NULL : a->data, a->len);
}

bool rn_gw_catalog_has_ready(struct rn_gw_loop *l, uint64_t since_ns) {
  struct rn_gw_question *q = &l->catalog.ready;
  if (!is_final(q, since_ns) && q->upstream == NULL)
    ask(l, q, (struct query){ "ready", "", RN_GW_READY_MS, 0 }, on_ready, l);
  return is_final(q, since_ns);
}

/* One silent worker delays a director's list, for longer than a probe waits. */
bool rn_gw_catalog_has_list(struct rn_gw_loop *l, uint64_t since_ns) {
  const struct rn_gw_question *q = &l->catalog.list;
  if (!is_final(q, since_ns) && q->upstream == NULL)
    ask_for_list(l);
  return has_waited(l, since_ns,
                    is_stale(l, q, since_ns) ? RN_GW_READY_MS * RN_NS_PER_MS : DOUBT_NS);
}

enum rn_gw_presence rn_gw_catalog_service(const struct rn_gw_loop *l, const char *name,
                                          size_t len) {
  const struct rn_gw_catalog *c = &l->catalog;
  enum rn_gw_presence found = RN_GW_UNLISTED;
  if (memchr(name, '\0', len) != NULL)
    return found;
  for (size_t i = place_of(c, name, len);
       i < c->count && strncmp(c->methods[i]->name, name, len) == 0; i++) {
    const struct rn_gw_method *m = c->methods[i];
    if (strrchr(m->name, '.') != m->name + len)
      continue;
    if (m->listed)
      return RN_GW_PRESENT;
    if (m->absent)
      found = RN_GW_ABSENT;
  }
  return found;
}
