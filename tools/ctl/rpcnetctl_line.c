/* tools/ctl/rpcnetctl_line.c: the command line, as lib/schema/commands.def declares it. */
#include "tools/ctl/rpcnetctl.h"

#include <assert.h>
#include <errno.h>
#include <getopt.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "util/text.h"

#define LONG_ONLY 256 /* getopt_long's value of the first option */

static_assert(RN_CTL_OPTION_COUNT <= 64, "given has a bit for each option");

static int usage_status = RN_CTL_EXIT_USAGE;

static enum rn_ctl_command_id id_of(const struct rn_ctl_command *c) {
  return (enum rn_ctl_command_id)(c - rn_ctl_commands);
}

/* Prints what is wrong and where the help is, and ends the program. c: NULL, or the command. */
__attribute__((noreturn, format(printf, 2, 3))) static void refuse(const struct rn_ctl_command *c,
                                                                   const char *format, ...) {
  va_list ap;
  va_start(ap, format);
  fprintf(stderr, "rpcnetctl: ");
  vfprintf(stderr, format, ap);
  va_end(ap);
  fprintf(stderr, "\nTry \"rpcnetctl help%s%s\".\n", c != NULL ? " " : "",
          c != NULL ? c->name : "");
  exit(usage_status);
}

/* The present name of a command or an option. Warns if that is not `word`. */
static const char *present_name(const char *word) {
  static const struct {
    const char *old, *now;
  } names[] = {
#define RN_DEPRECATED(old, now) { old, now },
#include "schema/commands.def"
  };
  for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
    if (strcmp(word, names[i].old) != 0)
      continue;
    fprintf(stderr, "rpcnetctl: warning: %s is deprecated: use %s\n", word, names[i].now);
    return names[i].now;
  }
  return word;
}

/* ---- command and operands ---- */

/* The command that begins with word, or else the most similar one. NULL: none is similar. */
static const struct rn_ctl_command *nearest(const char *word) {
  const struct rn_ctl_command *found = NULL;
  const size_t len = strlen(word);
  size_t least = len / 3;
  for (size_t i = 0; i < RN_CTL_COMMAND_COUNT; i++) {
    const struct rn_ctl_command *c = &rn_ctl_commands[i];
    const size_t distance = rn_text_distance(word, len, c->name);
    if (len > 0 && strncmp(word, c->name, len) == 0)
      return c;
    if (distance < least || (distance == least && found == NULL)) {
      found = c;
      least = distance;
    }
  }
  return found;
}

const struct rn_ctl_command *rn_ctl_find(const char *word) {
  word = present_name(word);
  for (size_t i = 0; i < RN_CTL_COMMAND_COUNT; i++) {
    if (strcmp(word, rn_ctl_commands[i].name) == 0)
      return &rn_ctl_commands[i];
  }
  const struct rn_ctl_command *c = nearest(word);
  if (c == NULL)
    refuse(NULL, "there is no command %s", word);
  refuse(NULL, "there is no command %s; did you mean %s?", word, c->name);
}

static unsigned int word_count(const char *text) {
  unsigned int n = text[0] != '\0';
  for (; *text != '\0'; text++)
    n += *text == ' ';
  return n;
}

static bool begins_with(const struct rn_ctl_form *f, const char *word) {
  size_t len;
  const char *literal = rn_ctl_literal(f, &len);
  return literal != NULL && strlen(word) == len && memcmp(word, literal, len) == 0;
}

/* most: the largest number of operands that a form of the command takes. */
static void refuse_operands(const struct rn_ctl_args *a, unsigned int most) {
  const struct rn_ctl_command *c = a->command;
  char usage[256] = "";
  size_t n = 0;
  RN_CTL_FORMS(f, id_of(c)) {
    if (n < sizeof(usage))
      n += (size_t)snprintf(usage + n, sizeof(usage) - n, "%s%s%s%s", n > 0 ? ", or " : "", c->name,
                            f->operands[0] != '\0' ? " " : "", f->operands);
  }
  if (a->operand_count > most)
    refuse(c, "%s does not take \"%s\"; usage: %s", c->name, a->operands[most], usage);
  refuse(c, "an operand of %s is missing; usage: %s", c->name, usage);
}

/* Checks that a form of the command has this number of operands. An unknown first word is left to
 * the node to refuse: a newer node may know it. */
static void check_operands(const struct rn_ctl_args *a) {
  const char *first = a->operand_count > 0 ? a->operands[0] : "";
  bool known = false;
  RN_CTL_FORMS(f, id_of(a->command))
  known = known || begins_with(f, first);
  unsigned int most = 0;
  RN_CTL_FORMS(f, id_of(a->command)) {
    if (known && !begins_with(f, first))
      continue;
    const bool repeats = strstr(f->operands, "...") != NULL;
    const unsigned int words = repeats ? RN_CTL_OPERANDS_MAX : word_count(f->operands);
    if (words == a->operand_count || (repeats && a->operand_count < words))
      return;
    most = words > most ? words : most;
  }
  refuse_operands(a, most);
}

/* ---- options ---- */

static const size_t fields[] = {
#define RN_OPTION(field, ...) offsetof(struct rn_ctl_args, field),
#include "schema/commands.def"
};

