/* control/host/cores.c */
#include "control/host/cores.h"

#include <limits.h>

#include "config/table.h"
#include "control/host/cgroup.h"
#include "sys/cpuset.h"

/* What speaks against a core. Each reason outweighs all earlier ones together. */
enum cost {
  BESIDE_FIRST = 1, /* on the physical core of the first one, where other processes tend to run */
  IS_FIRST = 2,
  BESIDE_LCORE = 4, /* on the physical core of another lcore */
  NOT_ISOLATED = 8,
  FAR = 16,     /* on another NUMA node */
  IS_LAST = 32, /* the node's other processes would have no core left */
};

struct choice {
  struct rn_cores left;
  cpu_set_t near, beside_first, beside_lcore;
  size_t first;
};

static int count_both(const cpu_set_t *a, const cpu_set_t *b) {
  cpu_set_t both;
  CPU_AND(&both, a, b);
  return CPU_COUNT(&both);
}

static cpu_set_t cores_of_node(const struct rn_host *h, int node) {
  char path[RN_HOST_PATH_BYTES];
  return rn_host_list("", rn_host_path(h, path, RN_HOST_NODE "%d/cpulist", node));
}

static cpu_set_t siblings_of(const struct rn_host *h, size_t core) {
  char path[RN_HOST_PATH_BYTES];
  return rn_host_list(
      "", rn_host_path(h, path, RN_HOST_CPUS "cpu%zu/topology/thread_siblings_list", core));
}

static cpu_set_t cores_that_are(const struct rn_host *h, const char *what) {
  char path[RN_HOST_PATH_BYTES];
  return rn_host_list("", rn_host_path(h, path, RN_HOST_CPUS "%s", what));
}

int rn_cores_node(const struct rn_host *h, int32_t core) {
  if (core < 0 || !rn_host_has(h, RN_HOST_NODE "1"))
    return -1;
  for (int node = 0; node < RN_HOST_NODES_MAX; node++) {
    if (rn_host_has(h, RN_HOST_NODE "%d/cpu%d", node, core))
      return node;
  }
  return -1;
}

int rn_cores_card_node(const struct rn_host *h) {
  struct rn_host first = { .root = h->root, .ops = h->ops, .cfg = h->cfg };
  rn_card_find(&first);
  return first.card.numa_node < RN_HOST_NODES_MAX ? (int)first.card.numa_node : -1;
}

void rn_cores_find(const struct rn_host *h, struct rn_cores *out) {
  const cpu_set_t tickless = cores_that_are(h, "nohz_full");
  cpu_set_t cpuset;
  if (!rn_cgroup_cores(h, &cpuset) && h->ops->cpuset(&cpuset) != 0)
    cpuset = cores_that_are(h, "online");
  out->isolated = cores_that_are(h, "isolated");
  CPU_OR(&out->isolated, &out->isolated, &tickless);
  CPU_AND(&out->isolated, &out->isolated, &cpuset);
  out->affinity = rn_cgroup_allowed(h, "Cpus_allowed_list:");
  CPU_AND(&out->affinity, &out->affinity, &cpuset);
  if (CPU_COUNT(&out->affinity) == 0) /* not known: what the kernel gives a new process */
    CPU_XOR(&out->affinity, &cpuset, &out->isolated);
  /* An affinity has isolated cores only if somebody has named them. Then it is the whole offer. */
  out->usable = out->affinity;
  if (count_both(&out->affinity, &out->isolated) == 0)
    CPU_OR(&out->usable, &out->usable, &out->isolated);
}

/* The card's NUMA node, if it has a usable core. Otherwise the first one that has room for most
 * lcores, counting isolated cores first. */
static cpu_set_t near_cores(const struct rn_host *h, const struct rn_cores *c) {
  const int wanted = (int)h->cfg->lcores.count;
  cpu_set_t best = cores_of_node(h, rn_cores_card_node(h));
  if (count_both(&best, &c->usable) > 0)
    return best;
  for (int node = 0, best_score = 0; node < RN_HOST_NODES_MAX; node++) {
    cpu_set_t here = cores_of_node(h, node);
    CPU_AND(&here, &here, &c->usable);
    const int all = CPU_COUNT(&here), isolated = count_both(&here, &c->isolated);
    const int score =
        (isolated < wanted ? isolated : wanted) * (wanted + 1) + (all < wanted ? all : wanted);
    if (score > best_score) {
      best = here;
      best_score = score;
    }
  }
  return best;
}

static int cost_of(const struct choice *c, size_t core) {
  const bool is_last = CPU_ISSET(core, &c->left.affinity) && CPU_COUNT(&c->left.affinity) == 1;
  return (CPU_ISSET(core, &c->beside_first) ? BESIDE_FIRST : 0) |
         (core == c->first ? IS_FIRST : 0) |
         (CPU_ISSET(core, &c->beside_lcore) ? BESIDE_LCORE : 0) |
         (CPU_ISSET(core, &c->left.isolated) ? 0 : NOT_ISOLATED) |
         (CPU_ISSET(core, &c->near) ? 0 : FAR) | (is_last ? IS_LAST : 0);
}

static int32_t take_best(const struct rn_host *h, struct choice *c) {
  size_t best = 0;
  int best_cost = INT_MAX;
  for (size_t core = 0; core < CPU_SETSIZE; core++) {
    if (CPU_ISSET(core, &c->left.usable) && cost_of(c, core) < best_cost) {
      best = core;
      best_cost = cost_of(c, core);
    }
  }
  const cpu_set_t siblings = siblings_of(h, best);
  CPU_OR(&c->beside_lcore, &c->beside_lcore, &siblings);
  CPU_CLR(best, &c->left.usable);
  CPU_CLR(best, &c->left.affinity);
  return (int32_t)best;
}

bool rn_cores_choose(const struct rn_host *h, int32_t out[RN_CONFIG_LCORES_MAX]) {
  const struct rn_config_lcores *l = &h->cfg->lcores;
  const bool is_auto = rn_config_cores_are_auto(l);
  struct choice c = { 0 };
  for (uint32_t i = 0; i < RN_CONFIG_LCORES_MAX; i++)
    out[i] = !is_auto && i < l->cores_count ? (int32_t)l->cores[i] : -1;
  if (!is_auto)
    return true;
  rn_cores_find(h, &c.left);
  if (CPU_COUNT(&c.left.usable) < (int)l->count)
    return false;
  c.near = near_cores(h, &c.left);
  while (c.first < CPU_SETSIZE && !CPU_ISSET(c.first, &c.left.affinity))
    c.first++;
  c.beside_first = siblings_of(h, c.first);
  for (uint32_t i = 0; i < l->count; i++)
    out[i] = take_best(h, &c);
  return true;
}

struct rn_word rn_cores_text(const int32_t cores[RN_CONFIG_LCORES_MAX]) {
  struct rn_word list;
  cpu_set_t set;
  CPU_ZERO(&set);
  for (uint32_t i = 0; i < RN_CONFIG_LCORES_MAX && cores[i] >= 0; i++)
    CPU_SET((size_t)cores[i], &set);
  rn_sys_cpuset_text(&set, list.text, sizeof(list.text));
  return list;
}
