# The commands of rpcnetctl, for the program and for the generator of its documents.
ctl_commands_lib = static_library('rn_ctl_commands', 'rpcnetctl_commands.c', include_directories: inc)
ctl_commands_dep = declare_dependency(link_with: ctl_commands_lib, include_directories: inc)
subdir('doctor')
rpcnetctl = executable('rpcnetctl',
  'top/canvas.c', 'top/draw.c', 'top/rows.c', 'top/run.c', 'top/view.c', 'top/watch.c',
  'doctor/sample.c', 'rpcnetctl_doctor.c', 'rpcnetctl_report.c',
  'rpcnetctl.c', 'rpcnetctl_apps.c', 'rpcnetctl_ask.c', 'rpcnetctl_block.c', 'rpcnetctl_call.c', 'rpcnetctl_capture.c', 'rpcnetctl_cluster.c', 'rpcnetctl_columns.c', 'rpcnetctl_config.c', 'rpcnetctl_methods.c', 'rpcnetctl_help.c', 'rpcnetctl_line.c', 'rpcnetctl_port.c', 'rpcnetctl_print.c', 'rpcnetctl_upgrade.c', 'rpcnetctl_watch.c', 'terminal.c',
  c_args: version_arg, include_directories: inc, dependencies: [ctl_commands_dep, config_dep, doctor_dep, host_dep, library_dep, sys_dep, util_dep, dep_yyjson, dependency('ncursesw')], install: true)

rpcnet_call = executable('rpcnet-call', 'rpcnet_call.c', 'terminal.c', c_args: version_arg, include_directories: inc, dependencies: [library_dep, util_dep], install: true)

install_data('certs', rename: 'rpcnet-certs', install_dir: get_option('bindir'), install_mode: 'rwxr-xr-x', install_tag: 'setup')

install_data('monitoring/dashboard.json', 'monitoring/rpcnet.rules.yml', install_dir: get_option('datadir') / 'rpcnet', install_tag: 'monitoring')

subdir('gen')
subdir('bench')
