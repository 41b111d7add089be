test('wire_vectors',
  executable('test_wire_vectors', 'test_vectors.c',
    c_args: '-DRN_VECTORS="@0@"'.format(meson.project_source_root() / 'tests/vectors/rpcnet-0.1.0.json'),
    include_directories: [inc, harness_inc], dependencies: [rpc_dep, wire_dep, util_dep, dep_yyjson, dep_cmocka]),
  suite: 'unit', timeout: 120)
test('wire_tags',
  executable('test_wire_tags', 'test_tags.c', include_directories: [inc, harness_inc], dependencies: [wire_dep, util_dep, dep_cmocka]), suite: 'unit')
test('wire_random',
  executable('test_wire_random', 'test_random.c', include_directories: [inc, harness_inc],
    dependencies: [wire_dep, util_dep, dep_cmocka]),
  suite: 'unit', timeout: 120)
test('wire_worker_list',
  executable('test_wire_worker_list', 'test_worker_list.c', include_directories: [inc, harness_inc], dependencies: [wire_dep, util_dep, dep_cmocka]), suite: 'unit')
test('wire_director_list',
  executable('test_wire_director_list', 'test_director_list.c', include_directories: [inc, harness_inc], dependencies: [wire_dep, util_dep, dep_cmocka]), suite: 'unit')
test('wire_context',
  executable('test_wire_context', 'test_context.c', c_args: '-DRN_PROTOCOL_PAGE="@0@"'.format(meson.project_source_root() / 'docs/reference/protocol.md'),
    include_directories: [inc, harness_inc], dependencies: [wire_dep, util_dep, dep_cmocka]),
  suite: 'unit')
test('wire_trace_state',
  executable('test_wire_trace_state', 'test_trace_state.c', include_directories: [inc, harness_inc], dependencies: [wire_dep, util_dep, dep_cmocka]), suite: 'unit')
