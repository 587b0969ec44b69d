# These checks take hours, or can fail without a change to the project, so pull requests don't wait for them.
name: Weekly

on:
  schedule:
    - cron: "23 2 * * 6"
  workflow_dispatch:

permissions:
  contents: read

# Each time limit is at least twice the expected time on two cores without a cache, because machines differ in speed.
jobs:
  check:
    name: ${{ matrix.name }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - name: seeds
            command: tools/seeds 200000
            # The build needs 14 CPU minutes, and each 1,000 seeds one more.
            minutes: 240
          - name: mutants-1 # tools/test installs what they need.
            command: tools/test && tools/mutants --part 1/4
            # With mold, each part needs about 20 CPU minutes after its build. Each survivor adds up to 30 minutes.
            minutes: 240
          - name: mutants-2
            command: tools/test && tools/mutants --part 2/4
            minutes: 240
          - name: mutants-3
            command: tools/test && tools/mutants --part 3/4
            minutes: 240
          - name: mutants-4
            command: tools/test && tools/mutants --part 4/4
            minutes: 240
          - name: fuzzing
            command: tools/fuzz --seconds 600 --jobs 2
            # After a build, each target runs for 10 minutes.
            minutes: 120
          - name: histories
            command: tools/histories 120
            # After a build, it records for 120 minutes.
            minutes: 260
          - name: maintenance
            command: >-
              tools/histories --parallel 4 30 server cluster sentinel endpoint &&
              tools/histories --parallel 4 --server redis-8.8 15 server cluster sentinel endpoint &&
              tools/histories --parallel 4 --server valkey-9.1 15 server cluster sentinel endpoint
            # After a build, it records for about 70 minutes.
            minutes: 180
          - name: crashes
            command: >-
              tools/histories --lossy --parallel 4 30 server cluster sentinel endpoint &&
              tools/histories --lossy --parallel 4 --server redis-8.8 15 server cluster sentinel endpoint &&
              tools/histories --lossy --parallel 4 --server valkey-9.1 15 server cluster sentinel endpoint
            # After a build, it records for about 70 minutes.
            minutes: 180
          - name: models
            command: .ci/models
            # The smaller worlds need 6 CPU minutes, and the rest is for the larger ones.
            minutes: 120
          - name: slow # .ci/run installs and builds what they need.
            command: .ci/run && tools/daprd/build && ctest --preset weekly -j 3
            # It also builds the last release.
            minutes: 350
          - name: debian-11
            command: .ci/debian_11
            # Its build and tests need 12 CPU minutes.
            minutes: 40
          - name: sources
            command: apt-get update && apt-get install -y --no-install-recommends devscripts && tools/cross/check_snapshots.py
            minutes: 15
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ matrix.minutes }}
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # The linters and the comparison with the last release need the history.
          persist-credentials: false
      - if: matrix.name == 'slow'
        run: sudo rm -rf /usr/local/lib/android # The job needs about all the disk space that a runner promises.
      - run: docker build --tag quorumlock-dev .devcontainer
      # Tests make containers of their own in user namespaces, which Ubuntu and Docker both restrict.
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: docker run --rm --init --privileged --volume "$PWD:/src" --workdir /src quorumlock-dev sh -c "$COMMAND"
        env:
          COMMAND: ${{ matrix.command }}
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: findings-${{ matrix.name }}
          if-no-files-found: ignore
          path: |
            build/seeds/runs/*/*.log
            build/histories
            build/fuzz/findings
            build/fuzz/*.log
