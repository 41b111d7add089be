# The headers of examples/kv.rpc.rs, made as in ../greeting.
kv_headers = custom_target('kv', input: '../../../../examples/kv.rpc.rs', output: ['types.h', 'client.h', 'server.h'],
  command: ['sh', '-c', '"$@" --output "$0/.." >/dev/null && touch "$0"/*.h', '@OUTDIR@', run_rpcnet_gen, '--input', '@INPUT@'])
