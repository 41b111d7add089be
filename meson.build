project('rpcnet', 'c',
  version: '0.1.4', # tests/tidy/versions.py lists the copies that other formats need
  meson_version: '>=1.5',
  default_options: [
    'c_std=gnu17',
    'warning_level=2',
    'b_pie=true',
    'buildtype=debugoptimized',
    'b_ndebug=false',
    'default_library=static',
    'libdir=lib', # where the linker and pkgconf of Debian look, also without dpkg-dev
  ])

cc = meson.get_compiler('c')

add_project_arguments(
  '-D_GNU_SOURCE',
  '-Wconversion', '-Wshadow', '-Wstrict-prototypes', '-Wmissing-prototypes',
  '-Wpointer-arith', '-Wvla', '-Wwrite-strings',
  '-fno-strict-aliasing', '-fno-omit-frame-pointer',
  language: 'c')

# gcc's generic tuning clears and copies small structures by "rep stos", which takes longer to start than the rest of the call.
add_project_arguments(
  cc.get_supported_arguments(
    '-mmemset-strategy=unrolled_loop:512:noalign,libcall:-1:noalign',
    '-mmemcpy-strategy=unrolled_loop:512:noalign,libcall:-1:noalign'),
  language: 'c')

# Hardening, as tests/system/hardened.py expects it. _FORTIFY_SOURCE needs an optimiser, and hides accesses from AddressSanitizer.
# The user's CFLAGS come after ours, so they decide the optimisation, and may have a _FORTIFY_SOURCE of their own.
optimization = get_option('optimization')
fortify = 'address' not in get_option('b_sanitize')
foreach argument : get_option('c_args')
  optimization = argument.startswith('-O') ? argument.substring(2) : optimization
  fortify = fortify and not argument.contains('_FORTIFY_SOURCE')
endforeach
hardening = cc.get_supported_arguments('-fstack-protector-strong', '-fstack-clash-protection',
  host_machine.cpu_family() == 'x86_64' ? '-fcf-protection' : '-mbranch-protection=standard')
if fortify and optimization not in ['0', 'plain']
  hardening += ['-U_FORTIFY_SOURCE', '-D_FORTIFY_SOURCE=3']
endif
link_hardening = ['-Wl,-z,relro,-z,now', '-Wl,-z,noexecstack']
if meson.is_subproject()
  add_project_arguments(hardening, language: 'c')
  add_project_link_arguments(link_hardening, language: 'c')
else # for ngtcp2 too
  add_global_arguments(hardening, language: 'c')
  add_global_link_arguments(link_hardening, language: 'c')
endif

is_x86 = host_machine.cpu_family() == 'x86_64'
if not is_x86
  # Characters and floating-point numbers behave as on x86-64, where the fuzzers run.
  add_project_arguments('-fsigned-char', '-ffp-contract=off', language: 'c')
endif

parts = get_option('parts')
if meson.is_subproject()
  add_project_arguments('-Wno-error', language: 'c') # the user's compiler may know more warnings than ours
  parts = parts == 'all' ? 'untyped' : parts
endif

if get_option('fault_injection') # lib/util/refuse.h
  add_project_arguments('-DRN_REFUSALS', language: 'c')
  # A note that stays after strip. tests/system/hardened.py looks for it.
  add_project_link_arguments('-Wl,--package-metadata={"fault_injection":true}', language: 'c')
endif

# What a public tree of sources may include: lib/, sdk/ and the root. tests/tidy checks the direction of the edges.
inc = include_directories('.', 'lib', 'sdk', 'include')
# For the files of pkg-config in meson-uninstalled. The installed ones do not show it.
public_headers = declare_dependency(include_directories: include_directories('include'))

subdir('sdk/cmake')

if parts == 'app'
  subdir('sdk/app')
  subdir('sdk/testing')
  subdir('examples')
  subdir_done()
endif

assert(is_x86 or (host_machine.cpu_family() == 'aarch64' and host_machine.endian() == 'little'), 'rpcnet needs an x86-64 or ARM64 processor')

python = find_program('python3')
if parts == 'python'
  subdir('sdk/python/needs')
endif

# Third parties, one line each. ngtcp2 is compiled with ours, from the source that tools/ngtcp2 gets, and ipsec-mb is linked statically: they are in the
# packet path, where calls then need no PLT.
dep_ssl = dependency('libssl', version: '>=3.5')
dep_crypto = dependency('libcrypto', version: '>=3.5')
dep_ciphers = is_x86 ? cc.find_library('IPSec_MB', static: true) : declare_dependency(compile_args: '-DRN_OPENSSL_CIPHERS')
offline = get_option('wrap_mode') == 'nodownload' ? ['--offline'] : []
if not import('fs').exists('subprojects/ngtcp2/.version')
  message('Getting the pinned sources of ngtcp2 and s2n-bignum')
endif
foreach ours : run_command('find', 'subprojects/packagefiles', '-name', 'meson.*', '-o', '-name', '*.py', check: true).stdout().split()
  import('fs').read(ours) # after a change, meson configures again, and the scripts copy it
