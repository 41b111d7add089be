pem_files_dep = declare_dependency(link_with: static_library('test_control_pem_files', 'pem_files.c', dependencies: [dep_crypto, unit_dep]))
foreach row : [
  {'names': ['cert_chain', 'cert_pem', 'keys', 'sign'], 'deps': [control_keys_dep, pem_files_dep]},
  {'names': ['config', 'config_check', 'config_cluster', 'config_deprecated', 'config_doubt', 'config_expand', 'config_otel', 'config_reload',
             'config_value', 'config_sample', 'config_yaml', 'multus', 'users'],
   'deps': config_dep, 'env': {'RN_SOURCE_ROOT': meson.project_source_root()}},
  {'names': ['capture', 'conn_ends', 'exporter', 'node', 'orders', 'reload', 'secrets', 'seeds', 'startup'], 'deps': [control_dep, pem_files_dep]},
  {'names': ['cert_files', 'child', 'handover', 'udp_guard', 'parent_req'], 'deps': parent_dep},
  {'names': ['state_file'], 'deps': control_dep},
  {'names': ['secret_file'], 'deps': secret_file_dep},
  {'names': ['sender'], 'deps': [dep_curl, dep_yyjson, sys_dep, util_dep], 'sources': [sender_source, otlp_source], 'c_args': version_arg},
  {'names': ['sandbox'], 'deps': sys_dep, 'sources': '../../../control/node/sandbox.c'},
  {'names': ['apps', 'director_list', 'directory', 'http', 'inspect', 'membership', 'metrics', 'pcapng', 'topo_of', 'worker_list'],
   'deps': [control_dep, parent_dep], 'c_args': version_arg},
  {'names': ['admin'], 'deps': [control_dep, ctl_commands_dep]},
  {'names': ['host_check', 'host_placement', 'host_setup'], 'deps': host_dep, 'sources': 'machine.c'},
]
  foreach name : row['names']
    program = executable('test_control_' + name, 'test_@0@.c'.format(name), row.get('sources', []), dependencies: [row['deps'], unit_dep],
      c_args: row.get('c_args', []))
    test('control_' + name, program, suite: 'unit', env: row.get('env', {}))
  endforeach
endforeach
