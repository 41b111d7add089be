/* control/node/feature.h: the parts of rpcnet-control around its core (node.c, main.c,
 * configure.c).
 *
 * A feature is one constant structure in a file of its own, and a line in features.def. The core
 * knows no feature by name. A feature keeps its state in its file, or in struct rn_node if others
 * read it. Any hook may be NULL. All hooks run on the event loop's thread. */
#pragma once
#include <yyjson.h>

#include "control/shared/parent_msg.h"
#include "ring/msg.h"
#include "topo/topo.h"

struct rn_node;
struct rn_packing;
struct rn_startup;

struct rn_feature {
  /* Takes what the feature needs of the loaded files. RN_OK, or an error: the process ends. The
   * feature logs the reason, if it has one. */
  int (*load)(struct rn_node *n, struct rn_startup *s);
  /* A data plane is about to be started or adopted. From now on, messages may come. */
  void (*init)(struct rn_node *n);
  /* Adds handles to n->loop, which runs next. RN_OK, or an error: the process ends. */
  int (*start)(struct rn_node *n, const struct rn_startup *s);
  /* The loop has ended. Features end in reverse order, while the region is still mapped. */
  void (*fini)(struct rn_node *n);

  /* Sets the texts for the region of a new data plane. */
  void (*describe)(const struct rn_node *n, struct rn_topo_blobs *texts);
  /* Control has attached to the rings of a new or adopted data plane. */
  void (*attach)(struct rn_node *n);
  /* Every lcore has sent READY. */
  void (*serving)(struct rn_node *n);
  /* The port of a data plane that serves has a new address, n->lcores[0].addr. */
  void (*moved)(struct rn_node *n);
  /* The data plane has ended. Its region is still mapped. */
  void (*lost)(struct rn_node *n);

  /* Messages of lcores, messages of rpcnetd, and rpcnetd's replies by the type of the request. A
   * hook gets the types in its mask. Only one feature may use and close the descriptors of a
   * message; fd is -1 if a reply has none. */
  uint64_t messages, parent_messages, replies;
  void (*message)(struct rn_node *n, uint32_t lcore_idx, const struct rn_msg *m);
  void (*parent)(struct rn_node *n, const struct rn_parent_msg *m, const int *fds, size_t fd_count);
  void (*reply)(struct rn_node *n, const struct rn_parent_msg *m, int fd);

  /* n->config has replaced `before`. All features withdraw what is no longer configured; then all
   * apply what is new. So a value may move from the keys of one feature to those of another. */
  void (*withdraw)(struct rn_node *n, const struct rn_config *before);
  void (*configure)(struct rn_node *n, const struct rn_config *before);
  /* Called once a second, when n->lcores has fresh statistics. */
  void (*tick)(struct rn_node *n, uint64_t now_ns);

  /* An upgrade begins: takes no new work. False: not ready to pack yet; it is called again soon. */
  bool (*pause)(struct rn_node *n);
  /* Adds the state for the next control process to the parcel. */
  void (*pack)(const struct rn_node *n, struct rn_packing *p);
};

#define RN_FEATURE_WANTS(NAME)        (UINT64_C(1) << RN_MSG_##NAME)
#define RN_FEATURE_WANTS_PARENT(NAME) (UINT64_C(1) << RN_PARENT_##NAME)

#define RN_FEATURE(folder, name) extern const struct rn_feature rn_feature_##name;
#include "control/node/features.def"

/* features.def as a list, NULL-terminated. */
extern const struct rn_feature *const rn_feature_list[];

/* Runs the next statement for each feature *f of node n that has this hook. */
#define RN_FEATURES_WITH(n, hook)                                                                  \
  for (const struct rn_feature *const *f = (n)->features; *f != NULL; f++)                         \
    if ((*f)->hook != NULL)
