/* gateway/exchange.h: one request of HTTP with its answer, and the call that it makes.
 *
 *   HEAD --> JUDGE --> LOOK_UP --> GATHER --> CALLED --+--> OVER
 *                       |  ^   \-> OPEN ----> STREAM --/
 *                       ASKED
 *
 * A refused schema leads from CALLED or STREAM to RETRY, and from there to GATHER or OPEN. A health
 * check goes from GATHER to HEALTH, and to CALLED and back if it asks a service. A drain may lead
 * from LOOK_UP to DEFERRED.
 *
 * Each state may go to OVER. Events of the protocol only wake the exchange; rn_gw_exchange_run
 * does the work. exchange.c has the states, input.c reads messages, and answer.c writes them. */
#pragma once
#include "http/message.h"
#include "http/response.h"
#include "gateway/conn.h"
#include "gateway/flow.h"
#include "wire/reason.h"
#include "wire/schema.h"

enum rn_gw_state {
  RN_GW_HEAD,     /* its headers are coming */
  RN_GW_JUDGE,    /* they are there */
  RN_GW_LOOK_UP,  /* it waits for the catalog */
  RN_GW_DEFERRED, /* it waits to be handed back to its client: drain.h */
  RN_GW_ASKED,    /* the server says whether a method that it does not list exists, or is away */
  RN_GW_GATHER,   /* the one message of a unary call is coming */
  RN_GW_CALLED,
  RN_GW_OPEN, /* a stream that may have to wait for memory: uploads.h */
  RN_GW_STREAM,
  RN_GW_RETRY, /* it waits for the types of its next attempt */
  RN_GW_HEALTH,
  RN_GW_OVER, /* all of its answer is in `out` and `trailers` */
};

/* As ServingStatus of grpc.health.v1. */
enum rn_gw_health { RN_GW_UNTOLD, RN_GW_SERVING, RN_GW_NOT_SERVING, RN_GW_SERVICE_UNKNOWN };

struct rn_gw_exchange {
  struct rn_gw_loop *loop;
  struct rn_gw_conn *conn; /* NULL: it only waits for the answer of its cancelled call */
  struct rn_list conn_node, run_node, held_node;
  struct rn_timer timer;
  enum rn_gw_state state;
  int32_t id; /* of its stream in HTTP/2 */

  struct rn_http_request *request; /* until the call begins, or while `keeps` */
  size_t request_bytes;
  const struct rn_http_refusal *refusal;
  const struct rn_http_form *form;
  struct rn_http_form own_form; /* a copy that outlasts the request */
  const char *origin;
  char *method; /* from then on */
  struct rn_gw_types *types;
  bool zipped, is_known, is_doubted, is_patient, names_deadline, is_health, is_counted;
  bool streams, sends_events;
  bool is_deferred; /* it has been in that state, so its call never begins */
  bool exists;      /* as the server has said, although its list lacks the method */
  bool has_asked;   /* and the method is not away */
  uint64_t away_ns; /* it needs a list that is newer than this; 0: its service was never away */
  uint64_t since_ns, deadline_ns; /* UINT64_MAX: none */

  uint64_t schema;   /* that its call names */
  uint64_t fresh_ns; /* it needs versions, or a state of health, from this time or later */
  struct rn_schema_retry retry;
  bool keeps;               /* `request` and `kept` stay for another attempt */
  struct rn_gw_buffer kept; /* the input that the call has taken, as it came */
  enum rn_gw_health health_told, health_heard;
  uint32_t health_asks, vain_searches;

  struct rn_gw_buffer in;
  struct rn_gw_buffer decoded; /* the first message of `in`, inflated or converted */
  bool is_decoded, input_ended, input_lost;
  uint8_t method_cell; /* in rn_gw_uploads.method_bytes */
  bool is_taken;       /* the call has taken a message */
  bool is_blocked;     /* the stream has had no room for that message */
  uint64_t resume_ns; /* until then it waits to be inflated, or for its next step; 0: it does not */
  bool is_deaf;       /* the server takes no more items */
  size_t owed;        /* bytes for which the client has got no credit */
  size_t need; /* the length of the message that is coming, with its envelope; 0: not known */
  uint64_t awaited_ns, awaited_from;   /* when that began, and conn->received then; 0: none is */
  uint64_t looked_ns;                  /* when the timer last fired */
  size_t wanted_bytes, admitted_bytes; /* uploads.h */
  struct rn_gw_flow flow;

  struct rn_gw_upstream *upstream;
  uint64_t call;
  struct rpcnet_stream *stream;
  size_t lent; /* memory in librpcnet */

  struct rn_gw_buffer out, trailers;
  size_t early_count; /* as in struct rn_http_answer */
  bool responded, ended;
  bool is_accepted;    /* a worker has responded. The headers of events may have left before that */
  bool is_abandoned;   /* `out` is given up, and the protocol has to reset the answer */
  uint64_t written_ns; /* when the answer last got headers, an item or a comment */
  uint64_t read_ns;    /* when the client last took a part of `out` */
};

/* ---- for protocols ---- */

