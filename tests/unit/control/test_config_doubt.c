/* Values that are valid but can never match get a warning, and access rules fail closed. */
#include "rn_cases.h"

#include "tests/unit/control/config_case.h"

#include "util/err.h"
#include "util/routes.h"

#define REST     CONFIG_PORT "tls: {cert: a.crt, key: a.key, ca: ca.crt}\n"
#define COUNT(a) (sizeof(a) / sizeof((a)[0]))
#define ROUTE(keys)                                                                                \
  "director: {enabled: true, routes: [{" keys "}]}\ncluster: {enabled: true, ca: c}"

/* Whether the node would let a client with this DNS name call the method. NULL: no certificate. */
static bool may_call(const struct rn_config *cfg, const char *client, const char *method) {
  struct rn_routes methods = { 0 };
  struct rn_identity id;
  char why[256];
  assert_int_equal(rn_config_check(cfg, why, sizeof(why)), RN_OK);
  for (uint32_t i = 0; i < cfg->rpc.access_count; i++)
    assert_int_equal(rn_routes_add(&methods, cfg->rpc.access[i].method), RN_OK);
  const uint32_t idx = rn_routes_match(&methods, method, strlen(method));
  rn_identity_init(&id, (const uint8_t[32]){ 0 });
  if (client != NULL)
    rn_identity_add_dns(&id, client, strlen(client));
  if (idx == RN_ROUTE_NONE)
    return true;
  const struct rn_config_access *rule = &cfg->rpc.access[idx];
  return rn_identity_fits(&id, rule->clients, rule->clients_count) &&
         (rule->callers_count == 0 || rn_identity_fits(&id, rule->callers, rule->callers_count));
}

TEST(an_odd_access_rule_closes_the_methods_that_it_names) {
  static const struct {
    const char *method, *cause, *closed[2];
  } cases[] = {
    { "echo, reverse", "several words", { "echo", "reverse" } },
    { "echo reverse", "several words", { "echo", "reverse" } },
    { "echo|reverse", "several words", { "echo", "reverse" } },
    { "echo\n        - reverse", "several words", { "echo", "reverse" } },
    { "\"['echo', u'reverse']\"", "several words", { "echo", "reverse" } },
    { "echo\uff0creverse", "only looks like", { "echo", "reverse" } },
    { "echo# add is open", "several words", { "echo", "echo" } },
    { "\u201cecho\u201d", "typographic quotes", { "echo", "echo" } },
    { "\u201eecho\u201c, \u2018Bill.a\u2019", "typographic quotes", { "echo", "Bill.a" } },
    { "'`echo`'", "quotes that are part", { "echo", "echo" } },
    { "echo\"", "quotes that are part", { "echo", "echo" } },
    { "'echo '", "a blank at its start or end", { "echo", "echo" } },
    { "echo\u00a0", "no-break space", { "echo", "echo" } },
    { "ec\u200bho", "invisible", { "echo", "echo" } },
    { "\u0435cho", "only looks like", { "echo", "echo" } },
    { "ech\u043e", "only looks like", { "echo", "echo" } },
    { "Echo", "letter case", { "echo", "Echo" } },
    { "echo()", "a bracket", { "echo", "echo" } },
    { "^echo$", "a wildcard", { "echo", "echo" } },
    { "Bill.", "a dot at its end", { "Bill.a", "Bill.b" } },
    { "Bill.a, b", "several words", { "Bill.a", "Bill.b" } },
    { "Bill.{a,b}", "several words", { "Bill.a", "Bill.b" } },
    { "Bill.(a|b)", "several words", { "Bill.a", "Bill.b" } },
    { "Bill.[ab]", "a bracket", { "Bill.a", "Bill.b" } },
    { "Bill\\..*", "a wildcard", { "Bill.a", "Bill.b" } },
    { "Bill.%", "a wildcard", { "Bill.a", "Bill.b" } },
    { "Bill. *", "several words", { "Bill.a", "Bill.b" } },
    { "Bill.\uff0a", "only looks like", { "Bill.a", "Bill.b" } },
    { "Bill.{{ name }}", "a template", { "Bill.a", "Bill.b" } },
    { "Bill::a", "another separator", { "Bill.a", "Bill::a" } },
    { "/Bill/*", "another separator", { "Bill.a", "Bill.b" } },
  };
  for (size_t i = 0; i < COUNT(cases); i++) {
    struct config_case c;
    char text[512];
    snprintf(text, sizeof(text),
             "rpc:\n  access:\n    - method: %s\n      clients: [dns:admin]\n" REST,
             cases[i].method);
    config_load_good(&c, text);
    config_expect_warning(&c, RN_CONFIG_DOUBTFUL, 3, "rpc.access[0].method", cases[i].cause);
    for (size_t j = 0; j < 2; j++)
      if (may_call(&c.cfg, NULL, cases[i].closed[j]) ||
          !may_call(&c.cfg, "admin", cases[i].closed[j]))
        fail_msg("%s does not protect %s", cases[i].method, cases[i].closed[j]);
    if (!may_call(&c.cfg, NULL, "add"))
      fail_msg("%s closes add", cases[i].method);
    config_done(&c);
  }
}

