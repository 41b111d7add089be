/* tools/docgen/reasons.c: docs/reference/reasons.md from lib/schema/reasons.def. */
#include "tools/docgen/gen.h"

#include <assert.h>
#include <string.h>

static const char *const clauses[] = {
  "The call is malformed, forbidden or unknown, or its handler fails it",
  "The call is cancelled, or out of time",
  "A process has ended, or stays unreachable",
  "A limit is reached",
  "The client has stalled within a message",
};
#define CLAUSE_COUNT (sizeof(clauses) / sizeof(clauses[0]))

#define RN_REASON(id, clause, ...)                                                                 \
  static_assert((clause) >= 1 && (clause) <= CLAUSE_COUNT, #id " fits no clause");
#include "schema/reasons.def"

static const struct row {
  size_t clause;
  const char *code, *counter, *text, *help;
} rows[] = {
#define RN_REASON(id, clause, code, counter, text, help) { clause, #code, counter, text, help },
#include "schema/reasons.def"
};

static void code_cell(FILE *out, const char *text) {
  size_t len = strlen(text);
  while (len > 0 && text[len - 1] == ' ')
    len--;
  if (len > 0)
    fprintf(out, "| `%.*s` ", (int)len, text);
  else
    fputs("| ", out);
}

void gen_reasons(FILE *out) {
  fputs("# Reasons for which a call ends\n"
        "\n"
        "<!-- Made from lib/schema/reasons.def by tools/gen-docs: do not edit. -->\n"
        "\n"
        "These are the errors that nodes, directors, client libraries and gateways make "
        "themselves, by the clause of [the contract](failures.md) that allows each. Search this "
        "page for the beginning of your error. In a program, compare the code, because details "
        "may follow the text.\n",
        out);
  for (size_t clause = 1; clause <= CLAUSE_COUNT; clause++) {
    fprintf(out, "\n## %zu. %s\n\n| text | code | counter | cause |\n|---|---|---|---|\n", clause,
            clauses[clause - 1]);
    for (const struct row *r = rows; r < rows + sizeof(rows) / sizeof(rows[0]); r++) {
      if (r->clause != clause)
        continue;
      code_cell(out, r->text);
      code_cell(out, r->code);
      code_cell(out, r->counter);
      fprintf(out, "| %s |\n", r->help);
    }
  }
}
