# Each module alone: nothing of the endpoint is linked.
foreach name, more : { 'aead': [], 'cid': [], 'hkdf': [], 'kdf': ['tls_pair.c'], 'renewal': ['tls_pair.c'], 'retry': [], 'close_text': [], 'strike': [], 'ticket': ['tls_pair.c'], 'tls': ['tls_pair.c'], 'token': [] }
  test('quic_' + name,
    executable('test_quic_' + name, ['test_@0@.c'.format(name)] + more,
      include_directories: [inc, include_directories('../..')],
      dependencies: [quic_dep, dep_cmocka, dependency('threads')]),
    suite: 'unit')
endforeach

# The ciphers of ARM64, against the same vectors. These objects take the place of the library's.
if is_x86
  foreach name, module : { 'aead': 'crypto/aead.c', 'retry': 'packet/retry.c' }
    test('quic_@0@_openssl'.format(name),
      executable('test_quic_@0@_openssl'.format(name), 'test_@0@.c'.format(name), '../../../lib/quic' / module, '../../../lib/quic/crypto/ciphers_openssl.c',
        c_args: '-DRN_OPENSSL_CIPHERS', include_directories: [inc, include_directories('../..')], dependencies: [quic_dep, dep_cmocka]),
      suite: 'unit')
  endforeach
endif

if with_s2n_bignum
  wraps = []
  foreach name : ['x25519_byte', 'x25519_byte_alt', 'x25519base_byte', 'x25519base_byte_alt']
    wraps += '-Wl,--wrap=curve25519_' + name
  endforeach
  test('quic_x25519',
    executable('test_quic_x25519', 'test_x25519.c', 'tls_pair.c', link_args: wraps,
      include_directories: [inc, include_directories('../..')], dependencies: [quic_dep, dep_cmocka]),
    suite: 'unit')
endif

test('quic_ngtcp2_map',
  executable('test_quic_ngtcp2_map', 'test_ngtcp2_map.c', include_directories: [inc, include_directories('../..')], dependencies: [dep_ngtcp2, dep_cmocka]),
  suite: 'unit')

test('quic_contain',
  executable('test_quic_contain', 'test_contain.c', '../../../dataplane/assert.c',
    include_directories: inc, dependencies: [harness_dep, sys_dep],
    link_args: ['-Wl,--wrap=ngtcp2_conn_shutdown_stream_write', '-Wl,--wrap=ngtcp2_conn_open_bidi_stream']),
  suite: 'unit')

quic_tests = {}
foreach name : ['acks', 'admit', 'backlog', 'brief', 'credit', 'dial', 'dial_ports', 'edits', 'endpoint', 'epochs', 'fast', 'fragments', 'gone', 'heavy', 'inspect', 'least_heap', 'memory', 'mtu', 'order', 'overdue', 'pace', 'pack', 'segwait', 'signing', 'tx']
  quic_tests += { name: executable('test_quic_' + name, 'test_@0@.c'.format(name), include_directories: inc, dependencies: harness_dep) }
  test('quic_' + name, quic_tests[name], suite: 'unit', timeout: 120)
endforeach
test('quic_mtu_long', quic_tests['mtu'], args: '--long', suite: 'long', timeout: 600)

foreach name : ['alpn', 'mtu_forward']
  test('quic_' + name, executable('test_quic_' + name, 'test_@0@.c'.format(name), dependencies: [rpc_harness_dep, unit_dep]), suite: 'unit', timeout: 120)
endforeach
