/* gateway/catalog.c */
#include "gateway/catalog.h"

#include <stdlib.h>
#include <string.h>

#include "sys/clock.h"
#include "sys/log.h"
#include "gateway/upstream.h"
#include "util/err.h"
#include "wire/describe.h"

#define ASK_EVERY_NS RN_NS_PER_S
#define DOUBT_NS     (RN_NS_PER_S / 2)
#define OLD_NS       (2 * RN_NS_PER_S)
#define STALE_NS     (10 * RN_NS_PER_S)
#define ANSWER_MS    (RN_GW_CONNECT_MS + 5000) /* the error of the connection says more */
#define METHODS_MOST (2 * (size_t)RN_DESCRIBE_LINES_MAX)

struct rn_gw_method {
  struct rn_gw_loop *loop;
  bool unary, streaming, typed, listed, doubted;
  bool absent;  /* the latest list says only that its service has gone */
  bool is_away; /* as the last answer about its description says */
  struct rn_gw_question description;
  struct rn_gw_types *types;
  char name[];
};

void rn_gw_types_release(struct rn_gw_types *t) {
  if (t == NULL || --t->holders > 0)
    return;
  rn_typed_fini(&t->typed);
  free(t);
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

static void forget_unlisted(struct rn_gw_catalog *c) {
  size_t kept = 0;
  for (size_t i = 0; i < c->count; i++) {
    struct rn_gw_method *m = c->methods[i];
    RN_ASSERT(m != NULL);
    if (m->listed || m->description.upstream != NULL) {
      c->methods[kept++] = m;
      continue;
    }
    rn_gw_types_release(m->types);
    free(m->description.trouble);
    free(m);
  }
  c->count = kept;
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
    forget_unlisted(c);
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
  rn_gw_upstream_give(q->upstream);
  q->upstream = NULL;
  q->answered_ns = rn_gw_now(l);
  q->answer_asked_ns = q->asked_ns;
  free(q->trouble);
  q->trouble = trouble != NULL ? strndup(trouble, len) : NULL;
  rn_list_append(&l->runnable, &l->catalog.waiting);
}

static void ask(struct rn_gw_loop *l, struct rn_gw_question *q, const char *about,
                rpcnet_done *done, void *user) {
  static const char no_memory[] = "the gateway has no memory left";
  q->upstream = rn_gw_upstream_take(l);
  q->asked_ns = rn_gw_now(l);
  if (rpcnet_client_start(q->upstream->client, RN_DESCRIBE_METHOD, about, strlen(about), ANSWER_MS,
                          done, user) == 0)
    note_answer(l, q, no_memory, sizeof(no_memory) - 1);
}

static bool is_old(const struct rn_gw_loop *l, const struct rn_gw_question *q) {
  return q->upstream == NULL && (q->answered_ns == 0 || rn_gw_now(l) - q->answered_ns > OLD_NS);
}

/* Whether a call that has come at since_ns cannot expect a better answer. */
static bool is_final(const struct rn_gw_question *q, uint64_t since_ns) {
  return (q->trouble != NULL ? q->answered_ns : q->answer_asked_ns) >= since_ns;
}

static bool is_stale(const struct rn_gw_question *q, uint64_t since_ns) {
  return q->answered_ns == 0 || q->answered_ns + STALE_NS < since_ns;
}

/* ---- the list ---- */

static void take_list(struct rn_gw_loop *l, const char *list, size_t len) {
  struct rn_gw_catalog *c = &l->catalog;
  size_t pos = 0;
  for (size_t i = 0; i < c->count; i++)
    c->methods[i]->listed = c->methods[i]->absent = false;
  for (struct rn_listed line; rn_listed_next(list, len, &pos, &line);) {
    struct rn_gw_method *m =
        line.kind != RN_LISTED_ROUTE ? method_of(l, line.name, line.name_bytes) : NULL;
    if (m == NULL || (line.absent && m->listed))
      continue;
    m->unary = (m->listed && m->unary) || line.kind == RN_LISTED_UNARY;
    m->streaming = (m->listed && m->streaming) || line.kind == RN_LISTED_STREAM;
    m->typed = line.typed || (line.absent && m->typed);
    m->absent = line.absent;
    m->listed = !line.absent;
    m->doubted = false;
  }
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

void rn_gw_catalog_refresh(struct rn_gw_loop *l) {
  struct rn_gw_catalog *c = &l->catalog;
  if (c->list.upstream != NULL)
    return;
  if (c->list.asked_ns != 0 && rn_gw_now(l) < c->list.asked_ns + ASK_EVERY_NS) {
    rn_wheel_set(&l->wheel, &c->timer, c->list.asked_ns + ASK_EVERY_NS);
    return;
  }
  rn_wheel_cancel(&l->wheel, &c->timer);
  rn_gw_count(l, RN_GW_LISTS);
  ask(l, &c->list, "", on_list, l);
}

static void on_timer(struct rn_timer *t) {
  rn_gw_catalog_refresh(RN_LIST_ENTRY(t, struct rn_gw_loop, catalog.timer));
}

static void on_doubt_over(struct rn_timer *t) {
  struct rn_gw_loop *l = RN_LIST_ENTRY(t, struct rn_gw_loop, catalog.doubt_timer);
  rn_list_append(&l->runnable, &l->catalog.waiting);
}

/* Gives a new list a moment to come. False: the call waits, and is woken to ask again. */
static bool has_waited_briefly(struct rn_gw_loop *l, uint64_t since_ns) {
  struct rn_gw_catalog *c = &l->catalog;
  if (is_final(&c->list, since_ns) ||
      (c->list.upstream != NULL && rn_gw_now(l) >= c->list.asked_ns + DOUBT_NS))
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
}

/* ---- descriptions ---- */

/* A typed service may have methods without a description. */
static void on_description(void *user, const struct rpcnet_answer *a) {
  struct rn_gw_method *m = user;
  struct rpcnet_why why = { "the gateway has no memory left" };
  struct rn_gw_types *t = NULL;
  m->is_away = rn_gw_says_away(a);
  if (a->status != RPCNET_ANSWER_OK && a->code != RPCNET_CODE_NOT_FOUND &&
      a->code != RPCNET_CODE_UNKNOWN) {
    note_answer(m->loop, &m->description, a->data, a->len);
    return;
  }
  if (a->status == RPCNET_ANSWER_OK) {
    t = calloc(1, sizeof(*t));
    if (t != NULL)
      t->holders = 1;
    if (t == NULL || !rn_typed_init(&t->typed, m->name, a->data, a->len, &why)) {
      rn_gw_types_release(t);
      note_answer(m->loop, &m->description, why.text, sizeof(why.text));
      return;
    }
  }
  /* The workers may have left since the list was made. Their successors will be typed too. */
  if (t != NULL || m->types == NULL) {
    rn_gw_types_release(m->types);
    m->types = t;
  }
  note_answer(m->loop, &m->description, NULL, 0);
}

static bool find_types(struct rn_gw_method *m, uint64_t since_ns, struct rn_gw_found *out) {
  struct rn_gw_question *q = &m->description;
  if (m->absent) { /* only a service describes its methods */
    out->types = m->types;
    out->is_away = m->types == NULL;
    return true;
  }
  const bool lacks = m->types == NULL && q->trouble != NULL;
  const bool waits = !is_final(q, since_ns) && (lacks || is_stale(q, since_ns));
  if (q->upstream == NULL && (waits || (m->listed && is_old(m->loop, q))))
    ask(m->loop, q, m->name, on_description, m);
  out->types = m->types;
  out->trouble = m->types == NULL ? q->trouble : NULL;
  out->is_away = out->trouble != NULL && m->is_away;
  return !waits || q->upstream == NULL;
}

/* ---- for calls ---- */

bool rn_gw_catalog_find(struct rn_gw_loop *l, const struct rn_gw_wish *wish,
                        struct rn_gw_found *out) {
  const struct rn_gw_question *q = &l->catalog.list;
  if (l->catalog.is_unreached && q->trouble != NULL) {
    *out = (struct rn_gw_found){ .trouble = q->trouble };
    return has_waited_briefly(l, wish->since_ns); /* its client may then go elsewhere in time */
  }
  const size_t len = strlen(wish->method);
  struct rn_gw_method *m = look_up(&l->catalog, wish->method, len);
  const bool named = (m == NULL || !m->listed) &&
                     rn_routes_match(&l->options->streaming, wish->method, len) != RN_ROUTE_NONE;
  const bool misses = wish->is_retry || (m != NULL ? m->doubted : !named && !wish->may_lack);
  const bool waits = misses || is_stale(q, wish->since_ns);
  if (!is_final(q, wish->since_ns) && (waits || is_old(l, q)))
    rn_gw_catalog_refresh(l);
  const bool needs_list = !wish->may_lack && (misses || wish->is_json);
  if (waits && !(needs_list ? is_final(q, wish->since_ns) : has_waited_briefly(l, wish->since_ns)))
    return false;
  *out = (struct rn_gw_found){ .unary = m != NULL && m->unary && !named,
                               .streaming = named || (m != NULL && m->streaming),
                               .listed = m != NULL && m->listed,
                               .doubted = m != NULL && m->doubted,
                               .trouble = m == NULL && waits && needs_list ? q->trouble : NULL };
  return m == NULL || !m->typed || !wish->types || find_types(m, wish->since_ns, out);
}

void rn_gw_catalog_learn(struct rn_gw_loop *l, const char *method) {
  struct rn_gw_method *m = method_of(l, method, strlen(method));
  if (m != NULL && !m->listed) {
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

bool rn_gw_catalog_has_service(const struct rn_gw_loop *l, const char *name, size_t len) {
  const struct rn_gw_catalog *c = &l->catalog;
  if (memchr(name, '\0', len) != NULL)
    return false;
  for (size_t i = place_of(c, name, len);
       i < c->count && strncmp(c->methods[i]->name, name, len) == 0; i++) {
    if (c->methods[i]->listed && c->methods[i]->name[len] == '.')
      return true;
  }
  return false;
}
