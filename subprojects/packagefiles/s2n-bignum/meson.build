# The X25519 of s2n-bignum, unchanged. The directory arm has the same four functions for ARM64.
project('s2n-bignum', 'c', license: 'MIT-0', default_options: ['warning_level=0', 'werror=false'])

assert(host_machine.cpu_family() == 'x86_64', 'only the files for x86-64 are listed here')
sources = []
foreach name : ['x25519', 'x25519_alt', 'x25519base', 'x25519base_alt']
  sources += 'x86_att/curve25519/curve25519_@0@.S'.format(name)
endforeach
subdir('openssl')
s2n_bignum_lib = static_library('s2n_bignum', sources, include_directories: 'include', c_args: '-DS2N_BN_HIDE_SYMBOLS')
s2n_bignum_inc = include_directories('include', is_system: true)
