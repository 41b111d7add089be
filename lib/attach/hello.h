/* lib/attach/hello.h: how an application attaches, and says which methods it serves. One SEQPACKET
 * message on the node's apps socket is one struct rn_attach_msg. Each message of the application
 * has one answer, in order.
 *
 *   application                                 rpcnet-control
 *   HELLO    versions, name, calls       --->
 *                                        <---   WELCOME + descriptors, or REFUSED and the end
 *   SERVE    number, kind, method        --->
 *                                        <---   DONE: calls may come from now on; or REFUSED
 *   FORGET   number                      --->
 *                                        <---   DONE: no new calls of it; those in progress go on
 *   LEAVE    number                      --->   no new calls, except as a last resort
 *                                        <---   DONE, when the last call has ended
 *
 * The attachment lasts as long as the connection. WELCOME comes with descriptors, which the
 * application then owns:
 *   - the region (attach/calls.h)
 *   - a doorbell that the lcores ring when the application sleeps; read 8 bytes for each time
 *   - for each lcore, an eventfd that the application rings when that lcore sleeps */
#pragma once
#include <assert.h>
#include <stdint.h>

#define RN_ATTACH_SOCKET      "/run/rpcnet/app.sock"
#define RN_ATTACH_METHODS_MAX 256u     /* of one attachment */
#define RN_ATTACH_PLACES_MAX  1000000u /* of one group */
#define RN_ATTACH_TEXT_BYTES  1024u

enum rn_attach_type {
  RN_ATTACH_HELLO = 1,
  RN_ATTACH_SERVE,
  RN_ATTACH_FORGET,
  RN_ATTACH_LEAVE,
  RN_ATTACH_WELCOME,
  RN_ATTACH_DONE,
  RN_ATTACH_REFUSED,
  RN_ATTACH_TYPE_COUNT
};

enum rn_attach_kind { RN_ATTACH_UNARY, RN_ATTACH_STREAMING };

struct rn_attach_msg {
  uint32_t type;    /* enum rn_attach_type */
  uint16_t version; /* HELLO: the highest that the library speaks; WELCOME: the version to use */
  uint16_t version_least; /* HELLO: the lowest */
  /* SERVE, FORGET and their answers: number of the method, 0..RN_ATTACH_METHODS_MAX - 1, chosen by
   * the application. WELCOME: number of the attachment. HELLO: the application's drain time in
   * milliseconds; 0: not declared. LEAVE, from version 7 on: for this many milliseconds it takes
   * the calls of wait/last_resort.h. */
  uint32_t number;
  uint16_t kind; /* SERVE: enum rn_attach_kind. FORGET, from version 6 on: 1 if it is a pause */
  /* SERVE: 1: a call may be handled more than once. So if the application dies, another application
   * gets its calls. */
  uint16_t idempotent;
  /* HELLO: the places of the attachment; 0: not declared. SERVE: the places of the group. WELCOME:
   * how many open calls each lcore may give it. */
  uint32_t calls;
  uint32_t lcore_count; /* WELCOME: struct rn_attach_size */
  uint32_t slot_count;
  uint32_t bytes_cap;
  uint64_t answer_max; /* WELCOME: the longest answer or item, bytes; 0: no limit */
  /* SERVE, from version 3 on: methods of one process with the same value share their places, in all
   * its attachments. 0: the method has no group. WELCOME: those with the same value, unless
   * 0, have the same eventfds. */
  uint64_t group;
  /* NUL-terminated. HELLO: name of the application; SERVE: of the method; WELCOME: of the node;
   * REFUSED: the reason, for people. */
  char text[RN_ATTACH_TEXT_BYTES];
};
static_assert(sizeof(struct rn_attach_msg) == 48 + RN_ATTACH_TEXT_BYTES,
              "no holes: they would leak memory");
