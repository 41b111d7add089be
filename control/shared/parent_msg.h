/* control/shared/parent_msg.h: the requests that rpcnet-control may send to rpcnetd, and the
 * answers. One SEQPACKET message is one struct rn_parent_msg. Any other request is refused and
 * logged.
 *
 * rpcnetd starts rpcnet-control with these descriptors: 3 (control's end of the channel), 4 (the
 * admin socket, listening), 5 (the socket of applications, listening), 6 (the block list) and, with
 * http.enabled, 7 (the HTTP socket, listening).
 *
 *   rpcnetd                          rpcnet-control
 *   HELLO (what runs already)  --->
 *                              <---  OPEN file            -> REPLY with a descriptor
 *                              <---  ATTACH port          -> REPLY with the XDP block list
 *                              <---  START + descriptors  -> REPLY with a descriptor, once started
 *                              <---  READY                (every lcore serves)
 *                              <---  ALIVE                (its loop does not hang; no reply)
 *   ENDED (the data plane)     --->  control builds the next region: START
 *                              <---  DRAIN                (end the node: SHUTDOWN follows)
 *                              <---  ROTATE               -> REPLY: a new epoch is in the file
 *                              <---  SAVE + content       -> REPLY: cluster.state_file is replaced
 *                              <---  METHODS + content    -> REPLY: their file is replaced
 *                              <---  LOOK                 -> OFFER, or REPLY: what is wrong
 *   OFFER + files              --->  control checks them, and gives them to the lcores
 *                              <---  TAKEN                (whether they are in use now; no reply)
 *                              <---  RESOLVE              -> REPLY: a channel to rpcnet-resolve
 *                              <---  EXPORT               -> REPLY: a channel to rpcnet-export
 *   REPLACED                   --->  the status says that a restart is due
 *                              <---  UPGRADE              -> NEWS, at its end (upgrade.h)
 *                              <---  PARCEL               (attachments have changed; no reply)
 *   HAND_OVER                  --->  control sends PARCEL, and ends
 *   RELOAD                     --->  control reads node.secret_file again
 *   SHUTDOWN                   --->  control lets calls finish, then tells the lcores to end
 *                              <---  DRAINING (how long)  no reply; rpcnetd waits that long
 *
 * Control names files, ports and programs by number only. rpcnetd takes them from the
 * configuration, which it reads itself. */
#pragma once
#include <assert.h>
#include <stdint.h>

#include "config/config.h"
#include "control/config/users.h"

#define RN_PARENT_SAVE_MAX     (4u << 20)
#define RN_PARENT_ORDERS_BYTES (64u << 10)

/* The drain of a node in a cluster begins with this time. During it, the other members learn that
 * the node leaves (control/node/drain.h). */
#define RN_DRAIN_ANNOUNCE_NS 3000000000ull

#define RN_PARENT_FD_CHANNEL 3
#define RN_PARENT_FD_ADMIN   4
#define RN_PARENT_FD_APPS    5
#define RN_PARENT_FD_BLOCKS  6 /* topo/blocks.h */
#define RN_PARENT_FD_HTTP    7 /* with http.enabled only */

