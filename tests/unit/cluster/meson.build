subdir('balance')
foreach name : ['cluster', 'compare', 'division', 'gone', 'kring', 'lookup', 'members', 'name', 'partition', 'partner', 'phi', 'registry', 'rumors', 'slow', 'suspicion', 'verdict']
  test('cluster_' + name,
    executable('test_cluster_' + name, 'test_@0@.c'.format(name),
      include_directories: [inc, harness_inc], dependencies: [cluster_dep, dep_cmocka]),
    suite: 'unit')
endforeach
