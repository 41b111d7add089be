subdir('balance')
dep_m = cc.find_library('m', required: false)
# bench/cluster compares with plain SWIM: these files, with its own kring.c, partner.c and suspicion.c.
cluster_plain_files = files('cluster.c', 'compare.c', 'compare_answer.c', 'compare_ask.c', 'digest.c', 'lookup.c', 'members.c', 'message.c', 'name.c', 'order.c',
  'partition.c', 'patience.c', 'phi.c', 'round.c', 'rumors.c', 'unmet.c', 'verdict.c')
cluster_files = cluster_plain_files + files('kring.c', 'partner.c', 'suspicion.c')
registry_files = files('division.c', 'registry.c', 'worker_tags.c')
cluster_lib = static_library('rn_cluster', cluster_files + registry_files + files('gone.c', 'registry_why.c'), include_directories: inc, dependencies: [balance_dep, wire_dep, util_dep, dep_m])
cluster_dep = declare_dependency(link_with: cluster_lib, include_directories: inc, dependencies: [balance_dep, wire_dep, util_dep, dep_m])
