rpcnet_bench = executable('rpcnet-bench',
  'capacity.c', 'census.c', 'crew.c', 'engine.c', 'handshake.c', 'library.c', 'line_rate.c', 'loss_search.c', 'main.c', 'options.c', 'plot.c', 'port.c',
  'report.c', 'report_capacity.c', 'report_line_rate.c', 'search.c', 'setup.c', 'traffic.c', 'verdict.c',
  c_args: '-DRN_VERSION="@0@"'.format(meson.project_version()),
  include_directories: inc, dependencies: [client_dep, library_dep, util_dep, port_dep, cards_dep, parent_dep, dep_m, dep_yyjson], install: true)
