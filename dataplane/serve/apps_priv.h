/* dataplane/serve/apps_priv.h: shared by the files of the module for attached applications. No
 * other file includes it.
 *
 *   apps.c         the module: messages from control, the work of each turn, the end of attachments
 *   apps_method.c  which methods there are, and which applications serve them
 *   apps_call.c    handlers of the RPC server; the life of a call
 *   apps_queue.c   calls and claims that wait for a place
 *   apps_slow.c    callers that hold a place and do not use it
 *   apps_down.c    messages to an application
 *   apps_up.c      messages from an application
 *   apps_room.c    long answers and items that wait for memory
 *   apps_outliers.c attachments that fail a method far more often than the others
 *   apps_describe.c descriptions and schemas, from the annex
 *
 * A call, from the head of its request:
 *
 *   start --> waits --> has a place --> is given to the attachment --> the application ends it
 *     |        ^  |       ^      |           |       |
 *     +--------|--|-------+      |           |       +-- the client goes first: CANCEL is sent, and
 *              |  v              v           v           the application still has to end the call
 *              | turned back    the attachment has ended, or gives the call back
 *              +-----------------+
 *
 * The application can write to the shared memory at any time. So the lcore copies each message
 * before it checks it, and keeps positions and lengths in its own memory. */
#pragma once
#include "attach/annex.h"
#include "attach/calls.h"
#include "attach/hello.h"
#include "attach/map.h"
#include "attach/trial.h"
#include "attach/window.h"
#include "cluster/balance/track.h"
#include "dataplane/app_maps.h"
#include "dataplane/module.h"
#include "rpc/handler.h"
#include "util/list.h"
#include "util/share.h"
#include "util/slab.h"
#include "util/tally.h"
#include "util/wheel.h"
#include "wait/admission.h"
#include "wait/outcomes.h"
#include "wait/retry.h"
#include "wire/claim.h"
#include "wire/reason.h"

#define APPS_METHODS     512u   /* most of the METHODS of setup.c */
#define APPS_SHORT_BYTES 16384u /* an answer of this length needs no rn_call_reserve */
#define APPS_CANCELLED   65536u /* calls that applications still have, beyond limits.calls */
#define APPS_NUMBER_NONE UINT16_MAX
#define APPS_SMALL       80u /* bytes of params that fit into struct app_call */

#define APPS_TROUBLES 32u /* methods with errors whose attachments are compared */

struct apps;

/* ---- methods ---- */

enum app_method_state {
  METHOD_UNKNOWN, /* to the RPC server */
  METHOD_SERVED,  /* or within apps.grace, so that its calls wait */
  METHOD_GONE,    /* its calls are refused as not run */
};

/* A method that applications serve: a name and a kind. Its memory outlives every call that uses its
 * handler. */
struct app_method {
  struct rn_handler handler; /* the server's; its name is `name` */
  struct apps *apps;
  struct app_trouble *trouble; /* NULL: it has had no error lately */

  struct rn_list node;         /* apps.methods; free ones: apps.free_methods */
  struct rn_wait_method wait;  /* which attachments serve it, and what waits for them */
  struct rn_timer gone;        /* runs while no attachment serves it */
  uint64_t gone_ns;            /* since when */
  uint64_t loops_from_ns;      /* the first crash of a loop, which may end several attachments */
  uint64_t loops_until_ns;     /* until then, its new attachments begin with a trial */
  uint32_t calls;              /* calls that use the handler */
  uint8_t state;               /* enum app_method_state */
  struct rn_bitset idempotent; /* attachments for which it is idempotent */
  uint16_t numbers[RN_ATTACH_APPS_MAX]; /* the attachments' numbers for it, by place */
  char name[RN_MSG_APP_SERVE_TAIL_MAX + 1];
  uint64_t schemas[RN_ATTACH_APPS_MAX]; /* by place, as apps_schema_fits last found; 0: not yet */
};

/* The attachments' records in a method that has had errors. */
struct app_trouble {
  struct app_method *method; /* NULL: it is free */
  struct rn_answers all;
  uint64_t error_ns;
  struct rn_timer timer;    /* for the next end of an ejection or a pause */
  uint32_t last_idx;        /* the attachment that has got the last call */
  struct rn_bitset crashed; /* records that wait for a successor */
  struct rn_track of[RN_ATTACH_APPS_MAX];
};

