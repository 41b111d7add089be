# rpcnet-gen writes to a directory with the service's name, which is this one.
zoo_sources = custom_target('zoo', input: 'zoo.rpc.rs', output: ['types.c', 'types.h'],
  command: ['sh', '-c', '"$@" >/dev/null && touch @OUTPUT0@ @OUTPUT1@', 'sh', run_rpcnet_gen, '--input', '@INPUT@', '--output', '@OUTDIR@/..', '--types-only'])
zoo_dep = declare_dependency(sources: zoo_sources, include_directories: include_directories('..'), dependencies: codec_dep)
