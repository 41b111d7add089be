/* lib/cert/chain.h: verifies the own chain of a node or gateway as its peer would.
 *
 * A server does not know which CA its clients trust, nor which name they ask for. So a verdict
 * tells what is certain from what depends on the clients. Time is an argument. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <openssl/x509.h>

enum rn_chain_level {
  RN_CHAIN_FINE,
  RN_CHAIN_DOUBT, /* some clients may refuse it */
  RN_CHAIN_FAULT, /* clients that check it refuse it */
};

struct rn_chain_pem {
  const char *text; /* of rn_pem_text; NULL: none */
  size_t bytes;
};

struct rn_chain_case {
  struct rn_chain_pem chain;      /* leaf first */
  struct rn_chain_pem before;     /* the chain that it is to replace */
  struct rn_chain_pem anchors[2]; /* CAs that the node knows; clients may trust others */
  bool as_client;                 /* members of the cluster ask for it as a client certificate */
  bool serves_none;               /* it is only a client certificate */
  int64_t now_s;                  /* since 1970 */
};

struct rn_chain_verdict {
  enum rn_chain_level level;
  int64_t ends_s;    /* when the leaf or its intermediate expires, whichever is first */
  int64_t judged_s;  /* the now_s of its case */
  int64_t changes_s; /* from then on the verdict may differ; INT64_MAX: never */
  char text[400];    /* the reasons for the level, in printable ASCII; empty if it is FINE */
};

/* Always gives a verdict. */
void rn_chain_judge(const struct rn_chain_case *c, struct rn_chain_verdict *out);

/* Whether a renewal is taken. A fault that the chain in use has too does not block it. */
bool rn_chain_may_replace(const struct rn_chain_verdict *next,
                          const struct rn_chain_verdict *in_use);

/* When the first of these certificates expires, or end_s if that is earlier. certs may be NULL. */
int64_t rn_chain_end_s(const STACK_OF(X509) * certs, int64_t end_s);
/* The same for one certificate. */
int64_t rn_cert_end_s(const X509 *cert, int64_t end_s);
