/* control/host/addresses.h: what the kernel forgets when an interface's card is taken from it:
 * name, MAC address, MTU, addresses and routes. They are read and set with the program `ip`. For
 * init and fini (check.h); errors come with h->why. */
#pragma once
#include "control/host/host.h"

/* RN_OK if the machine can do without the card's interface. An error if the interface has a default
 * route or the caller's SSH session, or if other interfaces depend on it. */
int rn_addresses_unused(struct rn_host *h);

/* Adds the interface's settings to the object `kept`, in place of earlier ones. RN_OK or
 * RN_ERR_SYS. */
int rn_addresses_keep(struct rn_host *h, yyjson_mut_val *kept);

/* Prints the keys that give a node the addresses in kept, as comments among the steps. */
void rn_addresses_print(const struct rn_host *h, yyjson_mut_val *kept);

/* Gives the card's interface the settings in kept. RN_OK, or RN_ERR_SYS after it has tried all. */
int rn_addresses_restore(struct rn_host *h, yyjson_mut_val *kept);
