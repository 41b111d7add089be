/* bench/link_emulator.c: a link with delay, a rate, loss and reordering between two interfaces. It
 * needs no netem, which many kernels lack.
 *
 *   interface -> random loss -> bottleneck with a drop-tail queue -> delay -> other interface
 *
 * The queue follows the kernel's arrival times, so a busy machine adds delay but no drops. */
#include "sys/clock.h"
#include "util/rng.h"

#include <arpa/inet.h>
#include <err.h>
#include <inttypes.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <net/if.h>
#include <poll.h>
#include <stdalign.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#define LINE_FRAMES        16384u
#define BURST              64u
#define QUEUE_LEAST_FRAMES 100u
#define SOCKET_BYTES       (32 << 20)
#define REORDER_NS         (2 * RN_NS_PER_MS)
#define SLEEP_LEAST_NS     300000u /* few wakes: the measured programs need the cores */

static const char usage[] =
    "usage: link-emulator INTERFACE INTERFACE RTT_MS MBIT LOSS_PERCENT REORDER_PERCENT "
    "[OVERHEAD]\n\n"
    "Carries frames of up to 1,514 bytes between the interfaces, alike in each direction. The\n"
    "queue holds one bandwidth-delay product, and at least 100 full frames. A reordered frame\n"
    "comes 2 ms late, and ARP passes at once. For each line of its input, the program prints its\n"
    "counts so far as JSON. It ends with its input.\n\n"
    "LOSS_PERCENT may be FORTH,BACK; forth is from the first interface to the second. OVERHEAD is\n"
    "the bytes that each frame takes beyond its length: 24 on Ethernet (default 0).\n\n"
    "example: link-emulator near far 100 200 0 0\n";

struct frame {
  uint64_t due_ns;
  size_t len;
  uint8_t bytes[ETH_FRAME_LEN];
};

/* Frames on their way, in the order in which they are due. */
struct line {
  uint32_t head, tail;
  struct frame frames[LINE_FRAMES];
};

struct direction {
  int from_fd, to_fd;
  uint64_t free_ns; /* when the bottleneck has sent all that it has taken */
  double loss;
  uint64_t bytes; /* that the bottleneck has taken, with their overhead */
  struct line punctual, reordered;
};

struct link {
  uint64_t delay_ns, queue_ns;
  double ns_per_byte, reorder;
  size_t overhead_bytes;
  struct rn_rng rng;
  uint64_t frames, lost, dropped, sent;
  uint64_t missed;    /* frames that this program lost, and not the link that it emulates */
  uint64_t behind_ns; /* sum of the times by which frames were sent too late */
  struct direction directions[2];
};

static bool happens(struct link *l, double chance) {
  return (double)(rn_rng_next(&l->rng) >> 11) * 0x1p-53 < chance;
}

static void admit(struct link *l, struct direction *d, const uint8_t *bytes, size_t len,
                  uint64_t at_ns) {
  if ((bytes[12] << 8 | bytes[13]) == ETH_P_ARP) { /* a real long link has a router nearby */
    l->missed += send(d->to_fd, bytes, len, 0) < 0;
    return;
  }
  struct line *line = happens(l, l->reorder) ? &d->reordered : &d->punctual;
  l->frames++;
  if (happens(l, d->loss)) {
    l->lost++;
  } else if (d->free_ns > at_ns + l->queue_ns) {
    l->dropped++;
  } else if (line->tail - line->head == LINE_FRAMES) {
    l->missed++;
  } else {
    struct frame *f = &line->frames[line->tail++ % LINE_FRAMES];
    d->free_ns = (d->free_ns > at_ns ? d->free_ns : at_ns) +
                 (uint64_t)((double)(len + l->overhead_bytes) * l->ns_per_byte);
    d->bytes += len + l->overhead_bytes;
    f->due_ns = d->free_ns + l->delay_ns + (line == &d->reordered ? REORDER_NS : 0);
    f->len = len;
    memcpy(f->bytes, bytes, len);
  }
}

