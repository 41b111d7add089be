/* tools/docgen/configuration.c: docs/reference/configuration.md, docs/reference/node.sample.yaml
 * and rpcnet.yaml(5) from lib/schema/config.def. */
#include <string.h>

#include "config/table.h"
#include "control/config/config_deprecated.h"
#include "config/number.h"
#include "control/config/config_value.h"
#include "tools/docgen/gen.h"

/* Loops over the keys k of the section with this id. */
#define FOR_KEYS(k, id)                                                                            \
  for (const struct rn_config_key *k = rn_config_keys; k < rn_config_keys + RN_CONFIG_KEY_COUNT;   \
       k++)                                                                                        \
    if (k->section == (id))

/* The default as it is written in a file; NULL: the key is required. */
static const char *default_text(const struct rn_config_key *k, char *out) {
  static struct rn_config cfg;
  rn_config_defaults(&cfg);
  if (k->need == REQUIRED)
    return NULL;
  if (k->count_max > 0)
    return "[]";
  if (k->type == RN_CONFIG_ADDR)
    return k->word;
  if (k->type == RN_CONFIG_ENDPOINT)
    return "\"\"";
  const struct rn_config_section *s = &rn_config_sections[k->section];
  static _Alignas(8) uint8_t item[sizeof(cfg)];
  if (s->item)
    rn_config_section_defaults(k->section, item);
  const uint8_t *base = s->item ? item : (const uint8_t *)&cfg + s->offset;
  return rn_config_value_text(k, base + k->offset, out);
}

/* ---- configuration.md ---- */

