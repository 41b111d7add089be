fake_dataplane = executable('fake-dataplane', 'programs/fake_dataplane.c', dependencies: [ring_dep, sys_dep, topo_dep, util_dep])
port_echo = executable('port-echo', 'programs/port_echo.c', dependencies: [port_dep, cards_dep, parent_dep])
# Linking a program with QUIC takes half a minute, so these programs share one library. It comes
# first, before the archives of other dependencies.
shared_client = declare_dependency(
  link_with: shared_library('rn_shared_client', link_whole: [client_lib, rpc_lib, wait_lib, quic_lib, wire_lib, util_lib], link_with: sys_lib, dependencies: quic_deps),
  dependencies: client_dep.partial_dependency(compile_args: true, includes: true))
flood = executable('flood', 'programs/flood.c', include_directories: include_directories('../..'), dependencies: [shared_client, harness_dep, dep_net, sys_dep])
steady = executable('steady', 'programs/steady.c', files('../../tools/bench/port.c'), include_directories: [inc, include_directories('../../tools/bench')],
  dependencies: [shared_client, port_dep, bpf_dep, parent_dep, dep_m])
ask = executable('ask', 'programs/ask.c', include_directories: inc, dependencies: [library_dep, sys_dep])
redial = executable('redial', 'programs/redial.c', include_directories: inc, dependencies: [library_dep, sys_dep])
dev_sessions = executable('dev_sessions', 'programs/dev_sessions.c', dependencies: library_dep)
slow_reader = executable('slow-reader', 'programs/slow_reader.c', include_directories: inc, dependencies: [library_dep, util_dep])
paced = executable('paced', 'programs/paced.c', include_directories: inc, dependencies: [library_dep, sys_dep, dependency('threads')])
friend = executable('friend', 'programs/friend.c', dependencies: shared_client)
crowd = executable('crowd', 'programs/crowd.c', dependencies: shared_client)
app_kills = executable('app-kills', 'programs/app_kills.c', dependencies: [shared_client, app_dep])
busy_service = executable('busy-service', 'programs/busy_service.c', dependencies: [library_dep, app_dep])
many_callers = executable('many-callers', 'programs/many_callers.c', dependencies: library_dep)
plugin_service = executable('plugin-service', 'programs/plugin_service.c', dependencies: app_dep)
last_service = executable('last-service', 'programs/last_service.c', dependencies: app_dep)
job_service = executable('job-service', 'jobs/service.c', dependencies: [app_dep, dependency('threads')])
few_places = executable('few-places', 'programs/few_places.c', dependencies: app_dep)
other_kernel = shared_module('other_kernel', 'programs/other_kernel.c', name_prefix: '')
denied = shared_module('denied', 'programs/denied.c', name_prefix: '')
wall_clock = shared_module('wall_clock', 'programs/wall_clock.c', name_prefix: '')
system_programs = [other_kernel, denied, wall_clock, few_places, job_service, last_service, plugin_service, fake_dataplane, port_echo, flood, steady, ask, redial, dev_sessions, slow_reader, paced, friend, crowd, busy_service, many_callers, app_kills]
system_programs += [
  executable('scripted-service', 'scripted/service.c', dependencies: [app_dep, dependency('threads')]),
  executable('scripted-caller', 'scripted/caller.c', dependencies: [library_dep, dependency('threads')]),
]
