test('codec', executable('test_codec', 'test_codec.c', include_directories: [inc, include_directories('../..')], dependencies: [zoo_dep, dep_cmocka, dep_m]), suite: 'unit')
test('codec_forms', executable('test_codec_forms', 'test_forms.c', include_directories: [inc, include_directories('../..')], dependencies: [codec_dep, dep_cmocka, dep_m]), suite: 'unit')
