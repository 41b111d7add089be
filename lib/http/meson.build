http_lib = static_library('rn_http', files('host.c', 'request.c', 'response.c', 'text.c'), include_directories: inc, dependencies: wire_dep)
http_dep = declare_dependency(link_with: http_lib, include_directories: inc, dependencies: wire_dep)
