test('http_mapping', executable('test_http_mapping', 'test_mapping.c', dependencies: [unit_dep, http_dep]), suite: 'unit')
