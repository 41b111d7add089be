/* tests/system/programs/other_kernel.c: a library for LD_PRELOAD, by which a process sees another
 * kernel. OTHER_KERNEL says which:
 *
 *   5.10    close_range lacks CLOSE_RANGE_CLOEXEC
 *   no-ecn  a message with IP_TOS or IPV6_TCLASS fails */
#include <errno.h>
#include <netinet/in.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#define VISIBLE __attribute__((visibility("default")))

static bool is(const char *name) {
  const char *kernel = getenv("OTHER_KERNEL");
  return kernel != NULL && strcmp(kernel, name) == 0;
}

static int invalid(void) {
  errno = EINVAL;
  return -1;
}

static bool refuses(struct msghdr m) {
  for (struct cmsghdr *c = CMSG_FIRSTHDR(&m); c != NULL; c = CMSG_NXTHDR(&m, c)) {
    if ((c->cmsg_level == IPPROTO_IP && c->cmsg_type == IP_TOS) ||
        (c->cmsg_level == IPPROTO_IPV6 && c->cmsg_type == IPV6_TCLASS))
      return is("no-ecn");
  }
  return false;
}

VISIBLE int close_range(unsigned int fd, unsigned int max_fd, int flags) {
  return is("5.10") && flags != 0 ? invalid() : (int)syscall(SYS_close_range, fd, max_fd, flags);
}

VISIBLE ssize_t sendmsg(int fd, const struct msghdr *message, int flags) {
  return refuses(*message) ? invalid() : syscall(SYS_sendmsg, fd, message, flags);
}

VISIBLE int sendmmsg(int fd, struct mmsghdr *vmessages, unsigned int vlen, int flags) {
  unsigned int count = 0;
  while (count < vlen && !refuses(vmessages[count].msg_hdr))
    count++;
  return count == 0 ? invalid() : (int)syscall(SYS_sendmmsg, fd, vmessages, count, flags);
}
