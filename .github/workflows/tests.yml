# Runs the test suite. The property tests use a fixed seed, so that a failure can be attributed to the change.
name: Tests
on: [push, pull_request]
permissions: { contents: read }
concurrency:
  group: tests-${{ github.ref }}
  cancel-in-progress: true
jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with: { persist-credentials: false }
      # The script installs Debian's packages and starts a Docker daemon, so it runs as root in a privileged container.
      - run: .ci/in-debian
