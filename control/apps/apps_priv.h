/* control/apps/apps_priv.h: what control/apps/apps*.c share.
 *
 *   apps.c         connections, from accept() to the end of the attachment
 *   apps_ask.c     requests of the applications
 *   apps_memory.c  the region of an attachment, and the bells that go with it
 *   apps_groups.c  numbers for groups of methods
 *   apps_lcores.c  messages to and from the lcores, and the thread that maps regions
 *   apps_parcel.c  attachments that outlast an upgrade or a crash of control
 *   apps_watch.c   statistics of each application; the cluster's tags; answers for people
 *   expected.c     their methods, remembered over a restart
 *
 *   NEW --HELLO--> WAITING --a data plane serves--> MAPPING --MAPPED--> OPENING
 *   OPENING --each lcore's APP_DONE--> ATTACHED --LEAVE--> LEFT
 *
 * When the connection or the process ends:
 *
 *   NEW, WAITING              --> gone
 *   MAPPING                   --MAPPED--> UNMAPPING
 *   OPENING, ATTACHED, LEFT   --> CLOSING --each lcore's APP_CLOSED--> UNMAPPING
 *   UNMAPPING                 --UNMAPPED--> gone */
#pragma once
#include <stdbool.h>

#include "attach/hello.h"
#include "attach/map.h"
#include "control/apps/apps.h"
#include "control/node/node.h"
#include "util/bucket.h"
#include "util/list.h"
#include "util/share.h"

#define RN_APP_NAME_BYTES 64u
#define RN_APP_WHY_BYTES  160u
#define RN_APPS_ENDED_MAX 32u        /* ended attachments that are remembered */
#define RN_APP_OPENED     UINT32_MAX /* number in the APP_DONE that answers APP_OPEN */

#define RN_APP_SLOTS 256u /* of each ring */
/* Before version 3, a library has memory for one call for each slot, and frees calls late. */
#define RN_APP_OLD_CALLS_MAX   (RN_APP_SLOTS / 2)
#define RN_APP_USER_GROUPS_MAX (RN_ATTACH_GROUPS_MAX / 4 * 3)

enum rn_app_state {
  RN_APP_NEW,
  RN_APP_WAITING,
  RN_APP_MAPPING,
  RN_APP_OPENING,
  RN_APP_ATTACHED,
  RN_APP_LEFT, /* it gets no new calls */
  RN_APP_CLOSING,
  RN_APP_UNMAPPING,
  RN_APP_STATE_COUNT
};

/* Statistics of an attachment, over all lcores. */
struct rn_app_use {
  uint64_t calls, errors, full, stalled; /* as in APP of schema/messages.def */
  uint64_t in_flight, abandoned;
  uint32_t abandoned_of[RN_ATTACH_METHODS_MAX]; /* by the method's number */
  bool is_stalled;
  uint64_t p50_ns; /* of the lcore with most calls */
  uint64_t p99_ns; /* of the slowest lcore */
  uint64_t most;   /* calls of the lcore that p50_ns is from */
};

struct rn_app_group {
  uint64_t key;            /* rn_attach_msg.group */
  uint32_t number, places; /* as in APP_SERVE */
};

struct rn_app_method {
  struct rn_list node; /* in rn_app.methods */
  struct rn_app_group group;
  uint32_t number;
  uint16_t kind; /* enum rn_attach_kind */
  uint16_t idempotent;
  char name[];
};

/* A connection, and the attachment that it may become. It keeps its place until the data plane has
 * forgotten it. */
struct rn_app {
  struct rn_apps *apps;
  enum rn_app_state state;
  uint32_t place, generation;
  uint32_t pid, uid, holder; /* holder: of apps->share */
  char name[RN_APP_NAME_BYTES];
  uint64_t since_ns; /* when it was attached */

  int fd; /* -1: the connection has ended */
  int pidfd;
  uv_poll_t socket, process;
  uv_timer_t silence;
  uint32_t open_handles;
  struct rn_bucket asks; /* limits its requests */

  uint16_t version;        /* of attach/calls.h; only needed until WELCOME */
  uint32_t calls;          /* at most this many are open, on each lcore */
  uint32_t places;         /* over all lcores; 0: not declared */
  uint32_t drain_ms;       /* 0: not declared */
  uint32_t last_resort_ms; /* as in its LEAVE */
  /* Until WELCOME: the region, and the lcores' end of the application's bell. A bell is a
   * descriptor that wakes a thread. */
  int fds[2];
  int bell; /* the application's end of its bell, until WELCOME; 0: none */
  uint32_t fd_count;
  bool unsent; /* MAP or UNMAP is still to be sent: the channel was full */

