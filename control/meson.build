subdir('bpf')

# The configuration, for the processes, their tests and the generator of its documents.
config_lib = static_library('rn_config',
  'app_names.c', 'config.c', 'config_access.c', 'config_check.c', 'config_deprecated.c', 'config_diff.c', 'config_doubt.c', 'config_errors.c', 'config_expand.c',
  'config_hint.c', 'config_number.c', 'config_oddity.c', 'config_port.c', 'config_read.c', 'config_scan.c', 'config_value.c', 'config_yaml.c', 'paths.c', 'users.c',
  include_directories: inc, dependencies: [cluster_dep, config_values_dep, dep_fyaml, util_dep])
config_dep = declare_dependency(link_with: config_lib, include_directories: inc,
  dependencies: [cluster_dep, config_values_dep, dep_fyaml, util_dep])


# The private key and what it signs. Only rpcnet-control links this.
control_keys_lib = static_library('rn_control_keys', 'cert_chain.c', 'cert_pem.c', 'keys.c', 'sign.c',
  include_directories: inc, dependencies: [dep_crypto, quic_dep])
control_keys_dep = declare_dependency(link_with: control_keys_lib, include_directories: inc,
  dependencies: [dep_crypto, quic_dep])

version_arg = '-DRN_VERSION="@0@"'.format(meson.project_version())

# Files that rpcnetd writes and rpcnet-control reads.
secret_file_lib = static_library('rn_secret_file', 'file_put.c', 'secret_file.c', include_directories: inc, dependencies: util_dep)
secret_file_dep = declare_dependency(link_with: secret_file_lib, include_directories: inc, dependencies: util_dep)

subdir('host')

# rpcnetd: no cryptography, no event library, nothing that reads from the network.
parent_lib = static_library('rn_parent',
  'cert_files.c', 'child.c', 'handover.c', 'http_listen.c', 'parent.c', 'parent_config.c', 'parent_req.c', 'plugin_files.c', 'port_attach.c', 'program.c', 'udp_guard.c',
  'upgrade.c', 'upgrade_trial.c',
  c_args: version_arg, include_directories: inc, dependencies: [bpf_dep, config_dep, host_dep, mandate_dep, secret_file_dep, sys_dep, util_dep])
parent_dep = declare_dependency(link_with: parent_lib, include_directories: inc,
  dependencies: [bpf_dep, config_dep, host_dep, mandate_dep, secret_file_dep, sys_dep, util_dep])
rpcnetd = executable('rpcnetd', 'rpcnetd.c', c_args: version_arg, dependencies: parent_dep, install: true)

page_c = custom_target('page_text.c', input: ['page/embed.py', 'page/page.html', 'page/page.css', 'page/page.js'], output: 'page_text.c',
  capture: true, command: [python, '@INPUT@'])

control_deps = [attach_dep, blocks_dep, cluster_dep, config_dep, control_keys_dep, secret_file_dep, ring_dep, sys_dep, topo_dep, quic_dep, util_dep, dep_microhttpd, dep_uv, dep_yyjson, dep_crypto]
control_lib = static_library('rn_control',
  'admin.c', 'admin_block.c', 'admin_cluster.c', 'admin_config.c', 'apps.c', 'apps_ask.c', 'apps_lcores.c', 'apps_watch.c', 'certs.c', 'configure.c', 'conn_ends.c', 'directory.c', 'drain.c', 'event_log.c', 'health.c', 'http.c', 'inspect.c', 'cluster_warnings.c', 'membership.c', 'meters.c', 'metrics.c', 'node.c', 'rates.c', 'reload.c', 'reload_report.c', 'resolver.c', 'secrets.c', 'seeds.c', 'signer.c', 'startup.c', 'state_file.c', 'status.c', 'topo_of.c', 'usage.c', 'worker_list.c',
  'admin_capture.c', 'capture.c', 'pcapng.c',
  'admin_upgrade.c', 'apps_parcel.c', 'parcel.c',
  'page.c', page_c,
  'warnings.c',
  c_args: version_arg, include_directories: inc, dependencies: control_deps)
control_dep = declare_dependency(link_with: control_lib, include_directories: inc, dependencies: control_deps)
rpcnet_control = executable('rpcnet-control', 'main.c', 'sandbox.c', c_args: version_arg, dependencies: control_dep,
  install: true, install_dir: get_option('libexecdir') / 'rpcnet')

rpcnet_resolve = executable('rpcnet-resolve', 'resolve_main.c', include_directories: inc, dependencies: [cluster_dep, sys_dep, util_dep],
  install: true, install_dir: get_option('libexecdir') / 'rpcnet')
