# The other programs here need Chromium or Prometheus: tools/test long runs them.
test('monitoring_alerts', python, args: files('rules.py'), suite: ['unit', 'whole'], timeout: 60)
