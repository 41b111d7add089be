/* dataplane/serve/plugins_call.c: the life of a plugin's call, and the functions of
 * include/rpcnet/service.h, with lib/attach/service_impl.h. */
#include <rpcnet/service.h>

#include <string.h>

#include "attach/calls.h"
#include "dataplane/serve/plugins_priv.h"
#include "rpc/describe.h"
#include "sys/clock.h"
#include "sys/cpu.h"
#include "util/err.h"
#include "util/text.h"
#include "wire/reason.h"

/*  63        32 31    26 25      0
 * | generation | lcore  | slot    |      a handle. The generation is never 0 while in use. */
#define SLOT_BITS  26u
#define SLOT_MASK  ((UINT64_C(1) << SLOT_BITS) - 1)
#define GENERATION (UINT64_C(1) << 32)
static_assert(RN_CONFIG_LCORES_MAX <= GENERATION >> SLOT_BITS, "a handle names its lcore");

#define COPIED_ITEM_MAX  16384u /* a longer item goes to the server's memory for bodies */
#define DELIVER_PER_TURN 64u

struct plugin_block {
  struct plugin_block *next;
  size_t bytes; /* with this head */
  uint8_t data[];
};

/* This lcore's object, while plugin code runs. */
static _Thread_local struct plugins *here;

/* ---- handles ---- */

static struct rpcnet_call *handle_of(const struct plugin_call *c) {
  return (struct rpcnet_call *)(uintptr_t)c->handle;
}

static struct plugin_call *find(const struct plugins *p, uint64_t handle) {
  if ((handle & SLOT_MASK) >= p->calls->fresh)
    return NULL;
  struct plugin_call *c = rn_slab_at(p->calls, (uint32_t)(handle & SLOT_MASK));
  return c->handle == handle && !c->is_finished ? c : NULL;
}

/* The call of a plugin's handle. NULL, and counted: it is finished, or of another thread. */
static struct plugin_call *call_of(const struct rpcnet_call *handle) {
  if (here == NULL) {
    atomic_fetch_add_explicit(&plugins_table.strays, 1, memory_order_relaxed);
    return NULL;
  }
  struct plugin_call *c = find(here, (uintptr_t)handle);
  here->stats.misuse += c == NULL;
  return c;
}

static void count_misuse(void) { here->stats.misuse++; }

static bool is_stream(const struct plugin_call *c) { return c->method->decl->unary == NULL; }

/* ---- life ---- */

static struct plugin_method *method_of(const struct rn_call *rpc) {
  return RN_LIST_ENTRY(rn_call_handler(rpc), struct plugin_method, handler);
}

/* NULL: the plugin has finished the call. */
static struct plugin_call *call_of_rpc(struct rn_call *rpc) {
  return find(method_of(rpc)->plugins, *(uint64_t *)rn_call_scratch(rpc));
}

/* The lcore's time is that of the burst, and the handlers before this one may have taken long. */
static bool is_late(const struct rn_call *rpc) {
  const uint64_t deadline_ns = rn_call_deadline(rpc);
  return deadline_ns != 0 && rn_sys_now_ns() >= deadline_ns;
}

/* NULL: the call is late or there is no slot, and the client got an error. */
static struct plugin_call *plugin_call_new(struct rn_call *rpc) {
  struct plugin_method *m = method_of(rpc);
  struct plugins *p = m->plugins;
  if (is_late(rpc)) {
    rn_call_refuse(rpc, rn_reason_text(RN_REASON_DEADLINE));
    return NULL;
  }
  struct plugin_call *c = rn_slab_take(p->calls);
  if (c == NULL) {
    p->stats.refused++;
    rn_call_refuse(rpc, rn_reason_text(RN_REASON_APP_PLUGIN_CALLS));
    return NULL;
  }
  uint64_t handle = c->handle + GENERATION;
  if (c->handle == 0 || handle < GENERATION) /* a fresh slot, or the generations begin again */
    handle = GENERATION | (uint64_t)p->env->lcore_idx << SLOT_BITS | rn_slab_idx(p->calls, c);
  *c = (struct plugin_call){ .handle = handle,
                             .rpc = rpc,
                             .method = m,
                             .on_cancel = m->decl->events.cancel,
                             .begun_ns = rn_wheel_now(p->wheel),
                             .deadline_ns = rn_call_limit_ns(rpc),
                             .holder = rn_quic_conn_idx(rn_call_conn(rpc)) };
  rn_list_init(&c->due);
  *(uint64_t *)rn_call_scratch(rpc) = handle;
  p->stats.calls++;
  return c;
}

