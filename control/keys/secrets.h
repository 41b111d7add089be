/* control/keys/secrets.h: the epochs of the secret, in control and on the lcores. On the event
 * loop.
 *
 *   IDLE --a file was read, or a data plane serves--> ADD --> USE --> IDLE
 *
 *   ADD: every lcore learns all epochs.
 *   USE: every lcore makes new tokens, tickets and connection IDs with the newest epoch.
 *
 * USE begins when all lcores have finished ADD. So no lcore sees something that another lcore made
 * with keys that it does not have. The answers to USE name the old epochs that connections still
 * need, and the next ADD makes all lcores keep these. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "ring/msg.h"

struct rn_node;

enum rn_secrets_step {
  RN_SECRETS_IDLE,
  RN_SECRETS_ADD = RN_MSG_KEYS_ADD,
  RN_SECRETS_USE = RN_MSG_KEYS_USE
};

/* The client that waits for a rotation or reload. */
struct rn_secrets_client {
  void (*done)(void *arg, const char *error); /* error is NULL on success */
  void *arg;
};

/* Reads the file again; rotate: after rpcnetd has added an epoch. client: called once at the end,
 * or NULL. RN_OK; RN_ERR_NOENT: no file is configured; RN_ERR_AGAIN: a rotation or reload is under
 * way, or rpcnetd cannot be asked. */
int rn_secrets_reload(struct rn_node *n, bool rotate, const struct rn_secrets_client *client);

/* The client with this arg is gone: it is not called any more. */
void rn_secrets_forget(struct rn_node *n, const void *arg);

/* The answer to "rpcnetctl secrets": the numbers of the epochs, never their bytes. The caller must
 * free() it. NULL: out of memory. */
char *rn_secrets_json(struct rn_node *n, size_t *len);
