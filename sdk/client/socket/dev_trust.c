/* sdk/client/socket/dev_trust.c */
#include "client/socket/dev_trust.h"

#include <openssl/err.h>
#include <openssl/pem.h>

#include "sys/dev.h"

static bool holds_cert(int fd, const void *cert) {
  ERR_set_mark(); /* a damaged file is no error of the handshake */
  BIO *file = BIO_new_fd(fd, BIO_NOCLOSE);
  X509 *own = file != NULL ? PEM_read_bio_X509(file, NULL, NULL, NULL) : NULL;
  const bool same = own != NULL && X509_cmp(own, cert) == 0;
  X509_free(own);
  BIO_free(file);
  ERR_pop_to_mark();
  return same;
}

static bool is_own_node(const struct rn_addr *server, const X509 *cert) {
  return rn_addr_is_loopback(server) && rn_dev_any_cert(holds_cert, cert);
}

const struct rn_tls_voucher rn_dev_voucher = { is_own_node };