static void plugin_call_free(struct plugins *p, struct plugin_call *c) {
  while (c->blocks != NULL) {
    struct plugin_block *b = c->blocks;
    c->blocks = b->next;
    rn_share_give(p->memory, c->holder, b->bytes);
    rn_heap_free(p->heap, b);
  }
  rn_list_remove(&c->due);
  rn_slab_give(p->calls, c);
}

/* Marks c as finished. Returns the RPC call to answer; NULL: the client is gone. */
static struct rn_call *finish(struct plugin_call *c) {
  struct rn_call *rpc = c->rpc;
  c->rpc = NULL;
  c->is_finished = true;
  return rpc;
}

/* Frees a call after its answer. Its own handler keeps the memory until it returns. */
static void release(struct plugin_call *c) {
  if (here->running != c)
    plugin_call_free(here, c);
}

static void make_due(struct plugin_call *c) {
  struct plugins *p = c->method->plugins;
  rn_list_remove(&c->due);
  rn_list_push_back(c->rpc != NULL ? &p->resumed : &p->cancelled, &c->due);
  if (!rn_timer_is_set(&p->deliver))
    rn_wheel_set(p->wheel, &p->deliver, rn_wheel_now(p->wheel));
}

/* The RPC call is over. The plugin learns that later, and still has to finish c. */
static void cancel(struct plugin_call *c) {
  if (c->rpc == NULL)
    return;
  c->rpc = NULL;
  c->method->plugins->stats.cancelled++;
  make_due(c);
}

/* ---- running plugin code ---- */

/* All plugin code runs between enter and leave. Returns the start, for leave. */
static uint64_t run_enter(struct plugin_call *c) {
  here = c->method->plugins;
  here->running = c;
  return rn_cpu_ticks();
}

/* c may be free afterwards. */
static void run_leave(struct plugin_call *c, uint64_t start) {
  /* Signed: the lcore may have moved to a core whose counter is behind. */
  const int64_t ticks = (int64_t)(rn_cpu_ticks() - start);
  struct plugins *p = here;
  here = NULL;
  p->running = NULL;
  if (ticks > (int64_t)c->method->budget_ticks)
    plugins_overrun(c->method, (uint64_t)ticks);
  if (c->is_finished)
    plugin_call_free(p, c);
}

static void run_event(struct plugin_call *c, void (*event)(struct rpcnet_call *c)) {
  if (event == NULL)
    return;
  const uint64_t start = run_enter(c);
  event(handle_of(c));
  run_leave(c, start);
}

/* NULL: the list is empty. */
static struct plugin_call *pop_due(struct rn_list *list) {
  if (rn_list_empty(list))
    return NULL;
  struct plugin_call *c = RN_LIST_ENTRY(list->next, struct plugin_call, due);
  rn_list_remove(&c->due);
  return c;
}

/* Tells a plugin of the oldest cancellation. false: there is none. */
static bool deliver_cancel(struct plugins *p) {
  struct plugin_call *c = pop_due(&p->cancelled);
  if (c != NULL && (c->on_cancel != NULL || is_stream(c)))
    run_event(c, c->on_cancel != NULL ? c->on_cancel : rpcnet_call_end);
  return c != NULL;
}

