/* lib/sys/ca_file.c */
#include "sys/ca_file.h"

#include <stddef.h>
#include <unistd.h>

const char *rn_sys_ca_file(const char *built_in) {
  const char *const files[] = {
    built_in,
    "/etc/ssl/certs/ca-certificates.crt",                /* Debian, Ubuntu, Arch */
    "/etc/pki/tls/certs/ca-bundle.crt",                  /* RHEL, Amazon Linux */
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* Fedora */
    "/etc/ssl/ca-bundle.pem",                            /* SUSE */
  };
  for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
    if (files[i] != NULL && access(files[i], F_OK) == 0)
      return files[i];
  }
  return NULL;
}