static const char intro[] =
    "# Configuration\n"
    "\n"
    "<!-- Made from lib/schema/config.def by tools/gen-docs: do not edit. -->\n"
    "\n"
    "`rpcnetd --config node.yaml` reads one YAML file; `rpcnetd --check --config node.yaml` only "
    "validates it. [node.sample.yaml](node.sample.yaml) has every key as a comment, with its "
    "default.\n"
    "\n"
    "All mistakes in the file are reported, not only the first. Each is one line with file, line, "
    "column, key, what was\n"
    "found and what is allowed. A node does not start if its file has a mistake:\n"
    "\n"
    "```\n"
    "node.yaml:7:21: quic.max_idle_timeout: a unit is missing (ns, us, ms, s, m, h); found \"30\"; "
    "allowed: a duration from 100ms to 24h, or none\n"
    "node.yaml:9:3: rpc.max_idle_timeout: no such key; did you mean quic.max_idle_timeout? Check "
    "the indentation\n"
    "node.yaml:12:14: limits.half_open: found 2000; allowed: at most limits.connections, which is "
    "1000\n"
    "```\n"
    "\n"
    "Unknown keys, keys given twice, values of another type or unit, and keys that contradict each "
    "other are mistakes.\n"
    "A file has at most 256 KiB, in UTF-8 or UTF-16, and one document that is not empty.\n"
    "\n"
    "| value | is written as |\n"
    "|---|---|\n"
    "| number | `10000`, `10_000`, `1e+04` or `0x2710`, with or without quotes |\n"
    "| duration | with `ns`, `us`, `ms`, `s`, `m`, `h` or `d`, as in Go: `500ms`, `1.5s`, `1m30s` "
    "|\n"
    "| size | bytes, or with `k`, `M`, `G` (the same as `Ki`, `Mi`, `Gi` and `KiB`, `MiB`, `GiB`), "
    "or with `kB`, `MB`, `GB` (powers of 1000): `64k`, `1.5Gi` |\n"
    "| rate | bytes a second, `B/s`, `KiB/s`, `MiB/s`, `GiB/s`, `kB/s`, `MB/s`, `GB/s`, or bits, "
    "`kbit/s`, `Mbit/s`, `Gbit/s` |\n"
    "| true or false | also `yes` and `no`, `on` and `off`, `1` and `0`, in any letter case |\n"
    "| one of some words | in any letter case, with `_`, `-` or neither: `round_robin`, "
    "`RoundRobin` |\n"
    "| list | `[a, b]`, one `- a` a line, or one text such as a variable has: `a,b`. Cores may be "
    "ranges: `2-5` |\n"
    "\n"
    "A key without a value counts as not given. So does one with `null` or `~`, or with `\"\"` "
    "unless it takes any text. The\n"
    "exceptions are `driver: null`, which names a driver, and the lists that a rule requires, "
    "which are then empty.\n"
    "\n"
    "Anchors, aliases and merge keys (`<<`) work. A section whose name begins with `x-` or `.` is "
    "ignored, and can hold anchors.\n"
    "\n"
    "Any value may name environment variables of `rpcnetd`: `${POD_IP}`, or `${ZONE:-a}` with a "
    "default for a variable that\n"
    "is not set or empty. Without a default, a variable that is not set is a mistake. Within `[]` "
    "or `{}`, put the value in\n"
    "quotes. `$${` stands for `${`. A reload sees the variables that the node was started with.\n"
    "Under systemd they are in `/etc/default/rpcnet`. For `rpcnetd --check` and `rpcnetctl port`, "
    "give them to your shell\n"
    "too: `set -a; . /etc/default/rpcnet`.\n"
    "\n"
    "In a pod, `${multus:NETWORK:FIELD}` is what Multus has assigned on that network: `pci`, "
    "`ipv4`, `ipv6`, `interface` or `mac`. An address comes without its prefix length. If the name "
    "is ambiguous, write `NAMESPACE/NETWORK` or `NETWORK@INTERFACE`. The values come from "
    "`/etc/podnetinfo/annotations`, or from the file that `RPCNET_NETWORK_STATUS` names. That file "
    "holds all annotations of the pod, or only its network status, and all users must be able to "
    "read it.\n"
    "\n"
    "## Warnings\n"
    "\n"
    "A node starts in spite of a warning. `rpcnetd --check`, the log, `rpcnetctl reload`, "
    "`rpcnetctl config` and `rpcnetctl doctor`\n"
    "show it. A [deprecated key](#deprecated-keys) gets one, and so does a value that cannot do "
    "what it evidently should:\n"
    "\n"
    "- a template or a variable that was not filled in: `{{ name }}`, `<no value>`, "
    "`$(POD_NAME)`;\n"
    "- typographic quotes, invisible characters, or blanks around a text;\n"
    "- several methods or tags in one text, or a wildcard other than the `*` at the end of a "
    "method;\n"
    "- a tag `weight` that is no whole number;\n"
    "- routes or seeds in a file that does not mention `enabled`.\n"
    "\n"
    "Such a value is used as it is written. But a method without a rule in `rpc.access` is open to "
    "all clients. So a rule such as\n"
    "`method: echo, reverse` also closes the methods that it evidently names: only its clients may "
    "call them, and only if the\n"
    "rule that would otherwise apply allows it too. `rpcnetctl config rpc.access` shows the "
    "result.\n"
    "\n"
    "## When a change takes effect\n"
    "\n"
    "`rpcnetctl reload` reads the file again while the node runs "
    "([operate.md](../operations/operate.md#change-the-configuration)). The column\n"
    "`change` says when a new value takes effect:\n"
    "\n"
    "| change | |\n"
    "|---|---|\n"
    "| now | at once, for calls, connections and logs |\n"
    "| connections | for new connections; those that exist may keep the old value |\n"
    "| start | at the next start of the node |\n"
    "\n"
    "Some files are read again although no key changed: certificates when they are replaced\n"
    "([certificates.md](../operations/certificates.md#renew-a-certificate)), and "
    "`node.secret_file` "
    "by `rpcnetctl secrets "
    "reload`\n"
    "([security.md](../operations/security.md)).\n";

/* The words of the column `change`, by enum rn_config_when. */
static const char *const takes_effect[] = {
  [NOW] = "now", [CONN] = "connections", [CONTROL] = "now", [START] = "start"
};

static void write_choices(FILE *out, enum rn_config_section_id id) {
  FOR_KEYS(k, id) {
    if (k->type != RN_CONFIG_ENUM)
      continue;
    if (k->of == rn_config_keys[RN_CONFIG_director_strategy].of) {
      fputs(
          "\n[cluster.md](../operations/cluster.md#choose-a-strategy) explains each `strategy`.\n",
          out);
      continue;
    }
    bool first = true;
    for (size_t i = 0; i < rn_config_choice_count; i++) {
      const struct rn_config_choice *c = &rn_config_choices[i];
      if (c->set != k->of || c->help[0] == 0)
        continue;
      if (first)
        fprintf(out, "\n`%s`:\n\n", k->name);
      fprintf(out, "- `%s`: %s\n", c->word, c->help);
      first = false;
    }
  }
}

