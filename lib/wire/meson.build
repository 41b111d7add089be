wire_lib = static_library('rn_wire', files('claim.c', 'context.c', 'describe.c', 'director_list.c', 'msgpack.c', 'reason.c', 'rpc.c', 'schema.c', 'setback.c', 'swim.c', 'tags.c', 'trace_state.c', 'versions.c', 'worker_list.c'), include_directories: inc, dependencies: util_dep)
wire_dep = declare_dependency(link_with: wire_lib, include_directories: inc, dependencies: util_dep)
