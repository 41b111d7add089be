/* sdk/client/directors.c */
#include "client/directors.h"

#include <rpcnet/client.h>
#include <stdio.h>
#include <string.h>

#include "client/answer.h"
#include "quic/liveness.h"
#include "sys/clock.h"
#include "util/err.h"
#include "wire/rpc.h"

#define SILENCE_NS (1000 * RN_NS_PER_MS) /* without the option silence_ms */
/* After a refusal by a draining server, the client searches for this long, and then stays for that
 * long. A load balancer may lead the next search elsewhere. */
#define SEARCH_NS (250 * RN_NS_PER_MS)
#define STAY_NS   (10000 * RN_NS_PER_MS)
#define ANSWER_NS (10000 * RN_NS_PER_MS)

static struct rn_client *client_of(const struct rn_directors *s) { return s->spare.env->client; }

static uint64_t now_of(const struct rn_directors *s) {
  return rn_quic_now(rn_client_quic(client_of(s)));
}

static struct rn_wheel *wheel_of(const struct rn_directors *s) {
  return rn_quic_wheel(rn_client_quic(client_of(s)));
}

/* The timer only wakes the client: rn_directors_step does the work. */
static void on_alarm(struct rn_timer *t) { (void)t; }

static void on_detour_alarm(struct rn_timer *t) {
  struct rn_directors *s = RN_LIST_ENTRY(t, struct rn_directors, detour_alarm);
  s->detour_ns = 0;
  s->has_rung = true;
}

static void set_alarm(struct rn_directors *s) {
  if (s->machine.next_ns != UINT64_MAX)
    rn_wheel_set(wheel_of(s), &s->alarm, s->machine.next_ns);
  else
    rn_wheel_cancel(wheel_of(s), &s->alarm);
}

/* ---- the view ---- */

static enum rn_contact contact_of(const struct rn_dialler *d) {
  if (d->conn == NULL)
    return d->state == RN_DIALLER_LOOKUP || d->state == RN_DIALLER_DIALLING ? RN_CONTACT_DIALLING
                                                                            : RN_CONTACT_NONE;
  if (!rn_quic_conn_is_ready(d->conn)) /* it is being closed */
    return RN_CONTACT_NONE;
  if (d->state == RN_DIALLER_READY)
    return RN_CONTACT_UP;
  if (rn_dialler_is_silent(d))
    return RN_CONTACT_SILENT;
  return d->doubt.pings > 1 ? RN_CONTACT_MISSED : RN_CONTACT_DOUBTED;
}

static void show(struct rn_directors *s, struct rn_demand demand) {
  struct rn_failover_view *view = &s->machine.view;
  for (enum rn_role role = RN_USED; role < RN_ROLES; role++) {
    const struct rn_dialler *d = s->of[role];
    view->roles[role] =
        (struct rn_role_view){ .contact = contact_of(d),
                               .serial = d->serial,
                               .at = d->used,
                               .may_be_asked = d->conn != NULL && rn_quic_conn_has_blocks(d->conn),
                               .was_rejected = d->hopeless,
                               .room = RN_LEFT_CONNS - d->left.count,
                               .heard_ns = d->conn != NULL ? rn_quic_conn_heard_ns(d->conn) : 0,
                               .doubted_ns = d->doubted_ns };
  }
  view->trip_ns = s->of[RN_USED]->trip_ns;
  view->is_wanted = demand.is_wanted;
  view->has_queued = demand.has_queued;
  view->has_early = demand.has_early;
}

/* Whether the dialler is as the machine last saw it, and in no trouble. */
static bool is_calm(const struct rn_directors *s, enum rn_role role) {
  const struct rn_role_view *v = &s->machine.view.roles[role];
  const struct rn_dialler *d = s->of[role];
  return v->contact <= RN_CONTACT_UP && v->contact == contact_of(d) && v->serial == d->serial &&
         v->room == RN_LEFT_CONNS - d->left.count;
}

/* Most turns of a client end here. */
static bool is_all_calm(const struct rn_directors *s, struct rn_demand demand) {
  const struct rn_failover *f = &s->machine;
  return f->state == RN_FAILOVER_SERVING && now_of(s) < f->next_ns && !s->has_unsent_ask &&
         f->view.has_queued == demand.has_queued && is_calm(s, RN_USED) && is_calm(s, RN_SPARE) &&
         is_calm(s, RN_SCOUT);
}

/* ---- rpcnet.directors ---- */

