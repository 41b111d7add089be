/* sdk/client/cluster/cluster.h: what a client of a cluster has besides (include/rpcnet/cluster.h).
 *
 *   cluster.c     options; its part of each turn
 *   watch.c       follows the director's list of workers
 *   workers.c     the workers that the client knows, and the connections to them
 *   vet.c         whether the server at a worker's address is of its cluster
 *   choice.c      where a call may go; the functions that users call
 *   place.c       chooses a worker for each job
 *   again.c       jobs that a worker has not run, and where they wait for a slot
 *   gather.c      calls to all workers, and lists of them
 *   get_worker.c  lets the director choose
 *
 * All of it belongs to the thread that has the turn, unless a function says otherwise. A function
 * of the user may close the client at any time. That ends all jobs, but frees nothing here. */
#pragma once
#include "client/library.h"
#include "cluster/balance/balance.h"
#include "wait/dispatch.h"
#include "wire/director_list.h"
#include "wire/worker_list.h"

/* Workers that are listed, and those that have left but still have calls. */
#define RN_CLUSTER_CLIENT_WORKERS (2 * RN_BAL_WORKERS_MAX)
#define RN_CLUSTER_CLIENT_CONNS   RN_CLUSTER_CLIENT_WORKERS

#define RN_NO_NUMBER UINT32_MAX

#define RN_LINES         1024u /* methods, sets of tags and hashed workers for which jobs wait */
#define RN_LINES_CLAIMS  (2 * RN_LINES)
#define RN_LINES_GRACE_S 60u /* for which jobs wait while no worker serves their method */

/* The client's call of rpcnet.directors at a worker. */
struct rn_vetting {
  struct rn_cluster_client *of;
  struct rn_rpc_client_call *call; /* NULL: none is open */
  uint32_t serial;                 /* of the connection that was asked last; 0: none was */
  enum rn_vet_verdict verdict;
  uint64_t asked_ns;
  char cluster[RN_FAILOVER_NAME_BYTES]; /* as the worker's tags name it; "": they do not */
  char said[RN_FAILOVER_NAME_BYTES];    /* as the answer does */
};

struct rn_worker {
  struct rn_peer peer;
  struct rn_list node; /* in rn_cluster_client.workers */
  struct rn_listed_worker is;
  uint64_t key;       /* rn_bal_key of its id */
  uint16_t slot;      /* in rn_cluster_client.by_slot, and for cluster/balance */
  uint32_t number;    /* in the director's list; RN_NO_NUMBER: this director has not named it */
  bool listed;        /* false: it has left, and is freed when it has no job and is no leaver */
  bool down;          /* it cannot be reached: not chosen, and dialled until it can */
  bool sought;        /* a claim waits for its connection */
  uint64_t wanted_ns; /* since when jobs wait for its connection; 0: none does */
  uint64_t ready_ns;  /* of the last connection that was counted */
  uint32_t failures;  /* of its dialler, when it was last looked at */
  /* It is a leaver until then: it drains, or its service does, and still admits these methods. */
  uint64_t leaver_until_ns;
  struct rn_offer admits;
  uint64_t leaver_turn; /* rn_cluster_client.leaver_jobs when it last got a job as a leaver */
  struct rn_vetting vetting;
  struct rn_target target;
  struct rpcnet_worker shown;
  char address[RN_ADDR_TEXT_BYTES], tags[RN_TAGS_BYTES + 1];
};

/* The client's call of rpcnet.workers. */
struct rn_watch {
  struct rn_rpc_client_call *call; /* NULL: none */
  const struct rn_quic_conn *conn; /* of that call */
  bool begun;                      /* the director has sent BEGIN */
  bool missed;                     /* there was no room for a worker of this call */
  bool known;                      /* there was a complete list, at any time */
  bool is_put_off;                 /* the last call met a director that drains */
  uint32_t refusals;               /* calls in a row that ended without BEGIN */
  uint64_t asked_ns;               /* when the last call began; 0: never */
  uint64_t put_off_ns;             /* when a call last met a director that drains; 0: never */
  uint64_t gone_ns;                /* the last departure before that call; 0: none */
  struct rn_tags gone_tags;
  struct rn_timer grace; /* see GRACE_NS in watch.c */
};

