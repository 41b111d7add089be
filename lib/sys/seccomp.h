/* lib/sys/seccomp.h: a filter of system calls, made of a table that gives a reason for each. */
#pragma once
#include <errno.h>
#include <sched.h>
#include <stddef.h>
#include <stdint.h>

/* One allowed system call. arg_idx -1: with any arguments; else only when argument arg_idx (0..5)
 * equals arg (all 64 bits). Several entries for one call allow any of them. err above 0: the call
 * is not allowed, and fails with that errno. That tells the C library to use an older call. */
struct rn_sys_call {
  int nr; /* __NR_... */
  int arg_idx;
  uint64_t arg;
  const char *reason;
  int err;
};
#define RN_SYS_CALL(name, why)                { __NR_##name, -1, 0, why, 0 }
#define RN_SYS_CALL_IF(name, idx, value, why) { __NR_##name, (idx), (value), why, 0 }
#define RN_SYS_CALL_ERR(name, errno_, why)    { __NR_##name, -1, 0, why, (errno_) }

/* ARM64 lacks the oldest calls. There the C library makes the newer one for the same function. */
#ifdef __x86_64__
#define RN_SYS_CALL_OLD(name, newer, why) RN_SYS_CALL(name, why)
#else
#define RN_SYS_CALL_OLD(name, newer, why) RN_SYS_CALL(newer, why)
#endif

/* What pthread_create asks for: a thread, and no new namespaces. */
#define RN_SYS_THREAD_FLAGS                                                                        \
  (CLONE_VM | CLONE_FS | CLONE_FILES | CLONE_SYSVSEM | CLONE_SIGHAND | CLONE_THREAD |              \
   CLONE_SETTLS | CLONE_PARENT_SETTID | CLONE_CHILD_CLEARTID)
/* Entries that let a process start threads. These have the same filter. */
#define RN_SYS_CALLS_FOR_THREADS                                                                   \
  RN_SYS_CALL_ERR(clone3, ENOSYS, "a filter cannot read its flags: libc uses clone then"),         \
      RN_SYS_CALL_IF(clone, 0, RN_SYS_THREAD_FLAGS, "starts a thread"),                            \
      RN_SYS_CALL(set_robust_list, "a thread begins"), RN_SYS_CALL(rseq, "the same")

/* A table of them. */
struct rn_sys_calls {
  const struct rn_sys_call *calls;
  size_t count;
};
#define RN_SYS_CALLS(table) { (table), sizeof(table) / sizeof((table)[0]) }

enum rn_sys_deny {
  RN_SYS_DENY_KILL,  /* the process ends with SIGSYS */
  RN_SYS_DENY_EPERM, /* the call fails */
};

#define RN_SYS_CALLS_MAX 128u

/* Allows the table's calls, nothing else, for all threads of the process, for ever. Sets
 * no_new_privs. x86-64 and aarch64 only; calls of another architecture's ABI are denied. RN_OK,
 * RN_ERR_INVAL, or RN_ERR_SYS (the kernel refuses the filter: errno says why). */
int rn_sys_seccomp(const struct rn_sys_call *table, size_t count, enum rn_sys_deny deny);

/* For a node's process that refuses to run without its filter: one more remedy for the log. */
#define RN_SYS_OR_NO_SANDBOX "Or set node.sandbox: false, to run without filters"

/* The cause and the remedy of the error that rn_sys_seccomp has just returned. Reads errno. The
 * text is static. */
const char *rn_sys_seccomp_why(int err);

/* rn_sys_seccomp with RN_SYS_DENY_EPERM, for a program that goes on without its filter. A failure
 * is logged as an error, so that no log level hides it. */
int rn_sys_seccomp_or_log(const struct rn_sys_call *table, size_t count);
