test_inc = include_directories('../..')
sys_child = executable('test_sys_child', 'child.c', dependencies: sys_dep)
test('sys_process', executable('test_sys_process', 'test_process.c', include_directories: test_inc,
                                c_args: '-DCHILD="@0@"'.format(sys_child.full_path()),
                                dependencies: [sys_dep, dep_cmocka]),
     suite: 'unit', depends: sys_child)
foreach name : ['cpuset', 'netlink', 'read_file', 'stderr', 'sys']
  test('sys_' + name,
    executable('test_sys_' + name, 'test_@0@.c'.format(name), include_directories: test_inc, dependencies: [sys_dep, dep_cmocka]),
    suite: 'unit')
endforeach