struct rn_cluster_client {
  struct rpcnet_client *cl;
  const struct rn_bal_strategy *strategy;
  struct rn_tags tags;
  char worker_name[RN_HOST_NAME_BYTES];
  rpcnet_changed *changed;
  void *user;

  struct rn_watch watch;
  struct rn_list workers;    /* sorted by id */
  uint32_t listed;           /* how many of them are listed */
  uint64_t version;          /* rises when jobs might be placed in another way */
  uint64_t leavers_until_ns; /* no worker is a leaver after this */
  uint64_t leaver_jobs;      /* how many jobs were sent to leavers */
  struct rn_worker *by_number[RN_WORKER_LIST_NUMBERS];
  struct rn_worker *by_slot[RN_CLUSTER_CLIENT_WORKERS];

  struct rn_list unplaced; /* jobs without a worker that were not looked at */
  struct rn_list waiting;  /* jobs whose workers were all down at waiting_version */
  uint64_t waiting_version;
  struct rn_dispatch *dispatch; /* again.c; NULL until a job has to wait */
  void *dispatch_mem;
  uint32_t streams_in_line;
  struct rn_list pools; /* place.c; the last one used comes first */
  struct rn_load *load;
  void *load_mem;

  struct rn_timer alarm; /* makes a turn at the next time that something may be due */
  uint64_t alarm_ns;     /* 0: not set */
  bool rang;
  bool regrets;        /* rn_place_regrets may have become true for jobs that are sent */
  uint64_t stepped_ns; /* the last step of the client */
};

/* Where a job may go, and where it has gone. */
struct rn_choice {
  enum rn_request_to to;
  const char *wrong;   /* why the user's choice cannot be used; NULL: it can */
  uint64_t worker_key; /* only this worker; 0: any */
  const char *worker;  /* its id */
  uint64_t affinity;
  const char *method;
  bool streaming;
  bool is_part;                 /* of a call to all workers */
  bool good_item, failed_item;  /* the stream has had a good item; its last item has failed */
  bool own_error;               /* the worker has answered with an error that is no failure */
  bool timed_out;               /* the worker has answered that the call's time is over */
  bool dialled;                 /* it has had to wait for a connection to its worker */
  bool to_leaver;               /* its worker is a leaver, and has given no ticket */
  bool was_recalled;            /* rn_jobs_recall has moved it */
  struct rn_again *again;       /* NULL: it was not refused, and has met no line */
  struct rn_pool_of_tags *pool; /* that has given the ticket; NULL: there is no ticket */
  struct rn_bal_ticket ticket;
  char tags[]; /* as the user wrote them */
};

/* Whether the job may go to another worker. A job for one named worker waits at that worker. */
static inline bool rn_job_may_move(const struct rn_job *job) {
  return job->choice != NULL && job->choice->worker_key == 0;
}

/* ---- cluster.c ---- */

/* While opening. NULL: cl has an error now. */
struct rn_cluster_client *rn_cluster_client_new(struct rpcnet_client *cl,
                                                const struct rpcnet_cluster_options *options);
/* After all jobs have ended. NULL is fine. */
void rn_cluster_client_free(struct rn_cluster_client *c);
/* Before and after each step of the client. True if there was, or now is, something to do. */
bool rn_cluster_client_send(struct rn_cluster_client *c);
bool rn_cluster_client_look(struct rn_cluster_client *c);
/* The next step acknowledges what the workers have sent. */
void rn_cluster_client_ack(struct rn_cluster_client *c);
/* True if at_ns has come. Else there will be a turn by then. */
bool rn_cluster_client_due(struct rn_cluster_client *c, uint64_t at_ns);

