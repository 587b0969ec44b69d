name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # The released versions come from the history.
          persist-credentials: false
      - run: docker build --tag quorumlock-dev .devcontainer
      # The sanitizers turn off address randomization, which Docker's default profile forbids.
      - run: docker run --rm --init --security-opt seccomp=unconfined --volume "$PWD:/src" --workdir /src quorumlock-dev .ci/run
