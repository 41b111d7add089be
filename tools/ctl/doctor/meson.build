# Each line of findings.def names a file here. sample.c talks to the node, so it is part of rpcnetctl.
doctor_checks = []
foreach line : import('fs').read('../../../lib/schema/findings.def').split('\n')
  if line.startswith('RN_FINDING(')
    doctor_checks += 'check_' + line.split('(')[1].split(',')[0] + '.c'
  endif
endforeach
doctor_deps = [cert_dep, host_dep, dep_crypto]
doctor_lib = static_library('rn_doctor', doctor_checks, 'check.c', 'counters.c', 'fix.c', 'judge.c', 'redact.c',
  include_directories: inc, dependencies: doctor_deps)
doctor_dep = declare_dependency(link_with: doctor_lib, include_directories: inc, dependencies: doctor_deps)
