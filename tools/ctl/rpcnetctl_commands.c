/* tools/ctl/rpcnetctl_commands.c */
#include "tools/ctl/rpcnetctl_commands.h"

#include <ctype.h>
#include <string.h>

const char *const rn_ctl_groups[] = {
#define RN_GROUP(id, title) title,
#include "schema/commands.def"
};

const struct rn_ctl_command rn_ctl_commands[] = {
#define RN_COMMAND(name, group, operands, summary, more, example)                                  \
  { #name, RN_CTL_GROUP_##group, more, example },
#include "schema/commands.def"
};

const struct rn_ctl_form rn_ctl_forms[] = {
#define RN_COMMAND(name, group, operands, summary, more, example)                                  \
  { RN_CTL_COMMAND_##name, operands, summary },
#define RN_FORM(command, operands, summary) { RN_CTL_COMMAND_##command, operands, summary },
#include "schema/commands.def"
  { 0 },
};

const struct rn_ctl_option rn_ctl_options[] = {
#define RN_OPTION(field, name, letter, kind, value, help)                                          \
  { name, letter, RN_CTL_##kind, value, help },
#include "schema/commands.def"
};

const struct rn_ctl_takes rn_ctl_takes[] = {
#define RN_TAKES(command, option, help) { RN_CTL_COMMAND_##command, RN_CTL_OPTION_##option, help },
#include "schema/commands.def"
  { 0 },
};

const struct rn_ctl_exit rn_ctl_exits[] = {
#define RN_EXIT(status, meaning) { status, meaning },
#include "schema/commands.def"
  { 0 },
};

const char *rn_ctl_option_help(enum rn_ctl_command_id command, enum rn_ctl_option_id option) {
  if (rn_ctl_options[option].help[0] != '\0')
    return rn_ctl_options[option].help;
  for (const struct rn_ctl_takes *t = rn_ctl_takes; t->help != NULL; t++) {
    if (t->command == command && t->option == option)
      return t->help;
  }
  return NULL;
}

bool rn_ctl_has_options(enum rn_ctl_command_id command) {
  for (const struct rn_ctl_takes *t = rn_ctl_takes; t->help != NULL; t++) {
    if (t->command == command)
      return true;
  }
  return false;
}

const char *rn_ctl_option_text(const struct rn_ctl_option *o, char out[RN_CTL_OPTION_BYTES]) {
  const bool optional = o->kind == RN_CTL_INTERVAL;
  snprintf(out, RN_CTL_OPTION_BYTES, "--%s%s%s%s%s", o->name, optional ? "[" : "",
           o->kind == RN_CTL_SWITCH ? "" : "=", o->value, optional ? "]" : "");
  return out;
}

const char *rn_ctl_literal(const struct rn_ctl_form *f, size_t *len) {
  *len = strcspn(f->operands, " ");
  return islower((unsigned char)f->operands[0]) ? f->operands : NULL;
}