/* Admits a burst of frames. True if more may wait. */
static bool receive(struct link *l, struct direction *d) {
  static uint8_t bytes[BURST][ETH_FRAME_LEN];
  static alignas(struct cmsghdr) uint8_t stamps[BURST][CMSG_SPACE(sizeof(struct timespec))];
  struct mmsghdr messages[BURST];
  struct iovec vectors[BURST];
  for (size_t i = 0; i < BURST; i++) {
    vectors[i] = (struct iovec){ bytes[i], sizeof(bytes[i]) };
    messages[i].msg_hdr = (struct msghdr){ .msg_iov = &vectors[i],
                                           .msg_iovlen = 1,
                                           .msg_control = stamps[i],
                                           .msg_controllen = sizeof(stamps[i]) };
  }
  const int count = recvmmsg(d->from_fd, messages, BURST, MSG_DONTWAIT, NULL);
  for (int i = 0; i < count; i++) {
    const struct cmsghdr *stamp = CMSG_FIRSTHDR(&messages[i].msg_hdr);
    struct timespec at;
    if ((messages[i].msg_hdr.msg_flags & MSG_TRUNC) != 0 || stamp == NULL)
      errx(1, "a frame is too long: turn off the offloads of the interfaces' peers");
    memcpy(&at, CMSG_DATA(stamp), sizeof(at));
    admit(l, d, bytes[i], messages[i].msg_len,
          (uint64_t)at.tv_sec * RN_NS_PER_S + (uint64_t)at.tv_nsec);
  }
  return count == (int)BURST;
}

static uint64_t next_due_ns(const struct line *line) {
  return line->head == line->tail ? UINT64_MAX : line->frames[line->head % LINE_FRAMES].due_ns;
}

/* Sends the frames that are due. Returns when the next one is, or UINT64_MAX. */
static uint64_t deliver(struct link *l, struct direction *d) {
  for (const uint64_t now_ns = rn_sys_wall_ns();;) {
    struct line *line =
        next_due_ns(&d->reordered) < next_due_ns(&d->punctual) ? &d->reordered : &d->punctual;
    if (next_due_ns(line) > now_ns)
      return next_due_ns(line);
    const struct frame *f = &line->frames[line->head++ % LINE_FRAMES];
    if (send(d->to_fd, f->bytes, f->len, 0) < 0)
      l->missed++;
    l->sent++;
    l->behind_ns += now_ns - f->due_ns;
  }
}

static void print_counts(struct link *l) {
  for (size_t i = 0; i < 2; i++) {
    struct tpacket_stats kernel = { 0 };
    if (getsockopt(l->directions[i].from_fd, SOL_PACKET, PACKET_STATISTICS, &kernel,
                   &(socklen_t){ sizeof(kernel) }) != 0)
      err(1, "PACKET_STATISTICS");
    l->missed += kernel.tp_drops;
  }
  printf("{\"frames\": %" PRIu64 ", \"lost\": %" PRIu64 ", \"dropped\": %" PRIu64
         ", \"missed\": %" PRIu64 ", \"sent\": %" PRIu64 ", \"behind_ns\": %" PRIu64
         ", \"bytes_forth\": %" PRIu64 ", \"bytes_back\": %" PRIu64 "}\n",
         l->frames, l->lost, l->dropped, l->missed, l->sent, l->behind_ns, l->directions[0].bytes,
         l->directions[1].bytes);
  fflush(stdout);
}

/* Answers the lines of the input. False at its end. */
static bool answer(struct link *l) {
  char text[64];
  const ssize_t len = read(STDIN_FILENO, text, sizeof(text));
  for (ssize_t i = 0; i < len; i++) {
    if (text[i] == '\n')
      print_counts(l);
  }
  return len > 0;
}

