# Built like users' programs: they see only the installed headers and libraries.
examples = []
if meson.is_subproject()
  subdir_done()
endif
if get_option('parts') != 'client'
  foreach name : ['hello', 'calculator', 'chat', 'files', 'tokens']
    examples += executable('example-' + name, name + '.c', dependencies: [app_dep, dependency('threads')])
  endforeach
endif
if get_option('parts') != 'app'
  foreach name : ['call', 'talk', 'workers']
    examples += executable('example-' + name, name + '.c', dependencies: library_dep)
  endforeach
endif
if get_option('parts') not in ['app', 'client']
  examples += executable('example-gateway', 'gateway.c', dependencies: [app_dep, library_dep])
endif
