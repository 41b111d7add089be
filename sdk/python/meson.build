# The Python package. pyproject.toml builds it with -Dparts=python. A build of all parts has only the module in C, for the tests.
is_package = get_option('parts') == 'python'
wanted = is_package ? true : get_option('python').disable_auto_if(not with_tests)
py = import('python').find_installation(pure: false, required: wanted)
dep_python = py.found() ? py.dependency(include_type: 'system', required: wanted) : dependency('', required: false)
if not dep_python.found()
  subdir_done()
endif

# The libraries are linked in and hidden, so the package needs none that is installed, and meets no other OpenSSL in the process.
python_native = py.extension_module('_native',
  files('native/client.c', 'native/from_c.c', 'native/module.c', 'native/options.c', 'native/service.c', 'native/to_c.c', 'native/types.c'),
  library_static,
  c_args: '-DRN_VERSION="@0@"'.format(meson.project_version()), include_directories: inc,
  link_with: [app_lib.get_static_lib(), codec_lib], dependencies: [dep_python, dep_ssl, dep_crypto, codec_needs, dependency('threads')],
  link_args: ['-Wl,--exclude-libs,ALL', '-Wl,-z,nodelete'], limited_api: '3.10',
  subdir: 'rpcnet', install: is_package, install_tag: 'python-runtime')
if not is_package
  subdir_done()
endif

install_subdir('rpcnet', install_dir: py.get_install_dir(), exclude_directories: '__pycache__', install_tag: 'python-runtime')
python_gen = custom_target('python-rpcnet-gen', input: rpcnet_gen, output: 'rpcnet-gen', command: ['cp', '@INPUT@', '@OUTPUT@'],
  install: true, install_dir: get_option('bindir'), install_mode: 'rwxr-xr-x', install_tag: 'python-runtime')
alias_target('python-package', python_native, python_gen)
