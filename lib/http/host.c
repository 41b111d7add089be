/* lib/http/host.c */
#include "http/host.h"

#include <ctype.h>
#include <string.h>

#include "util/addr.h"

#define BELOW_LOCALHOST ".localhost" /* RFC 6761, section 6.3: no name server is asked */

bool rn_http_host_of(const char *text, char out[RN_HTTP_HOST_BYTES]) {
  const bool bracketed = text[0] == '[';
  const char *host = text + bracketed;
  size_t len = strcspn(host, bracketed ? "]" : ":");
  if (len >= RN_HTTP_HOST_BYTES || (bracketed && host[len] != ']'))
    return false;
  const char *port = host + len + bracketed;
  if (port[0] != '\0' && (port[0] != ':' || port[1 + strspn(port + 1, "0123456789")] != '\0'))
    return false;
  len -= len > 0 && host[len - 1] == '.';
  for (size_t i = 0; i < len; i++)
    out[i] = (char)tolower((unsigned char)host[i]);
  out[len] = '\0';
  return true;
}

bool rn_http_host_is_fixed(const char *header) {
  char host[RN_HTTP_HOST_BYTES];
  struct rn_addr addr;
  if (!rn_http_host_of(header, host))
    return false;
  const char *last = strrchr(host, '.');
  return host[0] == '\0' ||
         (last != NULL ? strcmp(last, BELOW_LOCALHOST) : strcmp(host, "localhost")) == 0 ||
         rn_addr_parse(host, &addr) == 0;
}

bool rn_http_host_is(const char *header, const char *allowed) {
  char host[RN_HTTP_HOST_BYTES], name[RN_HTTP_HOST_BYTES];
  return strcmp(allowed, "*") == 0 || (rn_http_host_of(header, host) &&
                                       rn_http_host_of(allowed, name) && strcmp(host, name) == 0);
}
