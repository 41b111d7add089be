/* dataplane/quic_of.c */
#include "dataplane/quic_of.h"

#include "quic/window.h"

#define IP_UDP_BYTES 48u /* IPv6 and UDP headers */

/* Longer than most pauses between the calls of an active client. */
#define PACK_AFTER_NS UINT64_C(3000000000)

#define PORT_MTU_MOST 9216u

static uint32_t largest_mtu(const struct rn_config_port *port) {
  return port->mtu != 0 ? port->mtu : PORT_MTU_MOST;
}

void rn_quic_of_config(const struct rn_config *cfg, struct rn_quic_limits *limits,
                       struct rn_quic_config *config) {
  const struct rn_config_quic *q = &cfg->quic;
  const struct rn_config_limits *l = &cfg->limits;
  *limits = (struct rn_quic_limits){ .conns = l->connections,
                                     .half_open = l->half_open,
                                     .sign_jobs = l->signing_queue,
                                     .streams = l->streams,
                                     .segs = l->send_segments,
                                     .bulk_segs = l->bulk_segments,
                                     .heap_bytes = l->connection_heap };
  *config = (struct rn_quic_config){
    .listen = true,
    .listen_port = (uint16_t)cfg->port.listen_port,
    .cc = q->congestion_control,
    .retry = q->retry,
    .idle_timeout_ns = q->max_idle_timeout_ns,
    .keep_alive_ns = q->keep_alive_interval_ns,
    .pack_after_ns = PACK_AFTER_NS,
    .packs_if_short = true,
    .stream_timeout_ns = q->stream_timeout_ns,
    .handshake_timeout_ns = q->handshake_timeout_ns,
    .sign_timeout_ns = q->signature_timeout_ns,
    .initial_rtt_ns = q->initial_rtt_ns,
    .max_ack_delay_ns = q->max_ack_delay_ns,
    .conn_window = q->connection_window,
    .stream_window = q->stream_window,
    .first_stream_window = RN_QUIC_FIRST_WINDOW,
    .max_streams_bidi = q->max_concurrent_streams,
    .max_stream_bandwidth = q->max_stream_bandwidth,
    .send_bytes = q->send_buffer != 0 ? (uint32_t)q->send_buffer : RN_QUIC_SEND_BYTES,
    .send_bytes_most = q->send_buffer != 0 ? 0 : RN_QUIC_SEND_BYTES_MOST,
    .max_udp_payload = largest_mtu(&cfg->port) - IP_UDP_BYTES,
    .pmtud = q->pmtud,
    .no_fast_paths = !q->fast_paths,
    .address_token_ns = q->address_token_lifetime_ns,
    .early_data = cfg->tls.early_data,
    .accept_blocks = true,
    .enforces_expiry = cfg->tls.enforce_expiry,
    .answers_per_s = l->stateless_answers,
    .prefix_handshakes_per_s = l->handshakes_per_prefix,
  };
}
