/* include/rpcnet/plugin.h: one source for a service, as an application or as a plugin.
 *
 *   #include <rpcnet/plugin.h>
 *
 *   static void greet(struct rpcnet_call *c, const void *name, size_t len) {
 *     rpcnet_call_replyf(c, "Hello, %.*s!", (int)len, (const char *)name);
 *   }
 *
 *   static int setup(struct rpcnet_app *app) { return rpcnet_app_unary(app, "greet", greet); }
 *
 *   RPCNET_SERVICE("hello", setup);
 *
 *   cc hello.c $(pkg-config --cflags --libs rpcnet-app) -o hello
 *   cc hello.c $(pkg-config --cflags --libs rpcnet-plugin) -o hello.so
 *
 * The first command makes an application (app.h). The second makes a plugin: the node's data plane
 * loads it at start, and runs its handlers on the lcores. Name the file in plugins.load of the
 * node's configuration. Its usual place is `pkg-config --variable=plugindir rpcnet-plugin`. A new
 * version of the file needs a restart of the node.
 *
 * A plugin can use all of service.h. Of app.h it can use rpcnet_app_unary, rpcnet_app_idempotent,
 * rpcnet_app_stream, rpcnet_app_describe and rpcnet_app_error, and only in setup. It has no queue,
 * so rpcnet_app_concurrency fails. This is what differs:
 *
 * Trust: a plugin shares the memory of the data plane. Its crash ends all connections.
 *
 * Setup runs once in each data plane, before the node serves and before it drops its privileges.
 * Read files there. Start no threads. rpcnet_call_user returns NULL.
 *
 * Threads: handlers run on all lcores at the same time. Use _Thread_local or atomics for data that
 * changes. A call belongs to its lcore. In any other thread a function of service.h does nothing,
 * as for a finished call. plugins.misuse counts both mistakes.
 *
 * Finishing later: a handler may return without finishing its call. Any later handler or event on
 * the same lcore may finish it. A call that is never finished keeps its memory for ever.
 *
 * Context: if you first ask for a call's caller, metadata or trace after the call is cancelled, it
 * has none.
 *
 * Blocking: while a handler runs, its lcore serves nobody else. The node cannot stop a handler. It
 * counts and logs each run that takes longer than the plugin's budget.
 *
 * System calls: handlers can use malloc, free, clocks and functions that only compute. They cannot
 * open files or sockets, or start threads: the sandbox refuses that with EPERM.
 *
 * Names: rpc.access and rpc.methods hold as for any method. A route of a director that matches the
 * name comes first. Tags for directors go to cluster.tags: apps.tags are for applications only.
 *
 * Memory: rpcnet_call_alloc, rpcnet_call_room and rpcnet_call_keep use plugins.memory. The calls of
 * one client connection get at most half of it. */
#pragma once
#include <stdint.h>
#include <stdio.h>

#include <rpcnet/app.h>

/* A node loads a plugin if the major versions are equal, and the plugin's minor version is not
 * above the node's. A plugin that was built for version 1.1 or before gets no empty item: the call
 * fails. */
#define RPCNET_PLUGIN_ABI_MAJOR 1
#define RPCNET_PLUGIN_ABI_MINOR 3

/* What a plugin exports, under the name rpcnet_plugin. The first three fields never change. */
struct rpcnet_plugin {
  uint32_t size;
  uint16_t abi_major;
  uint16_t abi_minor;
  const char *name;
  /* Adds the methods. Returns RPCNET_OK; anything else: the service does not start. */
  int (*setup)(struct rpcnet_app *app);
};

#ifdef __cplusplus
#define RPCNET_EXTERN extern "C"
#else
#define RPCNET_EXTERN extern
#endif

/* Makes a service of a name and a setup function. Use it once, at file scope, with a semicolon.
 * Defines main, or the struct above with -DRPCNET_PLUGIN and in a test (testing.h). */
#if defined(RPCNET_PLUGIN) || defined(RPCNET_TESTING)
#define RPCNET_SERVICE(service_name, service_setup)                                                \
  RPCNET_EXTERN __attribute__((visibility("default"))) const struct rpcnet_plugin rpcnet_plugin;   \
  const struct rpcnet_plugin rpcnet_plugin = { sizeof(struct rpcnet_plugin),                       \
                                               RPCNET_PLUGIN_ABI_MAJOR, RPCNET_PLUGIN_ABI_MINOR,   \
                                               service_name, service_setup }
#else
#define RPCNET_SERVICE(service_name, service_setup)                                                \
  int main(void) {                                                                                 \
    static struct rpcnet_app_options rpcnet_options;                                               \
    rpcnet_options.size = sizeof(rpcnet_options);                                                  \
    rpcnet_options.name = service_name;                                                            \
    struct rpcnet_app *rpcnet_self = rpcnet_app_open(NULL, &rpcnet_options);                       \
    if (service_setup(rpcnet_self) == RPCNET_OK || *rpcnet_app_error(rpcnet_self) != '\0')         \
      return rpcnet_app_run(rpcnet_self); /* prints the error, if there is one */                  \
    fprintf(stderr, "%s: setup failed\n", rpcnet_options.name);                                    \
    rpcnet_app_close(rpcnet_self);                                                                 \
    return 1;                                                                                      \
  }                                                                                                \
  struct rpcnet_plugin
#endif
