# One hash over the text of everything that two processes share: another build's region is refused.
# Metrics are not in it: a statistics page describes them itself.
topo_layout = custom_target('topo_layout',
  input: files('block_table.h', 'blocks.h', 'prefix_rate.h', 'xdp_page.h', 'region.h', 'relay.h', 'settings.h', 'stats.h', 'topo.h', 'trace.h', 'turns.h', 'xstats.h', '../ring/ring_layout.h', '../config/config.h', '../quic/packet/cid.h', '../quic/quic.h', '../util/addr.h', '../util/log_level.h',
               '../wire/tags.h', '../schema/choices.def', '../schema/config.def', '../schema/drivers.def', '../schema/strategies.def',
               'calls.h', '../util/call_record.h', 'capture.h', '../quic/inspect.h', '../util/tally.h', '../schema/messages.def', '../util/meter.h', '../attach/calls.h', '../attach/map.h'),
  output: 'topo_layout.h',
  command: [python, files('layout_hash.py'), '@OUTPUT@', '@INPUT@'])
# The block list: the parser of frames links it alone.
blocks_lib = static_library('rn_blocks', 'blocks.c', include_directories: inc, dependencies: util_dep)
blocks_dep = declare_dependency(link_with: blocks_lib, include_directories: inc, dependencies: util_dep)
# The mandate: rpcnetd links this, and nothing that reads a region.
mandate_lib = static_library('rn_mandate', 'mandate.c', include_directories: inc, dependencies: [config_values_dep, util_dep])
mandate_dep = declare_dependency(link_with: mandate_lib, include_directories: inc, dependencies: [config_values_dep, util_dep])
topo_lib = static_library('rn_topo', 'settings.c', 'old_metrics.c', 'stats.c', 'topo.c', 'trace.c', 'turns.c', 'xstats.c', topo_layout,
  include_directories: inc, dependencies: [config_values_dep, ring_dep, util_dep])
topo_dep = declare_dependency(link_with: topo_lib, include_directories: inc, dependencies: [config_values_dep, ring_dep, util_dep])