enum rn_told rn_directors_told(const struct rn_rpc_result *r, struct rn_director_list_view *list) {
  if (r->err == RN_OK)
    return rn_director_list_get(r->data, r->len, list) == RN_OK ? RN_TOLD_LIST : RN_TOLD_NO_LIST;
  if (r->err != RN_ERR_REFUSED)
    return r->err == RN_ERR_TOOBIG ? RN_TOLD_NO_LIST : RN_TOLD_NOT_YET;
  if (rn_wire_is_draining(r->error, r->error_bytes))
    return RN_TOLD_DRAINS;
  const int32_t code = rn_answer_error_code(r->status, r->error, r->error_bytes);
  return code == RPCNET_CODE_UNAVAILABLE || code == RPCNET_CODE_RESOURCE_EXHAUSTED ||
                 code == RPCNET_CODE_DEADLINE_EXCEEDED
             ? RN_TOLD_NOT_YET
             : RN_TOLD_NO_LIST;
}

static void on_answer(void *user, struct rn_rpc_client_call *call, const struct rn_rpc_result *r) {
  struct rn_directors_ask *ask = user;
  struct rn_director_list_view list;
  const uint32_t serial = ask->serial;
  (void)call;
  ask->call = NULL;
  ask->serial = 0;
  rn_failover_answered(&ask->of->machine, serial, rn_directors_told(r, &list), &list,
                       now_of(ask->of));
}

/* NULL: the machine has no such connection any more. */
static struct rn_quic_conn *conn_of(const struct rn_directors *s, uint32_t serial) {
  for (enum rn_role role = RN_USED; role < RN_ROLES; role++) {
    if (s->machine.of[role].is_open && s->machine.of[role].serial == serial)
      return s->of[role]->conn;
  }
  return NULL;
}

static void end_ask(struct rn_directors_ask *ask) {
  if (ask->call != NULL)
    rn_rpc_client_cancel(ask->call);
  ask->serial = 0;
}

static void end_stale_asks(struct rn_directors *s) {
  for (struct rn_directors_ask *ask = s->asks; ask < s->asks + RN_ROLES; ask++) {
    if (ask->serial != 0 && conn_of(s, ask->serial) == NULL)
      end_ask(ask);
  }
}

static void add_ask(struct rn_directors *s, uint32_t serial) {
  struct rn_directors_ask *ask = s->asks;
  end_stale_asks(s);
  while (ask < s->asks + RN_ROLES && ask->serial != 0)
    ask++;
  RN_ASSERT(ask < s->asks + RN_ROLES);
  *ask = (struct rn_directors_ask){ .of = s, .serial = serial };
}

/* An ask may have to wait for a stream, as any call. True if one was sent. */
static bool send_asks(struct rn_directors *s) {
  bool any = false;
  end_stale_asks(s);
  s->has_unsent_ask = false;
  for (struct rn_directors_ask *ask = s->asks; ask < s->asks + RN_ROLES; ask++) {
    if (ask->serial == 0 || ask->call != NULL)
      continue;
    static const struct rn_context last_resort = { .has = RN_HAS(TRAITS),
                                                   .traits = RN_TRAIT_LAST_RESORT };
    const bool stays = conn_of(s, ask->serial) == s->of[RN_USED]->conn && rn_directors_stays(s);
    const bool sent =
        rn_rpc_client_call_copied(rn_client_rpc(client_of(s)), conn_of(s, ask->serial),
                                  RN_DIRECTOR_LIST_METHOD, stays ? &last_resort : NULL, "", 0,
                                  ANSWER_NS, on_answer, ask, &ask->call) == RN_OK;
    s->has_unsent_ask |= !sent;
    any |= sent;
  }
  return any;
}

/* ---- orders ---- */

static void note_cause(struct rn_directors *s, const struct rn_order *order) {
  static const char *const texts[RN_CAUSES] = {
    [RN_CAUSE_SILENT] = "the server has fallen silent",
    [RN_CAUSE_DRAINS] = "the server is shutting down",
    [RN_CAUSE_OTHER_GROUP] = "the director has other routes or settings than the named one",
    [RN_CAUSE_NO_DIRECTOR] = "the server is not the director that was listed there",
    [RN_CAUSE_NO_ANSWER] = "the server has not said to which cluster it belongs",
  };
  struct rn_dialler *d = s->of[order->role];
  char text[256 + 2 * RN_FAILOVER_NAME_BYTES];
  if (order->cause == RN_CAUSE_NEEDLESS)
    return;
  if (order->cause == RN_CAUSE_FOREIGN)
    (void)snprintf(text, sizeof(text),
                   "the server belongs to the cluster \"%s\", and this client has worked with "
                   "\"%s\". To change the cluster, open a new client",
                   order->cluster, s->machine.cluster);
  rn_dialler_note(d, order->cause == RN_CAUSE_FOREIGN ? text : texts[order->cause]);
  if (d == &s->spare)
    memcpy(s->scout.trouble, d->trouble, sizeof(d->trouble));
  if (rn_cause_is_unfit(order->cause))
    (void)snprintf(s->unfit, sizeof(s->unfit), "%.*s", (int)sizeof(s->unfit) - 1, d->trouble);
}

