cert_lib = static_library('rn_cert', files('chain.c', 'names.c', 'pem.c'), include_directories: inc, dependencies: [dep_crypto, util_dep])
cert_dep = declare_dependency(link_with: cert_lib, include_directories: inc, dependencies: [dep_crypto, util_dep])
