/* tests/unit/control/node_fix.h: rpcnet-control between rpcnetd and a data plane. The test plays
 * both: it has one end of the channel, and the lcores' ends of the rings in the region that control
 * makes. Include it in only one file of a program. */
#pragma once
#include "rn_test.h"

#include <poll.h>
#include <unistd.h>

#include "control/node/node.h"
#include "pem_files.h"
#include "sys/channel.h"
#include "sys/clock.h"
#include "sys/event.h"
#include "sys/memfd.h"
#include "topo/settings.h"
#include "util/err.h"

struct fix {
  struct rn_config cfg;
  struct rn_keys *keys;
  const char *ca, *peer_ca; /* NULL: none */
  struct rn_node node;
  uv_loop_t loop;
  int parent;     /* our end of the channel */
  uint32_t epoch; /* of the secret, when control starts */
  /* the data plane's view */
  int fds[2 + RN_TOPO_LCORES_MAX];
  size_t fd_count;
  struct rn_topo_view view;
  struct rn_ring_tx tx[2];
  struct rn_ring_rx rx[2];
  uint64_t settings[2]; /* the certificates that each lcore uses */
};

static char why[256];

static inline void make_config(struct rn_config *cfg) {
  static const char text[] =
      "port:\n  interface: eth0\nlcores:\n  count: 2\ntls:\n  cert: a\n  key: b\n"
      "limits:\n  signing_queue: 2\n";
  struct rn_config_errors *errs = rn_config_errors_new();
  if (rn_config_load_text("test", text, sizeof(text) - 1, cfg, errs) != RN_OK) {
    rn_config_errors_print(errs, stderr);
    fail();
  }
  rn_config_errors_free(errs);
}

static inline struct fix *fix_new(const char *kind, unsigned int bits, const char *group) {
  struct fix *f = calloc(1, sizeof(*f));
  struct pem_pair p;
  assert_non_null(f);
  make_config(&f->cfg);
  pem_pair_make(&p, kind, bits, group);
  assert_int_equal(rn_keys_load(p.cert_fd, "crt", p.key_fd, "key", &f->keys, why, sizeof(why)),
                   RN_OK);
  pem_pair_close(&p);
  assert_int_equal(uv_loop_init(&f->loop), 0);
  return f;
}

static inline char *copy_of_text(const char *text) { return text != NULL ? strdup(text) : NULL; }

/* Certificates with these keys and f's trust anchors. Takes a reference to the keys. */
static inline struct rn_certs certs_of(const struct fix *f, struct rn_keys *keys) {
  return (struct rn_certs){ .keys = rn_keys_hold(keys),
                            .ca_pem = copy_of_text(f->ca),
                            .ca_bytes = f->ca != NULL ? strlen(f->ca) : 0,
                            .peer_ca_pem = copy_of_text(f->peer_ca),
                            .peer_ca_bytes = f->peer_ca != NULL ? strlen(f->peer_ca) : 0 };
}

static inline void node_make(struct fix *f) {
  int pair[2];
  assert_int_equal(rn_sys_channel(pair), RN_OK);
  f->parent = pair[0];
  f->node = (struct rn_node){ .cfg = &f->cfg,
                              .certs = certs_of(f, f->keys),
                              .channel = pair[1],
                              .secrets.count = 1,
                              .epoch_base = 250 };
  f->node.secrets.of[0].epoch = f->epoch;
  f->node.loop = &f->loop;
  f->node.features = rn_feature_list;
}

static inline int node_init(struct fix *f, const struct rn_parent_msg *hello, const int *fds,
                            size_t count) {
  return rn_node_init(&f->node, hello, fds, count, why, sizeof(why));
}

static inline void node_close(struct fix *f) {
  rn_node_fini(&f->node);
  close(f->node.bell_fd);
  for (size_t i = 0; i < RN_TOPO_LCORES_MAX; i++)
    close(f->node.lcores[i].bell_fd);
  close(f->node.channel);
  close(f->parent);
}

static inline void drop_dataplane(struct fix *f) {
  rn_sys_unmap(f->view.base, f->view.bytes);
  for (size_t i = 0; i < f->fd_count; i++)
    close(f->fds[i]);
  f->fd_count = 0;
  f->view.base = NULL;
}

static inline void fix_free(struct fix *f) {
  drop_dataplane(f);
  node_close(f);
  uv_run(&f->loop, UV_RUN_DEFAULT);
  assert_int_equal(uv_loop_close(&f->loop), 0);
  rn_keys_free(f->keys);
  free(f);
}

/* Control's next request, which must be of this type. */
static inline struct rn_parent_msg expect(struct fix *f, enum rn_parent_type type) {
  struct rn_parent_msg m;
  size_t len;
  f->fd_count = sizeof(f->fds) / sizeof(f->fds[0]);
  assert_int_equal(rn_sys_recv(f->parent, &m, sizeof(m), &len, f->fds, &f->fd_count), RN_OK);
  assert_int_equal(len, sizeof(m));
  assert_string_equal(rn_parent_type_name(m.type), rn_parent_type_name(type));
  return m;
}

static inline void expect_nothing(struct fix *f) {
  struct pollfd p = { .fd = f->parent, .events = POLLIN };
  assert_int_equal(poll(&p, 1, 0), 0);
}

