# Tests rpcnetctl's command line, help, completion and manual page against lib/schema/commands.def.
test('tools_rpcnetctl', python, args: [files('test_rpcnetctl.py', '../../../lib/schema/commands.def'), rpcnetctl,
                                 gen_files['bash'], gen_files['zsh'], gen_files['man']],
     suite: 'unit', timeout: 120)

# The parts of rpcnet-bench that need no server.
foreach name, parts : { 'line_rate': ['census', 'loss_search', 'traffic', 'verdict'], 'report': ['report', 'traffic'], 'schedule': [], 'search': ['search'] }
  sources = []
  foreach part : parts
    sources += '../../../tools/bench/@0@.c'.format(part)
  endforeach
  test('tools_' + name,
    executable('test_tools_' + name, 'test_@0@.c'.format(name), sources,
      include_directories: [inc, harness_inc], dependencies: [client_dep, util_dep, dep_cmocka, dep_m, dep_yyjson]),
    suite: 'unit')
endforeach

test('tools_gen', python, args: [files('test_gen.py'), rpcnet_gen, meson.project_source_root() / 'include', cc.cmd_array()], suite: 'unit', timeout: 60)
test('tools_compatible', python, suite: 'unit', timeout: 120,
  args: [files('test_compatible.py'), rpcnet_gen, executable('transcode', 'transcode.c', include_directories: inc, dependencies: codec_dep)])

# rpcnetctl doctor and report, on the made-up machines of the host checks.
foreach name : ['doctor', 'doctor_fix', 'doctor_redact']
  test('tools_' + name,
    executable('test_tools_' + name, 'test_@0@.c'.format(name), '../control/machine.c',
      include_directories: harness_inc, dependencies: [doctor_dep, dep_cmocka]),
    suite: 'unit', timeout: 120)
endforeach

test('tools_demo_jobs', python, args: files('test_demo_jobs.py'), suite: 'unit')
