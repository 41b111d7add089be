app_test_inc = [inc, include_directories('../..')]
app_node = static_library('test_app_node', 'node.c', include_directories: app_test_inc, dependencies: dep_cmocka)
app_test_deps = [app_dep, attach_dep, sys_dep, dep_cmocka, dependency('threads')]
foreach name : ['test_attach', 'test_blocking', 'test_calls', 'test_hostile', 'test_streams', 'test_waiting']
  test('app_' + name.substring(5), executable('test_app_' + name.substring(5), name + '.c', include_directories: app_test_inc, link_with: app_node,
                                              dependencies: app_test_deps),
       suite: 'unit', timeout: 60)
endforeach

# The same tests under ThreadSanitizer. It cannot be combined with other sanitizers, so the library
# is compiled in. gcc warns that ThreadSanitizer ignores fences. That is harmless: the ring uses
# fences only for its bells.
with_races = {'include_directories': app_test_inc, 'dependencies': [dep_cmocka, dependency('threads')],
              'c_args': cc.get_supported_arguments('-Wno-tsan'), 'override_options': ['b_sanitize=thread', 'b_lto=false']}
app_races = static_library('test_app_races', 'node.c', app_sources, kwargs: with_races)
foreach name : ['attach', 'blocking', 'calls', 'streams', 'waiting']
  test('app_' + name + '_races', executable('test_app_' + name + '_races', 'test_' + name + '.c', link_whole: app_races, kwargs: with_races),
       suite: ['unit', 'whole'], timeout: 60)
endforeach

test('app_testing', executable('test_app_testing', 'test_testing.c', include_directories: app_test_inc, dependencies: [testing_dep, dep_cmocka]),
     suite: 'unit', timeout: 60)
test('app_context', executable('test_app_context', 'test_context.c', include_directories: app_test_inc, dependencies: [testing_dep, dep_cmocka]),
     suite: 'unit', timeout: 60)
subdir('greeting')
test('app_greeting', executable('test_app_greeting', '../../../examples/greeting_test.c', '../../../examples/greeting_server.c', greeting_sources,
                                c_args: '-DRPCNET_TESTING', dependencies: [codec_dep, testing_dep]),
     suite: 'unit', timeout: 60)
# tests/system/shell.py links and runs these examples. Here they meet our warnings, and clang-tidy finds their headers.
subdir('kv')
static_library('kv_examples', '../../../examples/kv_client.c', '../../../examples/kv_server.c', kv_headers, dependencies: codec_dep)
test('app_testing_races', executable('test_app_testing_races', 'test_testing.c', testing_sources, kwargs: with_races),
     suite: ['unit', 'whole'], timeout: 60)

# Python has to load the sanitizers' libraries before ours.
preload = ''
if get_option('b_sanitize').contains('address')
  preload = run_command(cc, '-print-file-name=libasan.so', check: true).stdout().strip()
endif
test('app_examples', executable('test_app_examples', 'test_examples.c', include_directories: app_test_inc, link_with: app_node,
                                c_args: ['-DEXAMPLES="@0@"'.format(meson.project_build_root() / 'examples'),
                                         '-DSOURCES="@0@"'.format(meson.project_source_root() / 'examples'),
                                         '-DLIBRARY="@0@"'.format(meson.project_build_root() / 'sdk/app'), '-DPRELOAD="@0@"'.format(preload)],
                                dependencies: app_test_deps),
     suite: 'unit', timeout: 60, depends: [examples, app_lib.get_shared_lib()])
