# ngtcp2's core alone, without its own build system and its TLS helpers, so that it takes part in link-time and profile-guided optimisation
# (docs/operations/tune.md).
project('ngtcp2', 'c', version: '1.25.0', default_options: ['c_std=gnu17', 'warning_level=0', 'werror=false'])

fs = import('fs')
if not fs.exists('.version')
  error('run tools/ngtcp2 first: it gets this source, and checks its hash')
endif
subdir('lib/includes/ngtcp2')
python = find_program('python3')
sources = run_command('sh', '-c', 'cd "$1" && ls lib/*.c', 'sh', meson.current_source_dir(), check: true).stdout().strip().split('\n')
fs.read('edits.py') # so that meson configures again when edits.py changes
changed = run_command(python, 'edits.py', '--files', check: true).stdout().strip().split('\n')
compiled = []
foreach source : sources
  name = fs.name(source)
  if name in changed
    compiled += custom_target(name, input: source, output: name, command: [python, files('edits.py'), '@INPUT@', '@OUTPUT@'], depend_files: 'edits.py')
  else
    compiled += source
  endif
endforeach
custom_target('ngtcp2-diffs', output: ['fixes.diff', 'hooks.diff'], build_by_default: true,
  command: [python, files('edits.py'), '--diff', meson.current_source_dir(), '@OUTDIR@'])
ngtcp2_inc = include_directories('lib', 'lib/includes')
ngtcp2_lib = static_library('ngtcp2', compiled, include_directories: ngtcp2_inc, c_args: [
  '-w', '-DBUILDING_NGTCP2', '-DNGTCP2_STATICLIB', '-DHAVE_ARPA_INET_H', '-DHAVE_NETINET_IN_H', '-DHAVE_UNISTD_H', '-DHAVE_BYTESWAP_H',
  '-DHAVE_ENDIAN_H', '-DHAVE_DECL_BE64TOH=1', '-DHAVE_DECL_BSWAP_64=1', '-DHAVE_EXPLICIT_BZERO=1', get_option('hardening'),
])
# With ngtcp2's own headers, for lib/quic/quirks/brief.c.
ngtcp2_dep = declare_dependency(link_with: ngtcp2_lib, include_directories: include_directories('lib', 'lib/includes', is_system: true),
  compile_args: '-DNGTCP2_STATICLIB')
