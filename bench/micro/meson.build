quic_limit = executable('quic_limit', 'quic_limit.c', include_directories: inc, dependencies: harness_dep)
congestion = executable('congestion', 'congestion.c', include_directories: inc, dependencies: [shared_client, harness_dep])
aead_limit = executable('aead_limit', 'aead_limit.c', include_directories: inc, dependencies: quic_dep)
balance_farm = executable('balance_farm', 'balance_farm.c', include_directories: inc, dependencies: farm_dep)
forward_limit = executable('forward_limit', 'forward_limit.c', include_directories: inc, dependencies: rpc_harness_dep)
app_limit = executable('app_limit', 'app_limit.c', 'attachment.c', include_directories: inc, dependencies: [rpc_harness_dep, app_dep])
path_limit = executable('path_limit', 'path_limit.c', 'attachment.c', 'path/clients.c', 'path/lan.c', 'path/machine.c', 'path/node.c', 'path/settings.c', '../../control/node/topo_of.c',
  objects: rpcnet_dataplane.extract_objects(lcore_files),
  include_directories: inc, dependencies: [lcore_parts_dep, port_dep, rpc_harness_dep, config_dep, app_dep])
pick_limit = executable('pick_limit', 'pick_limit.c', include_directories: inc, dependencies: [balance_dep, harness_dep, dependency('threads')])
