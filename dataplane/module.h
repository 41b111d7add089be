/* dataplane/module.h: services on top of an lcore's endpoint and RPC server.
 *
 * A module is one constant structure in a file of its own, and a line in modules.def. The lcore
 * knows no module by name. It makes an object of each module that the configuration asks for,
 * passes on the messages from control that the module wants, and publishes its counters. A module
 * does its own work in handlers of the RPC server (rpc/handler.h), in events of its streams, and in
 * timers on the endpoint's wheel. All of it runs on the lcore. */
#pragma once
#include <poll.h>
#include <stddef.h>
#include <stdint.h>

#include "dataplane/control_ring.h"
#include "quic/quic.h"
#include "rpc/server.h"
#include "sys/seccomp.h"
#include "topo/topo.h"

#define RN_MODULES_MAX 16u

struct rn_modules;
struct rn_tracer;

/* What the lcore gives its modules. Valid as long as they exist. */
struct rn_module_env {
  const struct rn_topo *topo;
  const struct rn_topo_view *view; /* the region, for rings of a module's own */
  uint32_t lcore_idx;
  uint64_t tsc_hz; /* ticks a second of the time-stamp counter */
  struct rn_quic *quic;
  struct rn_rpc_server *rpc;
  struct rn_control_ring *control;
  struct rn_stats_page *page; /* for histograms and meters */
  struct rn_tracer *tracer;   /* dataplane/trace.h; may be NULL */
  /* Both find the source address for a peer, as struct rn_pool_params.local; ctx: source_ctx.
   * source uses port.listen_port. dial uses a port whose answers come to this lcore, for
   * connections that carry many calls. */
  int (*source)(void *ctx, const struct rn_addr *peer, uint32_t nth, bool urgent,
                struct rn_addr *out);
  int (*dial)(void *ctx, const struct rn_addr *peer, uint32_t nth, bool urgent,
              struct rn_addr *out);
  uint32_t (*dial_spread)(void *ctx, const struct rn_addr *peer); /* as rn_pool_params.spread */
  void *source_ctx;
  /* Ends the sleep of another lcore; ctx is not used. */
  void (*wake)(void *ctx, uint32_t lcore_idx);
  /* As in struct rn_quic_params; ctx is not used. */
  void (*rand)(void *ctx, uint8_t *out, size_t n);
  struct rn_modules *modules; /* set by rn_modules_init */
};

struct rn_module {
  const char *name; /* in errors at start */

  /* Bytes of zeroed memory that the module's objects on all lcores share, a multiple of 64. NULL:
   * none. */
  size_t (*shared_bytes)(const struct rn_topo *t);
  /* Bytes of zeroed memory for the object of one lcore, a multiple of 64. 0: the configuration does
   * not ask for the module. */
  size_t (*footprint)(const struct rn_topo *t);
  /* Whether c needs the object. The object is made when the first such configuration is prepared,
   * so that its memory stays untouched until then. NULL: it is made at start. */
  bool (*is_needed)(const struct rn_config *c);
  /* Makes the object in self. RN_OK, or an error: then the data plane does not start. */
  int (*init)(void *self, const struct rn_module_env *env, void *shared);
  /* The configuration is about to change to next. Keys that are START in lib/schema/config.def are
   * the same. Prepares everything that configure needs, because configure cannot fail. May be
   * called again with another configuration, without configure in between. env: as in init. RN_OK,
   * or an error: no lcore takes next. Writes the reason to why, unless the error says enough. NULL:
   * there is nothing to prepare. */
  int (*prepare)(void *self, const struct rn_module_env *env, const struct rn_config *next,
                 char *why, size_t why_bytes);
  /* env->topo->config has changed to the configuration that prepare got last. It was overwritten in
   * place. NULL: the module reads values where it uses them. */
  void (*configure)(void *self, const struct rn_module_env *env);
  /* The descriptor that the module has from rpcnetd (topo/topo.h); -1: it is not there. NULL: the
   * module needs none. */
  int (*descriptor)(const struct rn_topo *t);
  /* Starts things that exist once per process, such as a thread. fd: as descriptor returned, else
   * -1. Called when all lcores have their objects, before privileges are dropped. RN_OK, or an
   * error: then the data plane does not start. NULL: there is nothing to start. */
  int (*start)(void *shared, const struct rn_topo *t, int fd);

  uint64_t messages; /* messages that it wants from control: RN_MODULE_WANTS of each type, or'ed */
  /* Handles such a message. RN_OK, or an error if the message makes no sense: the error is counted,
   * and no further module gets the message. */
  int (*message)(void *self, const struct rn_msg *m);

  /* Copies the module's counters to its groups of *out, which start at zero. Adds them if modules
   * share the group. Called each millisecond, and before each sleep. NULL: the module has no
   * counters. */
  void (*publish)(void *self, struct rn_lcore_stats *out);
  /* Gives back pages that it no longer needs. Called several times a second, unless the lcore keeps
   * its pages. NULL: there are none. */
  void (*tidy)(void *self, void (*give_back)(void *mem, size_t n));