static void write_section(FILE *out, enum rn_config_section_id id, const char *title) {
  char allowed[RN_CONFIG_ALLOWED_BYTES], value[RN_CONFIG_VALUE_BYTES];
  fprintf(out, "\n## %s\n\n%s.\n\n", title, rn_config_sections[id].help);
  fprintf(out, "| key | meaning | allowed | default | change |\n|---|---|---|---|---|\n");
  FOR_KEYS(k, id) {
    const char *dflt = default_text(k, value);
    bool unset = dflt != NULL && strcmp(dflt, "\"\"") == 0;
    fprintf(out, "| `%s` | %s | %s | %s%s%s | %s |\n", k->name, k->help,
            rn_config_allowed(k, false, allowed), unset || dflt == NULL ? "" : "`",
            dflt == NULL ? "required"
            : unset      ? "not set"
                         : dflt,
            unset || dflt == NULL ? "" : "`", takes_effect[k->when]);
  }
  write_choices(out, id);
}

/* Writes each section, followed by the items of its lists. */
static void each_section(FILE *out,
                         void (*write)(FILE *, enum rn_config_section_id, const char *)) {
  for (size_t i = 0; i < RN_CONFIG_SECTION_COUNT; i++) {
    enum rn_config_section_id id = (enum rn_config_section_id)i;
    if (rn_config_sections[i].item)
      continue;
    write(out, id, rn_config_sections[i].name);
    FOR_KEYS(k, id) {
      char title[64];
      if (k->type != RN_CONFIG_ITEM)
        continue;
      snprintf(title, sizeof(title), "%s.%s[]", rn_config_sections[i].name, k->name);
      write(out, (enum rn_config_section_id)k->of, title);
    }
  }
}

/* Writes each deprecated key or range of values, and what to write instead. */
static void each_deprecated(FILE *out, void (*write)(FILE *, const char *, const char *)) {
  char old[128], advice[256], min[RN_CONFIG_VALUE_BYTES], max[RN_CONFIG_VALUE_BYTES];
  for (size_t i = 0; i < RN_CONFIG_OLD_COUNT; i++) {
    const struct rn_config_key *k = &rn_config_old_keys[i].key;
    snprintf(old, sizeof(old), "%s.%s", rn_config_sections[k->section].name, k->name);
    write(out, old, rn_config_old_keys[i].advice);
  }
  for (size_t i = 0; i < rn_config_old_range_count; i++) {
    const struct rn_config_old_range *r = &rn_config_old_ranges[i];
    const struct rn_config_key *k = &rn_config_keys[r->id];
    const struct rn_config_key *list = rn_config_keys;
    const bool item = rn_config_sections[k->section].item;
    while (item && (list->type != RN_CONFIG_ITEM || list->of != k->section))
      list++;
    snprintf(old, sizeof(old), "%s.%s%s%s", rn_config_sections[(item ? list : k)->section].name,
             item ? list->name : "", item ? "[]." : "", k->name);
    rn_config_number_text(k->type, r->max, max, sizeof(max));
    snprintf(advice, sizeof(advice), "%.32s in place of %s%.32s, which counts as that",
             rn_config_value_text(k, &r->value, min),
             r->min < r->max ? "a larger value up to " : "", max);
    write(out, old, advice);
  }
}

static void write_deprecated(FILE *out, const char *key, const char *advice) {
  fprintf(out, "| `%s` | %s |\n", key, advice);
}

void gen_configuration(FILE *out) {
  fputs(intro, out);
  each_section(out, write_section);
  fputs("\n## Deprecated keys\n\nThese keys and values work, with a warning.\n\n"
        "| key | write instead |\n|---|---|\n",
        out);
  each_deprecated(out, write_deprecated);
}

/* ---- rpcnet.yaml(5) ---- */

static void man_key(FILE *out, const struct rn_config_key *k, const char *section) {
  char allowed[RN_CONFIG_ALLOWED_BYTES], value[RN_CONFIG_VALUE_BYTES], text[2048];
  const char *dflt = default_text(k, value);
  fprintf(out, ".TP\n.B %s.%s\n", section, k->name);
  snprintf(text, sizeof(text), "%s. Allowed: %s. Default: %s. Change: %s.", k->help,
           rn_config_allowed(k, false, allowed), dflt != NULL ? dflt : "none, the key is required",
           takes_effect[k->when]);
  man_sentences(out, text);
  for (size_t i = 0; k->type == RN_CONFIG_ENUM && i < rn_config_choice_count; i++) {
    const struct rn_config_choice *c = &rn_config_choices[i];
    if (c->set != k->of || c->help[0] == 0)
      continue;
    fprintf(out, ".IP\n.BR %s :\n", c->word);
    man_sentences(out, c->help);
  }
}

static void man_section(FILE *out, enum rn_config_section_id id, const char *title) {
  fprintf(out, ".SS %s\n", title);
  man_sentences(out, rn_config_sections[id].help);
  FOR_KEYS(k, id)
  man_key(out, k, title);
}

