/* tools/docgen/completion.c: completion of rpcnetctl for bash and zsh from
 * lib/schema/commands.def. */
#include <string.h>

#include "tools/docgen/gen.h"
#include "tools/ctl/rpcnetctl_commands.h"

#define FOR_COMMANDS(id) for (enum rn_ctl_command_id id = 0; id < RN_CTL_COMMAND_COUNT; id++)
#define FOR_OPTIONS(id)  for (enum rn_ctl_option_id id = 0; id < RN_CTL_OPTION_COUNT; id++)

static bool is_common(enum rn_ctl_option_id id) { return rn_ctl_options[id].help[0] != '\0'; }

static void write_names(FILE *out) {
  FOR_COMMANDS(id)
  fprintf(out, "%s%s", id > 0 ? " " : "", rn_ctl_commands[id].name);
}

/* Writes the words that can be the first operand of a command. False: there are none. With out NULL
 * it writes nothing. */
static bool write_operands(FILE *out, enum rn_ctl_command_id id) {
  const char *space = "";
  size_t len;
  if (id == RN_CTL_COMMAND_help) {
    if (out != NULL)
      write_names(out);
    return true;
  }
  RN_CTL_FORMS(f, id) {
    const char *word = rn_ctl_literal(f, &len);
    if (word == NULL)
      continue;
    if (out != NULL)
      fprintf(out, "%s%.*s", space, (int)len, word);
    space = " ";
  }
  return space[0] != '\0';
}

/* ---- bash ---- */

static const char bash_head[] =
    "# Completion of rpcnetctl for bash. Made from lib/schema/commands.def.\n"
    "\n"
    "_rpcnetctl() {\n"
    "  local words word current options value='' command='' operands='' candidates=''\n"
    "  # COMP_WORDS has addresses and --socket=PATH in pieces. The x keeps an empty last word.\n"
    "  read -ra words <<<\"${COMP_LINE:0:COMP_POINT}x\"\n"
    "  current=${words[-1]%x}\n"
    "  for word in \"${words[@]:1:${#words[@]}-2}\"; do\n"
    "    if [[ -n $value ]]; then\n"
    "      value=\n"
    "      continue\n"
    "    fi\n"
    "    case $word in\n";

/* Writes a case branch for the options whose value is the next word. paths: those that take a path;
 * else all the others. */
static void bash_values(FILE *out, bool paths) {
  const char *before = "    ";
  FOR_OPTIONS(id) {
    const struct rn_ctl_option *o = &rn_ctl_options[id];
    if (o->kind == RN_CTL_SWITCH || o->kind == RN_CTL_INTERVAL || (o->kind == RN_CTL_PATH) != paths)
      continue;
    fprintf(out, "%s--%s", before, o->name);
    before = " | ";
    if (o->letter != 0)
      fprintf(out, " | -%c", o->letter);
  }
  fprintf(out, ") value=%s ;;\n", paths ? "path" : "other");
}

void gen_bash(FILE *out) {
  fputs(bash_head, out);
  bash_values(out, true);
  bash_values(out, false);
  fprintf(out, "    -*) ;;\n"
               "    *) if [[ -z $command ]]; then command=$word; else operands+=\" $word\"; fi ;;\n"
               "    esac\n"
               "  done\n"
               "  options='");
  FOR_OPTIONS(o) {
    if (is_common(o))
      fprintf(out, " --%s", rn_ctl_options[o].name);
  }
  fprintf(out, "'\n  case $command in\n");
  FOR_COMMANDS(id) {
    if (!rn_ctl_has_options(id))
      continue;
    fprintf(out, "  %s) options+='", rn_ctl_commands[id].name);
    FOR_OPTIONS(o) {
      if (!is_common(o) && rn_ctl_option_help(id, o) != NULL)
        fprintf(out, " --%s", rn_ctl_options[o].name);
    }
    fprintf(out, "' ;;\n");
  }
  fprintf(out, "  esac\n  case $command$operands in\n  '') candidates='");
  write_names(out);
  fprintf(out, "' ;;\n");
  FOR_COMMANDS(id) {
    if (!write_operands(NULL, id))
      continue;
    fprintf(out, "  %s) candidates='", rn_ctl_commands[id].name);
    write_operands(out, id);
    fprintf(out, "' ;;\n");
  }
  fputs("  esac\n"
        "  COMPREPLY=()\n"
        "  case $value$current in\n"
        "  path*) compopt -o filenames && mapfile -t COMPREPLY < <(compgen -f -- \"$current\") ;;\n"
        "  other*) ;;\n"
        "  --socket=*)\n"
        "    compopt -o filenames && mapfile -t COMPREPLY < <(compgen -f -- \"${current#*=}\") ;;\n"
        "  -*) mapfile -t COMPREPLY < <(compgen -W \"$options\" -- \"$current\") ;;\n"
        "  *) mapfile -t COMPREPLY < <(compgen -W \"$candidates\" -- \"$current\") ;;\n"
        "  esac\n"
        "}\n"
        "complete -F _rpcnetctl rpcnetctl\n",
        out);
}