TEST(closing_lets_no_further_client_in) {
  struct config_case c;
  config_load_good(&c,
                   "rpc: {access: [{method: '*', clients: ['dns:*.a.org']},\n"
                   "  {method: 'echo, add, fail', clients: [dns:x.a.org, dns:y.a.org, dns:b]},\n"
                   "  {method: 'fail sleep', clients: [dns:y.a.org]},\n"
                   "  {method: add, clients: [dns:c]}]}\n" REST);
  assert_true(may_call(&c.cfg, "x.a.org", "echo") && may_call(&c.cfg, "z.a.org", "reverse"));
  assert_false(may_call(&c.cfg, "z.a.org", "echo") || may_call(&c.cfg, "b", "echo"));
  assert_true(may_call(&c.cfg, "y.a.org", "fail") && !may_call(&c.cfg, "x.a.org", "fail"));
  assert_true(may_call(&c.cfg, "c", "add") && !may_call(&c.cfg, "x.a.org", "add"));
  config_done(&c);
}

TEST(closing_lets_no_further_caller_in) {
  struct config_case c;
  config_load_good(
      &c, "rpc: {access: [{method: 'e*', clients: [dns:a, dns:b], callers: [dns:a]},\n"
          "  {method: 'a*', clients: [dns:a, dns:b], callers: [dns:b]},\n"
          "  {method: 'f*', clients: [dns:a, dns:b]},\n"
          "  {method: 'echo, add, fail', clients: [dns:a, dns:b], callers: [dns:a]}]}\n" REST);
  assert_true(may_call(&c.cfg, "a", "echo") && !may_call(&c.cfg, "b", "echo"));
  assert_true(may_call(&c.cfg, "a", "fail") && !may_call(&c.cfg, "b", "fail"));
  assert_false(may_call(&c.cfg, "a", "add") || may_call(&c.cfg, "b", "add"));
  config_done(&c);
}

TEST(a_full_list_of_rules_fails_closed_too) {
  struct config_case c;
  char text[4096] = REST "rpc:\n  access:\n  - {method: 'A.a, A.b, echo', clients: [dns:admin]}\n";
  for (int i = 0; i < 31; i++)
    snprintf(text + strlen(text), sizeof(text) - strlen(text), "  - {method: m%d, clients: []}\n",
             i);
  config_load_good(&c, text);
  assert_false(may_call(&c.cfg, NULL, "A.a") || may_call(&c.cfg, NULL, "A.b") ||
               may_call(&c.cfg, NULL, "echo") || may_call(&c.cfg, "admin", "m0"));
  assert_true(may_call(&c.cfg, "admin", "echo"));
  config_done(&c);
}

