/* tools/lib/bundle/compat.c: the functions that elf.py gives to programs and libraries in place of
 * those of the host's libc. docs/internals/bundle.md has the reasons. */
#include <stdlib.h>
#include <string.h>

char *rn_openssl_getenv(const char *name);
size_t rn_strlcpy_checked(char *to, const char *from, size_t bytes, size_t room);
size_t rn_strlcat_checked(char *to, const char *from, size_t bytes, size_t room);

/* With an empty OPENSSL_CONF, OpenSSL reads no configuration, and so loads no provider or engine.
 * The real environment stays as it is, for the host's OpenSSL in the same process. */
char *rn_openssl_getenv(const char *name) {
  static char empty[1];
  return strcmp(name, "OPENSSL_CONF") == 0 ? empty : secure_getenv(name);
}

/* The checks of _FORTIFY_SOURCE, around the functions of libbsd. */

size_t rn_strlcpy_checked(char *to, const char *from, size_t bytes, size_t room) {
  if (bytes > room)
    abort();
  return strlcpy(to, from, bytes);
}

size_t rn_strlcat_checked(char *to, const char *from, size_t bytes, size_t room) {
  if (bytes > room)
    abort();
  return strlcat(to, from, bytes);
}
