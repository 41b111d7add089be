subdir('net')
subdir('port')
subdir('serve')

# Parts of an lcore that need no DPDK, for their tests.
lcore_parts_deps = [ring_dep, rpc_dep, quic_dep, topo_dep, sys_dep, util_dep]
lcore_parts_lib = static_library('rn_lcore_parts', 'gather.c', 'idle.c', 'stack.c', 'steer.c', 'tsc.c', 'turns.c',
  include_directories: inc, dependencies: lcore_parts_deps)
lcore_parts_dep = declare_dependency(link_with: lcore_parts_lib, include_directories: inc, dependencies: lcore_parts_deps)

dataplane_deps = [lcore_parts_dep, port_dep, plugin_host_dep, serve_dep, rpc_dep, quic_dep, ring_dep, mandate_dep, topo_dep, sys_dep, util_dep]
dataplane_link_args = '-Wl,--dynamic-list=' + meson.current_source_dir() / 'exports.list'
# An lcore, without the process around it. bench/micro/path_limit links the same objects, which gives them a profile in tools/pgo.
lcore_files = files('capture.c', 'control.c', 'dial.c', 'events.c', 'inspect.c', 'lcore.c', 'local.c', 'modules.c', 'quic_of.c', 'settings.c', 'setup.c')
rpcnet_dataplane = executable('rpcnet-dataplane', lcore_files, 'assert.c', 'eal_start.c', 'main.c', 'sandbox.c',
  c_args: '-DRN_VERSION="@0@"'.format(meson.project_version()),
  include_directories: inc,
  dependencies: [dataplane_deps, cards_dep], link_args: dataplane_link_args, link_depends: 'exports.list',
  install: true, install_dir: get_option('libexecdir') / 'rpcnet')
