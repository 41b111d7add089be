/* tools/ctl/doctor/check_certificate.c: the certificate's end, chain, name and files. */
#include "tools/ctl/doctor/check.h"

#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <openssl/x509v3.h>

#include "cert/pem.h"
#include "sys/read_file.h"

#define DAY_S       86400.0
#define SLOW_DAYS   21
#define BROKEN_DAYS 3

/* With cluster.peers, members are known by their identities instead. */
static bool is_name_checked(const struct rn_span *s) {
  return rn_span_status(s, "/cluster") != NULL &&
         rn_span_config(s, "cluster.server_name")[0] != '\0' &&
         strlen(rn_span_config(s, "cluster.peers")) <= strlen("[]");
}

/* False also if this user cannot read the certificate. */
static bool lacks_name(const struct rn_span *s, const char *name) {
  FILE *file = rn_doctor_open(s->host, rn_span_config(s, "tls.cert"));
  if (file == NULL)
    return false;
  size_t len = 0;
  char *text = rn_sys_read_all(fileno(file), RN_PEM_FILE_BYTES, &len);
  STACK_OF(X509) *certs = text != NULL ? rn_pem_of_text(NULL, text, rn_pem_clean(text, len)) : NULL;
  X509 *cert = sk_X509_value(certs, 0);
  const bool lacks = cert != NULL && X509_check_host(cert, name, 0, 0, NULL) != 1 &&
                     X509_check_ip_asc(cert, name, 0) != 1;
  rn_pem_free(certs);
  free(text);
  fclose(file);
  return lacks;
}

/* The mode of the file does no harm in a directory that others cannot enter. */
static bool is_public(const struct rn_span *s, const char *key) {
  char path[RN_HOST_PATH_BYTES];
  struct stat file, directory;
  return key[0] != '\0' && stat(rn_host_path(s->host, path, "%s", key), &file) == 0 &&
         stat(dirname(path), &directory) == 0 && (file.st_mode & S_IROTH) != 0 &&
         (directory.st_mode & S_IXOTH) != 0;
}

void rn_doctor_certificate(const struct rn_span *s, struct rn_finding *f) {
  yyjson_val *chain = rn_span_status(s, "/certificate/chain");
  const double own_end_s = yyjson_get_num(rn_span_status(s, "/certificate/not_after_unix_s"));
  const double end_s = chain != NULL ? rn_json_number(chain, "not_after_unix_s") : own_end_s;
  const double days = (end_s - (double)s->last->unix_s) / DAY_S;
  const char *name = rn_span_config(s, "cluster.server_name"), *key = rn_span_config(s, "tls.key");
  if (rn_json_is(chain, "verdict", "fault") && own_end_s > (double)s->last->unix_s) {
    rn_found(f, RN_CHECK_BROKEN, "clients refuse it: %s", rn_json_text(chain, "why"));
    rn_wanted(f, "a new certificate in %s", rn_span_config(s, "tls.cert"));
    rn_command(f, RN_DOCTOR_RELOAD);
  } else if (days < SLOW_DAYS) {
    rn_found(f, days < BROKEN_DAYS ? RN_CHECK_BROKEN : RN_CHECK_SLOW,
             days < 0 ? "the %scertificate expired %.1f days ago"
                      : "the %scertificate expires in %.1f days",
             end_s < own_end_s ? "intermediate " : "", days < 0 ? -days : days);
    rn_wanted(f, "a new certificate in %s", rn_span_config(s, "tls.cert"));
    rn_command(f, RN_DOCTOR_RELOAD);
  } else if (rn_doctor_metric(s->last, "control.certs_wrong") > 0) {
    rn_found(
        f, RN_CHECK_SLOW,
        "the node has refused the new files of tls.cert or tls.key, and cannot start with them");
    rn_command(f, RN_DOCTOR_RELOAD " --dry-run");
  } else if (rn_json_is(chain, "verdict", "doubt")) {
    rn_found(f, RN_CHECK_NOTE, "some clients may refuse it: %s", rn_json_text(chain, "why"));
  } else if (is_name_checked(s) && lacks_name(s, name)) {
    rn_found(
        f, RN_CHECK_NOTE,
        "the certificate lacks the name %s: members with the same cluster.server_name refuse it",
        name);
    rn_wanted(f, "a certificate with that name, or another cluster.server_name on all members");
  } else if (is_public(s, key)) {
    rn_found(f, RN_CHECK_NOTE, "every user can read the private key");
    rn_command(f, "chmod o-rwx %s", key);
  } else {
    rn_found(f, RN_CHECK_FINE, "the certificate expires in %.0f days", days);
  }
}
