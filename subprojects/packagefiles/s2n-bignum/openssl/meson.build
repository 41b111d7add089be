# AWS-LC renames symbols with this header. It stays empty here, because sdk/client/archive.sh makes them local.
configure_file(output: 'boringssl_prefix_symbols_asm.h', configuration: {})
