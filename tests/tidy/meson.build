# Style and layering, one test per check, and a test of the checks themselves.
tidy = files('tidy.py')
foreach check : ['includes', 'programs', 'features', 'device_classes',
                 'third_parties', 'sans_io', 'headers', 'length', 'functions', 'text', 'markers', 'format', 'shell',
                 'help', 'idioms', 'contracts', 'hosts', 'places', 'keys', 'links', 'names', 'commands', 'examples', 'results',
                 'width', 'metric_help', 'volume', 'private_headers', 'private_fields', 'ngtcp2_accessor', 'versions', 'pci']
  test('tidy_' + check, python, args: [tidy, check], suite: 'tidy', timeout: 120)
endforeach
test('tidy_itself', python, args: files('test_tidy.py'), suite: 'tidy')
test('ngtcp2_diffs', python, args: files('test_diffs.py'), suite: 'tidy', timeout: 120)
test('licences', python, args: files('test_licences.py'), suite: 'tidy')
test('runner', python, args: files('test_runner.py'), suite: 'tidy')
some_cases = executable('some_cases', '../unit/util/test_bucket.c', dependencies: [unit_dep, util_dep])
test('runner_names', python, args: [files('test_names.py'), meson.project_build_root(), some_cases], suite: 'tidy')
test('runner_evidence', python, args: files('test_evidence.py'), suite: 'tidy', timeout: 120)
test('bench_aliases', python, args: files('test_bench_aliases.py'), suite: 'tidy')

# Documents that are made from lib/schema; tools/gen-docs writes them.
foreach name, file : {'configuration': 'configuration.md', 'sample': 'node.sample.yaml', 'metrics': 'metrics.md',
                      'commands': 'rpcnetctl.md', 'findings': 'findings.md', 'reasons': 'reasons.md'}
  test('docs_' + name, python, args: [files('docs.py'), gen_docs, name, files('../../docs/reference' / file)], suite: 'tidy')
endforeach

foreach name, file : {'document': 'docs/reference/alerts.md', 'rules': 'tools/monitoring/rpcnet.rules.yml', 'dashboard': 'tools/monitoring/dashboard.json'}
  test('monitoring_' + name, python, args: [files('docs.py', '../../tools/monitoring/generate'), name, files('../..' / file)], suite: 'tidy')
endforeach

test('docs_layers', python, args: [files('docs.py', 'layer_table.py'), 'layers', files('../../docs/internals/layers.md')], suite: 'tidy')

# Configurations that documents show, and those of docker/.
test('docs_configurations', python, args: [files('configurations.py'), rpcnet_control], suite: 'tidy')

# The usual linters (tests/tidy/lint.py), on the files that old_files.txt does not name. What they
# download and compile is shared by all builds.
lint_cache = meson.project_source_root() / 'build'
foreach check : ['old_files', 'clang_tidy', 'ruff', 'mypy', 'clippy', 'rustfmt']
  test('lint_' + check, python, args: [files('lint.py'), '--build', meson.project_build_root(), '--cache', lint_cache, check], suite: 'tidy', timeout: 600)
endforeach
test('lint_itself', python, args: [files('test_lint.py'), lint_cache], suite: 'tidy', timeout: 300)
