foreach row : [
  {'names': ['director_list', 'setback', 'tags', 'trace_state', 'versions', 'worker_list'], 'deps': [wire_dep, util_dep]},
  {'names': ['random'], 'deps': [wire_dep, util_dep], 'timeout': 120},
  {'names': ['context'], 'deps': [wire_dep, util_dep],
   'c_args': '-DRN_PROTOCOL_PAGE="@0@"'.format(meson.project_source_root() / 'docs/reference/protocol.md')},
  {'names': ['vectors'], 'deps': [rpc_dep, wire_dep, util_dep, dep_yyjson], 'timeout': 120,
   'c_args': '-DRN_VECTORS="@0@"'.format(meson.project_source_root() / 'tests/vectors/rpcnet-0.1.0.json')},
]
  foreach name : row['names']
    program = executable('test_wire_' + name, 'test_@0@.c'.format(name), dependencies: [row['deps'], unit_dep],
      c_args: row.get('c_args', []))
    test('wire_' + name, program, suite: 'unit', timeout: row.get('timeout', 30))
  endforeach
endforeach
