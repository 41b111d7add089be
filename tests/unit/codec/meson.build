test('codec', executable('test_codec', 'test_codec.c', include_directories: [inc, include_directories('../..')], dependencies: [zoo_dep, dep_cmocka, dep_m]), suite: 'unit')
