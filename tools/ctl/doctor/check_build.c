/* tools/ctl/doctor/check_build.c: programs or a processor that make all calls cost more. */
#include "tools/ctl/doctor/check.h"

#include <stdlib.h>
#include <string.h>

static bool is_of_arm(const char *line) { return strncmp(line, "Features", 8) == 0; }

/* The line of the processor's features, with a blank after each. To be freed; NULL: none. */
static char *read_flags(const struct rn_host *h) {
  FILE *file = rn_doctor_open(h, "/proc/cpuinfo");
  char *line = NULL;
  size_t cap = 0;
  ssize_t len = -1;
  if (file == NULL)
    return NULL;
  while ((len = getline(&line, &cap, file)) > 0 && strncmp(line, "flags", 5) != 0 &&
         !is_of_arm(line))
    ;
  fclose(file);
  if (len <= 0) {
    free(line);
    return NULL;
  }
  line[len - 1] = ' ';
  return line;
}

void rn_doctor_build(const struct rn_span *s, struct rn_finding *f) {
  char *flags = read_flags(s->host);
  if (flags != NULL && strstr(flags, " aes ") == NULL) {
    rn_found(f, RN_CHECK_BROKEN, "the processor has no AES instructions, which a node needs");
    rn_wanted(f, "in a VM, the processor model of the host");
  } else if (rn_json_is(rn_span_status(s, ""), "build", "debug")) {
    rn_found(f, RN_CHECK_NOTE, "the node is a debug build, which is several times slower");
    rn_wanted(f, "the programs of the package or of the image");
  } else if (flags == NULL) {
    rn_found(f, RN_CHECK_UNKNOWN, "/proc/cpuinfo does not name the processor's features");
  } else if (is_of_arm(flags)) {
    rn_found(f, RN_CHECK_FINE, "the processor encrypts with the AES instructions of ARM64");
  } else if (strstr(flags, " avx2 ") == NULL) {
    rn_found(f, RN_CHECK_NOTE, "the processor has no AVX2, so encryption takes its slowest path");
    rn_wanted(f, "in a VM, the processor model of the host");
  } else {
    rn_found(f, RN_CHECK_FINE, "the processor encrypts with %s",
             strstr(flags, " vaes ") != NULL ? "VAES" : "AES-NI and AVX2");
  }
  free(flags);
}
