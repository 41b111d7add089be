rpcnet_bench = executable('rpcnet-bench',
  'capacity.c', 'crew.c', 'engine.c', 'handshake.c', 'library.c', 'main.c', 'port.c', 'report.c', 'report_capacity.c', 'search.c', 'setup.c',
  c_args: '-DRN_VERSION="@0@"'.format(meson.project_version()),
  include_directories: inc, dependencies: [client_dep, library_dep, util_dep, port_dep, cards_dep, parent_dep, dep_m], install: true)
