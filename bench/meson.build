subdir('micro')
subdir('guard')
subdir('cluster')

echo_app = executable('echo-app', 'echo_app.c', dependencies: app_dep)
link_emulator = executable('link-emulator', 'link_emulator.c', dependencies: sys_dep)
