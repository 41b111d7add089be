rpc_lib = static_library('rn_rpc',
  files('access.c', 'body.c', 'classify.c', 'client.c', 'dial_port.c', 'fanout.c', 'fanout_ask.c', 'fanout_check.c', 'forward.c', 'forward_answer.c', 'forward_buf.c', 'forward_check.c', 'forward_end.c', 'forward_pump.c', 'forward_time.c', 'forward_try.c',
    'gossip.c', 'gossip_ask.c', 'metering.c', 'methods.c', 'pieces.c', 'pool.c', 'pool_conn.c', 'reply.c', 'request.c', 'server.c', 'streaming.c'),
  include_directories: inc, dependencies: [quic_dep, wire_dep, util_dep])
rpc_dep = declare_dependency(link_with: rpc_lib, include_directories: inc, dependencies: [quic_dep, wire_dep, util_dep])