/* ---- zsh ---- */

/* Writes text for use between single quotes, with the characters of special[] escaped. */
static void zsh_text(FILE *out, const char *text, const char *special) {
  for (; *text != '\0'; text++) {
    if (*text == '\'')
      fputs("'\\''", out);
    else
      fprintf(out, "%s%c", strchr(special, *text) != NULL ? "\\" : "", *text);
  }
}

/* One argument of _arguments: '(-n --count)'{-n+,--count=}'[help]:N:' */
static void zsh_option(FILE *out, enum rn_ctl_option_id id, const char *help) {
  static const char *const after[] = { [RN_CTL_SWITCH] = "",
                                       [RN_CTL_INTERVAL] = "=-",
                                       [RN_CTL_NUMBER] = "=",
                                       [RN_CTL_TEXT] = "=",
                                       [RN_CTL_PATH] = "=" };
  const struct rn_ctl_option *o = &rn_ctl_options[id];
  if (o->letter != 0)
    fprintf(out, "    '(-%c --%s)'{-%c%s,--%s%s}'[", o->letter, o->name, o->letter,
            o->kind == RN_CTL_SWITCH ? "" : "+", o->name, after[o->kind]);
  else
    fprintf(out, "    '--%s%s[", o->name, after[o->kind]);
  zsh_text(out, help, "[]\\");
  fprintf(out, "]");
  if (o->kind != RN_CTL_SWITCH)
    fprintf(out, "%s%s:%s", o->kind == RN_CTL_INTERVAL ? "::" : ":", o->value,
            o->kind == RN_CTL_PATH ? "_files" : "");
  fprintf(out, "'\n");
}

void gen_zsh(FILE *out) {
  fputs("#compdef rpcnetctl\n"
        "# Completion of rpcnetctl for zsh. Made from lib/schema/commands.def.\n"
        "\n"
        "_rpcnetctl() {\n"
        "  local curcontext=$curcontext state line\n"
        "  local -A opt_args\n"
        "  local -a commands options\n"
        "  commands=(\n",
        out);
  FOR_COMMANDS(id) {
    const char *summary = NULL;
    RN_CTL_FORMS(f, id)
    summary = summary != NULL ? summary : f->summary;
    fprintf(out, "    '%s:", rn_ctl_commands[id].name);
    zsh_text(out, summary, "\\");
    fprintf(out, "'\n");
  }
  fprintf(out, "  )\n  options=(\n");
  FOR_OPTIONS(o) {
    if (is_common(o))
      zsh_option(out, o, rn_ctl_options[o].help);
  }
  fputs("  )\n"
        "  _arguments -C $options '1:command:->command' '*::operand:->operand' && return\n"
        "  if [[ $state == command ]]; then\n"
        "    _describe command commands\n"
        "    return\n"
        "  fi\n"
        "  case $words[1] in\n",
        out);
  FOR_COMMANDS(id) {
    if (!rn_ctl_has_options(id) && !write_operands(NULL, id))
      continue;
    fprintf(out, "  %s) options+=(\n", rn_ctl_commands[id].name);
    FOR_OPTIONS(o) {
      if (!is_common(o) && rn_ctl_option_help(id, o) != NULL)
        zsh_option(out, o, rn_ctl_option_help(id, o));
    }
    if (write_operands(NULL, id)) {
      fprintf(out, "    '1:operand:(");
      write_operands(out, id);
      fprintf(out, ")'\n");
    }
    fprintf(out, "  ) ;;\n");
  }
  fputs("  esac\n"
        "  _arguments $options\n"
        "}\n"
        "\n"
        "if [[ $funcstack[1] == _rpcnetctl ]]; then\n"
        "  _rpcnetctl \"$@\"\n"
        "else\n"
        "  compdef _rpcnetctl rpcnetctl\n"
        "fi\n",
        out);
}