static inline uint64_t rn_cluster_client_now(const struct rn_cluster_client *c) {
  return rn_quic_now(rn_client_quic(c->cl->io));
}

/* ---- watch.c ---- */

void rn_watch_init(struct rn_cluster_client *c);
void rn_watch_fini(struct rn_cluster_client *c);
/* Asks the director for its list, if that is due. */
void rn_watch_ask(struct rn_cluster_client *c);
/* True if no list has come, and the directors have refused to give one just now. */
bool rn_watch_is_refused(const struct rn_cluster_client *c);

/* ---- workers.c ---- */

#define RN_FOR_WORKERS(w, c)                                                                       \
  for (struct rn_worker *w = RN_LIST_ENTRY((c)->workers.next, struct rn_worker, node);             \
       &w->node != &(c)->workers; w = RN_LIST_ENTRY(w->node.next, struct rn_worker, node))

static inline struct rn_worker *rn_worker_of(struct rn_peer *p) {
  return RN_LIST_ENTRY(p, struct rn_worker, peer);
}
/* The worker as users see it, with its present figures. */
const struct rpcnet_worker *rn_worker_show(struct rn_worker *w);
/* The listed worker with this key; NULL: there is none. */
struct rn_worker *rn_workers_find(struct rn_cluster_client *c, uint64_t key);

/* The director has named a worker; it has left. Both tell the user. False: there is no room or no
 * memory for the worker. */
bool rn_workers_put(struct rn_cluster_client *c, uint32_t number,
                    const struct rn_listed_worker *is);
void rn_workers_drop(struct rn_cluster_client *c, struct rn_worker *w);
/* The director has named a leaver (wire/worker_list.h). The user is not told. */
void rn_workers_put_leaver(struct rn_cluster_client *c, const struct rn_listed_worker *is,
                           struct rn_offer admits);
/* Drops the workers that the present director has not named. */
void rn_workers_drop_unnamed(struct rn_cluster_client *c);

/* Sets whether the worker is down. */
void rn_worker_mark_down(struct rn_cluster_client *c, struct rn_worker *w, bool down);
/* Sends the jobs that wait at each worker, or gives them back. Frees workers that have left. True
 * if a job has moved. */
bool rn_workers_send(struct rn_cluster_client *c);
void rn_workers_free(struct rn_cluster_client *c);

/* ---- vet.c ---- */

/* The worker's tags are new. */
void rn_vet_describe(struct rn_worker *w);
/* Dials the worker, and asks its new connection. True: it has one that may get jobs. Marks it as
 * down if its answer is an error, or names another cluster. Not from within the client's events. */
bool rn_vet_connection(struct rn_cluster_client *c, struct rn_worker *w);
/* Cancels the question, if one is open. */
void rn_vet_end(struct rn_worker *w);

/* ---- choice.c: any thread ---- */

/* Sets *out to the choice of a request, which free() frees; NULL for the client's server. False: no
 * memory. */
bool rn_choice_new(const struct rpcnet_client *cl, const struct rn_request *r,
                   struct rn_choice **out);
/* Reads "KEY=VALUE,KEY=VALUE", or "". False: the text is something else, or too long. */
bool rn_choice_read_tags(const char *text, struct rn_tags *out);

/* ---- place.c ---- */

/* Gives each job that has no worker one, or ends it, or lets it wait. True if a job has moved. */
bool rn_place_jobs(struct rn_cluster_client *c);
/* Gets the choice a ticket. tried may be NULL. Returns as rn_bal_pick; no memory counts as no
 * worker. */
int rn_place_pick(struct rn_cluster_client *c, struct rn_choice *choice,
                  const struct rn_bal_tried *tried, const struct rn_bal_filter *filter);
/* Whether a listed worker of the choice offers its method. except_key: a worker that does not
 * count, or 0. */
bool rn_place_is_offered(struct rn_cluster_client *c, const struct rn_choice *choice,
                         uint64_t except_key);
