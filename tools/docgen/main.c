/* tools/docgen/main.c: rn_gen_docs DOCUMENT writes one generated document to standard output.
 * tools/gen-docs writes those in docs, tools/docgen/meson.build makes what is installed. */
#include <string.h>

#include "tools/docgen/gen.h"

int main(int argc, char **argv) {
  static const struct {
    const char *name;
    void (*write)(FILE *out);
  } documents[] = {
    { "configuration", gen_configuration },
    { "sample", gen_sample },
    { "metrics", gen_metrics },
    { "commands", gen_commands },
    { "findings", gen_findings },
    { "reasons", gen_reasons },
    { "man", gen_man },
    { "config-man", gen_config_man },
    { "bash", gen_bash },
    { "zsh", gen_zsh },
  };
  for (size_t i = 0; argc == 2 && i < sizeof(documents) / sizeof(documents[0]); i++) {
    if (strcmp(argv[1], documents[i].name) == 0) {
      documents[i].write(stdout);
      return fflush(stdout) == 0 ? 0 : 1;
    }
  }
  fprintf(
      stderr,
      "usage: %s configuration|sample|metrics|commands|findings|reasons|man|config-man|bash|zsh\n",
      argv[0]);
  return 2;
}