  /* For modules that poll rings or the like. Set all three, or none of them. Called only while
   * rn_modules_watch has them switched on. */

  /* Called in each turn of the lcore, after datagrams and messages from control. Returns how much
   * work there was. */
  uint32_t (*turn)(void *self);
  /* The lcore is going to sleep. Returns a descriptor that becomes readable when there is work. -1:
   * there is work already, so the lcore does not sleep. */
  int (*sleep)(void *self);
  /* The lcore is awake again, for whatever reason. rang: the descriptor was readable. Not called
   * after a sleep that returned -1. */
  void (*awake)(void *self, bool rang);

  /* System calls that the module makes after privileges were dropped, beyond those of every lcore
   * (sandbox.c). NULL: none. */
  const struct rn_sys_calls *calls;
};

#define RN_MODULE_WANTS(NAME) (UINT64_C(1) << RN_MSG_##NAME)

#define RN_MODULE(name) extern const struct rn_module rn_module_##name;
#include "dataplane/modules.def"

/* modules.def as a list, NULL-terminated. */
extern const struct rn_module *const rn_module_list[];

/* The objects of one lcore. */
struct rn_modules {
  const struct rn_module *const *list;
  struct rn_module_env env;
  void *self[RN_MODULES_MAX]; /* by place in list; NULL: not configured, or not made yet */
  void *unmade[RN_MODULES_MAX], *shared[RN_MODULES_MAX]; /* for init, while it is not needed */
  uint32_t watched; /* modules whose turn, sleep and awake are called, a bit for each place */
  const struct rn_module *last; /* the last one that had work in its turn, or got a message */
  /* A module sets this in its turn if it has woken a process that has not answered yet. The process
   * may need this core, so the lcore may hand it over before it sends (idle.h). The lcore clears
   * this. */
  bool awaits_process;
  bool naps; /* for the modules' sleep: it lasts at most RN_IDLE_HAND_OVER_NS */
};

/* Allocates the memory that modules share, by place in list. memory: as rn_lcore_memory. RN_OK, or
 * RN_ERR_SYS: out of memory. */
int rn_modules_share(const struct rn_module *const *list, const struct rn_topo *t,
                     void *(*memory)(size_t bytes), void *out[RN_MODULES_MAX]);

/* Makes the objects of one lcore. env is copied; shared comes from rn_modules_share. RN_OK, or a
 * module's error, with the module's name in why. */
int rn_modules_init(struct rn_modules *m, const struct rn_module *const *list,
                    const struct rn_module_env *env, void *(*memory)(size_t bytes),
                    void *const shared[RN_MODULES_MAX], char *why, size_t why_bytes);

/* Calls start of each module that is configured. Errors as rn_modules_init. */
int rn_modules_start(const struct rn_module *const *list, const struct rn_topo *t,
                     void *const shared[RN_MODULES_MAX], char *why, size_t why_bytes);

/* Calls prepare of all modules, until one has an error. Errors as rn_modules_init; after an error,
 * the configuration in use stays. To drop a prepared configuration, prepare the one in use. */
int rn_modules_prepare(struct rn_modules *m, const struct rn_config *next, char *why,
                       size_t why_bytes);
/* Calls configure of all modules. The last rn_modules_prepare has returned RN_OK. */
void rn_modules_configure(struct rn_modules *m);

/* The object of a module; NULL: not configured, or not made yet. */
void *rn_modules_find(const struct rn_modules *m, const struct rn_module *which);

/* Passes a message from control to all modules that want it. RN_OK; RN_ERR_NOENT: no module wants
 * it; or the error of a module. */
int rn_modules_message(struct rn_modules *m, const struct rn_msg *msg);

/* Switches turn, sleep and awake of a module's object on or off; at first they are off. May be
 * called from anywhere on the lcore. */
void rn_modules_watch(struct rn_modules *m, const void *self, bool on);

/* Calls turn of each watched module. Returns how much work there was. */
uint32_t rn_modules_look(struct rn_modules *m);
static inline uint32_t rn_modules_turn(struct rn_modules *m) {
  return m->watched != 0 ? rn_modules_look(m) : 0;
}

/* Calls sleep of each watched module and writes the descriptors to fds. Returns how many, or -1 if
 * a module has work: then the lcore must not sleep. */
int rn_modules_sleep(struct rn_modules *m, struct pollfd fds[RN_MODULES_MAX]);
/* Call after an rn_modules_sleep that did not return -1, with the same fds. */
void rn_modules_awake(struct rn_modules *m, const struct pollfd fds[RN_MODULES_MAX]);

/* Fills in the counters of all modules. */
void rn_modules_publish(struct rn_modules *m, struct rn_lcore_stats *out);
