rpc_lib = static_library('rn_rpc',
  files('access.c', 'arrival.c', 'body.c', 'classify.c', 'client.c', 'client_answer.c', 'describe.c', 'forward/dial_port.c', 'forward/fanout.c', 'forward/fanout_ask.c', 'forward/fanout_check.c', 'forward/forward.c', 'forward/forward_answer.c', 'forward/forward_buf.c', 'forward/forward_check.c', 'forward/forward_context.c', 'forward/forward_end.c', 'forward/forward_status.c', 'forward/forward_pump.c', 'forward/forward_time.c', 'forward/forward_try.c',
    'gossip.c', 'gossip_ask.c', 'metering.c', 'methods.c', 'pieces.c', 'forward/pool.c', 'forward/pool_conn.c', 'rates.c', 'records.c', 'reply.c', 'request.c', 'server.c', 'status.c', 'streaming.c'),
  include_directories: inc, dependencies: [quic_dep, wire_dep, util_dep])
rpc_dep = declare_dependency(link_with: rpc_lib, include_directories: inc, dependencies: [quic_dep, wire_dep, util_dep])