/* Idempotent calls do not wait for a silent server. The others may still get their answers. */
static void give_up(struct rn_directors *s, const struct rn_order *order) {
  struct rn_dialler *d = s->of[order->role];
  struct rn_quic_conn *before = d->conn;
  const struct rn_diverter *to = &d->env->diverter;
  if (order->kind == RN_ORDER_ADOPT) {
    rn_dialler_take_over(d, s->of[order->role + 1]);
    s->unfit[0] = '\0';
    s->of[order->role + 1]->trouble[0] = '\0';
  } else if (order->kind == RN_ORDER_DESERT) {
    rn_dialler_desert(d);
  } else {
    note_cause(s, order);
    rn_dialler_drop(d, order->role == RN_USED);
  }
  end_stale_asks(s);
  if (order->cause == RN_CAUSE_SILENT && !to->divert(to->ctx, before, false))
    rn_left_close(&d->left, before);
}

static void dial(struct rn_directors *s) {
  const struct rn_search *search = &s->machine.search;
  if (s->scout.conn != NULL) /* it is being closed */
    rn_dialler_drop(&s->scout, false);
  s->listed.count = search->count;
  s->listed.target_idx = search->target_idx;
  s->scout.choosy = search->need < RN_NEED_WORKERS;
  rn_dialler_redial(&s->scout);
}

static void carry_out(struct rn_directors *s, const struct rn_order *order) {
  switch (order->kind) {
  case RN_ORDER_ASK:
    add_ask(s, s->of[order->role]->serial);
    break;
  case RN_ORDER_PING:
    rn_dialler_doubt(s->of[order->role]);
    break;
  case RN_ORDER_DIAL:
    dial(s);
    break;
  case RN_ORDER_STOP:
    rn_dialler_stop(&s->scout);
    break;
  default:
    give_up(s, order);
    break;
  }
}

/* ---- steps ---- */

/* The client looks after the used dialler itself. */
static bool look_after(struct rn_dialler *d) {
  if (d->state == RN_DIALLER_IDLE && d->left.count == 0)
    return false;
  rn_dialler_refresh(d);
  if (d->conn != NULL)
    rn_dialler_watch(d, rn_quic_conn_stream_count(d->conn) > 0);
  const bool changed = rn_dialler_look(d);
  rn_dialler_suspect(d);
  return changed;
}

static bool run_machine(struct rn_directors *s, struct rn_demand demand) {
  struct rn_failover *f = &s->machine;
  const bool held = rn_directors_hold(s), doubted = f->doubts_group;
  const uint64_t patience_ns = f->patience_ns;
  bool any = false;
  for (;; any = true) {
    show(s, demand);
    const struct rn_order order = rn_failover_step(f, now_of(s));
    if (order.kind == RN_ORDER_NONE)
      break;
    carry_out(s, &order);
  }
  s->steps++;
  if (f->state == RN_FAILOVER_VETTING || f->state == RN_FAILOVER_QUESTIONING)
    note_cause(s, &(struct rn_order){ .cause = f->state == RN_FAILOVER_VETTING ? RN_CAUSE_NO_ANSWER
                                                                               : RN_CAUSE_DRAINS });
  const bool may_move = f->cfg.deserts || rn_failover_knows_others(f);
  rn_dialler_set_silence(s->of[RN_USED], may_move ? s->silence_ns : 0);
  set_alarm(s);
  /* Jobs that wait may go on now. */
  any |=
      held != rn_directors_hold(s) || doubted != f->doubts_group || patience_ns != f->patience_ns;
  return send_asks(s) || any;
}

bool rn_directors_step(struct rn_directors *s, struct rn_demand demand) {
  if (!s->active)
    return false;
  bool any = look_after(&s->spare) || s->has_rung;
  s->has_rung = false;
  any |= look_after(&s->scout);
  return (!is_all_calm(s, demand) && run_machine(s, demand)) || any;
}

/* ---- jobs ---- */

/* 0: the connection was left. */
static uint32_t serial_of(const struct rn_directors *s, const struct rn_quic_conn *conn) {
  if (conn == s->of[RN_USED]->conn)
    return s->of[RN_USED]->serial;
  return conn == s->spare.conn ? s->spare.serial : 0;
}

