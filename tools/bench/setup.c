/* tools/bench/setup.c: a client and the params from the options. */
#include "bench.h"
#include "client/socket/udp.h"
#include "port.h"
#include "cert/pem.h"
#include "sys/read_file.h"
#include "util/err.h"
#include "wire/rpc.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FILE_BYTES_MAX ((size_t)4 << 20)
#define SLEEP_MS       10 /* argument of the method sleep */

struct file {
  char *text; /* NULL: not given */
  size_t bytes;
};

/* Reads the file; does nothing if path is NULL. RN_OK, or RN_ERR_NOENT with why. */
static int read_file(const char *path, struct file *out, char *why, size_t why_bytes) {
  if (path == NULL)
    return RN_OK;
  out->text = rn_sys_read_path(path, FILE_BYTES_MAX, &out->bytes);
  if (out->text == NULL) {
    snprintf(why, why_bytes, "%s: %s", path,
             errno == EFBIG ? "larger than 4 MiB, the limit for such a file" : strerror(errno));
    return RN_ERR_NOENT;
  }
  out->bytes = rn_pem_clean(out->text, out->bytes);
  return RN_OK;
}

static void forget(struct file *f) {
  if (f->text != NULL)
    explicit_bzero(f->text, f->bytes);
  free(f->text);
}

/* It is not sampled, as most traces are. */
const struct rpcnet_trace bench_trace = { .trace_id = { 'b', 'e', 'n', 'c', 'h' },
                                          .span_id = { 1 } };
static const char token[100 - sizeof("authorization") + 1] = "Bearer ";
const struct rpcnet_metadata bench_metadata = { "authorization", token, sizeof(token) };

const struct rn_context *bench_context_of(const struct bench_options *o) {
  static _Thread_local uint8_t fields[128];
  static _Thread_local struct rn_context full;
  if (o->context != BENCH_FULL_CONTEXT)
    return NULL;
  if (full.has == 0) {
    full = (struct rn_context){ .has = RN_HAS(TIME_LEFT) | RN_HAS(TRACE) | RN_HAS(METADATA),
                                .trace = bench_trace,
                                .time_left_ns = o->timeout_ns,
                                .fields.data = fields };
    (void)rn_metadata_add(fields, sizeof(fields), &full.fields.len, bench_metadata.key, token,
                          sizeof(token));
  }
  return &full;
}

uint8_t *bench_payload_new(const struct bench_options *o) {
  const uint32_t bytes = o->payload_bytes > o->beside_bytes ? o->payload_bytes : o->beside_bytes;
  uint8_t *payload = calloc(1, bytes + 1);
  if (payload == NULL)
    return NULL;
  for (uint32_t i = 0; i < bytes; i++)
    payload[i] = (uint8_t)(i * 31 + 1);
  if (strcmp(o->method, "compute") == 0 && o->payload_bytes >= 4)
    rn_wire_put_u32(payload, 1000);
  if (strcmp(o->method, "sleep") == 0 && o->payload_bytes >= 8)
    rn_wire_put_u64(payload, SLEEP_MS);
  return payload;
}

/* Sets the io of cfg, and the address of each connection. RN_OK, or RN_ERR_SYS with errno set. */
static int open_io(const struct bench_options *o, struct rn_client_config *cfg,
                   struct rn_addr *from) {
  struct rn_udp *udp = NULL;
  if (o->queue != NULL) {
    bench_port_adopt();
    cfg->io = &bench_port_io;
    cfg->io_ctx = o->queue;
    cfg->max_udp_payload = bench_port_payload(o->queue);
  } else {
    if (rn_udp_open(&cfg->local, &udp) != RN_OK)
      return RN_ERR_SYS;
    cfg->io = &rn_client_io_udp;
    cfg->io_ctx = udp;
  }
  const bool crowd = udp != NULL && o->own_ports && o->connections > 1;
  for (uint32_t i = 0; i < o->connections; i++) {
    from[i] = *cfg->io->local(cfg->io_ctx);
    if (o->queue != NULL && !o->shares_port)
      from[i].port = bench_port_udp_port(o->queue, i);
    if (crowd && rn_udp_crowd_add(udp, &o->target, &from[i]) != RN_OK) {
      rn_udp_close(udp);
      return RN_ERR_SYS;
    }
  }
  return RN_OK;
}

int bench_client_new(const struct bench_options *o, uint32_t conns, uint32_t calls,
                     const struct rn_client_events *ev, void *user, struct rn_client **out,
                     struct rn_addr **from, char *why, size_t why_bytes) {
  struct rn_client_config cfg;
  struct file ca = { 0 }, cert = { 0 }, key = { 0 };
  rn_client_defaults(&cfg);
  cfg.local.family = o->target.family;
  cfg.conns = conns;
  cfg.calls = calls;
  cfg.cc = o->congestion;
  cfg.resume = o->resume;
  cfg.offer_blocks = o->context != BENCH_NO_CONTEXT;
  cfg.spin_ns = o->spin_ns;
  int err = read_file(o->ca_file, &ca, why, why_bytes);
  if (err == RN_OK)
    err = read_file(o->cert_file, &cert, why, why_bytes);
  if (err == RN_OK)
    err = read_file(o->key_file, &key, why, why_bytes);
  cfg.ca_pem = ca.text;
  cfg.ca_pem_bytes = ca.bytes;
  /* A session that is verified in this way cannot be resumed. */
  cfg.trusts_dev = o->is_dev && o->ca_file == NULL && !o->resume;
  cfg.cert_pem = cert.text;
  cfg.cert_pem_bytes = cert.bytes;
  cfg.cert_name = o->cert_file;
  cfg.key_pem = key.text;
  cfg.key_pem_bytes = key.bytes;
  cfg.key_name = o->key_file;
  *from = calloc(o->connections, sizeof(**from));
  if (err == RN_OK && (*from == NULL || open_io(o, &cfg, *from) != RN_OK)) {
    snprintf(why, why_bytes, "UDP socket: %s", strerror(errno));
    err = RN_ERR_SYS;
  }
  if (err == RN_OK)
    err = rn_client_new(&cfg, ev, user, out, why, why_bytes);
  forget(&ca);
  forget(&cert);
  forget(&key);
  return err;
}
