/* sdk/app/declared.h: what an application says about its methods before it adds them: their groups
 * and their descriptions. Hold the application's lock. */
#pragma once
#include <stddef.h>
#include <stdint.h>

struct rn_group;
struct rn_link;
struct rn_app_thread;

/* All zeros: nothing is declared. */
struct rn_declared {
  struct rn_group_rule *rules;
  struct rn_described *described; /* the oldest first */
};

/* As rpcnet_app_concurrency and rpcnet_app_describe. RN_OK, or RN_ERR_INVAL or RN_ERR_LIMIT with
 * the reason in w->trouble. */
int rn_declare_group(struct rn_app_thread *w, const char *methods, uint32_t places,
                     const char *group);
int rn_declare_description(struct rn_app_thread *w, const char *method, const char *text,
                           size_t len);

/* Takes a reference to the group of a method. NULL: it has none. */
struct rn_group *rn_declared_group(const struct rn_declared *d, const char *method);
/* Copies the descriptions that the link's node has not got yet to its annex. */
void rn_declared_publish(const struct rn_declared *d, struct rn_link *l);
void rn_declared_fini(struct rn_declared *d);