void plugins_deliver(struct rn_timer *t) {
  struct plugins *p = RN_LIST_ENTRY(t, struct plugins, deliver);
  struct plugin_call *c;
  for (uint32_t n = 0; n < DELIVER_PER_TURN && deliver_cancel(p); n++)
    ;
  for (uint32_t n = 0; n < DELIVER_PER_TURN && (c = pop_due(&p->resumed)) != NULL; n++)
    rn_call_resume(c->rpc);
  if (!rn_list_empty(&p->cancelled) || !rn_list_empty(&p->resumed))
    rn_wheel_set(p->wheel, t, rn_wheel_now(p->wheel));
}

/* ---- the schema check ---- */

/* Asks the describer of rpc's method, with a call that has no client. finish_reply takes the
 * description. False: rpc has got an error. */
static bool learn_schema(struct rn_call *rpc) {
  struct plugin_method *m = method_of(rpc);
  const char *name = m->decl->name;
  const struct rn_handler *h = rn_rpc_describer(rpc, name);
  if (h == NULL || h->request != plugins_unary.request) {
    m->schema = RN_SCHEMA_PLAIN;
    return true;
  }
  struct plugin_call *c = plugin_call_new(rpc);
  if (c == NULL)
    return false;
  c->rpc = NULL;
  c->method = RN_LIST_ENTRY(h, struct plugin_method, handler);
  m->schema = RN_SCHEMA_UNDESCRIBED;
  m->plugins->described = m;
  const uint64_t start = run_enter(c);
  c->method->decl->unary(handle_of(c), name, strlen(name));
  run_leave(c, start);
  m->plugins->described = NULL;
  return true;
}

/* False: rpc has got an error. */
static bool schema_fits(struct rn_call *rpc) {
  const struct plugin_method *m = method_of(rpc);
  const uint64_t wanted = rn_rpc_schema(rpc);
  if (wanted == 0 || rn_is_describer(m->decl->name, strlen(m->decl->name)))
    return true;
  if (m->schema == 0 && !learn_schema(rpc))
    return false;
  if (rn_schema_fits(wanted, m->schema))
    return true;
  rn_rpc_refuse_schema(rpc, m->schema);
  return false;
}

/* ---- events of the RPC server ---- */

/* A client can start and cancel calls faster than the timer delivers, and so fill all slots. That
 * is why each new call delivers one cancellation, after its own handler. */
static void on_request(struct rn_call *rpc, const uint8_t *params, size_t len) {
  struct plugins *p = method_of(rpc)->plugins;
  struct plugin_call *c = schema_fits(rpc) ? plugin_call_new(rpc) : NULL;
  if (c != NULL) {
    const uint64_t start = run_enter(c);
    c->method->decl->unary(handle_of(c), params, len);
    run_leave(c, start);
  }
  deliver_cancel(p);
}

static void on_open(struct rn_call *rpc) {
  struct plugins *p = method_of(rpc)->plugins;
  struct plugin_call *c = schema_fits(rpc) ? plugin_call_new(rpc) : NULL;
  if (c != NULL)
    run_event(c, c->method->decl->events.open);
  deliver_cancel(p);
}

static int on_item(struct rn_call *rpc, const uint8_t *data, size_t len) {
  struct plugin_call *c = call_of_rpc(rpc);
  if (c == NULL || c->method->decl->events.item == NULL)
    return RN_OK;
  if (len == 0 && !plugins_table.plugins[c->method->decl->plugin_idx].takes_empty) {
    cancel(c);
    rn_call_no_empty(rpc, RN_WIRE_NO_EMPTY("the build of the plugin"));
    return RN_OK;
  }
  const uint64_t start = run_enter(c);
  const int status = c->method->decl->events.item(handle_of(c), data, len);
  run_leave(c, start);
  return status == RPCNET_AGAIN ? RN_ERR_AGAIN : RN_OK;
}

static void on_end(struct rn_call *rpc) {
  struct plugin_call *c = call_of_rpc(rpc);
  if (c != NULL)
    run_event(c, c->method->decl->events.end);
}

