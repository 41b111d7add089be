test('client_udp',
  executable('test_client_udp', 'test_udp.c', include_directories: [inc, include_directories('../..')],
    dependencies: [client_dep, dep_cmocka], link_args: '-Wl,--wrap=sendmmsg'),
  suite: 'unit')
client_server = static_library('test_client_server', 'server.c', include_directories: [inc, include_directories('../..')],
  dependencies: [rpc_harness_dep, client_dep, sys_dep])
foreach name : ['call', 'start', 'stream']
  test('client_' + name,
    executable('test_client_' + name, 'test_@0@.c'.format(name), include_directories: [inc, include_directories('../..')],
      c_args: ['-DSOURCES="@0@"'.format(meson.project_source_root() / 'examples'),
               '-DLIBRARY="@0@"'.format(meson.project_build_root() / 'client'), '-DPRELOAD="@0@"'.format(preload)],
      link_with: client_server, dependencies: [library_dep, rpc_harness_dep, client_dep, sys_dep, dependency('threads')]),
    suite: 'unit', timeout: 60)
endforeach
test('client_abi', python,
  args: [files('../app/abi.py'), library_shared, files('abi.txt', '../../../include/rpcnet/client.h', '../../../include/rpcnet/cluster.h', '../../../include/rpcnet/status.h')],
  suite: 'unit')
