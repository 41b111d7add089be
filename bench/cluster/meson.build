# Simulated clusters for bench/cluster/run: ours, and plain SWIM, which replaces the modules for
# watchers, partner and Lifeguard.
scale_files = files('cost.c', 'meters.c', 'report.c', 'scale.c', 'scenarios.c', 'world.c') + swarm_files + registry_files
scale_variants = {
  'scale': ['ours', cluster_files, []],
  'scale_plain': ['plain', cluster_plain_files + files('plain_kring.c', 'plain_partner.c', 'plain_suspicion.c'), []],
}
foreach name, v : scale_variants
  deps = [balance_dep, wire_dep, util_dep, dep_m]
  args = '-DSCALE_VARIANT="@0@"'.format(v[0])
  scale = executable(name, scale_files + v[1], include_directories: [inc, harness_inc], dependencies: deps, c_args: args)
  set_variable('bench_' + name, scale)
  # Each test run checks the aims for sizes that take seconds; `tools/test long` has larger ones.
  # With sanitizers 100 nodes take minutes.
  sizes = get_option('b_sanitize').contains('address') ? ['5'] : ['5', '100']
  foreach nodes : name == 'scale' ? sizes : []
    test('sim_cluster_scale_' + nodes, scale, args: ['--nodes', nodes, '--samples', '10', '--aims'], suite: 'sim', timeout: 900)
  endforeach
endforeach
