subdir('bpf')

# Keeps this folder off the include path: "config/config.h" is the header of lib/config.
from_root = {'implicit_include_directories': false}

# The configuration, for the processes, their tests and the generator of its documents.
config_lib = static_library('rn_config',
  'config/app_names.c', 'config/config.c', 'config/config_access.c', 'config/config_balancing.c', 'config/config_calls.c', 'config/config_check.c', 'config/config_deprecated.c', 'config/config_diff.c', 'config/config_doubt.c', 'config/config_errors.c', 'config/config_expand.c',
  'config/config_hint.c', 'config/config_oddity.c', 'config/config_otel.c', 'config/config_port.c', 'config/config_read.c', 'config/config_scan.c', 'config/config_value.c', 'config/config_yaml.c', 'config/multus.c', 'config/otel_env.c', 'config/paths.c', 'config/users.c',
  include_directories: inc, dependencies: [cluster_dep, config_values_dep, dep_fyaml, dep_yyjson, sys_dep, util_dep],
  kwargs: from_root)
config_dep = declare_dependency(link_with: config_lib, include_directories: inc,
  dependencies: [cluster_dep, config_values_dep, dep_fyaml, sys_dep, util_dep])

# The private key and what it signs. Only rpcnet-control links this.
control_keys_lib = static_library('rn_control_keys', 'keys/keys.c', 'keys/sign.c',
  include_directories: inc, dependencies: [dep_crypto, quic_dep, sys_dep],
  kwargs: from_root)
control_keys_dep = declare_dependency(link_with: control_keys_lib, include_directories: inc,
  dependencies: [dep_crypto, quic_dep, sys_dep])

version_arg = '-DRN_VERSION="@0@"'.format(meson.project_version())

# Files that rpcnetd writes and rpcnet-control reads.
secret_file_lib = static_library('rn_secret_file', 'shared/file_put.c', 'shared/secret_file.c', include_directories: inc, dependencies: sys_dep,
  kwargs: from_root)
secret_file_dep = declare_dependency(link_with: secret_file_lib, include_directories: inc, dependencies: sys_dep)

subdir('host')

# rpcnetd: no cryptography, no event library, nothing that reads from the network.
parent_lib = static_library('rn_parent',
  'supervisor/cert_files.c', 'supervisor/child.c', 'supervisor/dev.c', 'supervisor/dev_files.c', 'supervisor/handover.c', 'supervisor/http_listen.c', 'supervisor/parent.c', 'supervisor/parent_config.c', 'supervisor/parent_cores.c', 'supervisor/parent_req.c', 'supervisor/plugin_files.c', 'supervisor/port_attach.c', 'supervisor/program.c', 'supervisor/udp_guard.c',
  'supervisor/parent_gateway.c', 'supervisor/parent_helpers.c', 'supervisor/parent_relay.c', 'supervisor/parent_vhost.c', 'supervisor/upgrade.c', 'supervisor/upgrade_trial.c',
  c_args: version_arg, include_directories: inc, dependencies: [bpf_dep, config_dep, host_dep, mandate_dep, ring_dep, secret_file_dep, sys_dep, util_dep],
  kwargs: from_root)
parent_dep = declare_dependency(link_with: parent_lib, include_directories: inc,
  dependencies: [bpf_dep, config_dep, host_dep, mandate_dep, ring_dep, secret_file_dep, sys_dep, util_dep])
rpcnetd = executable('rpcnetd', 'supervisor/rpcnetd.c', c_args: version_arg, dependencies: parent_dep, install: true,
  kwargs: from_root)

page_c = custom_target('page_text.c', input: ['monitor/page/embed.py', 'monitor/page/page.html', 'monitor/page/page.css', 'monitor/page/page.js'], output: 'page_text.c',
  capture: true, command: [python, '@INPUT@'])

control_deps = [attach_dep, blocks_dep, cluster_dep, config_dep, control_keys_dep, http_dep, secret_file_dep, ring_dep, sys_dep, topo_dep, quic_dep, util_dep, dep_microhttpd, dep_uv, dep_yyjson, dep_crypto]
# Each line of features.def names a file.
control_features = []
foreach line : import('fs').read('node/features.def').split('\n')
  if line.startswith('RN_FEATURE(')
    control_features += line.split('(')[1].split(')')[0].replace(', ', '/') + '.c'
  endif
endforeach
control_lib = static_library('rn_control', control_features,
  'node/configure.c', 'node/feature.c', 'node/node.c', 'node/orders.c', 'node/parcel.c', 'node/reload_report.c', 'node/startup.c', 'node/topo_of.c', 'node/usage.c', 'node/warnings.c',
  'admin/admin_calls.c', 'admin/admin_capture.c', 'admin/admin_cluster.c', 'keys/certs.c', 'shared/pcapng.c',
  'apps/apps_ask.c', 'apps/apps_groups.c', 'apps/apps_lcores.c', 'apps/apps_memory.c', 'apps/apps_parcel.c', 'apps/apps_watch.c',
  'members/address_choice.c',
  'members/cluster_warnings.c', 'members/director_list.c', 'members/directory.c', 'members/event_log.c', 'members/membership.c', 'members/own_tags.c', 'members/resolver.c', 'members/seeds.c', 'members/state_file.c', 'members/worker_list.c',
  'records/exporter.c', 'records/log_line.c',
  'monitor/cards.c', 'monitor/http_host.c', 'monitor/metrics.c', 'monitor/page.c', page_c, 'monitor/status.c',
  c_args: version_arg, include_directories: inc, dependencies: control_deps,
  kwargs: from_root)
control_dep = declare_dependency(link_with: control_lib, include_directories: inc, dependencies: control_deps)
rpcnet_control = executable('rpcnet-control', 'node/dev_cert.c', 'node/main.c', 'node/sandbox.c', c_args: version_arg, dependencies: control_dep,
  install: true, install_dir: get_option('libexecdir') / 'rpcnet',
  kwargs: from_root)

rpcnet_resolve = executable('rpcnet-resolve', 'resolve/resolve_main.c', include_directories: inc, dependencies: [cluster_dep, sys_dep, util_dep],
  install: true, install_dir: get_option('libexecdir') / 'rpcnet',
  kwargs: from_root)

otlp_source = files('export/answer.c', 'export/otlp.c')
sender_source = files('config/otel_env.c', 'export/sender.c', 'export/span_queue.c')
dep_curl = dependency('libcurl', version: '>=7.87')
rpcnet_export = executable('rpcnet-export', 'export/export_main.c', sender_source, otlp_source, c_args: version_arg, include_directories: inc,
  dependencies: [dep_curl, dep_yyjson, sys_dep, util_dep],
  install: true, install_dir: get_option('libexecdir') / 'rpcnet',
  kwargs: from_root)

relay_source = files('relay/relay.c')
rpcnet_relay = executable('rpcnet-relay', 'relay/relay_main.c', relay_source, include_directories: inc, dependencies: [ring_dep, sys_dep, util_dep],
  install: true, install_dir: get_option('libexecdir') / 'rpcnet',
  kwargs: from_root)
