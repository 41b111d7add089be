/* tools/ctl/rpcnetctl_help.c: the texts of --help, from lib/schema/commands.def. */
#include "tools/ctl/rpcnetctl.h"

#include <stdlib.h>
#include <string.h>

#define COLUMNS     80u
#define TEXT_COLUMN 22u /* where the explanation of a command or option begins */

/* Writes text, wrapped at COLUMNS. Each new line is indented to `column`. The cursor is at `column`
 * already. */
static void write_text(FILE *out, size_t column, const char *text) {
  size_t at = column;
  while (*text != '\0') {
    const size_t word = strcspn(text, " ");
    if (at > column && at + 1 + word > COLUMNS) {
      fprintf(out, "\n%*s", (int)column, "");
      at = column;
    } else if (at > column) {
      at += (size_t)fprintf(out, " ");
    }
    at += (size_t)fprintf(out, "%.*s", (int)word, text);
    text += word + strspn(text + word, " ");
  }
  fprintf(out, "\n");
}

/* A name and its explanation, side by side, or below each other where the name is too long. */
static void write_row(FILE *out, const char *name, size_t column, const char *text) {
  if (strlen(name) + 4 > column)
    fprintf(out, "  %s\n%*s", name, (int)column, "");
  else
    fprintf(out, "  %-*s", (int)column - 2, name);
  write_text(out, column, text);
}

/* "name operands" */
static const char *form_text(const struct rn_ctl_form *f, char out[64]) {
  snprintf(out, 64, "%s%s%s", rn_ctl_commands[f->command].name, f->operands[0] != '\0' ? " " : "",
           f->operands);
  return out;
}

/* command RN_CTL_COMMAND_COUNT: only the options that every command takes. */
static void write_options(FILE *out, enum rn_ctl_command_id command) {
  char text[RN_CTL_OPTION_BYTES], row[RN_CTL_OPTION_BYTES + 4];
  fprintf(out, "\nOptions:\n");
  for (size_t i = 0; i < RN_CTL_OPTION_COUNT; i++) {
    const struct rn_ctl_option *o = &rn_ctl_options[i];
    const char *help = rn_ctl_option_help(command, (enum rn_ctl_option_id)i);
    if (help == NULL)
      continue;
    snprintf(row, sizeof(row), "%c%c%c %s", o->letter != 0 ? '-' : ' ',
             o->letter != 0 ? o->letter : ' ', o->letter != 0 ? ',' : ' ',
             rn_ctl_option_text(o, text));
    write_row(out, row, TEXT_COLUMN, help);
  }
}

static void write_end(FILE *out, const char *example) {
  fprintf(out, "\nExit status:\n");
  for (const struct rn_ctl_exit *e = rn_ctl_exits; e->meaning != NULL; e++)
    fprintf(out, "  %d  %s\n", e->status, e->meaning);
  fprintf(out, "\nExample: %s\n", example);
}

static void write_all(FILE *out) {
  char text[64];
  fprintf(out, "Usage: rpcnetctl COMMAND [OPTION...]\n\n"
               "Inspects and controls a running rpcnet node.\n");
  for (size_t g = 0; g < RN_CTL_GROUP_COUNT; g++) {
    fprintf(out, "\n%s:\n", rn_ctl_groups[g]);
    for (const struct rn_ctl_form *f = rn_ctl_forms; f->operands != NULL; f++) {
      if (rn_ctl_commands[f->command].group == g)
        write_row(out, form_text(f, text), TEXT_COLUMN, f->summary);
    }
  }
  write_options(out, RN_CTL_COMMAND_COUNT);
  write_end(out, rn_ctl_commands[RN_CTL_COMMAND_help].example);
}

static void write_command(FILE *out, const struct rn_ctl_command *c) {
  const enum rn_ctl_command_id id = (enum rn_ctl_command_id)(c - rn_ctl_commands);
  char text[64];
  const char *before = "Usage: ";
  RN_CTL_FORMS(f, id) {
    fprintf(out, "%srpcnetctl %s [OPTION...]\n", before, form_text(f, text));
    before = "       ";
  }
  fprintf(out, "\n");
  RN_CTL_FORMS(f, id)
  write_row(out, form_text(f, text), TEXT_COLUMN, f->summary);
  if (c->more[0] != '\0') {
    fprintf(out, "\n");
    write_text(out, 0, c->more);
  }
  write_options(out, id);
  write_end(out, c->example);
}

int rn_ctl_print_help(const struct rn_ctl_command *c) {
  if (c != NULL)
    write_command(stdout, c);
  else
    write_all(stdout);
  return fflush(stdout) == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

int rn_ctl_help(const struct rn_ctl_args *a) {
  return rn_ctl_print_help(a->operand_count > 0 ? rn_ctl_find(a->operands[0]) : NULL);
}
