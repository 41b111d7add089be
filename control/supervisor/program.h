/* control/supervisor/program.h: the programs of a node. rpcnetd opens them at its start, and runs
 * them by descriptor. So new files do not reach a node that runs: a process that dies comes back in
 * the version of the others. Only rpcnetctl upgrade opens them again
 * (control/supervisor/upgrade.h). */
#pragma once
#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct rn_program {
  char path[PATH_MAX];
  int fd; /* the file that was at path when it was opened; -1: run whatever is at path */
};

struct rn_programs {
  struct rn_program rpcnetd, control, dataplane, resolve;
  struct rn_program relay, exporter; /* fd -1: the node has no use for it */
};

/* Tells files apart while they are open or run. All 0: a stand-in. */
struct rn_program_file {
  uint64_t dev, ino;
};

/* Opens one of our programs. It is beside the running program, in ../libexec/rpcnet from there, or
 * in the neighbouring directory of a build tree. given, unless NULL, is a stand-in for tests. That
 * may be a script, so it is run by its path. False, with an error logged: there is no such
 * program. */
bool rn_program_open(struct rn_program *p, const char *name, const char *given);

/* Writes the path that rn_program_open would use. False: there is no such program. */
bool rn_program_find(const char *name, char out[PATH_MAX]);

/* Opens the running program itself. Its path is the one by which it was started, so an upgrade
 * follows the links in it again. False, with an error logged: /proc is missing. */
bool rn_program_open_self(struct rn_program *p);

/* True if the path now leads to another file, or to none. */
bool rn_program_replaced(const struct rn_program *p);

struct rn_program_file rn_program_file_of(const struct rn_program *p);

/* Opens the rpcnetd that is now at the running one's path, and the programs installed with it. Each
 * must belong to root or to the owner of the running file, and not everybody may be able to write
 * it. False with why; then there is nothing to close. */
bool rn_programs_open_again(const struct rn_programs *running, struct rn_programs *out, char *why,
                            size_t why_bytes);
void rn_programs_close(struct rn_programs *all);
