sys_lib = static_library('rn_sys',
  'ca_file.c', 'channel.c', 'clock.c', 'cpuset.c', 'dev.c', 'event.c', 'forks.c', 'log.c', 'memfd.c', 'netlink.c', 'privs.c', 'process.c', 'read_file.c', 'resolve.c', 'seccomp.c', 'stderr.c', 'udp.c',
  include_directories: inc)
sys_dep = declare_dependency(link_with: sys_lib, dependencies: util_dep, include_directories: inc)
