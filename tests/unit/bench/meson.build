# The parts of bench/run that measure nothing.
test('bench_run', python, args: files('test_run.py'), suite: 'unit')
# The pages that bench/results/table makes.
test('bench_table', python, args: files('test_table.py'), suite: 'unit')