static uint32_t line_number(const struct rn_ctl_option *o, const char *text, uint32_t least) {
  char *end;
  errno = 0;
  unsigned long v = strtoul(text, &end, 10);
  if (end != text && *end != '\0')
    refuse(NULL, "--%s: %s is not a number: write it without a unit", o->name, text);
  if (errno != 0 || end == text || text[0] == '-' || v < least || v >= UINT32_MAX)
    refuse(NULL, "--%s: %s is not a number from %u to %u", o->name, text, least, UINT32_MAX - 1);
  return (uint32_t)v;
}

/* value: NULL where the option has none. */
static void store(struct rn_ctl_args *a, enum rn_ctl_option_id id, const char *value) {
  const struct rn_ctl_option *o = &rn_ctl_options[id];
  void *field = (char *)a + fields[id];
  switch (o->kind) {
  case RN_CTL_SWITCH:
    *(bool *)field = true;
    break;
  case RN_CTL_NUMBER:
    *(uint32_t *)field = line_number(o, value, 0);
    break;
  case RN_CTL_INTERVAL:
    *(uint32_t *)field = value != NULL ? line_number(o, value, 1) : 1;
    break;
  case RN_CTL_TEXT:
  case RN_CTL_PATH:
    *(const char **)field = value;
    break;
  }
}

/* given: a bit for each option. */
static void check_options(const struct rn_ctl_command *c, uint64_t given) {
  char takers[256] = "";
  size_t n = 0;
  for (enum rn_ctl_option_id id = 0; id < RN_CTL_OPTION_COUNT; id++) {
    if ((given >> id & 1) == 0 || rn_ctl_option_help(id_of(c), id) != NULL)
      continue;
    for (const struct rn_ctl_takes *t = rn_ctl_takes; t->help != NULL; t++) {
      if (t->option == id && n < sizeof(takers))
        n += (size_t)snprintf(takers + n, sizeof(takers) - n, "%s%s", n > 0 ? ", " : "",
                              rn_ctl_commands[t->command].name);
    }
    refuse(c, "--%s is not an option of %s, but of %s", rn_ctl_options[id].name, c->name, takers);
  }
}

/* Makes the arguments of getopt_long() from the table. */
static void line_describe(struct option longs[RN_CTL_OPTION_COUNT + 1],
                          char letters[3 * RN_CTL_OPTION_COUNT + 1]) {
  for (int i = 0; i < RN_CTL_OPTION_COUNT; i++) {
    const struct rn_ctl_option *o = &rn_ctl_options[i];
    const int takes = o->kind == RN_CTL_SWITCH     ? no_argument
                      : o->kind == RN_CTL_INTERVAL ? optional_argument
                                                   : required_argument;
    longs[i] = (struct option){ o->name, takes, NULL, LONG_ONLY + i };
    if (o->letter != 0) {
      *letters++ = o->letter;
      for (int colons = 0; colons < takes; colons++)
        *letters++ = ':';
    }
  }
  longs[RN_CTL_OPTION_COUNT] = (struct option){ 0 };
  *letters = '\0';
}

static enum rn_ctl_option_id option_of(int got) {
  enum rn_ctl_option_id id = 0;
  if (got >= LONG_ONLY)
    return (enum rn_ctl_option_id)(got - LONG_ONLY);
  while (rn_ctl_options[id].letter != got)
    id++;
  return id;
}

/* Options can be refused before getopt_long() has found the command. So this takes the first word
 * that is the name of one. */
static bool is_for_doctor(int argc, char **argv) {
  for (int i = 1; i < argc; i++) {
    for (size_t id = 0; id < RN_CTL_COMMAND_COUNT; id++) {
      if (strcmp(argv[i], rn_ctl_commands[id].name) == 0)
        return id == RN_CTL_COMMAND_doctor;
    }
  }
  return false;
}

void rn_ctl_parse(int argc, char **argv, struct rn_ctl_args *a) {
  static char name[] = "rpcnetctl"; /* in getopt's messages */
  struct option longs[RN_CTL_OPTION_COUNT + 1];
  char letters[3 * RN_CTL_OPTION_COUNT + 1];
  uint64_t given = 0;
  int got;
  line_describe(longs, letters);
  argv[0] = name;
  for (int i = 1; i < argc && strcmp(argv[i], "--") != 0; i++) {
    if (argv[i][0] == '-')
      argv[i] = (char *)(uintptr_t)present_name(argv[i]);
  }
  if (is_for_doctor(argc, argv))
    usage_status = RN_CTL_EXIT_NOT_KNOWN;
  while ((got = getopt_long(argc, argv, letters, longs, NULL)) != -1) {
    if (got == '?') {
      fprintf(stderr, "Try \"rpcnetctl help\".\n");
      exit(usage_status);
    }
    given |= UINT64_C(1) << option_of(got);
    store(a, option_of(got), optarg);
  }
  if (optind < argc)
    a->command = rn_ctl_find(argv[optind++]);
  for (; optind < argc; optind++, a->operand_count++) {
    if (a->operand_count <= RN_CTL_OPERANDS_MAX)
      a->operands[a->operand_count] = argv[optind];
  }
  if (a->help || a->version)
    return;
  if (a->command == NULL)
    refuse(NULL, "a command is missing");
  check_options(a->command, given);
  check_operands(a);
}
