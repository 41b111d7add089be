# librpcnet-app, for users' programs. It needs only libc, so the files of lib that it uses are
# compiled in.
app_clockless_sources = files('app.c', 'bells.c', 'call.c', 'declared.c', 'group.c', 'link.c', 'memory.c', 'run.c', 'say.c', 'turn.c', 'worker.c',
  '../../lib/attach/annex.c', '../../lib/attach/calls.c', '../../lib/ring/ring.c',
  '../../lib/sys/channel.c', '../../lib/sys/dev.c', '../../lib/sys/event.c', '../../lib/sys/forks.c', '../../lib/sys/memfd.c', '../../lib/sys/stderr.c',
  '../../lib/util/addr.c', '../../lib/wire/context.c', '../../lib/wire/reason.c', '../../lib/wire/rpc.c')
app_sources = [app_clockless_sources, files('../../lib/sys/clock.c')]
app_version_script = meson.current_source_dir() / 'rpcnet-app.map'
app_lib = both_libraries('rpcnet-app', app_sources,
  include_directories: inc,
  # LTO makes a call a fifth cheaper. -ffat-lto-objects: other compilers can use the archive too.
  override_options: 'b_lto=' + (cc.get_id() == 'gcc' and not get_option('b_sanitize').contains('address') ? 'true' : 'false'),
  c_args: cc.get_supported_arguments('-ffat-lto-objects'),
  gnu_symbol_visibility: 'hidden',
  link_args: '-Wl,--version-script=' + app_version_script, link_depends: app_version_script,
  version: meson.project_version(), soversion: '0', install: true)
app_dep = declare_dependency(link_with: app_lib.get_shared_lib(), include_directories: include_directories('../../include'))
meson.override_dependency('rpcnet-app', app_dep, static: false)
meson.override_dependency('rpcnet-app', declare_dependency(link_with: app_lib.get_static_lib(), include_directories: include_directories('../../include'),
  dependencies: dependency('threads')), static: true)
meson.override_dependency('rpcnet-plugin', declare_dependency(include_directories: include_directories('../../include'),
  compile_args: ['-DRPCNET_PLUGIN', '-fvisibility=hidden']))

app_manual = []
foreach page : [['app', 'serve methods of your own through an rpcnet node'], ['plugin', 'one source for a service, as an application or as a plugin'], ['service', 'a call, and what a handler may do with it']]
  app_manual += custom_target('rpcnet-' + page[0] + '.3', input: ['../../include/rpcnet' / page[0] + '.h', '../../include/rpcnet/context.h', '../../include/rpcnet/status.h'], output: 'rpcnet-' + page[0] + '.3',
    command: [files('man.sh'), 'rpcnet-' + page[0], page[1], 'rpcnet-app', '@INPUT@'], capture: true,
    install: true, install_dir: get_option('mandir') / 'man3', install_tag: 'man')
endforeach
install_headers('../../include/rpcnet/app.h', '../../include/rpcnet/context.h', '../../include/rpcnet/plugin.h', '../../include/rpcnet/service.h', '../../include/rpcnet/status.h', subdir: 'rpcnet')
import('pkgconfig').generate(app_lib, name: 'rpcnet-app', filebase: 'rpcnet-app',
  description: 'Serve methods of your own through an rpcnet node')
# A plugin links no library: the data plane has the functions.
import('pkgconfig').generate(name: 'rpcnet-plugin', filebase: 'rpcnet-plugin',
  description: 'Serve methods of your own inside the data plane of an rpcnet node',
  extra_cflags: ['-DRPCNET_PLUGIN', '-fPIC', '-fvisibility=hidden'], libraries: [public_headers, '-shared'],
  variables: 'plugindir=${prefix}/lib/rpcnet/plugins')
