/* control/program.h: the programs of a node. rpcnetd opens them at its start, and runs them by
 * descriptor. So an upgrade of the files does not reach a node that runs: a process that dies comes
 * back in the version of the others. */
#pragma once
#include <limits.h>
#include <stdbool.h>

struct rn_program {
  char path[PATH_MAX];
  int fd; /* the file that was at path when it was opened; -1: run whatever is at path */
};

/* Opens one of our programs. It is beside the running program, in ../libexec/rpcnet from there, or
 * in the neighbouring directory of a build tree. given, unless NULL, is a stand-in for tests. That
 * may be a script, so it is run by its path. False, with an error logged: there is no such
 * program. */
bool rn_program_open(struct rn_program *p, const char *name, const char *given);

/* Opens the running program itself. False, with an error logged: /proc is missing. */
bool rn_program_open_self(struct rn_program *p);

/* True if the path now leads to another file, or to none. */
bool rn_program_replaced(const struct rn_program *p);