enum rn_parent_type {
  RN_PARENT_NONE,
  /* rpcnet-control asks */
  RN_PARENT_OPEN,   /* arg: enum rn_parent_file */
  RN_PARENT_ATTACH, /* arg: port number */
  /* arg: lcore count. Descriptors: region, control's doorbell, one doorbell per lcore. */
  RN_PARENT_START,
  /* End the running data plane, which hangs or serves an older configuration: ENDED follows. */
  RN_PARENT_STOP,
  RN_PARENT_READY, /* no reply */
  RN_PARENT_DRAIN, /* end the node as SIGTERM does; no reply but SHUTDOWN */
  /* After SHUTDOWN. arg: milliseconds that calls may still take; 0: they have finished. No
   * reply. */
  RN_PARENT_DRAINING,
  RN_PARENT_ROTATE, /* add an epoch to node.secret_file */
  /* One descriptor: a memfd of 1..RN_PARENT_SAVE_MAX bytes, the new content of
   * cluster.state_file. */
  RN_PARENT_SAVE,
  /* Read the configuration again. arg 1: only to say what would change. OFFER answers it, or REPLY
   * with a descriptor: the text of all that is wrong. */
  RN_PARENT_LOOK,
  /* Answers OFFER. arg: enum rn_parent_taken. No reply. */
  RN_PARENT_TAKEN,
  RN_PARENT_RESOLVE, /* start rpcnet-resolve, in place of one that runs */
  /* rpcnetd says */
  /* arg: lcore count of the running data plane; 0: none runs. Descriptors: those of its START, then
   * the descriptor of the REPLY to that START, then those of PARCEL if `attached`. seed and starts
   * are set too. */
  RN_PARENT_HELLO,
  /* Answers the request whose type is arg. status is the result; text explains an error. One
   * descriptor for OPEN: the file. One for ATTACH, if `attached`: the XDP program's copy of the
   * block list. One for START: control's end of that data plane's channel for regions of
   * applications (attach/map.h). One for RESOLVE: the channel of control/shared/resolve_msg.h. */
  RN_PARENT_REPLY,
  RN_PARENT_ENDED,    /* status: as waitpid gives it; pid; starts */
  RN_PARENT_SHUTDOWN, /* within_ms */
  RN_PARENT_RELOAD,   /* SIGHUP: read node.secret_file again */
  /* Offers new files: certificates and keys were replaced, or the configuration was read again.
   * arg: bit i is set if there is a file RN_PARENT_FILE_CERT + i; the higher bits are enum
   * rn_parent_offer. The descriptors are these files, in the order of the bits. arg 0: a file
   * cannot be opened, and text says which and why; rpcnetd expects no answer. */
  RN_PARENT_OFFER,
  /* The installed programs are not the ones that run, or are so again
   * (control/supervisor/program.h). arg: enum rn_parent_replaced. */
  RN_PARENT_REPLACED,
  /* the messages of an upgrade */
  RN_PARENT_UPGRADE,   /* control asks for one. arg 1: only try the installed programs */
  RN_PARENT_HAND_OVER, /* rpcnetd asks for PARCEL */
  RN_PARENT_PARCEL,    /* descriptors: those of control/node/parcel.h, or none. No reply */
  RN_PARENT_NEWS,      /* rpcnetd says how the last one went: news */
  /* Control asks: as SAVE, for the methods of applications (control/apps/expected.c). */
  RN_PARENT_METHODS,
  /* Control asks: start rpcnet-export, in place of one that runs. The REPLY has one descriptor: the
   * channel of control/shared/export_msg.h. */
  RN_PARENT_EXPORT,
  RN_PARENT_ALIVE, /* control sends it once a second. No reply */
  RN_PARENT_TYPE_COUNT
};

enum rn_parent_replaced {
  RN_PARENT_REPLACED_FILES = 1,     /* since the start, or since the last upgrade */
  RN_PARENT_REPLACED_DATAPLANE = 2, /* it, or its XDP program, is from before the last upgrade */
};

#define RN_PARENT_PARCEL_FDS 2u

/* The numbers go from one rpcnetd to the next: add new ones at the end. */
enum rn_upgrade_state {
  RN_UPGRADE_NONE,
  RN_UPGRADE_UNDER_WAY,
  RN_UPGRADE_DONE,
  RN_UPGRADE_POSSIBLE, /* only a trial was asked for */
  RN_UPGRADE_NOT_NOW,  /* something else came in between */
  RN_UPGRADE_REFUSED,  /* the new programs do not fit; nothing has changed */
  RN_UPGRADE_UNDONE,   /* they failed later; the old programs run again */
};

struct rn_upgrade_news {
  uint32_t number;       /* upgrades that were asked for, this one included */
  uint32_t state;        /* enum rn_upgrade_state */
  char from[32], to[32]; /* versions */
  char why[376];         /* of a failure */
};

