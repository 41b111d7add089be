/* tests/system/programs/denied.c: a library for LD_PRELOAD, which starts programs under a seccomp
 * filter as systemd does. The filter denies one call, and is inherited.
 *
 *   DENIED_IN     the name of the program, such as rpcnet-relay
 *   DENIED_PRCTL  the number of an option of prctl. Not set: the call seccomp is denied
 *   DENIED_ERRNO  the number of the error */
#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>

static uint32_t number(const char *variable) {
  const char *text = getenv(variable);
  return text != NULL ? (uint32_t)strtoul(text, NULL, 10) : 0;
}

__attribute__((constructor)) static void deny(void) {
  const char *name = getenv("DENIED_IN");
  if (name == NULL || strcmp(name, program_invocation_short_name) != 0)
    return;
  const uint32_t option = number("DENIED_PRCTL");
  struct sock_filter code[] = {
    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, option != 0 ? SYS_prctl : SYS_seccomp, 0, 3),
    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args)),
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, option != 0 ? option : SECCOMP_SET_MODE_FILTER, 0, 1),
    BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | number("DENIED_ERRNO")),
    BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
  };
  const struct sock_fprog program = { .len = sizeof(code) / sizeof(code[0]), .filter = code };
  if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0 ||
      prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) != 0)
    abort();
}
