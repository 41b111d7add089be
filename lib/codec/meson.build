# librpcnet-codec, for the code that rpcnet-gen writes. A program gets only the codecs that it uses: each is an object file of its own.
# escaped.inc is what escaped.rs prints. It is kept in the tree, so that a node builds without Rust.
codec_sources = files('bincode.c', 'bincode_table.c', 'block.c', 'codec.c', 'debug.c', 'debug_read.c', 'decimal.c', 'description.c', 'form.c', 'form_bytes.c', 'form_chrono.c', 'form_net.c', 'form_std.c',
  'json.c', 'model_read.c', 'model_write.c', 'msgpack.c', 'utf8.c')
codec_needs = [dependency('yyjson'), dependency('msgpack-c').partial_dependency(compile_args: true)] # we use only its headers
codec_lib = static_library('rpcnet-codec', codec_sources, files('typed.c', 'typed_server.c', 'typed_client.c'),
  include_directories: inc, dependencies: codec_needs, gnu_symbol_visibility: 'hidden', pic: true,
  override_options: 'b_lto=false', # so that each compiler can use the archive
  install: true)
codec_dep = declare_dependency(link_with: codec_lib, include_directories: include_directories('../../include'))
meson.override_dependency('rpcnet-codec', codec_dep)

codec_manual = custom_target('rpcnet-codec.3', input: '../../include/rpcnet/codec.h', output: 'rpcnet-codec.3',
  command: [files('../../sdk/app/man.sh'), 'rpcnet-codec', 'the values of a typed service, and their bytes', 'rpcnet-codec', '@INPUT@'], capture: true,
  install: true, install_dir: get_option('mandir') / 'man3', install_tag: 'man')
install_headers('../../include/rpcnet/bincode.h', '../../include/rpcnet/codec.h', '../../include/rpcnet/generated.h', subdir: 'rpcnet')
import('pkgconfig').generate(name: 'rpcnet-codec', filebase: 'rpcnet-codec', description: 'Encode and decode the values of a typed rpcnet service',
  variables: 'rpcnet_libdir=${libdir}', uninstalled_variables: 'rpcnet_libdir=' + meson.current_build_dir(),
  libraries: [public_headers, '-L${rpcnet_libdir}', '-lrpcnet-codec', '-Wl,--push-state,--as-needed,-lyyjson,--pop-state'])