/* ---- attachments ---- */

enum app_state { APP_NONE, APP_OPEN, APP_ENDING };

struct up_msg {
  struct rn_attach_head head;
  const uint8_t *bytes; /* the application may still change them */
  size_t len;
};

struct attached {
  /* Used by each call. */
  struct rn_ring_tx down;
  struct rn_ring_rx up;
  struct rn_list calls;  /* calls that it has, the oldest first */
  struct rn_list due;    /* those calls that have a message still to send */
  struct rn_list ready;  /* calls with a place here that wait for room in the ring */
  struct rn_list coming; /* calls with a place here whose request is still on its way */
  uint64_t unread_ns;    /* since when messages may be unread; 0: all are read */
  uint32_t piece;        /* rn_attach_piece */
  uint32_t idx;          /* its place */
  uint32_t in_flight;
  uint32_t fresh;         /* calls that it was given since the last turn */
  struct rn_trial linger; /* waiting for its answers: apps.c */
  uint8_t state;          /* enum app_state */
  bool reads_up;          /* its messages may be read */
  bool wants_room;        /* DOWN_ROOM is due */
  bool calls_go_first;    /* messages that were due have taken the last room in the ring */
  bool is_stalled;
  bool takes_context; /* its library knows CALL_WITH */
  bool gives_back;    /* its library knows RETURN */
  bool takes_empty;   /* its library knows empty items */
  bool sends_parts;   /* its library knows PART */
  bool has_declared;  /* places, for itself or for a method */
  /* The rest. */
  uint32_t generation;
  int32_t status;          /* why it ends */
  uint8_t last_turns;      /* turns since its end began in which it still had messages */
  bool is_asked;           /* control waits for APP_CLOSED */
  bool is_leaving;         /* it gets no new calls, except by `last_resort` */
  bool says_idle;          /* control waits for APP_IDLE */
  bool has_place;          /* rn_app_maps_take */
  bool has_callerless;     /* false: each of its calls has a caller */
  uint32_t abandoned;      /* calls, at the last count */
  uint32_t lost;           /* calls that got an error because it ended */
  uint64_t sent;           /* messages sent to it */
  uint64_t last_lent;      /* `sent` after the last call that was longer than a piece */
  uint64_t read;           /* messages that it had read at the last check */
  uint64_t gathered;       /* bytes of answers that are coming in pieces */
  uint64_t offered;        /* bytes of answers that wait in the application */
  struct rn_annex *annex;  /* NULL: its library is older than version 3 */
  struct rn_list deferred; /* calls whose offers wait for `gathered` to fall */
  struct rn_list owed;     /* calls that have given a slot here back, and have no new one */
  uint64_t given, errors, full, stalls;
  uint64_t attached_ns;
  struct rn_last_resort last_resort;
  struct {
    struct rn_window_pace down, up;
    uint32_t wide;       /* bytes of a wide window; RN_ATTACH_WINDOW: it has none */
    bool has_moved;      /* it has got items since its bell was last checked */
    uint64_t unrung_ns;  /* since when its bell waits for more of them; 0: it does not */
  } window;              /* of its sole stream */
  struct rn_tally times; /* from sending a call to reading its answer */
};

/* ---- calls ---- */

/* The furthest that a call has got at attachments that no longer have it. */
enum app_call_past { PAST_NONE, PAST_GIVEN, PAST_RAN_IDEMPOTENT, PAST_RAN };

struct app_call {
  void *slab; /* the slab's while it is free */
  /* The call's number in messages: its place in the slab, and in the upper 32 bits how often that
   * place was used. */
  uint64_t number;
  /* Zeroed for each call, from here to entry.w. */
  struct rn_call *rpc; /* NULL: the caller is gone */
  struct app_method *method;
  struct attached *app; /* NULL: it is not given to any */
  struct rn_list node;  /* in `calls`, `ready` or `coming` of an attachment, or in `whole` */
  struct rn_list due;   /* in app->due */

  const uint8_t *params;
  size_t params_bytes;
  size_t sent;        /* bytes sent of the params, or of an item that is only partly sent */
  uint64_t down_open; /* bytes of items sent and not TAKEN */
  uint64_t up_open;   /* bytes of items that came and that no WINDOW has confirmed */
  size_t up_left;     /* bytes still to come of an answer or item in pieces */
  uint32_t offered;   /* the call's part of app->offered: bytes that are not granted yet */
  uint32_t gathers;   /* the call's part of app->gathered */

