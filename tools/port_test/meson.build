# A library with main(), so that tests can link it with an imitated card.
port_test_deps = [port_dep, parent_dep, dep_yyjson]
# With their link arguments, DPDK's drivers would be linked twice.
port_test_headers = declare_dependency(dependencies: port_test_deps).partial_dependency(compile_args: true, includes: true, sources: true)
port_test_lib = static_library('rn_port_test',
  'carry.c', 'contact.c', 'frames.c', 'main.c', 'open.c', 'queues.c', 'report.c', 'steer.c', 'trial.c', '../../dataplane/sandbox.c',
  include_directories: inc, dependencies: port_test_headers)
port_test_dep = declare_dependency(link_whole: port_test_lib, dependencies: port_test_deps)
rpcnet_port_test = executable('rpcnet-port-test', dependencies: [port_test_dep, cards_dep],
  install: true, install_dir: get_option('libexecdir') / 'rpcnet')
