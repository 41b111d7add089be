/* tools/docgen/gen.h: the documents that are made from the declarations in lib/schema. */
#pragma once
#include <stdio.h>

void gen_configuration(FILE *out); /* docs/reference/configuration.md */
void gen_sample(FILE *out);        /* docs/reference/node.sample.yaml */
void gen_metrics(FILE *out);       /* docs/reference/metrics.md */
void gen_commands(FILE *out);      /* docs/reference/rpcnetctl.md */
void gen_findings(FILE *out);      /* docs/reference/findings.md */
void gen_reasons(FILE *out);       /* docs/reference/reasons.md */
void gen_man(FILE *out);           /* rpcnetctl.1 */
void gen_config_man(FILE *out);    /* rpcnet.yaml.5 */
void gen_bash(FILE *out);          /* completion for bash */
void gen_zsh(FILE *out);           /* completion for zsh */

/* Writes text so that a manual page shows it as it is: no request at the start of a line, no
 * escape, and hyphens that can be copied. */
void man_text(FILE *out, const char *text);
/* The same with a line break after each sentence, so that the formatter adds the right space. */
void man_sentences(FILE *out, const char *text);
