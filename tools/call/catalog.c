/* tools/call/catalog.c */
#include "tools/call/catalog.h"

#include <stdlib.h>

#include "tools/call/definition.h"
#include "tools/call/show.h"
#include "tools/call/terminal.h"
#include "wire/describe.h"
#include "wire/schema.h"

#define ASKED_AT_A_TIME 8u
#define HEAD_BYTES      1024u /* more than an answer has beside its result */
#define ADVICE_MS       2000u /* how long an answer may take that only adds a hint to an error */

enum form { FORM_NONE, FORM_SIGNATURE, FORM_WHOLE, FORM_JSON };

static void complain(const char *about, const char *front, const void *why, size_t len,
                     const char *hint) {
  (void)fputs("rpcnet-call: ", stderr);
  rn_terminal_put(stderr, about, strlen(about), false);
  (void)fprintf(stderr, ": %s", front);
  rn_terminal_put(stderr, why, len, false);
  (void)fprintf(stderr, "%s\n", hint);
}

/* Reads a description, and prints it in that form. */
static bool take(const char *method, const void *text, size_t len, enum form form, FILE *to,
                 struct rn_typed *out) {
  struct rpcnet_why why;
  if (!rn_typed_init(out, method, text, len, &why)) {
    complain(method, "the description is refused: ", why.text, strlen(why.text), "");
    return false;
  }
  out->schema = rn_schema_hash(text, len);
  if (form == FORM_SIGNATURE)
    rn_show_signature(to, out->wire);
  else if (form == FORM_WHOLE)
    rn_show_method(to, out);
  else if (form == FORM_JSON)
    rn_terminal_put_json(to, text, len);
  if (form == FORM_SIGNATURE || form == FORM_JSON)
    (void)fputc('\n', to);
  return true;
}

static bool flushed(void) { return rn_terminal_result("rpcnet-call", NULL, 0, false); }

/* ---- from a definition ---- */

/* method NULL: all of them. */
static bool take_defined(const char *at, const char *method, enum form form, struct rn_typed *out) {
  bool good = true, found = false;
  for (struct rn_defined m; good && rn_definition_next(&at, &m);) {
    char *name = strndup(m.method, m.method_bytes);
    good = name != NULL;
    if (good && (method == NULL || strcmp(method, name) == 0)) {
      rn_typed_fini(out);
      found = true;
      good = take(name, m.line, m.line_bytes, form, stdout, out);
    }
    free(name);
  }
  if (good && !found)
    complain(method != NULL ? method : "--list", "the definition has no such method", "", 0, "");
  return good && found;
}

/* ---- from the server ---- */

/* A client of its own, so that an answer that is too long is refused at its first bytes. */
static struct rpcnet_client *open_client(const struct rn_catalog *c) {
  struct rpcnet_client_options options = c->options;
  options.thread = 0;
  options.max_bytes = RN_DESCRIPTION_BYTES_MAX + HEAD_BYTES;
  return rpcnet_client_open(c->server, &options);
}

static bool is_good(const char *about, const struct rpcnet_answer *a) {
  static const char too_large[] = "it is too large: it has more than 1 MiB";
  const bool is_unknown = a->status == RPCNET_ANSWER_ERROR &&
                          memmem(a->data, a->len, RN_DESCRIBE_METHOD, strlen(RN_DESCRIBE_METHOD));
  if (a->status == RPCNET_ANSWER_TOOBIG)
    complain(about, "the description is refused: ", too_large, strlen(too_large), "");
  else if (a->status != RPCNET_ANSWER_OK)
    complain(about, is_unknown ? "the server does not describe itself: " : "", a->data, a->len,
             a->status == RPCNET_ANSWER_ERROR
                 ? " (--list shows the methods; --definition takes the types from a file)"
                 : "");
  return a->status == RPCNET_ANSWER_OK;
}

static struct rpcnet_answer *ask_briefly(const struct rn_catalog *c, struct rpcnet_client *cl,
                                         const char *about) {
  struct rpcnet_call_options context = c->context;
  context.timeout_ms = context.timeout_ms < ADVICE_MS ? context.timeout_ms : ADVICE_MS;
  return rpcnet_client_call_with(cl, RN_DESCRIBE_METHOD, about, strlen(about), &context);
}