static void on_writable(struct rn_call *rpc) {
  struct plugin_call *c = call_of_rpc(rpc);
  if (c == NULL || !c->is_held_back)
    return;
  c->is_held_back = false;
  make_due(c); /* delivers a refused item again */
  run_event(c, c->method->decl->events.writable);
}

static void on_cancel(struct rn_call *rpc) {
  struct plugin_call *c = call_of_rpc(rpc);
  if (c != NULL)
    cancel(c);
}

const struct rn_handler plugins_unary = { .kind = RN_HANDLER_UNARY,
                                          .request = on_request,
                                          .cancel = on_cancel };
const struct rn_handler plugins_streaming = { .kind = RN_HANDLER_STREAMING,
                                              .open = on_open,
                                              .item = on_item,
                                              .end = on_end,
                                              .writable = on_writable,
                                              .cancel = on_cancel };

/* ---- service.h: finishing ---- */

static bool is_too_long(const struct plugin_call *c, size_t len) {
  (void)c;
  const uint64_t most = here->env->topo->config.rpc.max_response_bytes;
  return len > UINT32_MAX || (most != 0 && len > most);
}

/* rpc may be NULL. */
static void fail_rpc(struct rn_call *rpc, const struct rn_status *st) {
  char copy[RN_ATTACH_ERROR_MAX];
  struct rn_status masked = *st;
  masked.text = memcpy(copy, st->text, st->text_bytes);
  if (!rn_wire_utf8_ok(copy, st->text_bytes)) /* the client could not decode the answer */
    rn_text_mask(copy, st->text_bytes, '?');
  if (rpc != NULL) {
    here->stats.errors++;
    rn_call_fail(rpc, &masked);
  }
}

static void finish_error(struct plugin_call *c, const struct rn_status *st) {
  fail_rpc(finish(c), st);
  release(c);
}

static void finish_back(struct plugin_call *c, bool may_have_run, const struct rn_status *st) {
  (void)may_have_run;
  finish_error(c, st);
}

static void abort_stream(struct plugin_call *c, const struct rn_status *st) {
  struct rn_call *rpc = c->rpc;
  cancel(c);
  fail_rpc(rpc, st);
}

static void finish_reply(struct plugin_call *c, const void *data, size_t len) {
  struct rn_call *rpc = finish(c);
  if (rpc != NULL)
    rn_call_reply(rpc, data, len);
  else if (here->described != NULL && here->running == c && len > 0)
    here->described->schema = rn_schema_hash(data, len);
  release(c);
}

static void finish_end(struct plugin_call *c) {
  struct rn_call *rpc = finish(c);
  if (rpc != NULL)
    rn_call_end(rpc);
  release(c);
}

/* ---- service.h: items ---- */

/* Gives an item to the RPC server, which keeps it until the client reads. */
static int pass_item(struct plugin_call *c, const void *data, size_t len) {
  struct rn_call *rpc = c->rpc;
  int err = rn_call_kept(rpc) == 0 && len <= COPIED_ITEM_MAX ? rn_call_item(rpc, data, len)
                                                             : RN_ERR_AGAIN;
  if (err != RN_ERR_AGAIN || c->rpc == NULL)
    return err;
  err = rn_call_begin(rpc, len);
  if (c->rpc == NULL) /* the server ended this call to make room */
    return RN_ERR_CLOSED;
  return err == RN_OK ? rn_call_add(rpc, data, len) : err;
}

/* As for an application, a window of items is taken even if the client does not read. */
static int send_item(struct plugin_call *c, const void *data, size_t len, bool failed) {
  if (c->rpc == NULL)
    return RPCNET_CLOSED;
  if (rn_call_kept(c->rpc) >= RN_ATTACH_WINDOW) {
    c->is_held_back = true;
    here->stats.held_back++;
    return RPCNET_AGAIN;
  }
  const int err = len > 0 ? pass_item(c, data, len) : rn_call_bare_item(c->rpc, failed);
  if (err == RN_OK)
    return RPCNET_OK;
  if (err == RN_ERR_LIMIT && c->rpc != NULL) {
    here->stats.no_memory++;
    const struct rn_status st = rn_reason_status(RN_REASON_APP_PLUGIN_MEMORY, 0);
    rn_call_fail(c->rpc, &st);
  }
  cancel(c);
  return RPCNET_CLOSED;
}

