# The code of examples/greeting.rpc.rs. rpcnet-gen names its directory after the service, and leaves unchanged files alone.
greeting_sources = custom_target('greeting', input: '../../../../examples/greeting.rpc.rs', output: ['types.c', 'types.h', 'client.c', 'client.h', 'server.c', 'server.h'],
  command: ['sh', '-c', '"$@" --output "$0/.." >/dev/null && touch "$0"/*.[ch]', '@OUTDIR@', run_rpcnet_gen, '--input', '@INPUT@'])