bool rn_directors_refused(struct rn_directors *s, struct rn_detour *d, struct rn_quic_conn *conn,
                          enum rn_setback_kind why, uint64_t deadline_ns) {
  enum rn_ruling ruling = why == RN_SETBACK_DRAINING ? RN_RULING_LEAVE : RN_RULING_FINAL;
  if (s->active)
    ruling = rn_detour_refused(&s->machine, d, serial_of(s, conn), why, deadline_ns, now_of(s));
  return ruling == RN_RULING_LEAVE ? rn_dialler_leave(s->of[RN_USED], conn)
                                   : ruling == RN_RULING_AGAIN;
}

void rn_directors_still_admits(struct rn_directors *s) {
  if (s->stay_ns == 0 || now_of(s) >= s->stay_ns + STAY_NS)
    s->stay_ns = now_of(s) + SEARCH_NS;
}

bool rn_directors_stays(const struct rn_directors *s) {
  return s->stay_ns != 0 && now_of(s) >= s->stay_ns && now_of(s) < s->stay_ns + STAY_NS &&
         !(s->active && rn_failover_has_spare(&s->machine));
}

enum rn_role rn_directors_place(struct rn_directors *s, struct rn_detour *d) {
  const enum rn_role role = rn_detour_next(&s->machine, d, now_of(s));
  const uint64_t next_ns = rn_detour_next_ns(&s->machine, d);
  if (role == RN_ROLES && (s->detour_ns == 0 || next_ns < s->detour_ns)) {
    s->detour_ns = next_ns;
    rn_wheel_set(wheel_of(s), &s->detour_alarm, next_ns);
  }
  return role;
}

void rn_directors_served(struct rn_directors *s, const struct rn_detour *d) {
  rn_detour_served(&s->machine, d, now_of(s));
}

void rn_directors_suspect(struct rn_directors *s) { rn_failover_suspect(&s->machine, now_of(s)); }

const char *rn_directors_trouble(const struct rn_directors *s) {
  return s->unfit[0] != '\0' && !s->scout.hopeless ? s->unfit : s->scout.trouble;
}

void rn_directors_ack(struct rn_directors *s) {
  if (s->spare.conn != NULL)
    rn_quic_conn_ack(s->spare.conn);
  if (s->scout.conn != NULL)
    rn_quic_conn_ack(s->scout.conn);
}

/* ---- life ---- */

/* rn_lookup_more.skips */
static bool skips(const void *machine, const struct rn_found *at) {
  return rn_failover_skips(machine, at);
}

void rn_directors_init(struct rn_directors *s, const struct rn_directors_params *params) {
  struct rn_dialler *used = params->used;
  const bool is_local = used->to.count == 1 && strcmp(used->to.targets[0].name, "localhost") == 0;
  const struct rn_failover_config cfg = { .named_count = used->to.count,
                                          .uses_lists = params->option == RPCNET_DIRECTORS_ALL ||
                                                        (params->option == RPCNET_DIRECTORS_AUTO &&
                                                         !is_local),
                                          .takes_any_list = params->option == RPCNET_DIRECTORS_ALL,
                                          .deserts = params->silence_ms != 0,
                                          .zone = params->zone,
                                          .seed = rn_rng_below(&used->rng, UINT64_MAX) };
  s->params = *params;
  s->params.zone = NULL;
  s->active = cfg.uses_lists || cfg.deserts || cfg.named_count > 1;
  s->silence_ns = cfg.deserts ? params->silence_ms * RN_NS_PER_MS : SILENCE_NS;
  s->of[RN_USED] = used;
  s->of[RN_SPARE] = &s->spare;
  s->of[RN_SCOUT] = &s->scout;
  rn_failover_init(&s->machine, &cfg);
  s->listed = (struct rn_lookup_more){ .addrs = s->machine.search.addrs,
                                       .skips = skips,
                                       .ctx = &s->machine };
  for (enum rn_role role = RN_SPARE; role < RN_ROLES; role++) {
    rn_dialler_init_spare(s->of[role], used, &s->listed);
    rn_dialler_set_silence(s->of[role], s->silence_ns);
  }
  rn_timer_init(&s->alarm, on_alarm);
  rn_timer_init(&s->detour_alarm, on_detour_alarm);
}

void rn_directors_fini(struct rn_directors *s) {
  rn_wheel_cancel(wheel_of(s), &s->detour_alarm);
  rn_wheel_cancel(wheel_of(s), &s->alarm);
  for (struct rn_directors_ask *ask = s->asks; ask < s->asks + RN_ROLES; ask++)
    end_ask(ask);
  rn_dialler_fini(&s->spare);
  rn_dialler_fini(&s->scout);
}
