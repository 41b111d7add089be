/* lib/sys/seccomp.c: compiles a table of system calls to a classic BPF program.
 *
 *   A = arch;  not ours: kill
 *   A = nr;    above the x32 bit: kill
 *   per entry: nr != entry ? next : (argument matches ? ALLOW or its errno : next)
 *   deny
 *
 * The program stays linear: it is run by the kernel in a few hundred ns at worst, and the processes
 * that use it make few calls. */
#include "sys/seccomp.h"

#include <errno.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stdbool.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "sys/log.h"
#include "util/err.h"

#if defined(__x86_64__)
#define OUR_ARCH AUDIT_ARCH_X86_64
#define NR_END   0x40000000u /* the x32 ABI's calls start here */
#elif defined(__aarch64__)
#define OUR_ARCH AUDIT_ARCH_AARCH64
#define NR_END   0xffffffffu
#else
#error "seccomp: architecture not known"
#endif

#define ARG_LOW(i)  (uint32_t)(offsetof(struct seccomp_data, args) + (i) * sizeof(uint64_t))
#define ARG_HIGH(i) (ARG_LOW(i) + 4) /* both architectures are little-endian */

#define MAX_ERRNO 4095 /* of the kernel */

/* Instructions: at most 6 for arch and nr, 2 or 7 for each entry, 1 for the verdict. */
#define PROG_MAX (6 + 7 * RN_SYS_CALLS_MAX + 1)

struct prog {
  struct sock_filter code[PROG_MAX];
  unsigned short len;
};

static void emit(struct prog *p, struct sock_filter f) { p->code[p->len++] = f; }

static void load(struct prog *p, uint32_t off) {
  emit(p, (struct sock_filter)BPF_STMT(BPF_LD | BPF_W | BPF_ABS, off));
}

static void ret(struct prog *p, uint32_t verdict) {
  emit(p, (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, verdict));
}

static void skip_unless_equal(struct prog *p, uint32_t value, uint8_t skip) {
  emit(p, (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, value, 0, skip));
}

static void emit_call(struct prog *p, const struct rn_sys_call *c) {
  bool with_arg = c->arg_idx >= 0;
  skip_unless_equal(p, (uint32_t)c->nr, with_arg ? 6 : 1);
  if (with_arg) {
    load(p, ARG_LOW((unsigned int)c->arg_idx));
    skip_unless_equal(p, (uint32_t)c->arg, 3);
    load(p, ARG_HIGH((unsigned int)c->arg_idx));
    skip_unless_equal(p, (uint32_t)(c->arg >> 32), 1);
  }
  ret(p, c->err > 0 ? SECCOMP_RET_ERRNO | (uint32_t)c->err : SECCOMP_RET_ALLOW);
  if (with_arg)
    load(p, offsetof(struct seccomp_data, nr)); /* the argument has overwritten nr in A */
}

int rn_sys_seccomp(const struct rn_sys_call *table, size_t count, enum rn_sys_deny deny) {
  if (count > RN_SYS_CALLS_MAX)
    return RN_ERR_INVAL;
  for (size_t i = 0; i < count; i++) {
    if (table[i].nr < 0 || table[i].arg_idx < -1 || table[i].arg_idx > 5 ||
        table[i].reason == NULL || table[i].err < 0 || table[i].err > MAX_ERRNO)
      return RN_ERR_INVAL;
  }
  struct prog p = { .len = 0 };
  load(&p, offsetof(struct seccomp_data, arch));
  skip_unless_equal(&p, OUR_ARCH, 2);
  load(&p, offsetof(struct seccomp_data, nr));
  emit(&p, (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, NR_END, 0, 1));
  ret(&p, SECCOMP_RET_KILL_PROCESS);
  for (size_t i = 0; i < count; i++)
    emit_call(&p, &table[i]);
  ret(&p, deny == RN_SYS_DENY_KILL ? SECCOMP_RET_KILL_PROCESS : SECCOMP_RET_ERRNO | EPERM);

  struct sock_fprog prog = { .len = p.len, .filter = p.code };
  if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0)
    return RN_ERR_SYS;
  const long got = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_TSYNC, &prog);
  if (got > 0) /* the ID of a thread that cannot take the filter */
    errno = ESRCH;
  return got == 0 ? RN_OK : RN_ERR_SYS;
}

const char *rn_sys_seccomp_why(int err) {
  if (err != RN_ERR_SYS)
    return "the table of allowed calls is invalid or too long. Please report this bug";
  switch (errno) {
  case EPERM:
  case EACCES:
    return "the system call seccomp is forbidden here. Add it to SystemCallFilter= of the systemd "
           "unit, or to the container's profile";
  case ENOSYS:
  case EINVAL:
    return "the system call seccomp is missing here. Use a kernel with CONFIG_SECCOMP_FILTER, and "
           "no emulator or container profile that hides it";
  case ENOMEM:
    return "the kernel has no room for another seccomp filter. Free memory, or start the program "
           "under fewer filters";
  case ESRCH:
    return "a thread has a seccomp filter of its own. Remove the plugin or preloaded library that "
           "installs it";
  default:
    return "the system call seccomp fails with an unusual error. Allow it in the systemd unit or "
           "the container's profile";
  }
}

int rn_sys_seccomp_or_log(const struct rn_sys_call *table, size_t count) {
  const int err = rn_sys_seccomp(table, count, RN_SYS_DENY_EPERM);
  if (err != RN_OK)
    rn_error("system calls are not filtered: %s", rn_sys_seccomp_why(err));
  return err;
}