  uint16_t metadata_bytes; /* that its attachment has sent */
  struct rn_retry retry;
  uint8_t past; /* enum app_call_past */
  bool is_stream;
  bool is_dispatched;        /* by a director or a cluster client. Unlike no_queue, this stays */
  bool needs_mark;           /* only an attachment with the idempotent mark may run it */
  bool is_kept;              /* the params are kept, so the call can go to another attachment */
  bool stays_kept;           /* the params are not dropped when they are sent */
  bool has_request;          /* its params have come, or its stream is open */
  bool had_slot;             /* it has given its slot back while its request was arriving */
  bool is_owed;              /* the drain of that slot's attachment waits for it */
  bool is_returnable;        /* its attachment may give it back */
  bool is_probe;             /* of an attachment that was ejected */
  bool was_held_back;        /* already counted in stats.held_back */
  bool is_refused;           /* streaming: an item waits in the server for rn_call_resume */
  bool is_wide, was_wide;    /* by its last WINDOW, and by any */
  bool says_cancel;          /* CANCEL is due */
  bool says_grant;           /* GRANT or PART is due */
  bool says_end;             /* END is due: the client sends no more items */
  struct rn_entry entry;     /* its client is the caller's connection */
                             /* Not zeroed. */
  uint8_t small[APPS_SMALL]; /* params that are kept, if they fit */
  uint64_t detached_ns;      /* valid while `rpc` is NULL */
  struct rn_list deferred;   /* in app->deferred; valid while `offered` is not 0 */
  struct {
    struct attached *by;
    struct rn_list node; /* in by->owed */
    uint64_t needed_ns;  /* when it was last worth waiting for */
    uint64_t received;   /* bytes of its request at the last look */
  } owed;                /* valid while `is_owed` */
};

/* ---- the module's object ---- */

#define APPS_SAYS (4 * RN_ATTACH_APPS_MAX)

/* A message that waits for room in the ring to control. */
struct apps_say {
  uint16_t type; /* enum rn_msg_type */
  union {
    struct rn_msg_app_done done;
    struct rn_msg_app_idle idle;
    struct rn_msg_app_closed closed;
  };
};

struct apps_horizons {
  struct rn_horizon_cell of[RN_ATTACH_APPS_MAX];
};

struct apps {
  const struct rn_module_env *env;
  struct rn_app_maps *maps;
  struct rn_wheel *wheel;
  struct rn_slab *calls;
  struct rn_share *waiting; /* by connection */
  /* Streaming calls that attachments have, by place and connection: apps_streams. */
  uint32_t *streams;
  struct rn_bitset used;   /* places with an attachment, in any state */
  struct rn_bitset polled; /* of these: those whose rings are read in each turn */
  struct rn_bitset rings;  /* attachments that got messages since their bells were last checked */
  uint64_t looked_ns;      /* when attachments were last checked for stalls */
  uint64_t method_gone_ns; /* time of the last turn in which on_gone ended a method */
  uint64_t counted_ns;     /* when the places were last counted */
  struct rn_timer again;   /* wakes the lcore while something waits for room in a ring */
  struct rn_timer slow;    /* looks for slow clients that hold places */
  struct rn_timer pause;   /* looks for requests that have stopped arriving */
  struct rn_list whole;    /* calls that wait for a slot with all of a large request */
  struct rn_timer release; /* of the withheld places of groups */
  struct rn_timer look;    /* at the attachments that are a last resort */
  struct apps_horizons *horizons; /* shared; one for each lcore */
  struct rn_list methods, free_methods;
  uint32_t methods_touched; /* of all_methods; the others take no memory yet */
  bool is_draining;
  uint32_t says_first, says_count;
  uint32_t job; /* control's number for the list of attachments that it asked for */
  /* The next attachment of that list; RN_ATTACH_APPS_MAX: the end; above: no list is asked for. */
  uint32_t job_next;
  struct rn_stats_apps stats;
  struct rn_outcomes outcomes;
  /* Shared, by attachment: its generation, once any lcore has given it a call. */
  _Atomic uint32_t *called;
  struct rn_admission admission;
  uint32_t withheld[RN_ADMISSION_COUNTS]; /* apps_queue_withhold */
  struct apps_say says[APPS_SAYS];
  struct attached apps[RN_ATTACH_APPS_MAX];
  struct app_method all_methods[APPS_METHODS];
  struct app_trouble troubles[APPS_TROUBLES];
};

