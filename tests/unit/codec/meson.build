test('codec', executable('test_codec', 'test_codec.c', include_directories: [inc, include_directories('../..')], dependencies: [zoo_dep, dep_cmocka, dep_m]), suite: 'unit')
# Debian's rustc knows an older Unicode, so it cannot judge the table.
test('codec_escaped', find_program('bash'), suite: ['unit', 'whole'], timeout: 120,
  args: ['-ec', 'source "$1"; rn_need_rust; rustc --edition 2024 -o "$4" "$2"; "$4" | diff "$3" -', 'codec_escaped',
         files('../../../tools/lib/env.sh', '../../../lib/codec/escaped.rs', '../../../lib/codec/escaped.inc'), meson.current_build_dir() / 'escaped'])
test('codec_forms', executable('test_codec_forms', 'test_forms.c', include_directories: [inc, include_directories('../..')], dependencies: [codec_dep, dep_cmocka, dep_m]), suite: 'unit')
