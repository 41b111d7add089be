/* lib/sys/ca_file.h: finds the file with the CAs that this machine trusts. The path that is built
 * into OpenSSL or libcurl is wrong where they run on another distribution than their own.
 * Only files are searched, so SSL_CERT_DIR has no effect. */
#pragma once

/* Returns built_in, which may be NULL, if that file exists. Else it returns the first that exists
 * of the distributions' usual files, or NULL. */
const char *rn_sys_ca_file(const char *built_in);
