/* tools/ctl/rpcnetctl_commands.h: the tables of lib/schema/commands.def, which explains the fields.
 * For rpcnetctl and for the generator of its documents. */
#pragma once
#include <stdbool.h>
#include <stdio.h>

#define RN_CTL_SOCKET       "/run/rpcnet/control.sock"
#define RN_CTL_CONFIG       "/etc/rpcnet/node.yaml"
#define RN_CTL_OPERANDS_MAX 32u

enum rn_ctl_group_id {
#define RN_GROUP(id, title) RN_CTL_GROUP_##id,
#include "schema/commands.def"
  RN_CTL_GROUP_COUNT,
};

enum rn_ctl_command_id {
#define RN_COMMAND(name, ...) RN_CTL_COMMAND_##name,
#include "schema/commands.def"
  RN_CTL_COMMAND_COUNT,
};

enum rn_ctl_option_id {
#define RN_OPTION(field, ...) RN_CTL_OPTION_##field,
#include "schema/commands.def"
  RN_CTL_OPTION_COUNT,
};

enum rn_ctl_kind {
  RN_CTL_SWITCH,
  RN_CTL_NUMBER,
  RN_CTL_INTERVAL,
  RN_CTL_TEXT,
  RN_CTL_PATH,
};

struct rn_ctl_command {
  const char *name;
  enum rn_ctl_group_id group;
  const char *more, *example;
};

struct rn_ctl_form {
  enum rn_ctl_command_id command;
  const char *operands, *summary;
};

struct rn_ctl_option {
  const char *name;
  char letter;
  enum rn_ctl_kind kind;
  const char *value, *help;
};

struct rn_ctl_takes {
  enum rn_ctl_command_id command;
  enum rn_ctl_option_id option;
  const char *help;
};

struct rn_ctl_exit {
  int status;
  const char *meaning;
};

extern const char *const rn_ctl_groups[RN_CTL_GROUP_COUNT]; /* titles */
extern const struct rn_ctl_command rn_ctl_commands[RN_CTL_COMMAND_COUNT];
extern const struct rn_ctl_option rn_ctl_options[RN_CTL_OPTION_COUNT];
/* An entry whose texts are NULL ends each of these. */
extern const struct rn_ctl_form rn_ctl_forms[];
extern const struct rn_ctl_takes rn_ctl_takes[];
extern const struct rn_ctl_exit rn_ctl_exits[];

/* The forms of a command: RN_CTL_FORMS(f, id) { ... } */
#define RN_CTL_FORMS(f, id)                                                                        \
  for (const struct rn_ctl_form *f = rn_ctl_forms; f->operands != NULL; f++)                       \
    if (f->command == (id))

/* What the option does for the command, or NULL: the command does not take it. */
const char *rn_ctl_option_help(enum rn_ctl_command_id command, enum rn_ctl_option_id option);

/* True if the command takes options that are not for every command. */
bool rn_ctl_has_options(enum rn_ctl_command_id command);

/* The option with its value, as --count=N or --watch[=SECONDS]. Returns out. */
#define RN_CTL_OPTION_BYTES 48u
const char *rn_ctl_option_text(const struct rn_ctl_option *o, char out[RN_CTL_OPTION_BYTES]);

/* The first operand, of *len bytes, if it is a fixed word. NULL: it stands for a value, or there is
 * no operand. */
const char *rn_ctl_literal(const struct rn_ctl_form *f, size_t *len);
