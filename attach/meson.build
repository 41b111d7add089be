attach_needs = [dependency('libnghttp2', version: '>=1.61', required: get_option('attach')), dependency('libprotobuf-c', required: get_option('attach')),
  dependency('zlib', required: get_option('attach'))]
protoc_c = find_program('protoc-c', native: true, required: get_option('attach'))
with_attach = attach_needs[0].found() and attach_needs[1].found() and attach_needs[2].found() and protoc_c.found()
summary('rpcnet-attach', with_attach, bool_yn: true)
rpcnet_attach = []
if with_attach
  attach_messages = custom_target(input: 'messages.proto', output: ['messages.pb-c.c', 'messages.pb-c.h'],
    command: [find_program('protoc', 'protoc-c', native: true), '--proto_path=@CURRENT_SOURCE_DIR@', '--c_out=@OUTDIR@', '@INPUT@'])
  # What reads the server's bytes. The fuzzer links it too.
  attach_readers_dep = declare_dependency(sources: [files('bytes.c', 'methods.c', 'reply.c'), attach_messages],
    include_directories: [inc, include_directories('.')], dependencies: [attach_needs, http_dep, sys_dep])
  rpcnet_attach = executable('rpcnet-attach', 'channel.c', 'clip.c', 'head.c', 'main.c', 'node.c', 'options.c', 'probe.c', 'relay.c', 'server.c',
    c_args: version_arg, install: true, link_with: app_lib.get_static_lib(),
    dependencies: [attach_readers_dep, config_values_dep, dependency('threads')])
endif