/* c leaves its attachment: forgets the answer or item that was on its way. */
static inline void apps_room_leave(struct app_call *c) {
  if (c->up_left == 0 && c->gathers == 0)
    return;
  c->app->gathered -= c->gathers;
  c->app->offered -= c->offered;
  if (c->offered > 0)
    rn_list_remove(&c->deferred);
  c->up_left = c->gathers = c->offered = 0;
}

/* How many streaming calls of this connection the attachment has. */
static inline uint32_t *apps_streams(const struct apps *a, const struct attached *app,
                                     uint32_t conn) {
  return &a->streams[(size_t)app->idx * a->env->topo->config.limits.connections + conn];
}
static inline uint64_t apps_now(const struct apps *a) { return rn_wheel_now(a->wheel); }
static inline bool apps_is_wide(const struct apps *a, const struct attached *app,
                                const struct rn_window_pace *pace) {
  return app->in_flight == 1 && rn_window_is_quick(pace, apps_now(a)) &&
         app->window.wide > RN_ATTACH_WINDOW;
}
/* Whether the application may get another item of c. */
static inline bool apps_takes_item(const struct apps *a, const struct app_call *c) {
  return c->down_open < RN_ATTACH_WINDOW ||
         (c->down_open < c->app->window.wide && apps_is_wide(a, c->app, &c->app->window.down));
}
/* Whether it may send one. Items of a wide window can still come after that has narrowed. */
static inline bool apps_may_send_item(const struct app_call *c) {
  return c->up_open < (c->was_wide ? c->app->window.wide : RN_ATTACH_WINDOW);
}
/* Whether the attachment's handler has the idempotent mark, if c needs it. */
static inline bool apps_mark_fits(const struct attached *app, const struct app_call *c) {
  return !c->needs_mark || rn_bitset_has(&c->method->idempotent, app->idx);
}

/* apps.c */
/* Begins to end an attachment. It gets no new calls, and its calls end in the next turns. status:
 * what control is told. */
void apps_end_attached(struct apps *a, struct attached *app, int status);
/* The attachment gets no new calls, and finishes those that it has. */
void apps_leave_attached(struct apps *a, struct attached *app);
/* Sends a message to control, now or when there is room. */
void apps_say(struct apps *a, const struct apps_say *say);

/* apps_method.c */
void apps_methods_init(struct apps *a);
/* The limits of methods may have changed in the configuration. */
void apps_methods_configure(struct apps *a);
/* The attachment serves a method from now on. RN_OK; RN_ERR_INVAL: the name, kind or number is not
 * allowed; RN_ERR_EXIST: it serves the method already; RN_ERR_LIMIT: no room for another method. */
int apps_method_serve(struct apps *a, const struct attached *app, const struct rn_msg *m);
/* Lets calls of the methods of APP_EXPECT wait for apps.grace. Names that are taken or not allowed
 * are skipped. RN_OK, or RN_ERR_INVAL: the message is malformed. */
int apps_method_expect(struct apps *a, const struct rn_msg *m);
/* The attachment no longer serves its method `number`. If it only pauses, apps.grace applies.
 * RN_OK or RN_ERR_NOENT. */
int apps_method_forget(struct apps *a, const struct attached *app, uint32_t number, bool pauses);
/* The attachment no longer serves any method. apps.grace begins when it has ended. */
void apps_method_leave(struct apps *a, const struct attached *app);
/* A call no longer needs the method's handler. */
void apps_method_release(struct app_method *m);

/* apps_call.c */
extern const struct rn_handler apps_unary, apps_streaming; /* templates: only the name is missing */
/* The attachment that had c has ended: c goes to another attachment, or gets an error.
 * is_untaken: the application has left it in the ring, so it has not run there. */
void apps_call_orphan(struct apps *a, struct app_call *c, bool is_untaken);
/* The application gives c back. RN_OK, or RN_ERR_CORRUPT: it may not. */
int apps_call_returned(struct apps *a, struct app_call *c);
/* Handles RN_UP_GIVE_BACK. text is the caller's error if this node does not retry c. */
void apps_call_given_back(struct apps *a, struct app_call *c, bool may_have_run, const char *text,
                          uint16_t text_bytes);
