# Installs the packages on each operating system, and tests the features that do not need Linux. `.ci/run` runs all
# other tests.
name: Platforms
on: [push, pull_request]
permissions: { contents: read }
jobs:
  pack:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 26 }
      - run: npm ci --ignore-scripts && npm pack ./checkers .
      - uses: actions/upload-artifact@v4
        with: { name: packages, path: '*.tgz' }
  test:
    needs: pack
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 15
    defaults: { run: { shell: bash } }
    steps:
      - uses: actions/checkout@v5
        with: { path: labrys }
      - uses: actions/setup-node@v5
        with: { node-version: 26 }
      - uses: actions/download-artifact@v5
        with: { name: packages }
      - run: echo '{}' > package.json && npm install ./*.tgz && npx labrys --version
      - run: node labrys/test/platforms/operating-systems.ts node_modules/labrys/harness/cli/bin.js
