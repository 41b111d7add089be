# librpcnet-testing, for the tests of users' services. It has the sources of librpcnet-app, with a clock of its own. It is
# static only: it takes the place of two shared libraries.
testing_sources = [app_clockless_sources, files('attach.c', 'calls.c', 'client.c', 'context.c', 'test.c', 'world.c', '../client/answer.c', '../client/terms.c', '../../lib/wire/trace_state.c')]
testing_lib = static_library('rpcnet-testing', testing_sources,
  include_directories: inc, implicit_include_directories: false, gnu_symbol_visibility: 'hidden', pic: true,
  override_options: 'b_lto=false', # so that each compiler can use the archive
  install: true)
testing_dep = declare_dependency(link_with: testing_lib, include_directories: include_directories('../../include'), dependencies: dependency('threads'))
meson.override_dependency('rpcnet-testing', declare_dependency(dependencies: testing_dep, compile_args: '-DRPCNET_TESTING'))

testing_manual = custom_target('rpcnet-testing.3', input: '../../include/rpcnet/testing.h', output: 'rpcnet-testing.3',
  command: [files('../app/man.sh'), 'rpcnet-testing', 'test the handlers of a service without a node', 'rpcnet-testing', '@INPUT@'], capture: true,
  install: true, install_dir: get_option('mandir') / 'man3', install_tag: 'man')
install_headers('../../include/rpcnet/client.h', '../../include/rpcnet/testing.h', subdir: 'rpcnet')
import('pkgconfig').generate(name: 'rpcnet-testing', filebase: 'rpcnet-testing', description: 'Test the handlers of an rpcnet service without a node',
  variables: 'rpcnet_libdir=${libdir}', uninstalled_variables: 'rpcnet_libdir=' + meson.current_build_dir(),
  extra_cflags: '-DRPCNET_TESTING', libraries: [public_headers, '-L${rpcnet_libdir}', '-lrpcnet-testing'])
