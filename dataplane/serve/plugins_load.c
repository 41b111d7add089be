/* dataplane/serve/plugins_load.c: loads plugins, and has the functions of app.h that their setup
 * uses. */
#include "dataplane/serve/plugins.h"

#include <dlfcn.h>
#include <stdio.h>
#include <string.h>

#include "dataplane/serve/plugins_priv.h"
#include "schema/builtin.h"
#include "sys/log.h"
#include "util/err.h"
#include "util/text.h"
#include "wire/describe.h"

struct plugin_table plugins_table;

/* Static, because a plugin may keep the pointer after its setup. */
static struct rpcnet_app {
  char error[256]; /* the first one */
} setup_app;
static _Thread_local bool in_setup;

/* ---- app.h ---- */

static bool is_declared(const char *name) {
  for (uint32_t i = 0; i < plugins_table.decl_count; i++) {
    if (strcmp(plugins_table.decls[i].name, name) == 0)
      return true;
  }
  return false;
}

/* Why a method cannot have this name; NULL: it can. */
static const char *name_fault(const char *name, size_t least) {
  const size_t len = strlen(name);
  if (len < least || len > RN_WIRE_NAME_BYTES_MAX || !rn_text_printable(name, len))
    return "a name has 1 to 1,023 printable bytes, that of a streaming method at least 3";
  if (rn_builtin_keeps(name))
    return "the name is taken by a built-in method";
  if (is_declared(name))
    return "the name is taken by a plugin";
  if (plugins_table.decl_count == PLUGINS_METHODS_MAX)
    return "all plugins together serve at most 256 methods";
  return NULL;
}

/* Adds a method. Either unary or events is given. */
static int declare(const char *name, rpcnet_handler *unary,
                   const struct rpcnet_stream_events *events, bool is_idempotent) {
  if (!in_setup) {
    atomic_fetch_add_explicit(&plugins_table.strays, 1, memory_order_relaxed);
    return RPCNET_ERROR;
  }
  if (setup_app.error[0] != '\0')
    return RPCNET_ERROR;
  name = name != NULL ? name : "";
  if (rn_is_describer(name, strlen(name)) && is_declared(name))
    return RPCNET_OK; /* plugins that serve different methods of a service share its describer */
  const char *fault = name_fault(name, events != NULL ? RN_WIRE_STREAM_NAME_MIN : 1);
  if (unary == NULL && events == NULL)
    fault = "it has no handler";
  if (events != NULL && events->size != sizeof(*events))
    fault = "its events do not begin with RPCNET_SIZE";
  if (fault != NULL) {
    snprintf(setup_app.error, sizeof(setup_app.error), "method %.100s: %s", name, fault);
    return RPCNET_ERROR;
  }
  struct plugin_decl *d = &plugins_table.decls[plugins_table.decl_count++];
  *d = (struct plugin_decl){ .plugin_idx = plugins_table.count,
                             .unary = unary,
                             .is_idempotent = is_idempotent };
  if (events != NULL)
    d->events = *events;
  memcpy(d->name, name, strlen(name) + 1);
  return RPCNET_OK;
}

int rpcnet_app_unary(struct rpcnet_app *app, const char *name, rpcnet_handler *handler) {
  (void)app;
  return declare(name, handler, NULL, false);
}

/* A plugin cannot die alone, so only a client that has lost the node uses this mark. */
int rpcnet_app_idempotent(struct rpcnet_app *app, const char *name, rpcnet_handler *handler) {
  (void)app;
  return declare(name, handler, NULL, true);
}

int rpcnet_app_stream(struct rpcnet_app *app, const char *name,
                      const struct rpcnet_stream_events *events) {
  (void)app;
  return declare(name, NULL, events, false);
}

int rpcnet_app_concurrency(struct rpcnet_app *app, const char *methods, uint32_t places,
                           const char *group) {
  (void)app, (void)methods, (void)places, (void)group;
  if (in_setup && setup_app.error[0] == '\0')
    snprintf(setup_app.error, sizeof(setup_app.error),
             "a plugin cannot declare a concurrency: run the service as an application");
  return RPCNET_ERROR;
}