#define RN_PARENT_CERT_FILES 4
enum rn_parent_offer {
  RN_PARENT_OFFER_CONFIG = 1 << RN_PARENT_CERT_FILES,     /* also app_users */
  RN_PARENT_OFFER_HTTP = 1 << (RN_PARENT_CERT_FILES + 1), /* the listening socket */
  RN_PARENT_OFFER_LOOK = 1 << (RN_PARENT_CERT_FILES + 2), /* no file: only say what would change */
};
#define RN_PARENT_OFFER_FDS (RN_PARENT_CERT_FILES + 2)

enum rn_parent_taken {
  RN_PARENT_REFUSED, /* the old files stay in use */
  RN_PARENT_IN_USE,  /* the new files are in use; the old ones are not needed */
  RN_PARENT_LOOKED_AT,
};

enum rn_parent_file {
  RN_PARENT_FILE_CONFIG, /* the last one that was taken */
  RN_PARENT_FILE_START,  /* the configuration with which the node started */
  RN_PARENT_FILE_CERT,   /* the first of RN_PARENT_CERT_FILES */
  RN_PARENT_FILE_KEY,
  RN_PARENT_FILE_CA,
  RN_PARENT_FILE_PEER_CA,
  RN_PARENT_FILE_SECRET,
  RN_PARENT_FILE_STATE,   /* RN_ERR_NOENT where there is none */
  RN_PARENT_FILE_METHODS, /* the same */
  /* No file, but RN_PARENT_ORDERS_BYTES of memory that last as long as rpcnetd
   * (control/node/orders.h). */
  RN_PARENT_FILE_ORDERS,
  RN_PARENT_FILE_COUNT
};

struct rn_parent_msg {
  uint32_t type; /* enum rn_parent_type */
  uint32_t arg;
  int32_t status;  /* enum rn_err in REPLY */
  uint32_t starts; /* HELLO, REPLY to START, ENDED: data planes started so far, this one included */
  uint32_t pid;    /* of the data plane: HELLO, REPLY to START, ENDED */
  /* SHUTDOWN: time that the lcores get to end. It begins when the calls are over. */
  uint32_t within_ms;
  /* REPLY to ATTACH: 1 when a BPF program of ours sits on the interface. HELLO: 1 with a parcel. */
  uint8_t attached;
  uint8_t zero[7];
  /* HELLO: random, the same as long as rpcnetd runs. Keys are made of it when no secret is
   * configured. */
  uint8_t seed[32];
  union {
    char text[448]; /* NUL-terminated */
    struct {
      struct rn_user dataplane_user;       /* HELLO: the user that the data plane changes to */
      int32_t cores[RN_CONFIG_LCORES_MAX]; /* HELLO, ENDED: of the running or the next lcores */
    };
    struct rn_upgrade_news news;
    /* OFFER with a configuration: the user of each rule in its apps.allow */
    uint32_t app_users[RN_CONFIG_APP_RULES_MAX];
  };
};

static_assert(sizeof(struct rn_parent_msg) == 512, "no holes: they would leak memory");

/* "OPEN"; "?" for an unknown type. */
static inline const char *rn_parent_type_name(uint32_t type) {
  static const char *const names[RN_PARENT_TYPE_COUNT] = {
    "NONE",  "OPEN",     "ATTACH",  "START",     "STOP",   "READY", "DRAIN",   "DRAINING", "ROTATE",
    "SAVE",  "LOOK",     "TAKEN",   "RESOLVE",   "HELLO",  "REPLY", "ENDED",   "SHUTDOWN", "RELOAD",
    "OFFER", "REPLACED", "UPGRADE", "HAND_OVER", "PARCEL", "NEWS",  "METHODS", "EXPORT",   "ALIVE"
  };
  return type < RN_PARENT_TYPE_COUNT ? names[type] : "?";
}