/* Attaches as a data plane, with the descriptors of START. */
static inline void attach(struct fix *f) {
  size_t bytes;
  void *map;
  assert_int_equal(rn_sys_memfd_check(f->fds[0], &bytes), RN_OK);
  assert_int_equal(rn_sys_map(f->fds[0], bytes, &map), RN_OK);
  assert_int_equal(rn_topo_attach(map, bytes, &f->view, why, sizeof(why)), RN_OK);
  for (uint32_t i = 0; i < 2; i++)
    assert_int_equal(rn_topo_lcore_rings(&f->view, i, &f->tx[i], &f->rx[i]), RN_OK);
  const struct rn_settings s = { &f->view.topo.config, rn_topo_texts(&f->view) };
  f->settings[0] = f->settings[1] = rn_settings_version(&s);
}

static inline void started(struct fix *f, uint32_t starts) {
  const struct rn_parent_msg m = {
    .type = RN_PARENT_REPLY, .arg = RN_PARENT_START, .pid = 4000 + starts, .starts = starts
  };
  assert_int_equal(rn_node_on_parent(&f->node, &m, NULL, 0), RN_OK);
}

static inline void ready(struct fix *f, uint32_t lcore) {
  const struct rn_msg_ready m = {
    .settings = f->settings[lcore], .pid = 4001, .lcore_idx = (uint16_t)lcore, .mtu = 1400
  };
  assert_int_equal(rn_msg_push(&f->tx[lcore], RN_MSG_READY, &m, NULL, 0), RN_OK);
  assert_true(rn_ring_must_wake(&f->tx[lcore]));
  rn_node_drain(&f->node);
}

/* A handshake on the lcore needs a signature with the key of these certificates. */
static inline void ask_signature_of(struct fix *f, uint32_t lcore, uint64_t job, uint16_t scheme,
                                    const struct rn_topo_blob *cert) {
  static const char context[] = "TLS 1.3, server CertificateVerify";
  const struct rn_msg_sign_req req = {
    .job = job, .lcore_idx = (uint16_t)lcore, .scheme = scheme, .key = rn_settings_key(cert)
  };
  uint8_t tbs[130];
  memset(tbs, 0x20, 64);
  memcpy(tbs + 64, context, sizeof(context));
  memset(tbs + 98, 7, 32);
  assert_int_equal(rn_msg_push(&f->tx[lcore], RN_MSG_SIGN_REQ, &req, tbs, sizeof(tbs)), RN_OK);
}

/* Answers the lcore's next KEYS message with this status. */
static inline struct rn_msg_keys answer_keys(struct fix *f, uint32_t lcore, int status) {
  struct rn_msg m;
  assert_int_equal(rn_msg_pop(&f->rx[lcore], RN_MSG_TO_LCORE, &m), RN_OK);
  rn_ring_release(&f->rx[lcore]);
  assert_int_equal(m.type, RN_MSG_KEYS);
  const struct rn_msg_keys_done done = { .step = m.keys.step,
                                         .epoch = m.keys.epoch,
                                         .status = status };
  assert_int_equal(rn_msg_push(&f->tx[lcore], RN_MSG_KEYS_DONE, &done, NULL, 0), RN_OK);
  rn_node_drain(&f->node);
  return m.keys;
}

static inline void expect_silence(struct fix *f) {
  struct rn_msg m;
  for (uint32_t i = 0; i < 2; i++)
    assert_int_equal(rn_msg_pop(&f->rx[i], RN_MSG_TO_LCORE, &m), RN_ERR_AGAIN);
}

/* Both lcores learn the epochs, then switch to the newest. */
static inline void take_keys(struct fix *f) {
  for (uint32_t i = 0; i < 2 * f->node.secrets.count; i++)
    assert_int_equal(answer_keys(f, i % 2, RN_OK).step, RN_MSG_KEYS_ADD);
  for (uint32_t i = 0; i < 2; i++)
    assert_int_equal(answer_keys(f, i, RN_OK).step, RN_MSG_KEYS_USE);
  expect_silence(f);
  assert_int_equal(f->node.rotation.step, RN_SECRETS_IDLE);
}

/* A node whose data plane serves. */
static inline struct fix *serve(struct fix *f) {
  const struct rn_parent_msg hello = { .type = RN_PARENT_HELLO };
  node_make(f);
  assert_int_equal(node_init(f, &hello, NULL, 0), RN_OK);
  (void)expect(f, RN_PARENT_START);
  attach(f);
  started(f, 1);
  ready(f, 0);
  ready(f, 1);
  take_keys(f);
  struct fix keep = *f;
  (void)expect(f, RN_PARENT_READY);
  memcpy(f->fds, keep.fds, sizeof(f->fds));
  f->fd_count = keep.fd_count;
  return f;
}

static inline struct fix *serving(const char *kind, unsigned int bits, const char *group) {
  return serve(fix_new(kind, bits, group));
}

static inline int serving_setup(void **state) {
  *state = serving("EC", 0, "P-256");
  return 0;
}

static inline int serving_teardown(void **state) {
  fix_free(*state);
  return 0;
}

/* A case whose state is the fix of a node that serves with a P-256 key. */
#define SERVING(f) cmocka_unit_test_setup_teardown(f, serving_setup, serving_teardown)
