# The part of its seeds that each simulation runs (part.h): a tenth with sanitizers, which are slow.
# In the optimised build, tools/test runs a tenth with "quick", and all with "long".
sim_args = '-DSIM_PART_USUAL=' + (get_option('b_sanitize').contains('address') ? '10' : '1')

foreach name : ['bandwidth', 'crowd', 'handshake', 'links', 'migration', 'rotation']
  test('sim_' + name,
    executable('test_sim_' + name, 'test_@0@.c'.format(name), include_directories: inc, dependencies: harness_dep, c_args: sim_args),
    suite: 'sim', timeout: 300)
endforeach

# Calls on bad networks: a test for each scenario, so that they run in parallel.
sim_rpc = executable('test_rpc', 'test_rpc.c', 'scenario.c', 'calls.c', include_directories: inc, dependencies: rpc_harness_dep, c_args: sim_args)
foreach name : ['loss', 'corruption', 'reordering', 'duplication', 'satellite', 'blackhole', 'rebinding', 'mixture']
  test('sim_rpc_' + name, sim_rpc, args: ['--scenario', name], suite: 'sim', timeout: 300)
endforeach
test('sim_rpc_replay', sim_rpc, args: ['--processes', '--seeds', '3'], suite: 'sim', timeout: 300)

# Pools that refuse every n-th take: a test for each pool.
sim_starved = executable('test_starved', 'test_starved.c', 'calls.c', include_directories: inc, dependencies: rpc_harness_dep, c_args: sim_args)
foreach name : ['streams', 'segs', 'bulk', 'heap', 'keys', 'initials', 'resets', 'calls', 'bodies', 'tls', 'all']
  test('sim_starved_' + name, sim_starved, args: ['--pool', name], suite: 'sim', timeout: 300)
endforeach

# Clusters: a test for each scenario.
sim_cluster = executable('test_cluster', 'test_cluster.c', include_directories: inc, dependencies: swarm_dep, c_args: sim_args)
foreach name : ['join', 'crash', 'restart', 'loss', 'slow', 'partition', 'one_way', 'frozen', 'published', 'mute', 'mute_5', 'leave', 'tags', 'mixed']
  test('sim_cluster_' + name, sim_cluster, args: ['--scenario', name], suite: 'sim', timeout: 300)
endforeach

test('sim_balance',
  executable('test_sim_balance', 'test_balance.c', include_directories: inc, dependencies: [farm_dep, dep_cmocka]),
  suite: 'sim', timeout: 300)
# Calls through a director: a test for each scenario.
sim_forward = executable('test_forward', 'test_forward.c', 'calls.c', 'seeds.c', include_directories: inc, dependencies: rpc_harness_dep, c_args: sim_args)
foreach name : ['loss', 'hedged', 'unreachable', 'blackhole', 'blackhole_once', 'resets', 'resets_once', 'hedged_resets', 'gone', 'starved']
  test('sim_forward_' + name, sim_forward, args: ['--scenario', name], suite: 'sim', timeout: 300)
endforeach
# Streams whose readers and writers have random speeds.
sim_streams = executable('test_streams', 'test_streams.c', 'paced_stream.c', 'seeds.c', include_directories: inc, dependencies: rpc_harness_dep, c_args: sim_args)
foreach name : ['direct', 'forwarded']
  test('sim_streams_' + name, sim_streams, args: ['--scenario', name], suite: 'sim', timeout: 300)
endforeach
# Streams on long, fast and reordering links, with the product's defaults. These move gigabytes, which takes minutes with sanitizers.
bulk_suite = get_option('b_sanitize').contains('address') ? 'long' : 'sim'
test('sim_long_links',
  executable('test_sim_long_links', 'test_long_links.c', '../../dataplane/quic_of.c', include_directories: inc,
    dependencies: [rpc_harness_dep, topo_dep, dep_cmocka], c_args: sim_args),
  suite: bulk_suite, timeout: 300)
foreach name, suite : { 'outages': bulk_suite, 'outages_all': 'long' }
  test('sim_' + name,
    executable('test_sim_' + name, 'test_outages.c', '../../dataplane/quic_of.c', include_directories: inc,
      dependencies: [rpc_harness_dep, topo_dep, dep_cmocka], c_args: name == 'outages_all' ? '-DALL_OUTAGES' : []),
    suite: suite, timeout: 1200)
endforeach
# The short paths against the general path.
sim_steady = executable('test_steady', 'test_steady.c', 'seeds.c', include_directories: inc, dependencies: rpc_harness_dep, c_args: sim_args)
foreach name : ['honest', 'forged']
  test('sim_steady_' + name, sim_steady, args: ['--scenario', name], suite: 'sim', timeout: 300)
