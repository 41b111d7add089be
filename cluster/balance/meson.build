balance_lib = static_library('rn_balance', files(
  'balance.c', 'budget.c', 'consistent_hash.c', 'departures.c', 'errors.c', 'hedge.c', 'lateness.c', 'least_connections.c', 'least_load.c', 'load.c', 'methods.c', 'methods_answer.c',
  'offer.c', 'outlier.c', 'p2c_ewma.c', 'random.c', 'round_robin.c', 'routes.c', 'strategies.c', 'track.c', 'weighted.c', 'worker_set.c'),
  include_directories: inc, dependencies: util_dep)
balance_dep = declare_dependency(link_with: balance_lib, include_directories: inc, dependencies: util_dep)
