test('topo_mandate', executable('test_topo_mandate', 'test_mandate.c', include_directories: include_directories('../..'),
                                dependencies: [mandate_dep, config_values_dep, dep_cmocka]),
     suite: 'unit')
test('topo_blocks', executable('test_topo_blocks', 'test_blocks.c', include_directories: include_directories('../..'), dependencies: [blocks_dep, dep_cmocka]),
     suite: 'unit')
foreach name : ['topo', 'calls', 'prefix_rate', 'settings', 'stats', 'trace', 'turns', 'xstats']
  test('topo_' + name, executable('test_topo_' + name, 'test_@0@.c'.format(name), include_directories: include_directories('../..'),
                        dependencies: [topo_dep, dep_cmocka, dependency('threads')]),
       suite: 'unit')
endforeach
