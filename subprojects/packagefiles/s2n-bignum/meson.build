# The X25519 of s2n-bignum, unchanged.
project('s2n-bignum', 'c', license: 'MIT-0', default_options: ['warning_level=0', 'werror=false'])

pattern = host_machine.cpu_family() == 'x86_64' ? 'x86_att/curve25519/curve25519_@0@@1@.S' : 'arm/curve25519/curve25519_@0@_byte@1@.S'
sources = []
foreach name : ['x25519', 'x25519base']
  sources += [pattern.format(name, ''), pattern.format(name, '_alt')]
endforeach
subdir('openssl')
s2n_bignum_lib = static_library('s2n_bignum', sources, include_directories: 'include', c_args: '-DS2N_BN_HIDE_SYMBOLS')
s2n_bignum_inc = include_directories('include', is_system: true)
