# Plain `meson test` runs what needs neither root nor tools beyond those of the build, and a tenth of
# the simulations' seeds. The suite `whole` marks tests of other suites that it leaves out. A time
# limit only ends a hang. The user's TMPDIR may be too long for the path of a socket.
add_test_setup('quick', is_default: true, exclude_suites: ['whole', 'races', 'tidy', 'long'],
  env: {'RPCNET_SIM_PART': '10', 'TMPDIR': '/tmp'}, timeout_multiplier: 20)
add_test_setup('whole', env: {'TMPDIR': '/tmp'})

subdir('harness')
subdir('card')
subdir('unit')
subdir('released')
subdir('sim')
subdir('fuzz')
subdir('system')
subdir('tidy')
subdir('monitoring')
subdir('interop')