/* A plugin never blocks, so its describer answers at once. */
int rpcnet_app_describe(struct rpcnet_app *app, const char *method, const char *text, size_t len) {
  (void)app, (void)method, (void)text, (void)len;
  return RPCNET_OK;
}

const char *rpcnet_app_error(const struct rpcnet_app *app) {
  (void)app;
  return in_setup ? setup_app.error : "a plugin can add methods only in its setup";
}

/* ---- loading ---- */

static int refuse(const char *path, const char *reason, char *why, size_t why_bytes) {
  snprintf(why, why_bytes, "plugin %s: %s", path, reason);
  return RN_ERR_CONFIG;
}

int rn_plugins_add(const struct rpcnet_plugin *plugin, const char *path, char *why,
                   size_t why_bytes) {
  struct plugin_table *t = &plugins_table;
  const uint32_t decls_before = t->decl_count;
  RN_ASSERT(t->count < RN_CONFIG_PLUGINS_MAX);
  if (plugin->abi_major != RPCNET_PLUGIN_ABI_MAJOR || plugin->abi_minor > RPCNET_PLUGIN_ABI_MINOR) {
    snprintf(why, why_bytes,
             "plugin %s: it was built for ABI %u.%u, but this node has ABI %u.%u. Build it with "
             "this node's headers",
             path, plugin->abi_major, plugin->abi_minor, RPCNET_PLUGIN_ABI_MAJOR,
             RPCNET_PLUGIN_ABI_MINOR);
    return RN_ERR_CONFIG;
  }
  if (plugin->size < sizeof(*plugin) || plugin->name == NULL || plugin->setup == NULL)
    return refuse(path, "its rpcnet_plugin is incomplete: use RPCNET_SERVICE", why, why_bytes);
  setup_app.error[0] = '\0';
  in_setup = true;
  const int status = plugin->setup(&setup_app);
  in_setup = false;
  if (status != RPCNET_OK && setup_app.error[0] == '\0')
    snprintf(setup_app.error, sizeof(setup_app.error), "its setup failed with %d", status);
  if (setup_app.error[0] != '\0') {
    t->decl_count = decls_before;
    return refuse(path, setup_app.error, why, why_bytes);
  }
  t->plugins[t->count].name = plugin->name;
  t->plugins[t->count].takes_empty = plugin->abi_minor >= 2;
  t->plugins[t->count++].path = path;
  rn_info("plugin %s loaded from %s: %u method(s)", plugin->name, path,
          t->decl_count - decls_before);
  return RN_OK;
}

/* The loader's last error, without the name of the descriptor. */
static const char *loader_error(const char *file) {
  const char *text = dlerror();
  const size_t len = strlen(file);
  return strncmp(text, file, len) == 0 && text[len] == ':' ? text + len + 2 : text;
}

int rn_plugins_load(int fd, const char *path, char *why, size_t why_bytes) {
  char file[32], missing[256] = "";
  snprintf(file, sizeof(file), "/proc/self/fd/%d", fd);
  void *object = dlopen(file, RTLD_NOW | RTLD_LOCAL);
  if (object == NULL) {
    /* A plugin of another ABI may need functions that this node lacks. Then the versions are the
     * better explanation, so look at them. */
    snprintf(missing, sizeof(missing), "%s", loader_error(file));
    object = dlopen(file, RTLD_LAZY | RTLD_LOCAL);
  }
  const struct rpcnet_plugin *plugin = object != NULL ? dlsym(object, "rpcnet_plugin") : NULL;
  const bool is_other = plugin != NULL && (plugin->abi_major != RPCNET_PLUGIN_ABI_MAJOR ||
                                           plugin->abi_minor > RPCNET_PLUGIN_ABI_MINOR);
  if (missing[0] != '\0' && !is_other)
    return refuse(path, missing, why, why_bytes);
  if (plugin == NULL)
    return refuse(path,
                  "it has no symbol rpcnet_plugin: use RPCNET_SERVICE, and the options from "
                  "pkg-config rpcnet-plugin",
                  why, why_bytes);
  return rn_plugins_add(plugin, path, why, why_bytes);
}

void rn_plugins_forget(void) {
  plugins_table.count = plugins_table.decl_count = 0;
  plugins_table.strays = 0;
}
