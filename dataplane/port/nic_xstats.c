/* dataplane/port/nic_xstats.c: copies a card's extended statistics to shared memory. DPDK's own
 * tools cannot read them, because the data plane has no telemetry socket and shares no memory with
 * secondary processes. */
#include "dataplane/port/nic.h"

#include <stdlib.h>

#include <rte_ethdev.h>

#include "sys/clock.h"
#include "topo/xstats.h"

/* Names are read each time, because a driver may add counters while it runs. After a failure the
 * page keeps its values, and their age shows it. */
static void copy_xstats(const struct rn_nic *nic, uint64_t now_ns) {
  const int room = rte_eth_xstats_get_names(nic->ethdev, NULL, 0);
  if (room <= 0)
    return;
  struct rte_eth_xstat_name *names = calloc((size_t)room, sizeof(*names));
  struct rte_eth_xstat *values = calloc((size_t)room, sizeof(*values));
  const int named = names != NULL && values != NULL
                        ? rte_eth_xstats_get_names(nic->ethdev, names, (unsigned int)room)
                        : 0;
  const int count =
      named > 0 && named <= room ? rte_eth_xstats_get(nic->ethdev, values, (unsigned int)room) : 0;
  if (count > 0 && count <= room) {
    struct rn_xstats_round pass = { .page = nic->xstats };
    for (int i = 0; i < count && i < named; i++)
      rn_xstats_put(&pass, names[i].name, values[i].value);
    rn_xstats_end(&pass, now_ns);
  }
  free(values);
  free(names);
}

void rn_nic_publish(struct rn_nic *nic, uint64_t now_ns) {
  if (nic->xstats == NULL || now_ns < nic->xstats_due_ns)
    return;
  if (nic->xstats_due_ns == 0)
    rn_xstats_open(nic->xstats, nic->name, nic->interface, now_ns);
  nic->xstats_due_ns = now_ns + RN_NS_PER_S;
  /* mlx5 would open sockets to ask its kernel driver, which the sandbox refuses. */
  if (nic->interface[0] == '\0')
    copy_xstats(nic, now_ns);
}