/* The headers go to x->request then. NULL: there is no memory. */
struct rn_gw_exchange *rn_gw_exchange_new(struct rn_gw_conn *c);
/* The headers are complete, or the protocol refuses the request, also in its body. */
void rn_gw_exchange_begin(struct rn_gw_exchange *x, const struct rn_http_refusal *refusal);
void rn_gw_exchange_input(struct rn_gw_exchange *x, const uint8_t *data, size_t len);
void rn_gw_exchange_input_end(struct rn_gw_exchange *x);
/* The first len bytes of x->out are on their way. */
void rn_gw_exchange_sent(struct rn_gw_exchange *x, size_t len);
/* Frees x, and cancels its call. */
void rn_gw_exchange_drop(struct rn_gw_exchange *x);

/* ---- for the loop ---- */

void rn_gw_exchange_run(struct rn_gw_exchange *x);
/* The time for a drain is over. */
void rn_gw_exchange_cut_off(struct rn_gw_exchange *x);

/* ---- among the files of an exchange ---- */

static inline void rn_gw_exchange_wake(struct rn_gw_exchange *x) {
  if (rn_list_empty(&x->run_node))
    rn_list_push_back(&x->loop->runnable, &x->run_node);
}

/* x runs again when the catalog has news. */
static inline void rn_gw_exchange_await_catalog(struct rn_gw_exchange *x) {
  rn_list_remove(&x->run_node);
  rn_list_push_back(&x->loop->catalog.waiting, &x->run_node);
}

/* exchange.c: gives up the call and the input, and enters OVER. */
void rn_gw_exchange_stop(struct rn_gw_exchange *x);
/* Makes a unary call, and enters CALLED. rn_gw_health_answer gets the answer if x->is_health. */
void rn_gw_exchange_call(struct rn_gw_exchange *x, const char *method, struct rn_http_bytes params);
/* Asks the server about the method, and enters ASKED. rn_gw_look_up_answer gets the answer. */
void rn_gw_exchange_ask(struct rn_gw_exchange *x);
/* Frees what another attempt would need. */
void rn_gw_exchange_commit(struct rn_gw_exchange *x);

/* lookup.c: finds the method's kind and types, in the state LOOK_UP. */
void rn_gw_look_up(struct rn_gw_exchange *x);
void rn_gw_look_up_answer(struct rn_gw_exchange *x, const struct rpcnet_answer *a);

/* retry.c: x converts with these types from now on. */
void rn_gw_use_types(struct rn_gw_exchange *x, struct rn_gw_types *t);
/* Takes the message that was found out of the input, and keeps it if x may be retried. */
void rn_gw_retry_keep(struct rn_gw_exchange *x);
/* Whether the end of a call is a refusal of its schema, which this function has dealt with. */
bool rn_gw_retry_begin(struct rn_gw_exchange *x, const struct rpcnet_answer *a);
/* The work of the state RETRY. */
void rn_gw_retry_run(struct rn_gw_exchange *x);

/* events.c: writes text as one server-sent event, unless out is NULL. Returns the event's bytes. */
size_t rn_gw_event_put(const char *text, size_t len, uint8_t *out);

/* input.c: finds the first message of the input. NONE: x has failed, or waits. */
enum rn_gw_input { RN_GW_INPUT_MESSAGE, RN_GW_INPUT_PART, RN_GW_INPUT_END, RN_GW_INPUT_NONE };
enum rn_gw_input rn_gw_input_peek(struct rn_gw_exchange *x, struct rn_http_bytes *out);

/* answer.c. The functions that fail an exchange never free it. */
void rn_gw_answer_unary(struct rn_gw_exchange *x, const struct rpcnet_answer *a);
void rn_gw_answer_head(struct rn_gw_exchange *x, const struct rpcnet_answer *a);
void rn_gw_answer_item(struct rn_gw_exchange *x, const struct rpcnet_answer *a);
/* When a quiet stream of events needs a comment for proxies to keep it; UINT64_MAX: never. */
uint64_t rn_gw_answer_alive_ns(const struct rn_gw_exchange *x);
/* Sends that comment, and the headers if the call still waits for a worker. */
void rn_gw_answer_keep_alive(struct rn_gw_exchange *x);
void rn_gw_answer_end(struct rn_gw_exchange *x, const struct rpcnet_answer *a);
void rn_gw_refuse(struct rn_gw_exchange *x, const struct rn_http_refusal *why);
void rn_gw_fail(struct rn_gw_exchange *x, enum rn_reason why);
/* Appends to the reason's text. status: of HTTP, for a request that is no call; else 0. */
void rn_gw_failf(struct rn_gw_exchange *x, enum rn_reason why, uint16_t status, const char *format,
                 ...) __attribute__((format(printf, 4, 5)));
void rn_gw_fail_for_memory(struct rn_gw_exchange *x);
void rn_gw_fail_for_conversion(struct rn_gw_exchange *x, const char *what);
void rn_gw_fail_for_size(struct rn_gw_exchange *x, enum rn_gw_metric limit, const char *what);
/* An answer that is not that of a call. headers: a list as in http/response.h. */
void rn_gw_answer_page(struct rn_gw_exchange *x, uint16_t status, struct rn_http_bytes headers,
                       struct rn_http_bytes body);

/* health.c: the pages of --http, and grpc.health.v1.Health. */
void rn_gw_health_page(struct rn_gw_exchange *x);
void rn_gw_health_check(struct rn_gw_exchange *x, struct rn_http_bytes request);
void rn_gw_health_run(struct rn_gw_exchange *x);
void rn_gw_health_answer(struct rn_gw_exchange *x, const struct rpcnet_answer *a);
