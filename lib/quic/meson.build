quic_sources = files(
  'quirks/ack.c',
  'admit.c',
  'crypto/aead.c',
  'quirks/brief.c',
  'quirks/bulk.c',
  'callbacks.c',
  'tls/certverify.c',
  'check.c',
  'packet/cid.c',
  'packet/close.c',
  'close_text.c',
  'conn.c',
  'quirks/conn_mem.c',
  'quirks/contain.c',
  'early.c',
  'endpoint.c',
  'epochs.c',
  'glue.c',
  'crypto/hkdf.c',
  'crypto/imb.c',
  'inspect.c',
  'tls/kdf.c',
  'crypto/keys.c',
  'liveness.c',
  'mtu.c',
  'newtoken.c',
  'order.c',
  'overdue.c',
  'pace.c',
  'quirks/pack.c',
  'path.c',
  'tls/peer.c',
  'tls/provider.c',
  'qlog.c',
  'tls/refused.c',
  'packet/reset.c',
  'tls/resume.c',
  'packet/retry.c',
  'room.c',
  'rx.c',
  'crypto/secret.c',
  'seg.c',
  'segwait.c',
  'sessions.c',
  'tls/sign.c',
  'signing.c',
  'stateless.c',
  'stream.c',
  'tls/strike.c',
  'tls/ticket.c',
  'tls/tls.c',
  'tls/tls_conn.c',
  'tls/tls_early.c',
  'packet/token.c',
  'tx.c',
)

quic_deps = [dep_ngtcp2, dep_ssl, dep_crypto, dep_ipsec_mb, util_dep]

x25519_dep = declare_dependency()
if s2n_bignum.found()
  x25519_dep = declare_dependency(sources: files('tls/x25519.c'), compile_args: '-DRN_S2N_BIGNUM',
    include_directories: s2n_bignum.get_variable('s2n_bignum_inc'), link_whole: s2n_bignum.get_variable('s2n_bignum_lib'))
endif

quic_lib = static_library('rn_quic', quic_sources,
  include_directories: inc,
  dependencies: [quic_deps, x25519_dep])

quic_dep = declare_dependency(
  link_with: quic_lib,
  include_directories: inc,
  dependencies: quic_deps)
