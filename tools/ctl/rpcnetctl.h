/* tools/ctl/rpcnetctl.h: shared by the files of rpcnetctl.
 *
 *   rpcnetctl.c           main, and the commands about one node
 *   rpcnetctl_apps.c      the command about applications
 *   rpcnetctl_block.c     the command about the block list
 *   rpcnetctl_call.c      the command that calls a method
 *   rpcnetctl_calls.c     the command that prints the access log
 *   rpcnetctl_capture.c   the command that writes frames to a file
 *   rpcnetctl_cluster.c   the commands about the cluster
 *   rpcnetctl_config.c    the commands about the configuration and the log
 *   rpcnetctl_methods.c   the command about methods; rpcnetctl_columns.c has its table
 *   top/                  the command that shows all that live
 *   rpcnetctl_doctor.c    the command that says what is wrong
 *   rpcnetctl_report.c    the command that collects all for a request for help
 *   rpcnetctl_port.c      the command that checks and prepares the machine
 *   rpcnetctl_upgrade.c   the command that replaces rpcnetd and rpcnet-control
 *   rpcnetctl_xstats.c    the command about the card's own counters
 *   rpcnetctl_commands.c  the tables of lib/schema/commands.def
 *   rpcnetctl_line.c      reads the command line
 *   rpcnetctl_help.c      prints help
 *   rpcnetctl_ask.c       one exchange with the node
 *   rpcnetctl_print.c     answers as tables
 *   rpcnetctl_watch.c     rates, interval by interval */
#pragma once
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include <yyjson.h>

#include "tools/ctl/rpcnetctl_commands.h"

#define RN_CTL_TIMEOUT_S 6 /* the node reports a timeout after 5 s */

#define RN_CTL_EXIT_USAGE     2
#define RN_CTL_EXIT_NOT_KNOWN 3 /* of doctor, where 2 means "broken" */
#define RN_CTL_REQUEST_BYTES  1024u

/* Types of the fields that options have in struct rn_ctl_args. */
#define RN_CTL_TYPE_SWITCH   bool
#define RN_CTL_TYPE_NUMBER   uint32_t
#define RN_CTL_TYPE_INTERVAL uint32_t
#define RN_CTL_TYPE_TEXT     const char *
#define RN_CTL_TYPE_PATH     const char *

/* The command line. */
struct rn_ctl_args {
  const struct rn_ctl_command *command;
  const char *operands[RN_CTL_OPERANDS_MAX + 1]; /* one more, to name an extra operand in errors */
  unsigned int operand_count;
#define RN_OPTION(field, name, letter, kind, value, help) RN_CTL_TYPE_##kind field;
#include "schema/commands.def"
};

/* Reads the command line into *a, which has the defaults. Ends the program with exit status 2 when
 * the command line is wrong. The command is NULL only when help or version is set. */
void rn_ctl_parse(int argc, char **argv, struct rn_ctl_args *a);

/* The command of that name. Ends the program with exit status 2 when there is none. */
const struct rn_ctl_command *rn_ctl_find(const char *word);

/* Prints the help of a command, or with NULL that of rpcnetctl. Returns the exit status. */
int rn_ctl_print_help(const struct rn_ctl_command *c);

/* rn_ctl_begin makes a request of that name, to be filled. rn_ctl_finish writes its text into
 * out[RN_CTL_REQUEST_BYTES] and frees it. */
yyjson_mut_doc *rn_ctl_begin(const char *name, yyjson_mut_val **root);
void rn_ctl_finish(yyjson_mut_doc *request, char *out);
/* Sends the request and prints the answer: as JSON, or with print. Returns the exit status. */
int rn_ctl_show(const struct rn_ctl_args *a, const char *request,
                void (*print)(FILE *out, yyjson_val *result));
/* The same for an answer of rn_ctl_ask, which it frees. */
int rn_ctl_print(const struct rn_ctl_args *a, yyjson_doc *answer,
                 void (*print)(FILE *out, yyjson_val *result));

/* The commands, rn_ctl_<name>. Each returns the exit status. */
#define RN_COMMAND(name, ...) int rn_ctl_##name(const struct rn_ctl_args *a);
#include "schema/commands.def"

/* Prints to stderr what is wrong with the node at this socket. Returns -1. */
int rn_ctl_fail(const char *socket_path, const char *what);

/* Sends the request, a JSON object without a newline. Returns the answer, whose "ok" is true; the
 * caller must yyjson_doc_free() it. NULL with the reason printed. */
yyjson_doc *rn_ctl_ask(const char *socket_path, const char *request);
/* The same, but no reason is printed. */
yyjson_doc *rn_ctl_ask_quietly(const char *socket_path, const char *request);
/* The same, and the reason is written to why, unless that is NULL. */
yyjson_doc *rn_ctl_try(const char *socket_path, const char *request, char *why, size_t why_bytes);
/* True if that reason says that the node took the connection, but gave no answer. */
bool rn_ctl_was_cut_off(const char *why);

/* Like rn_ctl_ask, for an answer that has text after its line. The text is copied to out as it
 * arrives. timeout_s: how long the node may be silent. 0, or -1 with the reason printed. */
int rn_ctl_copy(const char *socket_path, const char *request, uint32_t timeout_s, FILE *out);

/* Sends the request, and reads only the first line of the answer. If its "ok" is true, returns the
 * connection, which the caller must close. Else -1 with the reason printed. */
int rn_ctl_open(const char *socket_path, const char *request);

/* The handler of a signal sets this to end the exchange with the node. Other signals do not. */
extern volatile sig_atomic_t rn_ctl_stopped;
/* Reads one line of an answer. Returns as rn_ctl_ask does. */
yyjson_doc *rn_ctl_answer(const char *socket_path, const char *line, size_t len);

/* Prints a line for each finding of doctor that needs no measurement. */
void rn_ctl_print_findings(FILE *out, const char *socket_path);

/* Prints a document that this program has made to stdout. */
void rn_ctl_print_json(yyjson_mut_val *root);
/* For requests that print nothing when they succeed. */
void rn_ctl_print_nothing(FILE *out, yyjson_val *result);
/* Print tables. result: the "result" of an answer. */
void rn_ctl_print_status(FILE *out, yyjson_val *result);
/* Values that are zero on every lcore are left out unless all is set. */
void rn_ctl_print_stats(FILE *out, yyjson_val *result, bool all);
void rn_ctl_print_xstats(FILE *out, yyjson_val *result);
void rn_ctl_print_secrets(FILE *out, yyjson_val *result);
void rn_ctl_print_reload(FILE *out, yyjson_val *result);
/* Prints the warnings of an answer about keys that begin with prefix. */
void rn_ctl_print_warnings(FILE *out, yyjson_val *r, const char *prefix);
void rn_ctl_print_connections(FILE *out, yyjson_val *result);
/* head: with the names of the columns. */
void rn_ctl_print_traces(FILE *out, yyjson_val *result, bool head);
void rn_ctl_print_turns(FILE *out, yyjson_val *result);

/* Prints rates per second for each lcore, every `seconds` >= 1: as a table or, with json, as one
 * object a line. On a terminal the table stays in place. Ends with EXIT_SUCCESS after SIGINT or
 * SIGTERM, or when the reader of stdout is gone; with EXIT_FAILURE when the node does not
 * answer. */
int rn_ctl_watch(const char *socket_path, uint32_t seconds, bool json);