  /* Only one message at a time, the "step", is on its way to the lcores. Until all lcores have
   * answered it, the application's requests are not read. Sets of lcores are bit masks. */
  uint32_t step;                /* enum rn_msg_type; 0: none */
  uint64_t untold;              /* lcores whose ring was full */
  uint64_t unanswered;          /* lcores that have not answered it */
  uint64_t open_on;             /* lcores that know the attachment */
  int step_status;              /* RN_OK, or an error that an lcore answered */
  struct rn_app_method *method; /* the method that step is about */
  bool undo;                    /* step takes back an APP_SERVE that not all lcores had room for */
  bool pauses;                  /* APP_FORGET is for a pause of the method */

  struct rn_list methods;
  struct rn_app_use use, next; /* next: being counted */
  double calls_per_s;
  uint64_t ended; /* its number in apps->ended, from 1; 0: none */
};

struct rn_app_ended {
  uint64_t wall_ns, lived_ns;
  uint64_t calls, failed; /* failed: calls that got an error because it ended */
  uint32_t pid, uid;
  char name[RN_APP_NAME_BYTES];
  char why[RN_APP_WHY_BYTES];
};

/* The bells of the lcores, which all attachments of one user share. */
struct rn_app_bells {
  uint32_t id; /* a new number for each such set, never 0 */
  uint32_t count;
  int fds[RN_TOPO_LCORES_MAX];
};

struct rn_apps {
  struct rn_node *node;
  uv_loop_t *loop;
  const uint32_t *users;
  int fd;
  uint32_t silence_ms; /* longest time from connecting to HELLO */
  uv_poll_t listener;
  uv_poll_t *channel; /* NULL: closed */
  uv_timer_t retry;   /* runs while something is unsent or untold, or lcores have to be woken */
  uv_timer_t deposit;
  uv_timer_t offer;    /* rn_apps_settle_offer_soon */
  uint64_t deposit_ns; /* the time that the last parcel took to pack */
  bool deposit_is_due; /* rpcnetd's parcel is out of date */
  bool ready;          /* the data plane takes regions */
  bool paused;         /* rn_apps_pause was called */
  uint32_t generation;
  uint32_t last_group; /* apps_groups.c */
  struct rn_app *of[RN_ATTACH_APPS_MAX];
  struct rn_share *share;                         /* of places, among users */
  uint32_t holders[RN_ATTACH_APPS_MAX];           /* the user of each holder */
  struct rn_app_bells *bells[RN_ATTACH_APPS_MAX]; /* of each holder; NULL: none yet */

  uint32_t job;        /* of the last APPS */
  uint64_t job_lcores; /* that have not sent APPS_END */
  uint64_t job_ns, counted_ns;
  uint64_t waiting, next_waiting; /* calls that wait for an application */
  bool tagged;                    /* apps.tags are announced */
  uint64_t served_ns;             /* when an application last offered a method; 0: never */

  uint16_t left_count; /* attachments that have ended in order */
  uint64_t ended_count;
  struct rn_app_ended ended[RN_APPS_ENDED_MAX];
  struct rn_log_limit log_limit;
};

/* ---- apps.c ---- */

/* Sends an answer to the application. If the application does not read its answers, its connection
 * ends. */
void rn_app_answer(struct rn_app *app, struct rn_attach_msg *m, const int *fds, uint32_t fd_count);
/* Gives a free place to the connection of an attachment in the parcel, and returns it. */
struct rn_app *rn_app_inherit(struct rn_apps *a, uint32_t place, int fd);
/* Begins to watch app->fd. False: it cannot be watched. */
bool rn_app_set_up(struct rn_app *app);
/* Starts or stops reading the application's requests. */
void rn_app_listen(struct rn_app *app, bool on);
/* Ends the connection, if it is still open, and then the attachment. tell: sends the reason to the
 * application first. app may be freed afterwards. */
__attribute__((format(printf, 3, 4))) void rn_app_end(struct rn_app *app, bool tell,
                                                      const char *fmt, ...);
/* Gives the application's place back. app may be freed afterwards. */
void rn_app_release(struct rn_app *app);
void rn_app_close_fds(struct rn_app *app);
/* "hello (pid 12, user ada)" into out[RN_APP_WHO_BYTES]; returns out. */
#define RN_APP_WHO_BYTES 160u
const char *rn_app_who(const struct rn_app *app, char *out);
/* Call it before each log line that applications can cause at will. False: too many lines were
 * logged recently. */
