# The package files for CMake's find_package(rpcnet). Their paths are relative, so an installation can be moved.
cmake_dir = get_option('libdir') / 'cmake/rpcnet'
cmake_values = {'VERSION': meson.project_version()}
foreach name : ['bindir', 'includedir', 'libdir']
  cmake_values += {name.to_upper(): import('fs').relative_to(get_option('prefix') / get_option(name), get_option('prefix') / cmake_dir)}
endforeach
foreach name : ['rpcnetConfig.cmake', 'rpcnetConfigVersion.cmake']
  configure_file(input: name + '.in', output: name, configuration: cmake_values, install_dir: cmake_dir, install_tag: 'devel')
endforeach
