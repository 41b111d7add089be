# Hosted CI. Each job calls tools/test, which sets up all that it needs in Docker, except Rust.
name: test

on:
  push:
  pull_request:
  schedule:
    - cron: '17 2 * * *' # each night: all suites but long, and coverage
    - cron: '47 3 * * 0' # each week: long
  workflow_dispatch:
    inputs:
      long:
        description: Run the suite long, and not the nightly jobs
        type: boolean
        default: false

env:
  RUSTUP_TOOLCHAIN: '1.100' # tools/in-env gives it to the containers

permissions:
  contents: read

# A new push ends the run of the push before it. Other runs wait for their turn.
concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.event.schedule }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'push' || github.event_name == 'pull_request' }}

# The tests have a shorter time limit than their job, so that the logs of a test that hangs are still stored.
jobs:
  quick:
    if: github.event_name == 'push' || github.event_name == 'pull_request'
    runs-on: ubuntu-24.04
    timeout-minutes: 70
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the check of tests/tidy/old_files.txt reads the history
          persist-credentials: false
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt
      - run: tools/test unit sim fuzz tidy
        timeout-minutes: 60
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-quick
          path: |
            build/test/
            build/*.log
          retention-days: 14

  whole:
    if: github.event.schedule == '17 2 * * *' || (github.event_name == 'workflow_dispatch' && !inputs.long)
    runs-on: ubuntu-24.04
    timeout-minutes: 100
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt
      - run: .ci/run
        timeout-minutes: 90
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-whole
          path: |
            build/test/
            build/*.log
          retention-days: 14

  coverage:
    if: github.event.schedule == '17 2 * * *' || (github.event_name == 'workflow_dispatch' && !inputs.long)
    runs-on: ubuntu-24.04
    timeout-minutes: 100
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt
      - run: tools/test coverage
        timeout-minutes: 90
      - if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v4
        with:
          name: coverage
          path: |
            build/coverage/report/
            build/coverage/meson-logs/coverage.txt
            build/*.log
          retention-days: 14

  long:
    if: github.event.schedule == '47 3 * * 0' || inputs.long
    runs-on: ubuntu-24.04
    timeout-minutes: 360 # the most that a hosted runner allows
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt
      - run: tools/test long
        timeout-minutes: 350
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-long
          path: |
            build/test/
            build/*.log
          retention-days: 14