endforeach
test('sim_steady_all', sim_steady, args: ['--seeds', '2000'], suite: 'long', timeout: 3600)
# The fast path against the general path.
sim_fast = executable('test_fast', 'test_fast.c', 'fast/callers.c', 'seeds.c', include_directories: inc, dependencies: rpc_harness_dep, c_args: sim_args)
foreach name : ['direct', 'forwarded']
  test('sim_fast_' + name, sim_fast, args: ['--scenario', name], suite: 'sim', timeout: 300)
endforeach
test('sim_fast_all', sim_fast, args: ['--seeds', '2000'], suite: 'long', timeout: 3600)
# Calls through a director to every worker: a test for each scenario.
sim_fanout = executable('test_fanout', 'test_fanout.c', 'seeds.c', include_directories: inc, dependencies: rpc_harness_dep, c_args: sim_args)
foreach name : ['loss', 'lost', 'given_up', 'starved']
  test('sim_fanout_' + name, sim_fanout, args: ['--scenario', name], suite: 'sim', timeout: 300)
endforeach
# Queues, places and overload.
sim_wait = executable('test_wait', 'test_wait.c', 'wait/director.c', 'wait/worker.c', 'wait/world.c', 'seeds.c', include_directories: inc,
  dependencies: [wait_dep, balance_dep, sys_dep, dep_m], c_args: sim_args)
foreach name : ['ideal', 'short', 'goodput', 'surge', 'batch', 'calm', 'hits', 'database', 'spared', 'sparse', 'troubles']
  test('sim_wait_' + name, sim_wait, args: ['--scenario', name], suite: 'sim', timeout: 300)
endforeach
test('sim_wait_large', sim_wait, args: ['--scenario', 'large', '--seeds', '3'], suite: 'sim', timeout: 300)
test('sim_wait_large_all', sim_wait, args: ['--scenario', 'large'], suite: 'long', timeout: 3600)
# A bounded hash moves waiting calls to a worker without a service, which must not get them again and again.
test('sim_wait_moving_key', sim_wait, args: ['--scenario', 'troubles', '--seed', '1265'], suite: 'sim')
# A batch comes soon after an overload with a few very long jobs, and must be served in order.
test('sim_wait_after_overload', sim_wait, args: ['--scenario', 'spared', '--seed', '58'], suite: 'sim')
# The same code, while lcores lose their core at any atomic access. The sanitizers cannot follow coroutines.
if get_option('b_sanitize') == 'none'
  sim_interleaved = executable('test_interleaved', 'test_interleaved.c', 'seeds.c', wait_files, include_directories: inc,
    c_args: ['-Wno-sign-conversion', '-include', meson.current_source_dir() / 'preempt.h'], dependencies: [util_dep, dep_m])
  test('sim_interleaved', sim_interleaved, suite: ['sim', 'whole'], timeout: 300)
  test('sim_interleaved_all', sim_interleaved, args: ['--seeds', '20000'], suite: 'long', timeout: 3600)
endif
# The client's choice among several directors.
sim_failover = executable('test_sim_failover', 'test_failover.c', 'failover/line.c', 'failover/world.c', 'seeds.c', failover_sources, include_directories: inc,
  dependencies: [wire_dep, balance_dep], c_args: sim_args)
test('sim_failover', sim_failover, suite: 'sim', timeout: 300)
foreach name, seed : { 'stranger': '1236', 'reload_of_all': '2288', 'list_of_old_release': '2468', 'spare_without_workers': '2734' }
  test('sim_failover_' + name, sim_failover, args: ['--seed', seed], suite: 'sim', timeout: 300)
endforeach
# The harmless caller. harmless_plan prints the same plans for the run with real processes.
harmless_plan_lib = static_library('rn_harmless_plan', 'harmless/plan.c', 'harmless/plan_text.c', 'harmless/reference.c', include_directories: inc,
  dependencies: dep_m)
harmless_plan = executable('harmless_plan', 'harmless_plan.c', link_with: harmless_plan_lib)
# Client, control and data plane meet in no other program, and have a few names in common. So the callers are a shared library, and one function is renamed.
harmless_callers = shared_library('harmless_callers', 'harmless/callers.c', 'harmless/sockets.c', include_directories: [inc, harness_inc],
  link_with: library_objects, dependencies: [client_dep, balance_dep], link_args: '-Wl,--exclude-libs,ALL', override_options: 'b_lundef=false')
