rust_target = meson.is_cross_build() ? [host_machine.cpu_family() + '-unknown-linux-gnu', cc.cmd_array()[-1]] : []
rpcnet_gen = custom_target('rpcnet-gen', output: 'rpcnet-gen', command: [files('build'), meson.project_version(), '@OUTPUT@', rust_target],
  depend_files: files('Cargo.toml', 'src/compatible.rs', 'src/description.rs', 'src/main.rs', 'src/model.rs', 'src/names.rs', 'src/source.rs',
    'src/python/classes.rs', 'src/python/mod.rs', 'src/python/names.rs', 'src/python/service.rs', 'src/python/table.rs',
    'src/read/attributes.rs', 'src/read/known.rs', 'src/read/layout.rs', 'src/read/methods.rs', 'src/read/mod.rs', 'src/read/paths.rs',
    'src/read/types.rs', 'src/read/types/declared.rs', 'src/read/types/foreign.rs', 'src/read/types/written.rs',
    'src/write/bincode.rs', 'src/write/client.rs', 'src/write/describer.rs', 'src/write/mod.rs', 'src/write/project.rs', 'src/write/server.rs', 'src/write/structs.rs',
    'src/write/tables.rs'),
  install: true, install_dir: get_option('bindir'), install_mode: 'rwxr-xr-x', install_tag: 'devel')
# For the tests, which run it while they are built.
run_rpcnet_gen = [meson.is_cross_build() ? 'qemu-' + host_machine.cpu_family() : [], rpcnet_gen]
