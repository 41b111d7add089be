/* control/keys/cert_chain.h: verifies the node's certificate chain as a client would.
 *
 * The node does not know which CA its clients trust, nor which name they ask for. So a verdict
 * tells what is certain from what depends on the clients. Time is an argument. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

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
  int64_t now_s;                  /* since 1970 */
};

struct rn_chain_verdict {
  enum rn_chain_level level;
  int64_t ends_s;    /* when the leaf or its intermediate expires, whichever is first */
  int64_t changes_s; /* from then on the verdict may differ; INT64_MAX: never */
  char text[400];    /* the reasons for the level, in printable ASCII; empty if it is FINE */
};

void rn_chain_judge(const struct rn_chain_case *c, struct rn_chain_verdict *out);
