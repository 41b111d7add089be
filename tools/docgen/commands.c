/* tools/docgen/commands.c: docs/reference/rpcnetctl.md and the manual page rpcnetctl(1) from
 * lib/schema/commands.def. */
#include "tools/docgen/gen.h"
#include "tools/ctl/rpcnetctl_commands.h"

/* ---- docs/reference/rpcnetctl.md ---- */

static const char intro[] =
    "# rpcnetctl\n"
    "\n"
    "<!-- Made from lib/schema/commands.def by tools/gen-docs: do not edit. -->\n"
    "\n"
    "`rpcnetctl` inspects and controls a running node through the node's admin socket. It runs on "
    "the same\n"
    "machine, or in the same container, as the node. `call` can also call "
    "a server elsewhere. `rpcnetctl help` lists the commands, `rpcnetctl help COMMAND`\n"
    "explains one.\n"
    "\n"
    "`meson install` also installs the manual page and the completion for bash and zsh. From a "
    "build directory,\n"
    "`source build/release/tools/docgen/rpcnetctl` gives bash the completion.\n";

static void md_options(FILE *out, enum rn_ctl_command_id command, bool common) {
  char text[RN_CTL_OPTION_BYTES];
  const char *head = "\n| option | meaning |\n|---|---|\n";
  for (enum rn_ctl_option_id i = 0; i < RN_CTL_OPTION_COUNT; i++) {
    const struct rn_ctl_option *o = &rn_ctl_options[i];
    const char *help = rn_ctl_option_help(command, i);
    if (help == NULL || (o->help[0] != '\0') != common)
      continue;
    fputs(head, out);
    head = "";
    if (o->letter != 0)
      fprintf(out, "| `-%c`, `%s` | %s |\n", o->letter, rn_ctl_option_text(o, text), help);
    else
      fprintf(out, "| `%s` | %s |\n", rn_ctl_option_text(o, text), help);
  }
}

static void md_group(FILE *out, enum rn_ctl_group_id group) {
  fprintf(out, "\n## %s\n\n| command | meaning |\n|---|---|\n", rn_ctl_groups[group]);
  for (const struct rn_ctl_form *f = rn_ctl_forms; f->operands != NULL; f++) {
    if (rn_ctl_commands[f->command].group == group)
      fprintf(out, "| `%s%s%s` | %s |\n", rn_ctl_commands[f->command].name,
              f->operands[0] != '\0' ? " " : "", f->operands, f->summary);
  }
  for (enum rn_ctl_command_id id = 0; id < RN_CTL_COMMAND_COUNT; id++) {
    const struct rn_ctl_command *c = &rn_ctl_commands[id];
    if (c->group != group || (c->more[0] == '\0' && !rn_ctl_has_options(id)))
      continue;
    fprintf(out, "\n### %s\n", c->name);
    if (c->more[0] != '\0')
      fprintf(out, "\n%s\n", c->more);
    md_options(out, id, false);
    fprintf(out, "\nExample: `%s`\n", c->example);
  }
}

void gen_commands(FILE *out) {
  fputs(intro, out);
  for (enum rn_ctl_group_id g = 0; g < RN_CTL_GROUP_COUNT; g++)
    md_group(out, g);
  fprintf(out, "\n## Checks of rpcnetctl port\n\n| check | requirement |\n|---|---|\n");
#define RN_CHECK(name, help) fprintf(out, "| `%s` | %s |\n", #name, help);
#include "schema/checks.def"
  fprintf(out, "\n## Options of every command\n");
  md_options(out, RN_CTL_COMMAND_COUNT, true);
  fprintf(out, "\n## Deprecated names\n\nThey work, with a warning.\n\n| deprecated | use |\n"
               "|---|---|\n");
#define RN_DEPRECATED(old, now) fprintf(out, "| `%s` | `%s` |\n", old, now);
#include "schema/commands.def"
  fprintf(out, "\n## Exit status\n\n| status | meaning |\n|---|---|\n");
  for (const struct rn_ctl_exit *e = rn_ctl_exits; e->meaning != NULL; e++)
    fprintf(out, "| %d | %s |\n", e->status, e->meaning);
}

/* ---- rpcnetctl(1), man(7) ---- */

static void man_options(FILE *out, enum rn_ctl_command_id command, bool common) {
  char text[RN_CTL_OPTION_BYTES];
  for (enum rn_ctl_option_id i = 0; i < RN_CTL_OPTION_COUNT; i++) {
    const struct rn_ctl_option *o = &rn_ctl_options[i];
    const char *help = rn_ctl_option_help(command, i);
    if (help == NULL || (o->help[0] != '\0') != common)
      continue;
    fprintf(out, ".TP\n\\fB");
    if (o->letter != 0)
      fprintf(out, "\\-%c\\fR, \\fB", o->letter);
    man_text(out, rn_ctl_option_text(o, text));
    fprintf(out, "\\fR\n");
    man_sentences(out, help);
  }
}

static void man_command(FILE *out, enum rn_ctl_command_id id) {
  const struct rn_ctl_command *c = &rn_ctl_commands[id];
  RN_CTL_FORMS(f, id) {
    fprintf(out, ".TP\n\\fB%s%s", c->name, f->operands[0] != '\0' ? " " : "");
    man_text(out, f->operands);
    fprintf(out, "\\fR\n");
    man_sentences(out, f->summary);
  }
  if (c->more[0] == '\0' && !rn_ctl_has_options(id))
    return;
  fprintf(out, ".RS\n");
  if (c->more[0] != '\0') {
    fprintf(out, ".PP\n");
    man_sentences(out, c->more);
  }
  man_options(out, id, false);
  fprintf(out, ".RE\n");
}

void gen_man(FILE *out) {
  fprintf(out, ".\\\" Made from lib/schema/commands.def.\n"
               ".TH RPCNETCTL 1 \"\" \"rpcnet " RN_VERSION "\"\n"
               ".SH NAME\nrpcnetctl \\- inspect and control a running rpcnet node\n"
               ".SH SYNOPSIS\n\\fBrpcnetctl\\fR \\fICOMMAND\\fR [\\fIOPTION\\fR...]\n"
               ".SH DESCRIPTION\n\\fBrpcnetctl\\fR asks a node through its admin socket.\n"
               "It runs on the same machine, or in the same container, as the node.\n"
               "\\fBcall\\fR can also call a server elsewhere.\n"
               ".SH COMMANDS\n");
  for (size_t g = 0; g < RN_CTL_GROUP_COUNT; g++) {
    fprintf(out, ".SS %s\n", rn_ctl_groups[g]);
    for (enum rn_ctl_command_id id = 0; id < RN_CTL_COMMAND_COUNT; id++) {
      if (rn_ctl_commands[id].group == g)
        man_command(out, id);
    }
  }
  fprintf(out, ".SH OPTIONS OF EVERY COMMAND\n");
  man_options(out, RN_CTL_COMMAND_COUNT, true);
  fprintf(out, ".SH EXIT STATUS\n");
  for (const struct rn_ctl_exit *e = rn_ctl_exits; e->meaning != NULL; e++)
    fprintf(out, ".TP\n%d\n%s\n", e->status, e->meaning);
  fprintf(out, ".SH EXAMPLES\n.nf\n");
  for (enum rn_ctl_command_id id = 0; id < RN_CTL_COMMAND_COUNT; id++) {
    man_text(out, rn_ctl_commands[id].example);
    fputc('\n', out);
  }
  fprintf(out, ".fi\n");
}
