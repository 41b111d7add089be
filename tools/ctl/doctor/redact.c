/* tools/ctl/doctor/redact.c */
#include "tools/ctl/doctor/redact.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <string.h>

#include "util/text.h"

#define ADDRESS_CHARS "0123456789abcdefABCDEF.:"

/* The length of the longest address that text begins with, or 0. A port or a full stop may follow
 * an address without a blank. */
static size_t address_length(const char *text) {
  char copy[INET6_ADDRSTRLEN];
  struct in6_addr parsed;
  size_t len = strspn(text, ADDRESS_CHARS);
  len = len < sizeof(copy) ? len : sizeof(copy) - 1;
  memcpy(copy, text, len);
  for (; len > 2; len--) {
    copy[len] = '\0';
    if (inet_pton(AF_INET, copy, &parsed) == 1 || inet_pton(AF_INET6, copy, &parsed) == 1)
      break;
  }
  return len > 2 ? len : 0;
}

static void hide(char *line) {
  while (*line != '\0') {
    const size_t len = address_length(line);
    for (size_t i = 0; i < len; i++)
      line[i] = isxdigit((unsigned char)line[i]) ? 'x' : line[i];
    line += len > 0 ? len : 1;
  }
}

void rn_doctor_redact(FILE *out, char *text, size_t most_bytes, bool hide_addresses) {
  while (text != NULL && *text != '\0') {
    const size_t len = strcspn(text, "\n");
    if (len >= most_bytes) {
      fprintf(out, "(%zu more bytes are left out)\n", strlen(text));
      return;
    }
    char *line = strsep(&text, "\n");
    rn_text_mask(line, len, '?');
    if (hide_addresses)
      hide(line);
    fprintf(out, "%s\n", line);
    most_bytes -= len + 1;
  }
}
