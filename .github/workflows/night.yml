# Looks for failures that depend on the seed. Each job prints its seed, with which a failure can be repeated.
name: Night
on:
  schedule: [{ cron: '17 2 * * *' }]
  workflow_dispatch:
permissions: { contents: read }
jobs:
  tests:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with: { persist-credentials: false }
      - name: Run the test suite with a random seed
        run: |
          FC_SEED=$(shuf -i 1-2147483647 -n 1)
          export FC_SEED
          echo "FC_SEED=$FC_SEED npm test -- all repeats this run."
          .ci/in-debian
  properties:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v5
        with: { persist-credentials: false }
      - uses: actions/setup-node@v5
        with: { node-version: 26 }
      - run: FC_SEEDS=30 FC_RUNS=10 npm run fuzz
  false-alarms:
    runs-on: ubuntu-latest
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v5
        with: { persist-credentials: false }
      - uses: actions/setup-node@v5
        with: { node-version: 26 }
      - run: npm run false-alarms