/* The leaver whose turn it is to get a job of this choice. NULL: none admits its method, or another
 * worker has it. */
struct rn_worker *rn_place_leaver(struct rn_cluster_client *c, const struct rn_choice *choice);
/* When a worker of the choice last stopped serving its method; 0: not in the last ten minutes. */
uint64_t rn_place_gone_ns(struct rn_cluster_client *c, const struct rn_choice *choice);
/* Lets the grace begin anew for the methods of a worker that has left, and had these tags. */
void rn_place_await(struct rn_cluster_client *c, const struct rn_tags *tags);
/* Where a sent job could go: to another worker that is up, or to its own on a new connection. It
 * prefers a worker that may have the method. except_key may be 0. NULL: there is none. */
const struct rn_worker *rn_place_other(struct rn_cluster_client *c, const struct rn_job *job,
                                       uint64_t except_key);
/* rn_bal_starved, for a job without a worker. */
void rn_place_starved(struct rn_cluster_client *c, const struct rn_job *job);
/* The job waits for the connection to this worker. */
void rn_place_bind(struct rn_job *job, struct rn_worker *w);
/* Tells the balancer what the worker of the choice's ticket has answered. */
void rn_place_tell(struct rn_cluster_client *c, struct rn_choice *choice, enum rn_bal_reply reply);
/* rn_bal_regrets for the choice's ticket. */
bool rn_place_regrets(struct rn_cluster_client *c, const struct rn_choice *choice);
/* Whether the job should ask its worker for a load report. */
bool rn_place_wants_load(const struct rn_choice *choice);
/* The worker has sent a block. Call this before the two functions below, and rn_place_undo. */
void rn_place_reported(struct rn_cluster_client *c, struct rn_choice *choice,
                       const struct rn_status *s);
/* A stream's worker has sent an item. */
void rn_place_answered(struct rn_cluster_client *c, struct rn_choice *choice, bool failed);
/* The worker of a unary call has answered; before rn_place_undo. */
void rn_place_replied(struct rn_cluster_client *c, struct rn_choice *choice,
                      const struct rpcnet_answer *a);
/* The job leaves its worker. */
void rn_place_undo(struct rn_cluster_client *c, struct rn_job *job, enum rn_bal_outcome outcome);
/* Writes why a job has no worker into out[RN_CLIENT_ERROR_BYTES]; returns out. */
const char *rn_place_trouble(struct rn_cluster_client *c, const struct rn_choice *choice,
                             char *out);
/* True if w is listed, and the choice allows it. tags: those of the choice. */
bool rn_place_allows(const struct rn_choice *choice, const struct rn_tags *tags,
                     const struct rn_worker *w);
void rn_place_free(struct rn_cluster_client *c);

/* ---- again.c ---- */

static inline bool rn_again_any_waits(const struct rn_cluster_client *c) {
  return c->dispatch != NULL && !rn_dispatch_is_idle(c->dispatch);
}
/* A worker has ended a job that may move, and the policy allows a retry. code: of the error. False:
 * no other worker can help. Else the caller takes the job from that worker, and queues it. */
bool rn_again_takes(struct rn_job *job, enum rn_setback_kind kind, enum rn_retry_verdict verdict,
                    int32_t code);
/* True: the job has got a worker, waits in a line, or is over. */
bool rn_again_place(struct rn_job *job);
/* Whether the job is or was in a line. choice may be NULL. */
bool rn_again_has_waited(const struct rn_choice *choice);
/* A job with choice->again is over. */
void rn_again_end(struct rn_job *job, bool was_awaited);

/* ---- gather.c ---- */

/* Begins the call of a job for RN_TO_ALL or RN_TO_NONE. tags: those of its choice. */
void rn_gather_begin(struct rn_job *job, const struct rn_tags *tags);
/* Cancels the calls to the workers. The caller then answers the call itself. */
void rn_gather_abandon(struct rn_client_call *call);