endforeach
fetched = run_command('tools/ngtcp2', offline, check: false)
assert(fetched.returncode() == 0, 'cannot get the source of ngtcp2:\n' + fetched.stderr())
dep_ngtcp2 = subproject('ngtcp2', default_options: {'hardening': meson.is_subproject() ? hardening : []}).get_variable('ngtcp2_dep')
with_s2n_bignum = get_option('s2n_bignum')
if with_s2n_bignum
  fetched = run_command('tools/s2n-bignum', offline, check: false)
  assert(fetched.returncode() == 0,
    'cannot get the source of s2n-bignum:\n' + fetched.stderr() + 'With -Ds2n_bignum=false, the slower X25519 of OpenSSL takes its place.')
  s2n_bignum = subproject('s2n-bignum')
endif
summary('X25519', with_s2n_bignum ? 's2n-bignum' : 'OpenSSL')

if parts != 'all'
  subdir('lib')
  subdir('cluster/balance')
  subdir('sdk/client')
  if parts != 'client'
    subdir('sdk/app')
    subdir('sdk/testing')
  endif
  if parts in ['libraries', 'python']
    assert(get_option('generator').allowed(), f'-Dparts=@parts@ has rpcnet-gen, so it cannot be built with -Dgenerator=disabled')
    subdir('lib/codec')
    subdir('tools/rpcnet-gen')
  endif
  subdir(parts == 'python' ? 'sdk/python' : 'examples')
  subdir_done()
endif

dep_dpdk = dependency('libdpdk')
checked = run_command(python, files('tools/lib/check_dpdk.py'), dep_dpdk.version(), dep_dpdk.get_variable('libdir'), check: false)
assert(checked.returncode() == 0, 'cannot build with this DPDK:\n' + checked.stderr())
summary('DPDK', '@0@; its private functions were checked in @1@'.format(dep_dpdk.version(), checked.stdout().strip()))
dep_bpf = dependency('libbpf', version: '>=1.4')
dep_uv = dependency('libuv')
dep_microhttpd = dependency('libmicrohttpd', version: '>=1.0')
fetched = run_command('tools/libfyaml', offline, check: false)
assert(fetched.returncode() == 0, 'cannot get the source of libfyaml:\n' + fetched.stderr())
dep_fyaml = subproject('libfyaml').get_variable('libfyaml_dep')
dep_yyjson = dependency('yyjson')
dep_m = cc.find_library('m')

crates = run_command('sh', '-c', 'ls /usr/share/cargo/registry', check: false).stdout()
with_generator = get_option('generator').require(
  find_program('cargo', native: true, required: get_option('generator')).found() and crates.contains('syn-2.') and crates.contains('proc-macro2-'),
  error_message: 'rpcnet-gen needs the packages cargo, librust-syn-dev and librust-proc-macro2-dev').allowed()
dep_cmocka = dependency('cmocka', required: get_option('tests').require(with_generator, error_message: 'the tests need the generator'))
with_tests = dep_cmocka.found()
summary({'rpcnet-gen': with_generator, 'tests and benchmarks': with_tests}, bool_yn: true)

subdir('lib')
subdir('cluster')
subdir('dataplane')
subdir('control')
subdir('sdk/client')
subdir('sdk/app')
subdir('sdk/testing')
subdir('lib/codec')
subdir('examples')
subdir('tools')
subdir('gateway')
subdir('attach')
if with_generator
  subdir('tools/rpcnet-gen')
endif
subdir('sdk/python')

# What runs a node, and what applications load, for tools/image: without the tests, benchmarks and fuzzers.
programs = [rpcnetd, rpcnet_control, rpcnet_dataplane, rpcnet_resolve, rpcnet_relay, rpcnet_export, rpcnetctl, rpcnet_port_test, rpcnet_call, rpcnet_gateway, rpcnet_attach, rpcnet_bench, app_lib.get_shared_lib(), library_shared]
alias_target('programs', programs)
# All that `meson install` installs.
installed = [programs, with_generator ? rpcnet_gen : [], codec_lib, codec_manual, app_lib.get_static_lib(), app_manual, testing_lib, testing_manual, library_static, library_manual, cluster_manual, gen_files['man'], gen_files['config-man'], gen_files['bash'], gen_files['zsh']]
alias_target('installed', installed)

if not with_tests
  subdir_done()
endif
subdir('tests')
test('dpdk_check', python, args: files('tests/tidy/test_dpdk_check.py'), suite: 'tidy', timeout: 300)
subdir('bench')

# What bench/run measures.
alias_target('benches', programs, quic_limit, forward_limit, app_limit, path_limit, pick_limit, aead_limit, echo_app, link_emulator, virtio_switch)
# What bench/guard/run counts.
guarded = [guard_script, forward_limit, app_limit, path_limit]
alias_target('guarded', guarded)
# All that is installed, and what the suites system and interop run besides.
alias_target('suites', installed, system_programs, interop_programs, balance_farm, congestion, bench_scale, link_emulator, harmless_plan, bad_day_referee, examples)
# What tools/pgo runs to learn how often each line runs.
alias_target('trainers', guard_script, quic_limit, forward_limit, path_limit)