/* c's handler has finished, although its answer has not come yet. May be called again. */
void apps_call_free_place(struct apps *a, struct app_call *c);
/* The RPC call is over, but c stays until its application ends it. */
void apps_call_detach(struct app_call *c);
/* Removes c from all lists and frees it. */
void apps_call_free(struct apps *a, struct app_call *c);

/* Keeps the params valid after the handler returns. RN_OK, or RN_ERR_LIMIT: there is no memory. */
int apps_call_keep(struct app_call *c);

/* apps_queue.c */
/* shared: zeroed memory of all lcores. */
size_t apps_queue_shared_bytes(uint32_t lcores);
void apps_queue_init(struct apps *a, void *shared);
/* c has a place, and its request. Gives it to its attachment, now or when the ring has room. It is
 * refused only if its params are not kept yet, and cannot be. */
void apps_queue_give(struct apps *a, struct app_call *c);
/* Gives the calls of app->ready until the ring is full. Returns how many. */
uint32_t apps_queue_give_ready(struct apps *a, struct attached *app);
/* c's attachment has ended. Its places stay taken: other lcores, or other attachments of its
 * process, may not know of the end yet, and would give them to calls that are then lost. */
void apps_queue_withhold(struct apps *a, struct app_call *c);
/* Gives back the withheld places of a count. Those of groups come back by a timer. */
void apps_queue_release(struct apps *a, uint32_t count);
/* c waits, and all of its request has come. */
void apps_queue_note_whole(struct apps *a, struct app_call *c);
/* Carries out any verdict but RN_PLACED. c is gone unless it waits. */
void apps_queue_unplaced(struct apps *a, struct app_call *c, enum rn_verdict verdict);
/* c, which no attachment has, loses its place and needs another. It may be gone then. */
void apps_queue_again(struct apps *a, struct app_call *c);
/* The status with which apps_queue_refuse fails a call. */
struct rn_status apps_queue_status(const struct app_call *c, enum rn_reason why);
/* Ends a claim, or fails a call, as not run if no handler has seen it. Frees c. */
void apps_queue_refuse(struct apps *a, struct app_call *c, enum rn_reason why);
/* Whether c's client would send it to another node after a refusal. */
bool apps_can_go_elsewhere(const struct app_call *c);
/* Turns back m's large requests that wait whole, if their clients can upload them again. */
void apps_queue_turn_back_whole(struct apps *a, const struct app_method *m);
/* A call or claim that waits for m; NULL: none does. */
struct app_call *apps_queue_first(const struct app_method *m);
/* Brings a->stats up to date, and adds to out->queue. */
void apps_queue_publish(struct apps *a, struct rn_lcore_stats *out);

/* apps_down.c */
/* Sends a message. RN_OK; RN_ERR_AGAIN: the ring is full; RN_ERR_CLOSED: the attachment is
 * ending. */
int apps_push(struct apps *a, struct attached *app, enum rn_attach_down type,
              const struct rn_attach_head *head, const void *bytes, size_t len);
/* Gives c to an attachment, and sends as much of the params as fits into one message. Errors as
 * apps_push, or RN_ERR_LIMIT: no memory, or RN_ERR_PROTO: c needs another schema or a mark. Then
 * nothing was sent. */
int apps_give(struct apps *a, struct attached *app, struct app_call *c);
/* The same for a unary call that has just got its place, with its params. False: it needs more than
 * one plain message, or there is no room; nothing was sent. */
bool apps_give_small(struct app_call *c, const uint8_t *params, size_t len);
/* A message about c is still to be sent. */
void apps_due(struct app_call *c);
/* Sends the messages that wait in app->due until the ring is full. Returns how many were sent. */
uint32_t apps_say_due(struct apps *a, struct attached *app);
/* Tells the application how many bytes of items the client has taken, in large steps. */
void apps_tell_window(struct apps *a, struct app_call *c);
/* Sends an item to the application; returns as rn_handler.item. */
int apps_send_item(struct apps *a, struct app_call *c, const uint8_t *data, size_t len);