/* The kinds with which the server lists this name, a bit for each. */
static unsigned int listed_kinds(const struct rn_catalog *c, struct rpcnet_client *cl,
                                 const char *method) {
  struct rpcnet_answer *a = ask_briefly(c, cl, "");
  unsigned int kinds = 0;
  size_t pos = 0;
  for (struct rn_listed m;
       a->status == RPCNET_ANSWER_OK && rn_listed_next(a->data, a->len, &pos, &m);)
    if (rpcnet_str_is((struct rpcnet_str){ m.name, m.name_bytes }, method))
      kinds |= 1u << m.kind;
  rpcnet_answer_free(a);
  return kinds;
}

void rn_catalog_advise(const struct rn_catalog *c, const char *method, bool is_stream) {
  struct rpcnet_client *cl = open_client(c);
  struct rpcnet_answer *a = ask_briefly(c, cl, method);
  const unsigned int kinds = a->code == RPCNET_CODE_NOT_FOUND || a->code == RPCNET_CODE_UNKNOWN
                                 ? listed_kinds(c, cl, method)
                                 : 0;
  if (a->status == RPCNET_ANSWER_OK && method[0] != '\0')
    complain(method, "this method is typed: add --json. --describe shows its request", "", 0, "");
  else if (kinds == 1u << RN_LISTED_STREAM && !is_stream)
    complain(method, "this method has streams: add --stream", "", 0, "");
  else if (kinds == 1u << RN_LISTED_UNARY && is_stream)
    complain(method, "this method is unary: leave out --stream", "", 0, "");
  rpcnet_answer_free(a);
  rpcnet_client_close(cl);
}

static bool find(const struct rn_catalog *c, const char *method, enum form form,
                 struct rn_typed *out) {
  *out = (struct rn_typed){ 0 };
  if (c->definition != NULL)
    return take_defined(c->definition, method, form, out);
  struct rpcnet_client *cl = open_client(c);
  struct rpcnet_answer *a =
      rpcnet_client_call_with(cl, RN_DESCRIBE_METHOD, method, strlen(method), &c->context);
  const bool good = is_good(method, a) && take(method, a->data, a->len, form, stdout, out);
  const unsigned int kinds =
      form == FORM_NONE && a->code == RPCNET_CODE_NOT_FOUND ? listed_kinds(c, cl, method) : 0;
  if (kinds != 0)
    complain(method, "if this method takes plain bytes, leave out --json", "", 0,
             kinds == 1u << RN_LISTED_STREAM ? " and add --stream" : "");
  rpcnet_answer_free(a);
  rpcnet_client_close(cl);
  return good;
}

bool rn_catalog_find(const struct rn_catalog *c, const char *method, struct rn_typed *out) {
  return find(c, method, FORM_NONE, out);
}

bool rn_catalog_describe(const struct rn_catalog *c, const char *method, bool as_json) {
  struct rn_typed t;
  const bool good = find(c, method, as_json ? FORM_JSON : FORM_WHOLE, &t);
  rn_typed_fini(&t);
  return good && flushed();
}

/* ---- the server's list ---- */

struct entry {
  struct listing *listing;
  struct rn_listed m;
  const char *name; /* m.name with a NUL */
  char *line;       /* made of its description; NULL: it has none */
  uint64_t call;    /* for its description, while that is awaited */
};

struct listing {
  struct entry entries[RN_DESCRIBE_LINES_MAX];
  char names[RN_DESCRIPTION_BYTES_MAX + HEAD_BYTES];
  size_t count, names_bytes;
  enum form form;
  bool failed;
};

static int by_name(const void *a, const void *b) {
  const struct entry *x = a, *y = b;
  const int order = strcmp(x->name, y->name);
  return order != 0 ? order : (int)x->m.kind - (int)y->m.kind;
}

