/* attach/options.h: the command line of rpcnet-attach. */
#pragma once
#include <sys/socket.h>
#include <sys/un.h>

#include "attach/methods.h"
#include "util/log_level.h"
#include "util/target.h"

struct rn_at_options {
  int argc;
  char **argv;
  bool has_sets, has_pipe; /* --descriptor-set is given; one of these can be read only once */
  const char *server, *authority; /* as the user wrote it, and as requests name it */
  struct rn_target target;
  struct sockaddr_un unix_socket;
  socklen_t unix_bytes;      /* 0: the server is `target` */
  const char *socket, *name; /* NULL: the library's default */
  char *health_service;      /* NULL: the whole server, if it has a health service */
  bool no_health;
  struct rn_at_methods methods; /* none: reflection tells them */
  struct rn_routes allow, idempotent, groups;
  uint32_t slots[RN_ROUTES_MAX]; /* of each group */
  uint64_t message_bytes, silence_ns, drain_ns;
  enum rn_log_level log_level;
};

/* Also reads the descriptor sets. After --help or an error, it ends the process. */
void rn_at_options_read(int argc, char **argv, struct rn_at_options *out);
/* Reads the descriptor sets again. After an error it logs that, and the methods stay. */
void rn_at_options_read_again(struct rn_at_options *o);
