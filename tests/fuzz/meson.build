# Each target is a fuzz_<name>.c with LLVMFuzzerTestOneInput and a directory corpus/<name>. The
# ordinary run replays the corpus with small changes. tools/fuzz searches for new inputs, in a build
# whose libraries are instrumented. Only such a build has the fuzzers.
# tests/fuzz/seeded_bugs shows that the fuzzers find known bugs.
fuzz_keys_dep = declare_dependency(dependencies: [control_keys_dep, secret_file_dep, pem_files_dep])
fuzz_control_dep = declare_dependency(dependencies: [control_dep, pem_files_dep])
fuzz_apps_dep = declare_dependency(include_directories: include_directories('../unit/control'), dependencies: [control_dep, dep_cmocka])
fuzz_targets = {
  'apps': fuzz_apps_dep,
  'app': serve_dep,
  'balance': balance_dep,
  'steady': rpc_harness_dep,
  'cluster': cluster_dep,
  'clusters': cluster_dep,
  'codec': quic_dep,
  'config': config_dep,
  'context': wire_dep,
  'description': declare_dependency(dependencies: [codec_dep, wire_dep, dep_yyjson]),
  'endpoint': harness_dep,
  'fast': harness_dep,
  'forward': rpc_harness_dep,
  'frame': wire_dep,
  'handover': declare_dependency(dependencies: parent_dep, link_args: '-Wl,--wrap=close'),
  'http': declare_dependency(dependencies: [http_dep, dep_yyjson]),
  'identity': [],
  'keys': fuzz_keys_dep,
  'net': dep_net,
  'ops': harness_dep,
  'control': fuzz_control_dep,
  'parent': parent_dep,
  'record': declare_dependency(compile_args: version_arg, dependencies: control_dep),
  'probe': dep_net,
  'request': wire_dep,
  'response': wire_dep,
  'ring': ring_dep,
  'rpc_server': rpc_dep,
  'sessions': harness_dep,
  'state': control_dep,
  'swim': wire_dep,
  'topo': topo_dep,
  'typed': zoo_dep,
  # The gate is compiled into the target, which stands in for DPDK and takes out the gate's pauses.
  'vhost_gate': declare_dependency(link_args: '-Wl,--wrap=nanosleep',
    dependencies: [dep_dpdk_static.partial_dependency(compile_args: true, includes: true), sys_dep, topo_dep]),
  'director_list': wire_dep,
  'worker_list': wire_dep,
}
if with_attach
  fuzz_targets += {'attach': attach_readers_dep}
endif
fuzz_more = {
  'app': files('quic_model.c'),
  'description': files('../../tools/call/show.c', '../../tools/call/terminal.c'),
  'endpoint': files('duo.c', 'forge.c'),
  'fast': files('duo.c', 'forge.c'),
  'ops': files('duo.c'),
  'control': files('../../tools/ctl/rpcnetctl_columns.c', '../../tools/ctl/rpcnetctl_print.c'),
  'record': otlp_source,
  'probe': files('../../tools/port_test/frames.c'),
  'rpc_server': files('quic_model.c', 'rpc_handlers.c'),
  'sessions': files('duo.c'),
  'vhost_gate': files('../../dataplane/port/vhost_gate.c'),
}
# Targets that make a handshake for each input, or simulate minutes of a cluster, get a fifth of
# the changes.
fuzz_slow = ['steady', 'clusters', 'endpoint', 'fast', 'forward', 'ops', 'sessions']
fuzz_inc = [inc, include_directories('..')]

foreach name, dep : fuzz_targets
  test('fuzz_' + name,
    executable('replay_' + name, 'replay.c', 'fuzz_@0@.c'.format(name), fuzz_more.get(name, []), include_directories: fuzz_inc, dependencies: [dep, util_dep]),
    args: [meson.current_source_dir() / 'corpus' / name, '1', name in fuzz_slow ? '5' : '1'], suite: 'fuzz', timeout: 120)
  if '-fsanitize=fuzzer-no-link' in get_option('c_args')
    executable('fuzz_' + name, 'fuzz_@0@.c'.format(name), fuzz_more.get(name, []), include_directories: fuzz_inc, dependencies: [dep, util_dep],
      link_args: '-fsanitize=fuzzer', build_by_default: false)
  endif
endforeach

# Checks that the patches with known bugs (used by tools/test long) still apply to the tree.
test('fuzz_bugs_apply', find_program('seeded_bugs'), args: '--apply', suite: ['fuzz', 'whole'])