/* A typed service may have methods without a description, so that answer is no failure. */
static void on_description(void *user, const struct rpcnet_answer *a) {
  struct entry *e = user;
  struct rn_typed t = { 0 };
  size_t len;
  e->call = 0;
  if (a->code == RPCNET_CODE_NOT_FOUND || a->code == RPCNET_CODE_UNKNOWN || e->listing->failed)
    return;
  if (a->status == RPCNET_ANSWER_ERROR && a->code == RPCNET_CODE_UNAVAILABLE) {
    complain(e->name, "left out: ", a->data, a->len, "");
    e->m.absent = true;
    return;
  }
  FILE *to = open_memstream(&e->line, &len);
  e->listing->failed = to == NULL || !is_good(e->name, a) ||
                       !take(e->name, a->data, a->len, e->listing->form, to, &t);
  if (to != NULL)
    (void)fclose(to);
  rn_typed_fini(&t);
}

static void print_entry(const struct entry *e) {
  static const char *const rest[RN_LISTED_KIND_COUNT] = {
    [RN_LISTED_UNARY] = "(bytes) -> bytes",
    [RN_LISTED_STREAM] = "(stream bytes) -> stream bytes",
    [RN_LISTED_ROUTE] = "  (a route: none of its workers has listed its methods)",
  };
  if (e->line != NULL)
    (void)fputs(e->line, stdout);
  else if (e->listing->form == FORM_SIGNATURE && !e->m.absent)
    (void)printf("%s%s\n", e->name, rest[e->m.kind]); /* rn_listed_next has checked the name */
}

/* Asks for the descriptions of a few entries ahead of the one that is printed. */
static void print_entries(struct listing *l, struct rpcnet_client *cl,
                          const struct rpcnet_call_options *context) {
  for (size_t printed = 0, asked = 0; printed < l->count && !l->failed;) {
    if (asked < l->count && asked < printed + ASKED_AT_A_TIME) {
      struct entry *e = &l->entries[asked++];
      if (e->m.typed)
        e->call = rpcnet_client_start_with(cl, RN_DESCRIBE_METHOD, e->name, e->m.name_bytes,
                                           context, on_description, e);
    } else if (l->entries[printed].call != 0) {
      (void)rpcnet_client_wait(cl, l->entries[printed].call, context->timeout_ms);
    } else {
      struct entry *e = &l->entries[printed++];
      print_entry(e);
      free(e->line);
      e->line = NULL;
    }
  }
}

static void read_list(struct listing *l, const struct rpcnet_answer *a) {
  static const char too_long[] = "it has more than 4,096 methods";
  size_t pos = 0;
  for (struct rn_listed m; !l->failed && rn_listed_next(a->data, a->len, &pos, &m);) {
    if (m.kind == RN_LISTED_PARTIAL)
      complain("--list", "methods may be missing: some workers have sent no list for the route ",
               m.name, m.name_bytes, "");
    if (m.absent || m.kind == RN_LISTED_PARTIAL)
      continue;
    if (l->count == RN_DESCRIBE_LINES_MAX) {
      complain("--list", "the list is refused: ", too_long, strlen(too_long), "");
      l->failed = true;
      return;
    }
    /* The names are shorter than their lines, whose length the client has limited. */
    const char *name = memcpy(l->names + l->names_bytes, m.name, m.name_bytes);
    l->names_bytes += m.name_bytes + 1;
    l->entries[l->count++] = (struct entry){ .listing = l, .m = m, .name = name };
  }
  if (!l->failed)
    qsort(l->entries, l->count, sizeof(l->entries[0]), by_name);
}

static bool list_server(const struct rn_catalog *c, enum form form) {
  static struct listing l;
  struct rpcnet_client *cl = open_client(c);
  struct rpcnet_answer *a = rpcnet_client_call_with(cl, RN_DESCRIBE_METHOD, NULL, 0, &c->context);
  l.form = form;
  l.failed = !is_good("--list", a);
  read_list(&l, a);
  print_entries(&l, cl, &c->context);
  rpcnet_client_close(cl);
  rpcnet_answer_free(a);
  for (size_t i = 0; i < l.count; i++)
    free(l.entries[i].line);
  return !l.failed;
}

bool rn_catalog_list(const struct rn_catalog *c, bool as_json) {
  const enum form form = as_json ? FORM_JSON : FORM_SIGNATURE;
  struct rn_typed t = { 0 };
  const bool good =
      c->definition != NULL ? take_defined(c->definition, NULL, form, &t) : list_server(c, form);
  rn_typed_fini(&t);
  return flushed() && good;
}
