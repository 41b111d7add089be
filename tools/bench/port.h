/* tools/bench/port.h: a client's datagrams over a port of the data plane instead of a UDP socket,
 * with the same drivers and frames as a node.
 *
 * Without an address in spec, the kernel keeps the interface (shared mode): we use the interface's
 * address with a UDP port of our own. af_packet needs NET_RAW and NET_ADMIN, and for the XDP
 * program BPF or SYS_ADMIN; vhost_user needs nothing. */
#pragma once
#include <stddef.h>
#include <stdint.h>

#include "client/socket/io.h"
#include "config/config.h"

#define BENCH_QUEUES_MAX RN_CONFIG_LCORES_MAX

struct bench_port; /* one queue */

extern const struct rn_client_io bench_port_io; /* its ctx is a struct bench_port */

/* Once per process. Opens a queue for each of count threads, to out[0..count). Answers to a queue's
 * client come back to that queue. spec: DRIVER:DEVICE[,ADDRESS/BITS], such as af_packet:eth0 or
 * vhost_user:/run/vhost/a.sock,192.0.2.9/24. to: the server, which has to run if count is above 1.
 * mtu: as the key port.mtu. udp_port: the first port to send from. RN_OK, or an error with why. */
int bench_port_open(const char *spec, uint32_t mtu, const struct rn_addr *to, uint16_t udp_port,
                    uint32_t count, struct bench_port *out[], char *why, size_t why_bytes);
/* Called by the thread that uses the queue from now on, if another thread opened it. */
void bench_port_adopt(void);
/* Largest UDP payload that fits the port's MTU. */
uint32_t bench_port_payload(const struct bench_port *p);