bool rn_apps_may_log(struct rn_apps *a);

/* ---- apps_ask.c ---- */

/* The application's method of this name, or NULL. */
const struct rn_app_method *rn_app_method(const struct rn_app *app, const char *name);
/* Handles one message of the application. */
void rn_app_asked(struct rn_app *app, const struct rn_attach_msg *m);
/* Ends the attachment if the configuration does not allow one of its methods any more. app may be
 * freed. */
void rn_app_check_rights(struct rn_app *app);
/* Begins to make the attachment. Call it when the data plane takes regions. */
void rn_app_begin(struct rn_app *app);
/* Call it when all lcores have answered app->step. */
void rn_app_step_done(struct rn_app *app);

/* ---- apps_memory.c ---- */

struct rn_attach_size rn_app_size(const struct rn_app *app);
/* Makes app->fds, and the bells of its user. RN_OK or RN_ERR_SYS. */
int rn_app_make_fds(struct rn_app *app);
/* Lists the descriptors of MAP and WELCOME, which stay open here. Returns their number. */
uint32_t rn_app_list_fds(const struct rn_app *app, int out[2 + RN_TOPO_LCORES_MAX]);
void rn_apps_close_bells(struct rn_apps *a, uint32_t holder);

/* ---- apps_groups.c ---- */

/* Finds or numbers the group of the method of a SERVE. RN_OK; RN_ERR_INVAL: its places are out of
 * range, or not those of the group; RN_ERR_LIMIT: the node or the user has too many groups. */
int rn_app_group_for(const struct rn_app *app, const struct rn_attach_msg *m,
                     struct rn_app_group *out);

/* ---- apps_lcores.c ---- */

/* Sends the message to all lcores; APP_CLOSE only to those that know the attachment. Where a ring
 * is full, the message is sent later. */
void rn_app_tell(struct rn_app *app, enum rn_msg_type type);
/* Sends MAP or UNMAP, depending on app->state. If the channel is full, it is sent later. */
void rn_app_send_map(struct rn_app *app);
/* Asks the data plane to unmap the application's region. Call it when no lcore knows the attachment
 * any more. */
void rn_app_unmap(struct rn_app *app);
uint64_t rn_apps_all_lcores(const struct rn_apps *a);
/* Asks every lcore to describe its applications (APPS). False: not possible now. */
bool rn_apps_ask_lcores(struct rn_apps *a);

/* ---- apps_parcel.c ---- */

/* Soon gives rpcnetd a parcel with the attachments, for the control process after a crash. */
void rn_apps_deposit(struct rn_apps *a);
/* Takes from the node's parcel whether apps.tags are announced. */
void rn_apps_unpack_tags(struct rn_apps *a);
/* Takes over the attachments in the node's parcel. Call it when the data plane takes regions. */
void rn_apps_unpack(struct rn_apps *a);

/* ---- expected.c ---- */

/* Call it when an application begins to serve a method. */
void rn_apps_remember(struct rn_node *n, const struct rn_app_method *m);
/* Call it when an application has removed a method: no successor is expected. */
void rn_apps_forget(const struct rn_app_method *removed);

/* ---- apps_watch.c ---- */

void rn_apps_on_app(struct rn_apps *a, const struct rn_msg *msg);
/* All lcores have answered APPS: publishes the new statistics. */
void rn_apps_counted(struct rn_apps *a);
/* Announces apps.tags in the cluster while applications serve methods, and withdraws them later.
 * Directors choose the node by these tags. */
void rn_apps_settle_tags(struct rn_apps *a);
/* Announces which methods this node has (cluster/balance/offer.h), once an application has served
 * one. A node with plugins or routes does not: control does not know their methods. */
void rn_apps_settle_offer(struct rn_apps *a);
/* The same in a moment, so that the methods of a new service make one announcement. */
void rn_apps_settle_offer_soon(struct rn_apps *a);
/* Checks places, shares and the bit masks of lcores, for tests. RN_OK or RN_ERR_STATE. */
int rn_apps_check(const struct rn_apps *a);

/* Hooks of rn_feature_apps (control/node/feature.h). Applications can attach once the data plane
 * serves and its channel has arrived. */
void rn_apps_serving(struct rn_node *n);
void rn_apps_on_message(struct rn_node *n, uint32_t lcore_idx, const struct rn_msg *m);
void rn_apps_withdraw_tags(struct rn_node *n, const struct rn_config *before);
bool rn_apps_pause(struct rn_node *n);
void rn_apps_pack(const struct rn_node *n, struct rn_packing *p);
