# What releases have promised. tests/system/released.py checks the lists in names.
test('released_abi', python, args: [files('abi.py'), library_shared, app_lib.get_shared_lib()],
  suite: ['unit', 'whole'], timeout: 60)
test('released_stored',
  executable('test_released_stored', 'test_stored.c', '../unit/control/machine.c',
    include_directories: inc, dependencies: [codec_dep, codec_needs, control_dep, doctor_dep, harness_dep]),
  suite: 'unit', workdir: meson.project_source_root())