static void man_deprecated(FILE *out, const char *key, const char *advice) {
  fprintf(out, ".TP\n.B %s\nWrite %s.\n", key, advice);
}

void gen_config_man(FILE *out) {
  fputs(".\\\" Made from lib/schema/config.def.\n"
        ".TH RPCNET.YAML 5 \"\" \"rpcnet " RN_VERSION "\"\n"
        ".SH NAME\nrpcnet.yaml \\- configuration of an rpcnet node\n"
        ".SH SYNOPSIS\n.I /etc/rpcnet/node.yaml\n"
        ".SH DESCRIPTION\nA YAML file with the sections and keys below.\n"
        "\\fBrpcnetd \\-\\-check\\fR names each mistake in it.\n"
        "\\fBrpcnetctl reload\\fR applies it to a running node.\n"
        "\"Change\" says when a new value then takes effect: now, for new connections, or at the "
        "next start.\n"
        ".SH KEYS\n",
        out);
  each_section(out, man_section);
  fputs(".SH DEPRECATED KEYS\nThese keys and values work, with a warning.\n", out);
  each_deprecated(out, man_deprecated);
  fputs(".SH SEE ALSO\n.BR rpcnetctl (1),\n.BR rpcnetd (8)\n", out);
}

/* ---- node.sample.yaml ---- */

#define SAMPLE_COLUMNS 100

/* A comment that begins like "word: " would read as a key that was commented out. */
static bool looks_like_key(const char *text) {
  const size_t n = strspn(text, "abcdefghijklmnopqrstuvwxyz_0123456789");
  return n > 0 && text[n] == ':';
}

/* Writes text as comment lines: indent, "# ", text broken at blanks. */
static void write_comment(FILE *out, const char *indent, const char *text) {
  size_t room = SAMPLE_COLUMNS - strlen(indent) - 2;
  while (*text != 0) {
    size_t n = strlen(text);
    if (n > room)
      for (n = room; n > 0 && (text[n] != ' ' || looks_like_key(text + n + 1));)
        n--;
    fprintf(out, "%s# %.*s\n", indent, (int)n, text);
    text += n;
    while (*text == ' ')
      text++;
  }
}

static void write_item_example(FILE *out, const struct rn_config_key *list) {
  char value[RN_CONFIG_VALUE_BYTES];
  const char *lead = "- ";
  FOR_KEYS(k, (enum rn_config_section_id)list->of) {
    const char *dflt = default_text(k, value);
    fprintf(out, "  #   %s%s: %s\n", lead, k->name, dflt != NULL ? dflt : k->text);
    lead = "  ";
  }
}

/* Writes a key after its help: as a comment with its default, or ready for use with its example if
 * it is REQUIRED or EXAMPLE. */
static void write_key(FILE *out, const struct rn_config_key *k) {
  char allowed[RN_CONFIG_ALLOWED_BYTES], value[RN_CONFIG_VALUE_BYTES],
      text[RN_CONFIG_ALLOWED_BYTES + 512];
  const char *dflt = default_text(k, value);
  snprintf(text, sizeof(text), "%s. Allowed: %s.", k->help, rn_config_allowed(k, false, allowed));
  write_comment(out, "  ", text);
  if (k->need == OPTIONAL && k->type != RN_CONFIG_ITEM)
    fprintf(out, "  # %s: %s\n", k->name, dflt);
  else if (k->type != RN_CONFIG_ITEM)
    fprintf(out, "  %s: %s\n", k->name, k->text);
  else if (k == &rn_config_keys[RN_CONFIG_port_routes]) /* the sample's mode refuses an example */
    fprintf(out, "  # %s: []\n", k->name);
  else {
    fprintf(out, "  # %s:\n", k->name);
    write_item_example(out, k);
  }
}

void gen_sample(FILE *out) {
  fputs("# Every key of a node's configuration. Keys after a # show their defaults. The other keys "
        "show examples:\n"
        "# replace their values. docs/reference/configuration.md says more. Made from "
        "lib/schema/config.def by "
        "tools/gen-docs.\n",
        out);
  for (size_t i = 0; i < RN_CONFIG_SECTION_COUNT; i++) {
    const struct rn_config_section *s = &rn_config_sections[i];
    if (s->item)
      continue;
    fputs("\n", out);
    write_comment(out, "", s->help);
    fprintf(out, "%s:\n", s->name);
    FOR_KEYS(k, (enum rn_config_section_id)i)
    write_key(out, k);
  }
}
