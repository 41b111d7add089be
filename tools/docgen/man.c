/* tools/docgen/man.c: text for manual pages, in the language of man(7). */
#include <string.h>

#include "tools/docgen/gen.h"

void man_text(FILE *out, const char *text) {
  if (*text == '.' || *text == '\'')
    fputs("\\&", out);
  for (; *text != '\0'; text++) {
    if (*text == '\\')
      fputs("\\e", out);
    else if (*text == '-')
      fputs("\\-", out);
    else
      fputc(*text, out);
  }
}

void man_sentences(FILE *out, const char *text) {
  const char *end;
  char sentence[1024];
  while ((end = strstr(text, ". ")) != NULL) {
    snprintf(sentence, sizeof(sentence), "%.*s", (int)(end + 1 - text), text);
    man_text(out, sentence);
    fputc('\n', out);
    text = end + 2;
  }
  man_text(out, text);
  fputc('\n', out);
}
