foreach name : ['addr', 'bitset', 'bucket', 'err', 'hash', 'heap', 'hist', 'identity', 'list', 'rng', 'routes', 'rss', 'share', 'slab', 'tally', 'target', 'text', 'wheel']
  test('util_' + name,
    executable('test_util_' + name, 'test_@0@.c'.format(name),
      include_directories: [inc, harness_inc], dependencies: [util_dep, dep_cmocka]),
    suite: 'unit')
endforeach
