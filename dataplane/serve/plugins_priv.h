/* dataplane/serve/plugins_priv.h: what the files of the module for plugins share.
 *
 *   plugins_load.c   the plugins and their methods, once for the process
 *   plugins.c        the object of an lcore; reports of slow handlers
 *   plugins_call.c   the life of a call, and the functions of include/rpcnet/service.h
 *
 * Plugin code never runs within other plugin code. A function of service.h may cancel or resume
 * another call. Such events wait in `cancelled` and `resumed` until a timer delivers them. */
#pragma once
#include <stdatomic.h>

#include <rpcnet/plugin.h>

#include "dataplane/module.h"
#include "util/heap.h"
#include "util/share.h"
#include "util/slab.h"
#include "wire/rpc.h"

#define PLUGINS_METHODS_MAX 256u /* of all plugins together */

/* A method as its plugin declared it. */
struct plugin_decl {
  uint32_t plugin_idx;
  rpcnet_handler *unary; /* NULL: a streaming method */
  bool is_idempotent;
  struct rpcnet_stream_events events;
  char name[RN_WIRE_NAME_BYTES_MAX + 1];
};

/* Written at start. Later only strays changes. */
extern struct plugin_table {
  uint32_t count, decl_count;
  struct {
    const char *name, *path;
    bool takes_empty; /* its ABI has empty items */
  } plugins[RN_CONFIG_PLUGINS_MAX];
  struct plugin_decl decls[PLUGINS_METHODS_MAX];
  _Atomic uint64_t strays; /* functions that plugins used outside of setup and handlers */
} plugins_table;

/* A method on one lcore. */
struct plugin_method {
  struct rn_handler handler;
  struct plugins *plugins;
  const struct plugin_decl *decl;
  uint64_t budget_ticks;
  uint64_t quiet_until_ns; /* no report of a slow run before this time */
  uint64_t unreported;     /* slow runs since the last report */
  uint64_t schema;         /* wire/schema.h; 0: no call has needed it yet */
};

struct plugin_call {
  void *slab_link; /* the slab writes here while the call is free */
  /* What the plugin has instead of a pointer: generation, lcore and slot. Each call in a slot has
   * the next generation, so old handles find nothing. */
  uint64_t handle;
  struct rn_call *rpc; /* NULL: cancelled or finished */
  struct plugin_method *method;
  struct plugin_block *blocks; /* from rpcnet_call_alloc */
  void *state;
  void *room;
  size_t room_bytes;
  void (*on_cancel)(struct rpcnet_call *c);
  const struct rn_service_context *known_context; /* attach/service_context.h */
  uint64_t begun_ns;
  uint64_t deadline_ns;    /* rn_call_limit_ns */
  uint32_t metadata_bytes; /* of the answer */
  struct rn_list due;      /* in plugins.cancelled or plugins.resumed */
  uint32_t holder;         /* the client's connection */
  bool is_finished;
  bool is_held_back; /* rpcnet_call_send returned RPCNET_AGAIN */
};

/* The module's object on an lcore. */
struct plugins {
  const struct rn_module_env *env;
  struct rn_wheel *wheel;
  struct rn_slab *calls;
  struct rn_heap *heap;
  struct rn_share *memory;         /* bytes of heap, by connection */
  struct plugin_call *running;     /* the call whose handler runs; NULL: none */
  struct rn_list cancelled;        /* calls whose plugin does not know that yet */
  struct rn_list resumed;          /* calls whose refused item is to come again */
  struct rn_timer deliver;         /* set while one of these lists has calls */
  struct plugin_method *described; /* the method about which `running` asks a describer */
  struct rn_stats_plugins stats;
  struct plugin_method methods[PLUGINS_METHODS_MAX];
};

extern const struct rn_handler plugins_unary, plugins_streaming;

/* The function of plugins.deliver. */
void plugins_deliver(struct rn_timer *t);

/* A handler of m ran for longer than its budget. Counts that, and may tell control. */
void plugins_overrun(struct plugin_method *m, uint64_t ticks);
