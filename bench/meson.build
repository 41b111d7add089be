subdir('micro')
subdir('guard')
subdir('cluster')

echo_app = executable('echo-app', 'echo_app.c', dependencies: app_dep)
link_emulator = executable('link-emulator', 'link_emulator.c', dependencies: sys_dep)
# It takes only eal.c from the ports. port_dep would also bring the hooks of vhost_gate.c, which serve one socket.
virtio_switch = executable('virtio-switch', 'virtio_switch.c', build_by_default: false,
  include_directories: inc, link_with: port_lib, link_args: '-Wl,--wrap=malloc_heap_alloc,--wrap=eal_cpu_socket_id,--wrap=sleep',
  dependencies: [dep_dpdk_static, sys_dep, topo_dep, util_dep])