static void run(struct link *l) {
  struct pollfd fds[] = { { .fd = STDIN_FILENO, .events = POLLIN },
                          { .fd = l->directions[0].from_fd, .events = POLLIN },
                          { .fd = l->directions[1].from_fd, .events = POLLIN } };
  do {
    uint64_t wake_ns = rn_sys_wall_ns() + RN_NS_PER_S / 2;
    bool more = false;
    for (size_t i = 0; i < 2; i++) {
      more |= receive(l, &l->directions[i]);
      const uint64_t due_ns = deliver(l, &l->directions[i]);
      wake_ns = due_ns < wake_ns ? due_ns : wake_ns;
    }
    const uint64_t now_ns = rn_sys_wall_ns();
    const uint64_t wait_ns = wake_ns > now_ns + SLEEP_LEAST_NS ? wake_ns - now_ns : SLEEP_LEAST_NS;
    /* A frame that arrives during a sleep shorter than the delay cannot be due before its end. */
    const nfds_t watched = wait_ns < l->delay_ns ? 1 : 3;
    if (ppoll(fds, watched, &(struct timespec){ .tv_nsec = more ? 0 : (long)wait_ns }, NULL) < 0)
      err(1, "ppoll");
  } while (fds[0].revents == 0 || answer(l));
}

static int open_interface(const char *name) {
  const int fd = socket(AF_PACKET, SOCK_RAW, 0), on = 1, room = SOCKET_BYTES;
  const struct sockaddr_ll at = { .sll_family = AF_PACKET,
                                  .sll_protocol = htons(ETH_P_ALL),
                                  .sll_ifindex = (int)if_nametoindex(name) };
  if (fd < 0 || at.sll_ifindex == 0 ||
      setsockopt(fd, SOL_SOCKET, SO_TIMESTAMPNS, &on, sizeof(on)) != 0 ||
      setsockopt(fd, SOL_PACKET, PACKET_IGNORE_OUTGOING, &on, sizeof(on)) != 0 ||
      setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &room, sizeof(room)) != 0 ||
      setsockopt(fd, SOL_SOCKET, SO_SNDBUFFORCE, &room, sizeof(room)) != 0 ||
      bind(fd, (const struct sockaddr *)&at, sizeof(at)) != 0)
    err(1, "%s", name);
  return fd;
}

static double number(const char *what, const char *text, double low, double high) {
  char *end;
  const double value = strtod(text, &end);
  if (end == text || *end != '\0' || !(value >= low && value <= high))
    errx(2, "%s: \"%s\" is not a number from %g to %g", what, text, low, high);
  return value;
}

int main(int argc, char **argv) {
  static struct link l;
  if (argc != 7 && argc != 8) {
    const bool asked = argc == 2 && strcmp(argv[1], "--help") == 0;
    fputs(usage, asked ? stdout : stderr);
    return asked ? 0 : 2;
  }
  l.delay_ns = (uint64_t)(number("RTT_MS", argv[3], 1, 1000) * 1e6 / 2);
  l.ns_per_byte = 8e3 / number("MBIT", argv[4], 1, 1000);
  char *back = argv[5];
  const char *forth = strsep(&back, ",");
  l.directions[0].loss = number("LOSS_PERCENT", forth, 0, 100) / 100;
  l.directions[1].loss = number("LOSS_PERCENT", back != NULL ? back : forth, 0, 100) / 100;
  l.overhead_bytes = argc == 8 ? (size_t)number("OVERHEAD", argv[7], 0, 1000) : 0;
  l.reorder = number("REORDER_PERCENT", argv[6], 0, 100) / 100;
  const uint64_t least_ns = (uint64_t)(l.ns_per_byte * QUEUE_LEAST_FRAMES * ETH_FRAME_LEN);
  l.queue_ns = 2 * l.delay_ns > least_ns ? 2 * l.delay_ns : least_ns;
  l.directions[0].from_fd = l.directions[1].to_fd = open_interface(argv[1]);
  l.directions[1].from_fd = l.directions[0].to_fd = open_interface(argv[2]);
  rn_rng_init(&l.rng, rn_sys_wall_ns());
  rn_sys_sleep_exactly();
  run(&l);
  return 0;
}
