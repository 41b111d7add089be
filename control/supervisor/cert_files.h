/* control/supervisor/cert_files.h: the files of certificates and keys, as rpcnetd keeps them open.
 * It notices when a path leads to another file, after a rename or a change of a symbolic link.
 *
 *   in use    what rpcnet-control serves with. A descriptor still leads to a file whose name has
 *             gone. So a control process that is started again gets the same files.
 *   offered   new files that rpcnet-control has neither accepted nor refused yet
 *
 * Arrays are indexed by enum rn_parent_file, minus RN_PARENT_FILE_CERT. Time is an argument. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "control/shared/parent_msg.h"

#define RN_CERT_FILES_LOOK_NS  1000000000ull  /* between two looks */
#define RN_CERT_FILES_AGAIN_NS 10000000000ull /* until refused files are offered again */

/* Tells files and their versions apart; all 0: there is no file. */
struct rn_cert_mark {
  uint64_t dev, ino, bytes, changed_s, changed_ns;
};

struct rn_cert_files {
  int in_use[RN_PARENT_CERT_FILES], offered[RN_PARENT_CERT_FILES]; /* -1: none */
  bool offering;
  struct rn_cert_mark seen[RN_PARENT_CERT_FILES];  /* by the last look */
  struct rn_cert_mark known[RN_PARENT_CERT_FILES]; /* in use, offered or refused */
  /* Marks with the time of the last write: of the files in use, and of the offered files. */
  struct rn_cert_mark in_use_text[RN_PARENT_CERT_FILES], offered_text[RN_PARENT_CERT_FILES];
  bool served;       /* a control process has served with the files in use */
  uint64_t look_ns;  /* when to look next */
  uint64_t again_ns; /* when to offer refused files again; 0: none were refused */
};

void rn_cert_files_init(struct rn_cert_files *f);
void rn_cert_files_close(struct rn_cert_files *f);

/* Call it when control serves with the files in use. */
void rn_cert_files_serve(struct rn_cert_files *f);
/* Call it when control has ended. Closes the files in use if no control process has served with
 * them, or if one of them was overwritten in place. The next rn_cert_files_open then opens its path
 * again. */
void rn_cert_files_control_ended(struct rn_cert_files *f);

/* The file in use, read from its beginning. If there is none, opens path, which is then in use. The
 * descriptor stays f's. -1 with errno. */
int rn_cert_files_open(struct rn_cert_files *f, uint32_t i, const char *path);

/* Looks for changed files at these paths; a path of "" is not in use. A change counts when two
 * looks in a row find the same, because a file may be half written. True: f->offered has the new
 * files. False: nothing is new, or a file cannot be opened. why names such a file, again every
 * RN_CERT_FILES_AGAIN_NS; otherwise why is empty. */
bool rn_cert_files_look(struct rn_cert_files *f, const char *const paths[RN_PARENT_CERT_FILES],
                        uint64_t now_ns, char *why, size_t why_bytes);

/* Opens the files at these paths to offer them, whether they are new or not. True: f->offered has
 * them. False: one cannot be opened, and why names it. */
bool rn_cert_files_offer(struct rn_cert_files *f, const char *const paths[RN_PARENT_CERT_FILES],
                         char *why, size_t why_bytes);

/* Drops what is offered, without an answer. The next looks offer it again. */
void rn_cert_files_drop(struct rn_cert_files *f);

/* Handles the answer to an offer. taken: those files are in use now. RN_OK, or RN_ERR_STATE:
 * nothing was offered. */
int rn_cert_files_answer(struct rn_cert_files *f, bool taken, uint64_t now_ns);
