# Shared by several tests: keys made at run time, a simulated network, an endpoint with a simple
# application.
harness_inc = include_directories('..')
harness_dep = declare_dependency(
  link_with: static_library('rn_harness', files('fixed.c', 'link.c', 'net.c', 'peer.c', 'pki.c', 'tap.c', 'transcript.c'),
    include_directories: [inc, harness_inc], dependencies: [quic_dep, util_dep]),
  include_directories: harness_inc,
  dependencies: [quic_dep, util_dep, dep_cmocka])

rpc_harness_dep = declare_dependency(
  link_with: static_library('rn_rpc_harness', files('steady_play.c', 'director.c', 'director_world.c', 'rpc_peer.c', 'scarce.c'),
    include_directories: [inc, harness_inc], dependencies: [harness_dep, serve_dep]),
  dependencies: [harness_dep, serve_dep])

swarm_files = files('published.c', 'swarm.c')
swarm_dep = declare_dependency(
  link_with: static_library('rn_swarm', swarm_files,
    include_directories: [inc, harness_inc], dependencies: [cluster_dep]),
  include_directories: harness_inc,
  dependencies: [cluster_dep, dep_cmocka])

farm_dep = declare_dependency(
  link_with: static_library('rn_farm', files('farm.c'), include_directories: [inc, harness_inc], dependencies: [balance_dep, dep_m]),
  include_directories: harness_inc,
  dependencies: [balance_dep, dep_m])

subdir('zoo')
