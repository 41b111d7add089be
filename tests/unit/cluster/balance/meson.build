foreach name : ['balance', 'batching', 'budget', 'departures', 'hedge', 'lateness', 'load', 'methods', 'outlier', 'strategies', 'worker_set']
  test('balance_' + name,
    executable('test_balance_' + name, 'test_@0@.c'.format(name),
      include_directories: [inc, harness_inc], dependencies: [balance_dep, dep_cmocka]),
    suite: 'unit')
endforeach
