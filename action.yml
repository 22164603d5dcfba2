name: Labrys
description: Tests the consistency of a distributed system and uploads the reports as an artifact
inputs:
  command:
    description: The arguments to pass to `labrys`, such as `test ./my-system.ts --model causal --nemesis partition --time 60s`
    default: nightly
  node-version:
    description: The Node version to use (26 or later)
    default: '26'
runs:
  using: composite
  steps:
    - uses: actions/setup-node@v5
      with:
        node-version: ${{ inputs.node-version }}
    # Restore the previous results, which `labrys nightly` compares against.
    - uses: actions/cache/restore@v4
      with:
        path: results/trend.jsonl
        key: labrys-${{ github.job }}-${{ strategy.job-index }}-${{ github.run_id }}
        restore-keys: labrys-${{ github.job }}-${{ strategy.job-index }}-
    # By default, Ubuntu forbids the user namespaces in which the nodes run.
    - shell: bash
      run: sudo sysctl -qw kernel.apparmor_restrict_unprivileged_userns=0 || true
    - shell: bash
      env:
        COMMAND: ${{ inputs.command }}
      # xargs splits the command into arguments and removes quotes, without evaluating anything.
      run: |
        if [ ! -e node_modules/.bin/labrys ]; then
          echo '::error::Labrys is not installed. Install the dependencies of your project first, for example with npm ci.'
          exit 3
        fi
        xargs printf '%s\0' <<< "$COMMAND" > "$RUNNER_TEMP/labrys-words"
        mapfile -d '' words < "$RUNNER_TEMP/labrys-words"
        # Using exec lets signals reach Labrys, so that it can report its findings before a timeout ends the job.
        exec node_modules/.bin/labrys "${words[@]}"
    # Save the results even after a violation, or the next run would report the same violation as new.
    - if: always() && hashFiles('results/trend.jsonl') != ''
      uses: actions/cache/save@v4
      with:
        path: results/trend.jsonl
        key: labrys-${{ github.job }}-${{ strategy.job-index }}-${{ github.run_id }}-${{ hashFiles('results/trend.jsonl') }}
    - if: always()
      uses: actions/upload-artifact@v4
      with:
        name: labrys-${{ github.job }}-${{ strategy.job-index }}
        path: results
        # A job may run several commands, which all put their results in this directory.
        overwrite: true
