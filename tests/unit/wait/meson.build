foreach name : ['batching', 'board', 'dispatch', 'last_resort', 'marks', 'outcomes', 'queue', 'retry', 'slots']
  test('wait_' + name, executable('test_wait_' + name, 'test_@0@.c'.format(name), include_directories: [inc, include_directories('../..')],
    dependencies: [wait_dep, dep_cmocka, dependency('threads')]), suite: 'unit', timeout: 60)
endforeach