TEST(texts_that_never_match_get_a_warning) {
  static const char *const cases[][3] = {
    { "cluster: {node_id: $(POD_NAME)}", "cluster.node_id", "write ${NAME}" },
    { "cluster: {node_id: w-$HOSTNAME}", "cluster.node_id", "write ${NAME}" },
    { "cluster: {node_id: '%COMPUTERNAME%'}", "cluster.node_id", "write ${NAME}" },
    { "cluster: {node_id: <no value>}", "cluster.node_id", "missing value" },
    { "cluster: {node_id: None}", "cluster.node_id", "missing value" },
    { "cluster: {node_id: '{{ x }}'}", "cluster.node_id", "template" },
    { "cluster: {node_id: <pod-name>}", "cluster.node_id", "placeholder" },
    { "cluster: {state_file: ~/state}", "cluster.state_file", "only a shell" },
    { "cluster: {tags: {weight: 0.5}}", "cluster.tags.weight", "counts as 1" },
    { "cluster: {tags: {weight: 10001}}", "cluster.tags.weight", "0 to 10000" },
    { "cluster: {tags: {Weight: 2}}", "cluster.tags.Weight", "lower case" },
    { "cluster: {tags: {draining: False}}", "cluster.tags.draining", "the effect of true" },
    { "cluster: {tags: {role: Worker}}", "cluster.tags.role",
      "another spelling than role: worker" },
    { "cluster: {tags: {Role: worker.}}", "cluster.tags.Role", "another spelling" },
    { "cluster: {tags: {gpu: True}}", "cluster.tags.gpu", "Python" },
    { "cluster: {tags: {role: 'worker,gpu'}}", "cluster.tags.role", "several words" },
    { "cluster: {tags: {role: \u201cworker\u201d}}", "cluster.tags.role", "<U+201C>worker" },
    { "cluster: {tags: {role\u200b: a}}", "cluster.tags.role<U+200B>", "invisible" },
    { "cluster: {tags: {zone: }}", "cluster.tags.zone", "does not have the tag" },
    { "http: {listen: '0.0.0.0:9464'}", "http.listen", "http.enabled: true" },
    { "cluster: {seeds: [a:1]}", "cluster.seeds", "cluster.enabled: true" },
    { "director: {worker_tags: {zone: eu-*}}", "director.worker_tags.zone", "wildcard" },
    { ROUTE("method: 'A.a, A.b'"), "director.routes[0].method", "several words" },
    { ROUTE("method: a, tags: {role: 'a b'}"), "director.routes[0].tags.role", "several words" },
    { "director: {routes: [{method: a}]}\ncluster: {enabled: true, ca: c}", "director.routes",
      "director.enabled: true" },
    { "rpc: {methods: [{name: 'echo add'}]}", "rpc.methods[0].name", "several words" },
    { "apps: {allow: [{user: a, methods: ['A.a, B.b']}]}", "apps.allow[0].methods[0]", "several" },
    { "rpc: {access: [{method: $(M), clients: []}]}", "rpc.access[0].method",
      "protects no method" },
    { "rpc: {access: [{method: Bil.*, clients: []}]}\napps: {allow: [{user: a, methods: "
      "[Bill.*]}]}",
      "rpc.access[0].method", "protects nothing" },
    { "rpc: {access: [{method: bill.a, clients: []}]}\napps: {allow: [{user: a, methods: "
      "[Bill.*]}]}",
      "rpc.access[0].method", "refused for Bill.a" },
  };
  for (size_t i = 0; i < COUNT(cases); i++) {
    struct config_case c;
    char text[512];
    snprintf(text, sizeof(text), "%s\n" REST, cases[i][0]);
    config_load_good(&c, text);
    config_expect_warning(&c, RN_CONFIG_DOUBTFUL, 1, cases[i][1], cases[i][2]);
    assert_int_equal(rn_config_errors_warnings(c.errs)->count, 1);
    config_done(&c);
  }
}

TEST(ordinary_texts_get_none) {
  struct config_case c;
  config_load_good(
      &c,
      "cluster: {node_id: 'node-[fd00::7]:8080', enabled: false, seeds: [a:1],\n"
      "  tags: {weight: 0, rack: row 4, city: \u041c\u043e\u0441\u043a\u0432\u0430,"
      " draining: false}}\n"
      "rpc: {access: [{method: '*', clients: []}, {method: Echo.*, clients: []},\n"
      "  {method: v1/get-user, clients: []}, {method: Gr\u00f6\u00dfe.a, clients: []}]}\n" REST);
  assert_int_equal(rn_config_errors_warnings(c.errs)->count, 0);
  assert_int_equal(c.cfg.rpc.access_count, 4);
  config_done(&c);
}

TEST(warnings_have_a_limit) {
  struct config_case c;
  char text[4096] = REST "rpc:\n  methods:\n";
  for (int i = 0; i < 40; i++)
    snprintf(text + strlen(text), sizeof(text) - strlen(text), "  - name: a, b%d\n", i);
  config_load_good(&c, text);
  assert_int_equal(rn_config_errors_warnings(c.errs)->count, RN_CONFIG_WARNINGS_MAX);
  assert_int_equal(rn_config_errors_warnings(c.errs)->dropped, 40 - RN_CONFIG_WARNINGS_MAX);
  config_done(&c);
}
