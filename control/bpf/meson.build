# BPF programs: compiled for the kernel's machine, then made part of our program as a header (a
# libbpf skeleton).
gcc_bpf = find_program('bpf-gcc') # a tenth of clang's installed size
bpftool = find_program('bpftool', dirs: ['/usr/sbin'])
multiarch = host_machine.cpu_family() + '-linux-gnu'

# -fno-ivopts: a loop keeps its counter, by which the kernel's verifier sees that it ends.
filter_obj = custom_target('filter.bpf.o', input: 'filter.bpf.c', output: 'filter.bpf.o', depfile: 'filter.bpf.d',
  command: [gcc_bpf, '-O2', '-fno-ivopts', '-gbtf', '-mco-re', '-mcpu=v3', '-ffreestanding', '-Wall', '-Wextra', '-Werror', '-idirafter', '/usr/include' / multiarch,
            '-idirafter', '/usr/include', '-I', meson.project_source_root() / 'lib', '-MMD', '-MF', '@DEPFILE@', '-c', '@INPUT@', '-o', '@OUTPUT@'])
filter_skel = custom_target('filter.skel.h', input: filter_obj, output: 'filter.skel.h', capture: true,
  command: [bpftool, 'gen', 'skeleton', '@INPUT@', 'name', 'rn_filter'])

bpf_lib = static_library('rn_bpf', 'loader.c', filter_skel,
  include_directories: inc, dependencies: [dep_bpf, sys_dep, util_dep])
bpf_dep = declare_dependency(link_with: bpf_lib, include_directories: inc, dependencies: [dep_bpf, sys_dep, util_dep])
