# Names all that a build of the Python package lacks at once, before anything is downloaded or compiled.
fs = import('fs')
crates = run_command('sh', '-c', 'ls /usr/share/cargo/registry', check: false).stdout()
has_pkgconf = find_program('pkgconf', 'pkg-config', required: false).found()
needs = {
  'cargo': find_program('cargo', required: false).found() and find_program('rustc', required: false).found(),
  'libipsec-mb-dev': not is_x86 or cc.check_header('intel-ipsec-mb.h'),
  'libmsgpack-c-dev': cc.check_header('msgpack.h'),
  'librust-syn-dev': crates.contains('syn-2.') and crates.contains('proc-macro2-'),
  'libssl-dev': cc.compiles('#include <openssl/opensslv.h>\n_Static_assert(OPENSSL_VERSION_PREREQ(3, 5), "");', name: 'OpenSSL 3.5'),
  'libyyjson-dev': cc.check_header('yyjson.h'),
  'pkgconf': has_pkgconf,
  'python3-dev': fs.exists(import('python').find_installation().get_path('include') / 'Python.h'),
}
missing = []
foreach package, found : needs
  missing += found ? [] : package
endforeach
if missing.length() > 0
  error('building rpcnet needs packages that are missing or too old. On Debian 13, run\n\n    apt install ' + ' '.join(missing) +
    '\n\nOpenSSL must be 3.5 or later. On an older system, install the wheel that tools/wheel makes: see docs/guide/python.md')
endif