/* apps_up.c */
/* Handles messages from the application, as many as one turn has time for. Returns how many. */
uint32_t apps_read(struct apps *a, struct attached *app);
/* The RPC call is over already; the application still has to end it. */
void apps_up_ended(struct app_call *c);
/* The same, after an error to the client: there is no memory for the answer. */
void apps_up_fail(struct apps *a, struct app_call *c);
/* Begins `part` of the `total` bytes that an answer or item has left. False: the RPC call is
 * over. */
bool apps_up_begin(struct apps *a, struct app_call *c, uint32_t total, uint32_t part);

/* apps_slow.c */
void apps_slow_init(struct apps *a);
/* c has a place, but its request is not complete. */
void apps_slow_await_request(struct apps *a, struct app_call *c);
/* A client holds a place for as long as it sends or reads: watches for stalls. */
void apps_slow_watch(struct apps *a);

/* apps_room.c */
/* Tells the application from which length on it has to offer answers and items. */
void apps_room_announce(const struct apps *a, struct attached *app);
/* Handle RN_UP_OFFER and RN_UP_FINISHED. RN_OK or RN_ERR_CORRUPT. */
int apps_room_offer(struct apps *a, struct app_call *c, const struct up_msg *m);
int apps_room_finished(struct apps *a, struct app_call *c);
/* Goes on with the offers of app->deferred that its share allows now. Returns how many. */
uint32_t apps_room_resume(struct apps *a, struct attached *app);
/* As rn_handler.room. */
void apps_room_came(struct rn_call *rpc);

/* apps_outliers.c */
/* Counts the calls of other lcores. Call it if rn_outcomes_has_news, and before each pass. */
void apps_outliers_hear(struct apps *a);
/* c was given to its attachment, and its method has `trouble`. */
void apps_outliers_given(struct app_call *c);
/* c's attachment has answered it. Needed only if it has failed, or its method has `trouble`. */
void apps_outliers_ended(struct apps *a, struct app_call *c, bool failed);
/* The probe c leaves its attachment without an answer. */
void apps_outliers_probe_lost(struct app_call *c);
/* app has gone. That is a crash for the methods that it still serves. */
void apps_outliers_crashed(struct apps *a, const struct attached *app);
/* app has begun to serve m. */
void apps_outliers_serves(struct apps *a, const struct attached *app, const struct app_method *m);
/* app gets its first call from this lcore. */
void apps_outliers_first_call(struct apps *a, const struct attached *app);
/* The method has `trouble`, and a new attachment at this place. */
void apps_outliers_renew(struct app_method *m, uint32_t idx);
/* Frees the method's `trouble`, if it has any. */
void apps_outliers_forget(struct app_method *m);

/* apps_describe.c */
/* The function `request` of a service's describer (wire/describe.h). */
void apps_describe(struct rn_call *rpc, const uint8_t *name, size_t len);
/* Whether c, which names the schema `wanted`, may run in this attachment (wire/schema.h). */
bool apps_schema_fits(const struct attached *app, const struct app_call *c, uint64_t wanted);
/* c's schema or mark does not fit: gives c to a free attachment that fits, or refuses it. */
void apps_divert(struct apps *a, const struct attached *app, struct app_call *c);

/* apps_drain.c */
void apps_drain_init(struct apps *a, struct apps_horizons *horizons);
/* A new attachment has this slot. */
void apps_drain_reset(struct apps *a, const struct attached *app);
/* Handles CTL_DRAIN: ends the claims, and refuses the waiting calls that can go elsewhere. */
void apps_drain_node(struct apps *a);
/* The attachment has left, but is a last resort for up to left_ns. 0 ends that, or forbids it. */
void apps_drain_attached(struct apps *a, struct attached *app, uint64_t left_ns);
/* A director has no other worker for c. So c may wait here, if a service will take it. */
void apps_drain_keep(struct apps *a, struct app_call *c);
/* Tells the admission whether the attachment takes any call. */
void apps_drain_admit(struct apps *a, const struct attached *app);
/* c gives its slot back. A drain of that attachment still waits for c, and admits it. */
void apps_drain_owe(struct apps *a, struct app_call *c);
/* Ends that, for a call with `is_owed`. */
void apps_drain_settle(struct apps *a, struct app_call *c);
/* For such a call: whether that attachment drains, and can still serve it. */
bool apps_drain_would_take(const struct app_call *c);
/* rn_admission_ops.last_resorts */
struct rn_bitset apps_drain_last_resorts(void *ctx, const struct rn_entry *e);
