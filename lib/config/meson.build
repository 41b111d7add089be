config_values_lib = static_library('rn_config_values', 'check.c', 'number.c', 'port.c', 'routes.c', 'table.c', include_directories: inc, dependencies: [util_dep, wire_dep])
config_values_dep = declare_dependency(link_with: config_values_lib, include_directories: inc, dependencies: [util_dep, wire_dep])
