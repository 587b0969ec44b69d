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

# Each time limit is at least twice the expected time on two cores without a cache, because machines differ in speed.
jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        script: [run tests, run packages, run lint, sanitizers]
    runs-on: ubuntu-24.04
    # The tests need up to about 75 CPU minutes, and the other parts less. Each takes up to 13 GB of disk space.
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # The linters and the upgrade tests read the history.
          persist-credentials: false
      - run: sudo rm -rf /usr/local/lib/android # The job needs about all the disk space that a runner promises.
      - run: docker build --tag quorumlock-dev .devcontainer
      # Tests make containers of their own in user namespaces, which Ubuntu and Docker both restrict.
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: docker run --rm --init --privileged --volume "$PWD:/src" --workdir /src quorumlock-dev .ci/${{ matrix.script }}

  ubuntu:
    runs-on: ubuntu-24.04
    # The two commands need 22 CPU minutes.
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v3
      - run: sudo env "PATH=$PATH" .devcontainer/toolchain
      - run: tools/quickstart
      - run: tools/test

  debian-13:
    runs-on: ubuntu-24.04
    # It installs a system, and runs the same commands as the job above.
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # The script clones it.
          persist-credentials: false
      - run: docker build --tag quorumlock-dev .devcontainer
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: docker run --rm --init --privileged --volume "$PWD:/src" --workdir /src quorumlock-dev .ci/debian

  other-systems:
    runs-on: ubuntu-24.04
    # The cross builds need 15 CPU minutes.
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: docker build --tag quorumlock-dev .devcontainer
      - run: |
          docker run --rm --init --volume "$PWD:/src" --workdir /src quorumlock-dev sh -ec '
            apt-get update
            apt-get install -y --no-install-recommends ninja-build make perl pkg-config dpkg-dev xz-utils python3-pip \
              nlohmann-json3-dev libcli11-dev lld-19 llvm-19 devscripts
            bindings/dotnet/sdk.py --install
            tools/cross/build build/libraries x86_64-windows aarch64-macos
            "$HOME"/.cache/quorumlock/tools-x86_64-windows-*/cc tests/install/cross/remote.c -o build/libraries/remote.exe'
      - uses: actions/upload-artifact@v7
        with:
          name: libraries
          path: build/libraries

  macos:
    needs: other-systems
    runs-on: macos-15
    # It only tests ready packages.
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          name: libraries
      - uses: actions/setup-dotnet@v6
        with:
          dotnet-version: 10.0.x
      - uses: actions/setup-python@v7
        with:
          python-version: "3.15"
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: brew install redis
      - name: C
        run: |
          mkdir -p build/c
          tar xf quorumlock-*-macos-aarch64.tar.gz --strip-components=1 -C build/c
          cc examples/in_c.c -Ibuild/c/include -Lbuild/c -lquorumlock -Wl,-rpath,"$PWD/build/c" -o build/in_c
          QUORUMLOCK_NODES=memory: build/in_c
          cc tests/install/cross/remote.c -o build/remote
          python tests/install/cross/scenarios.py build/remote build/c/libquorumlock.dylib
      - name: .NET
        run: |
          dotnet publish tests/install/cross/windows/dotnet -p:ProgramFramework=net10.0 -r osx-arm64 --source "$PWD" -o build/dotnet
          python tests/install/cross/program.py dotnet build/dotnet/Locks.dll
      - name: Python
        run: |
          python -m pip install -c tests/constraints.txt pytest anyio uvloop
          python -m pip install --no-index --find-links . quorumlock
          python tests/install/cross/binding_tests.py python build/python python
      - name: Node.js
        run: |
          npm install --prefix build/node ./quorumlock-darwin-arm64-*.tgz
          python tests/install/cross/binding_tests.py node build/node node

  # Redis and the scripts run in WSL 1, which shares the ports of Windows. The programs that they start run on Windows itself.
  windows:
    needs: other-systems
    runs-on: windows-2022
    # It only tests ready packages.
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          name: libraries
      - uses: actions/setup-dotnet@v6
        with:
          dotnet-version: 10.0.x
      - uses: actions/setup-python@v7
        with:
          python-version: "3.15"
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: Vampire/setup-wsl@v7
        with:
          distribution: Ubuntu-24.04
          wsl-version: 1
          additional-packages: python3 redis-server
      - name: Install the packages
        shell: bash
        run: |
          dotnet publish tests/install/cross/windows/dotnet -p:ProgramFramework=net10.0 -r win-x64 --source "$GITHUB_WORKSPACE" -o build/dotnet
          python -m pip install -c tests/constraints.txt pytest anyio
          python -m pip install --no-index --find-links . quorumlock
          mkdir -p build/node
          cd build/node
          npm init --yes
          npm install ../../quorumlock-win32-x64-*.tgz
      - name: C, .NET, Python and Node.js
        shell: wsl-bash {0}
        run: |
          tar xf quorumlock-*-windows-x86_64.tar.gz --no-same-owner --strip-components=1 --wildcards '*.dll'
          python3 tests/install/cross/scenarios.py ./remote.exe quorumlock.dll
          python3 tests/install/cross/program.py dotnet.exe build/dotnet/Locks.dll
          python3 tests/install/cross/binding_tests.py python build/python python.exe
          python3 tests/install/cross/binding_tests.py node build/node node.exe