machines_lib = static_library('rn_machines', 'harmless/lcores.c', 'harmless/machine.c', 'harmless/node.c', 'harmless/port.c', 'harmless/run.c', 'seeds.c',
  get_option('b_sanitize') == 'none' ? ['harmless/keys.c'] : [], # the sanitizers need libc's
  '../../dataplane/control.c', '../../dataplane/inspect.c',
  objects: rpcnet_dataplane.extract_objects('capture.c', 'dial.c', 'events.c', 'modules.c', 'quic_of.c', 'settings.c', 'setup.c'),
  c_args: '-Drn_inspect_qlog=rn_lcore_inspect_qlog', include_directories: inc,
  dependencies: [app_dep, control_dep, dep_net, harness_dep, lcore_parts_dep, serve_dep])
machines_dep = declare_dependency(link_whole: machines_lib, include_directories: inc,
  dependencies: [app_dep, control_dep, dep_net, harness_dep, lcore_parts_dep, serve_dep])
sim_harmless = executable('test_harmless', 'test_harmless.c', 'harmless/play.c', 'harmless/scenarios.c', 'harmless/service.c',
  link_with: [harmless_callers, harmless_plan_lib], dependencies: machines_dep)
test('sim_harmless', sim_harmless, args: ['--seeds', get_option('b_sanitize').contains('address') ? '2' : '10'], suite: ['sim', 'whole'], timeout: 300)
foreach text : import('fs').read('harmless/scenarios.c').split('\nSCENARIO(')
  name = text.split(',')[0]
  if not name.startswith('/*') # the top of the file
    test('sim_harmless_' + name, sim_harmless, args: ['--scenario', name], suite: ['sim', 'whole'], timeout: 300)
  endif
endforeach
test('sim_harmless_both_drain', sim_harmless, args: ['--seed', '213'], suite: ['sim', 'whole'], timeout: 300)
# A test of the suite `apart` computes for so long that it is a job of its own in tests/runner/plan.py.
test('sim_harmless_all', sim_harmless, suite: ['long', 'apart'], timeout: 3600)
# A bad day, on the same machines.
bad_day_lib = static_library('rn_bad_day', 'bad_day/day.c', 'bad_day/judge.c', 'bad_day/oracle.c', 'harmless/plan_text.c', include_directories: inc,
  dependencies: [util_dep, dep_m], pic: true)
bad_day_referee = executable('bad_day_referee', 'bad_day_referee.c', include_directories: inc, link_with: bad_day_lib)
bad_day_users = shared_library('bad_day_users', 'bad_day/users.c', 'harmless/sockets.c', include_directories: [inc, harness_inc],
  link_with: library_objects, dependencies: [client_dep, balance_dep], link_args: '-Wl,--exclude-libs,ALL', override_options: 'b_lundef=false')
sim_bad_day = executable('test_bad_day', 'test_bad_day.c', 'bad_day/play.c', 'bad_day/process.c', link_with: [bad_day_users, bad_day_lib],
  dependencies: machines_dep)
test('sim_bad_day', sim_bad_day, args: ['--seeds', get_option('b_sanitize').contains('address') ? '2' : '9'], suite: ['sim', 'whole'], timeout: 600)
test('sim_bad_day_overload', sim_bad_day, args: ['--scenario', 'overload', '--seeds', get_option('b_sanitize').contains('address') ? '2' : '12'],
  suite: ['sim', 'whole'], timeout: 600)
foreach name, program : { 'harmless': sim_harmless, 'bad_day': sim_bad_day }
  test('sim_@0@_lcores'.format(name), program, args: ['--scenario', 'lcores'], suite: ['long', 'apart'], timeout: 10800)
endforeach
test('sim_bad_day_all', sim_bad_day, suite: ['long', 'apart'], timeout: 10800)
test('sim_bad_day_overload_all', sim_bad_day, args: ['--scenario', 'overload'], suite: 'long', timeout: 600)
# The search for harm, on the same machines.
harm_users = shared_library('harm_users', 'harm/user.c', 'harmless/sockets.c', include_directories: [inc, harness_inc],
  link_with: library_objects, dependencies: [client_dep, balance_dep], link_args: '-Wl,--exclude-libs,ALL', override_options: 'b_lundef=false')
sim_harm = executable('test_harm', 'test_harm.c', 'harm/judge.c', 'harm/known.c', 'harm/play.c', 'harm/process.c', 'harm/workload.c', 'harm/yardstick.c',
  link_with: harm_users, dependencies: [machines_dep, dep_m])
test('sim_harm', sim_harm, suite: ['sim', 'whole'], timeout: 600)
