# Simulated clusters for bench/cluster/run: ours, and plain SWIM, which replaces the modules for
# watchers, partner and Lifeguard. The lean programs are for thousands of nodes: members have room
# for less text, and maps are smaller, so that all tables fit into one machine. lean_args renames
# their functions for maps and tags, because the libraries already define those names.
scale_files = files('cost.c', 'report.c', 'scale.c', 'scenarios.c', 'world.c') + swarm_files
scale_variants = {
  'scale': ['ours', cluster_files, []],
  'scale_plain': ['plain', cluster_plain_files + files('plain_kring.c', 'plain_partner.c', 'plain_suspicion.c'), []],
}
lean_args = ['-DRN_MEMBER_ID_MAX=31u', '-DRN_TAGS_BYTES=44u']
foreach f : ['footprint', 'init', 'put', 'get', 'del', 'count', 'check']
  lean_args += '-Drn_cidmap_@0@=lean_map_@0@'.format(f)
endforeach
foreach f : ['set', 'unset', 'get', 'next', 'match', 'eq', 'of_wire', 'put', 'check']
  lean_args += '-Drn_tags_@0@=lean_tags_@0@'.format(f)
endforeach
lean_files = files('lean_map.c') + tags_files
foreach name, v : scale_variants
  deps = [wire_dep, util_dep, dep_m]
  args = '-DSCALE_VARIANT="@0@"'.format(v[0])
  scale = executable(name, scale_files + v[1], include_directories: [inc, harness_inc], dependencies: deps, c_args: args)
  set_variable('bench_' + name, scale)
  # Each test run checks the aims for sizes that take seconds; `tools/test long` has larger ones.
  # With sanitizers 100 nodes take minutes.
  sizes = get_option('b_sanitize').contains('address') ? ['5'] : ['5', '100']
  foreach nodes : name == 'scale' ? sizes : []
    test('sim_cluster_scale_' + nodes, scale, args: ['--nodes', nodes, '--samples', '10', '--aims'], suite: 'sim', timeout: 900)
  endforeach
  executable(name + '_lean', scale_files + v[1] + lean_files, include_directories: [inc, harness_inc], dependencies: deps, c_args: lean_args + args)
endforeach
