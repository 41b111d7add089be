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
#include "traffic.h"

#define BENCH_QUEUES_MAX RN_CONFIG_LCORES_MAX

struct bench_port; /* one queue */

extern const struct rn_client_io bench_port_io; /* its ctx is a struct bench_port */

/* The configuration for DRIVER:DEVICE[,ADDRESS/BITS], such as af_packet:eth0 or
 * vhost_user:/run/vhost/a.sock,192.0.2.9/24, with `count` queues. mtu: as the key port.mtu. RN_OK,
 * or RN_ERR_INVAL with why. */
int bench_port_parse(const char *spec, uint32_t mtu, uint32_t count, struct rn_config *out,
                     char *why, size_t why_bytes);
/* Once per process. Opens a queue for each of count threads, to out[0..count), by the sections
 * port, lcores and memory of cfg. Answers to a queue's UDP ports come back to that queue. to: the
 * server, which has to run if count is above 1. flows: UDP ports that are wanted; there are at most
 * 64. RN_OK, or an error with why. */
int bench_port_open(const struct rn_config *cfg, const struct rn_addr *to, uint32_t flows,
                    uint32_t count, struct bench_port *out[], char *why, size_t why_bytes);
/* How many UDP ports the queue has, and the one for its nth connection. */
uint32_t bench_port_udp_ports(const struct bench_port *p);
uint16_t bench_port_udp_port(const struct bench_port *p, uint32_t nth);
/* The core for the queue's thread; -1: any. */
int32_t bench_port_core(const struct bench_port *p);
/* Frames that the queue had no room for so far, in either direction. For its thread. */
uint64_t bench_port_dropped(struct bench_port *p);
void bench_link_of_port(const struct bench_port *p, struct bench_link *out);
/* Called by the thread that uses the queue from now on, if another thread opened it. */
void bench_port_adopt(void);
/* Largest UDP payload that fits the port's MTU. */
uint32_t bench_port_payload(const struct bench_port *p);