static int send_data(struct plugin_call *c, const void *data, size_t len) {
  return send_item(c, data, len, false);
}

static int send_failure(struct plugin_call *c) { return send_item(c, NULL, 0, true); }

void rpcnet_call_resume(struct rpcnet_call *handle) {
  struct plugin_call *c = call_of(handle);
  if (c != NULL && c->rpc != NULL && is_stream(c))
    make_due(c);
}

/* ---- service.h: time, memory, names ---- */

static uint64_t left_of(const struct plugin_call *c) {
  if (c == NULL)
    return 0;
  const uint64_t end_ns = c->deadline_ns;
  if (end_ns == 0)
    return UINT64_MAX;
  /* begun_ns comes from the lcore's clock. That may be a little ahead of the kernel's clock. */
  const uint64_t clock_ns = rn_sys_now_ns();
  const uint64_t now_ns = clock_ns > c->begun_ns ? clock_ns : c->begun_ns;
  return now_ns < end_ns ? end_ns - now_ns : 0;
}

uint64_t rpcnet_call_left_ns(const struct rpcnet_call *handle) { return left_of(call_of(handle)); }

int rpcnet_call_is_cancelled(const struct rpcnet_call *handle) {
  const struct plugin_call *c = call_of(handle);
  return c == NULL || c->rpc == NULL;
}

static void *call_alloc(struct plugin_call *c, size_t bytes) {
  struct plugins *p = here;
  struct plugin_block *b = NULL;
  const size_t whole = sizeof(*b) + bytes;
  if (bytes < p->memory->total && rn_share_may(p->memory, c->holder, whole))
    b = rn_heap_alloc(p->heap, whole);
  if (b == NULL) {
    p->stats.no_memory++;
    return NULL;
  }
  *b = (struct plugin_block){ .next = c->blocks, .bytes = rn_heap_room(p->heap, b) };
  rn_share_add(p->memory, c->holder, b->bytes);
  c->blocks = b;
  return b->data;
}

const void *rpcnet_call_keep(struct rpcnet_call *handle, const void *data, size_t len) {
  void *kept = rpcnet_call_alloc(handle, len);
  return kept != NULL && len > 0 ? memcpy(kept, data, len) : kept;
}

void *rpcnet_call_user(const struct rpcnet_call *handle) {
  (void)handle;
  return NULL;
}

const char *rpcnet_call_method(const struct rpcnet_call *handle) {
  const struct plugin_call *c = call_of(handle);
  return c != NULL ? c->method->decl->name : "";
}

/* ---- service.h: the context ---- */

static bool context_of(const struct plugin_call *c, struct rn_context *out) {
  if (c->rpc != NULL)
    rn_call_context(c->rpc, out);
  return c->rpc != NULL;
}

static int send_metadata(struct plugin_call *c, const uint8_t *fields, size_t len) {
  if (c->rpc == NULL || rn_call_add_metadata(c->rpc, fields, len) == RN_OK)
    return RPCNET_OK;
  here->stats.no_memory++;
  return RPCNET_ERROR;
}

static int send_ahead(struct plugin_call *c) {
  if (c->rpc != NULL && rn_call_send_metadata(c->rpc) != RN_OK)
    cancel(c);
  return RPCNET_OK;
}

static const struct plugin_call *parent_of(const struct rpcnet_call *handle) {
  return here != NULL ? find(here, (uintptr_t)handle) : NULL;
}

static uint64_t parent_left_ns(const struct rpcnet_call *handle) {
  return left_of(parent_of(handle));
}

static int parent_is_cancelled(const struct rpcnet_call *handle) {
  const struct plugin_call *c = parent_of(handle);
  return c == NULL || c->rpc == NULL;
}

#define SERVICE_CALL struct plugin_call
#include "attach/service_context.h"
