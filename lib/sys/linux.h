/* lib/sys/linux.h: features of the running kernel that only its version tells. */
#pragma once
#include <stdbool.h>
#include <stdlib.h>
#include <sys/utsname.h>

/* Whether packet sockets take and give joined UDP datagrams, as they do since Linux 6.2. */
static inline bool rn_sys_joins_datagrams(void) {
  struct utsname u;
  char *end;
  if (uname(&u) != 0)
    return false;
  const long major = strtol(u.release, &end, 10);
  return major > 6 || (major == 6 && *end == '.' && strtol(end + 1, NULL, 10) >= 2);
}
