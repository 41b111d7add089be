# The commands of rpcnetctl, for the program and for the generator of its documents.
ctl_commands_lib = static_library('rn_ctl_commands', 'ctl/rpcnetctl_commands.c', include_directories: inc)
ctl_commands_dep = declare_dependency(link_with: ctl_commands_lib, include_directories: inc)
subdir('ctl/doctor')
rpcnetctl = executable('rpcnetctl',
  'ctl/top/canvas.c', 'ctl/top/draw.c', 'ctl/top/rows.c', 'ctl/top/run.c', 'ctl/top/view.c', 'ctl/top/watch.c',
  'ctl/doctor/sample.c', 'ctl/rpcnetctl_doctor.c', 'ctl/rpcnetctl_report.c',
  'ctl/rpcnetctl.c', 'ctl/rpcnetctl_apps.c', 'ctl/rpcnetctl_ask.c', 'ctl/rpcnetctl_block.c', 'ctl/rpcnetctl_call.c', 'ctl/rpcnetctl_calls.c', 'ctl/rpcnetctl_capture.c', 'ctl/rpcnetctl_cluster.c', 'ctl/rpcnetctl_columns.c', 'ctl/rpcnetctl_config.c', 'ctl/rpcnetctl_methods.c', 'ctl/rpcnetctl_help.c', 'ctl/rpcnetctl_line.c', 'ctl/rpcnetctl_local.c', 'ctl/rpcnetctl_port.c', 'ctl/rpcnetctl_print.c', 'ctl/rpcnetctl_upgrade.c', 'ctl/rpcnetctl_watch.c', 'ctl/rpcnetctl_xstats.c', 'call/terminal.c',
  c_args: version_arg, include_directories: inc, dependencies: [ctl_commands_dep, config_dep, doctor_dep, host_dep, library_dep, sys_dep, util_dep, dep_yyjson, dependency('ncursesw')], install: true)

rpcnet_call = executable('rpcnet-call', 'call/rpcnet_call.c', 'call/catalog.c', 'call/definition.c', 'call/feeder.c', 'call/interrupt.c', 'call/options.c', 'call/show.c', 'call/terminal.c',
  c_args: version_arg, include_directories: inc, dependencies: [codec_dep, library_dep, sys_dep, util_dep, wire_dep], install: true)

install_data('certs', rename: 'rpcnet-certs', install_dir: get_option('bindir'), install_mode: 'rwxr-xr-x', install_tag: 'setup')

install_data('cluster', rename: 'rpcnet-cluster', install_dir: get_option('bindir'), install_mode: 'rwxr-xr-x', install_tag: 'setup')
install_data('lib/await-service', 'lib/cluster-install', install_dir: get_option('libexecdir') / 'rpcnet', install_mode: 'rwxr-xr-x', install_tag: 'setup')
install_subdir('../share/balancer', install_dir: get_option('datadir') / 'rpcnet', install_tag: 'setup')
install_data('monitoring/dashboard.json', 'monitoring/rpcnet.rules.yml', install_dir: get_option('datadir') / 'rpcnet', install_tag: 'monitoring')

subdir('docgen')
subdir('bench')
subdir('port_test')
