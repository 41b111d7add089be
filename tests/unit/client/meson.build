test('client_udp',
  executable('test_client_udp', 'test_udp.c', include_directories: [inc, include_directories('../..')],
    dependencies: [client_dep, dep_cmocka], link_args: '-Wl,--wrap=sendmmsg'),
  suite: 'unit')
client_server = static_library('test_client_server', 'server.c', include_directories: [inc, include_directories('../..')],
  dependencies: [rpc_harness_dep, client_dep, sys_dep])
client_test_args = ['-DSOURCES="@0@"'.format(meson.project_source_root() / 'examples'),
                    '-DLIBRARY="@0@"'.format(meson.project_build_root() / 'sdk/client'), '-DPRELOAD="@0@"'.format(preload)]
foreach name : ['call', 'cluster', 'congestion', 'context', 'dial', 'directors', 'early', 'many', 'pauses', 'proxy', 'queue', 'retry', 'start', 'stream']
  test('client_' + name,
    executable('test_client_' + name, 'test_@0@.c'.format(name), include_directories: [inc, include_directories('../..')],
      c_args: client_test_args,
      link_with: client_server, dependencies: [library_dep, rpc_harness_dep, client_dep, sys_dep, dependency('threads')]),
    suite: 'unit', timeout: name == 'directors' ? 300 : 60)
endforeach

# The same tests under ThreadSanitizer. Only the tests and library_sources are instrumented: they
# have all the locks, and use the lower layers only during a turn. These layers must then be free of
# other sanitizers, so `tools/test unit` runs the suite `races` in build/clang. It skips the
# cases about directors, which mostly wait.
if cc.get_id() == 'clang' and not get_option('b_sanitize').contains('address')
  races = ['b_sanitize=thread', 'b_lto=false']
  races_deps = [rpc_harness_dep, client_dep, balance_dep, sys_dep, dependency('threads')]
  races_lib = static_library('test_client_races', 'server.c', library_sources, include_directories: [inc, include_directories('../..')],
    dependencies: races_deps, override_options: races)
  races_programs = []
  foreach name : ['cluster', 'start']
    races_programs += executable('test_client_@0@_races'.format(name), 'test_@0@.c'.format(name), include_directories: [inc, include_directories('../..')],
      c_args: client_test_args, link_whole: races_lib, dependencies: races_deps, override_options: races)
    test('client_@0@_races'.format(name), races_programs[-1], args: '*director*', suite: 'races', timeout: 60)
  endforeach
  alias_target('races', races_programs)
endif
