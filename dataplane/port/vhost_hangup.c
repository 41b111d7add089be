/* dataplane/port/vhost_hangup.c: lets DPDK's net_virtio_user see that its peer is gone.
 *
 * DPDK peeks at the socket, and takes any byte there as a sign of life. It never reads a byte that
 * it did not ask for. So one stray byte would hide the end of the connection for ever, and no other
 * peer would be accepted. */
#include <poll.h>
#include <sys/socket.h>
#include <time.h>

/* DPDK calls this in place of recv (linker option --wrap in meson.build). */
ssize_t rn_vhost_recv(int socket, void *buf, size_t cap, int flags) __asm__("__wrap_recv");
ssize_t libc_recv(int socket, void *buf, size_t cap, int flags) __asm__("__real_recv");

__attribute__((used)) ssize_t rn_vhost_recv(int socket, void *buf, size_t cap, int flags) {
  struct pollfd hangup = { .fd = socket, .events = POLLRDHUP };
  if ((flags & MSG_PEEK) != 0 && ppoll(&hangup, 1, &(struct timespec){ 0 }, NULL) == 1)
    return 0;
  return libc_recv(socket, buf, cap, flags);
}
