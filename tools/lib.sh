# shellcheck shell=bash
# Shared by tools/quickstart, tools/test and .ci/run; sourced, never run.

ROOT=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)

# One compiler for each core, as far as each gets 1.8 GB. A container may have less of both than its machine.
usable_cores() {
    local cores bytes limit period
    cores=$(nproc)
    bytes=$(($(awk '/^MemAvailable:/ { print $2 }' /proc/meminfo) * 1024))
    read -r limit period </sys/fs/cgroup/cpu.max ||
        { read -r limit </sys/fs/cgroup/cpu/cpu.cfs_quota_us && read -r period </sys/fs/cgroup/cpu/cpu.cfs_period_us; } ||
        limit=
    if [[ $limit =~ ^[0-9]+$ ]] && ((limit < cores * period)); then cores=$(((limit + period - 1) / period)); fi
    read -r limit </sys/fs/cgroup/memory.max || read -r limit </sys/fs/cgroup/memory/memory.limit_in_bytes || limit=
    if [[ $limit =~ ^[0-9]+$ ]] && ((limit < bytes)); then bytes=$limit; fi
    limit=$((bytes / 1800000000))
    echo $((limit < 1 ? 1 : limit < cores ? limit : cores))
} 2>/dev/null
JOBS=${JOBS:-$(usable_cores || echo 2)}
if ! [[ $JOBS =~ ^[1-9][0-9]*$ ]]; then
    echo "JOBS must be a positive number, not \"$JOBS\"" >&2
    exit 64
fi
export JOBS
# Most tests spend half of their time waiting.
TEST_JOBS=$((JOBS < 8 ? 2 * JOBS : 16))
# The tests choose their own servers and settings.
unset "${!QUORUMLOCK_@}"
# The tests make their own environments, with a pip that has --python. An active one may lack it, as those of uv do.
if [ -n "${VIRTUAL_ENV:-}" ] && [[ $(python3 -m pip --help 2>/dev/null) != *'--python '* ]]; then
    PATH=${PATH//"$VIRTUAL_ENV/bin:"/}
    unset VIRTUAL_ENV
fi
# Clones of this project in other folders share what ccache keeps.
export CCACHE_BASEDIR=$ROOT CCACHE_NOHASHDIR=1
PASSED=0
FAILED=0
SKIPPED=0
# `finish` repeats the names of the tests that failed, because a long log may be cut off.
FAILURES=()

say() { printf '\n== %s\n' "$*"; }
say_when() { say "$* (at $((SECONDS / 60)) min $((SECONDS % 60)) s)"; }
die() {
    printf '%s: %s\n' "$(basename "$0")" "$*" >&2
    exit 1
}

# Debian package -> what shows that it is there, whoever installed it.
is_installed() {
    dpkg-query -W -f '${db:Status-Abbrev}' "$1" 2>/dev/null | grep -q '^ii'
}

# can_sudo PACKAGE...: sudo may ask for a password, but only if the user sees the question.
can_sudo() {
    command -v sudo >/dev/null || return
    sudo -n true 2>/dev/null && return
    [ -t 1 ] || [ -t 2 ] || return
    echo "sudo is needed to install $*" >&2
    sudo true
}

# need_packages NAME...: installs what is missing, or says in one line what to install.
need_packages() {
    if ! command -v dpkg-query >/dev/null; then
        echo "not a Debian system; trusting that the like of these is there: $*"
        return
    fi
    local missing=() name
    for name in "$@"; do
        is_installed "$name" || missing+=("$name")
    done
    [ ${#missing[@]} -eq 0 ] && return
    local as_root=()
    if [ "$(id -u)" -ne 0 ]; then
        as_root=(sudo)
        if ! can_sudo "${missing[@]}"; then
            die "please install, then try again: sudo apt-get install ${missing[*]}"
        fi
    fi
    say "installing ${missing[*]}"
    local had_server=no log
    is_installed redis-server && had_server=yes
    log=$(mktemp)
    # An update that fails (one source of many is down) need not matter.
    "${as_root[@]}" apt-get update -qq </dev/null >"$log" 2>&1 || true
    # RUNLEVEL keeps packages from starting services where there is no systemd.
    if ! "${as_root[@]}" env DEBIAN_FRONTEND=noninteractive RUNLEVEL=1 \
        apt-get install -y -qq --no-install-recommends "${missing[@]}" </dev/null >>"$log" 2>&1; then
        tail -n 20 "$log" >&2
        rm -f "$log"
        die "apt-get could not install: ${missing[*]}"
    fi
    rm -f "$log"
    # Debian starts a Redis of its own on 6379; nobody asked for that one.
    if [ $had_server = no ] && [ -d /run/systemd/system ]; then
        "${as_root[@]}" systemctl disable --now --quiet redis-server 2>/dev/null || true
    fi
}

# Python writes the man pages.
BUILD_PACKAGES=(g++ cmake ninja-build pkg-config libuv1-dev libhiredis-dev libssl-dev libcli11-dev nlohmann-json3-dev python3)
# shellcheck disable=SC2034  # for those who source this
{
    TEST_PACKAGES=("${BUILD_PACKAGES[@]}" redis-server libgtest-dev libgmock-dev libsqlite3-dev liblua5.1-0-dev liblua5.4-dev
        iproute2 openssl python3-pip)
    # tools/test runs the entries of ctest with these labels, except those that need Dapr or take long.
    # .ci/run runs all others.
    EVERYDAY_LABELS='^(unit|conformance|integration|sim)$'
    LEFT_TO_CI='^(conformance|integration|sim)\..*([Dd]apr|StaleWriter.a_holder_without_a_fencing_token|FaultTable)|^integration\.Operations'
}

# The scripts in .ci set STRICT_BUILD=ON. For everybody else, a warning never stops a build.
CMAKE_OPTIONS=("-DQUORUMLOCK_WERROR=${STRICT_BUILD:-OFF}" -DQUORUMLOCK_TESTS=ON)

# build PRESET [TARGET...]: configures and builds; says how to repeat what failed.
build() {
    local preset=$1
    shift
    local targets=()
    [ $# -gt 0 ] && targets=(--target "$@")
    local log=$ROOT/build/$preset.configure.log
    mkdir -p "$ROOT/build"
    cd "$ROOT" || return
    if ! cmake --preset "$preset" "${CMAKE_OPTIONS[@]}" >"$log" 2>&1; then
        cat "$log"
        echo "FAILED to configure; repeat with: cmake --preset $preset ${CMAKE_OPTIONS[*]}"
        return 1
    fi
    if ! cmake --build "build/$preset" -j "$JOBS" "${targets[@]}"; then
        echo "FAILED to build; repeat with: cmake --build build/$preset ${targets[*]}"
        return 1
    fi
}

# run_tests PRESET [CTEST ARGUMENT...]: adds to PASSED, FAILED and SKIPPED.
run_tests() {
    local preset=$1
    shift
    local folder=$ROOT/build/$preset log=$ROOT/build/$preset.ctest.log status=0
    say_when "ctest in build/$preset: $*"
    cd "$ROOT" || return
    UBSAN_OPTIONS=print_stacktrace=1 TSAN_OPTIONS=second_deadlock_stack=1 \
        ctest --test-dir "$folder" -j $TEST_JOBS --output-on-failure --no-tests=error \
        "$@" </dev/null 2>&1 | tee "$log" | show_progress || status=1
    local total failed skipped
    total=$(sed -n 's/.* tests failed out of \([0-9]*\)$/\1/p' "$log" | tail -n 1)
    failed=$(sed -n 's/.*, \([0-9]*\) tests failed out of .*/\1/p' "$log" | tail -n 1)
    skipped=$(grep -c '^[[:space:]]*[0-9]* - .* (Skipped)$' "$log" || true)
    total=${total:-0} failed=${failed:-0}
    PASSED=$((PASSED + total - failed - skipped))
    SKIPPED=$((SKIPPED + skipped))
    # ctest may fail without a failed test, e.g. when a program cannot even list its tests.
    [ $status -ne 0 ] && [ "$failed" -eq 0 ] && failed=1
    FAILED=$((FAILED + failed))
    if [ "$failed" -ne 0 ]; then
        note_failures "ctest in $preset" < <(sed -n '/^The following tests FAILED/,$s/^[[:space:]]*[0-9]* - //p' "$log")
        echo "FAILED $failed in $preset; see build/$preset.ctest.log; repeat with:"
        echo "  ctest --test-dir build/$preset --rerun-failed --output-on-failure"
    fi
}

# run_pytest NAME [ARGUMENT...]: the same for script tests, with their output in build/NAME.pytest.log.
run_pytest() {
    local log=$ROOT/build/$1.pytest.log status=0
    shift
    cd "$ROOT" || return
    say_when "tools/pytest $*"
    tools/pytest -q --color=no --durations=10 "$@" 2>&1 | tee "$log" || status=$?
    add_counts $status "$(tail -n 1 "$log")"
    [ $status -eq 0 ] || note_failures pytest < <(sed -n 's/^\(FAILED\|ERROR\) \(.*\.py\)/\2/p' "$log")
}

# run_level SCRIPT: the same for a script that ends with `finish`.
run_level() {
    local log=$ROOT/build/level.${1##*/}.log status=0
    mkdir -p "$ROOT/build"
    "$1" 2>&1 | tee "$log" || status=$?
    add_counts $status "$(tail -n 2 "$log")"
    [ $status -eq 0 ] || note_failures "${1##*/}" < <(sed -n 's/^failed: //p' "$log")
}

# note_failures WHERE: reads the names of failed tests.
note_failures() {
    local names
    mapfile -t names
    [ ${#names[@]} -gt 0 ] || names=("no test is named")
    FAILURES+=("${names[@]/#/$1: }")
}

# add_counts EXIT_CODE SUMMARY: a run that failed counts, whatever its summary says.
add_counts() {
    local failed=0
    if [[ $2 =~ ([0-9]+)\ passed ]]; then PASSED=$((PASSED + BASH_REMATCH[1])); fi
    if [[ $2 =~ ([0-9]+)\ skipped ]]; then SKIPPED=$((SKIPPED + BASH_REMATCH[1])); fi
    if [[ $2 =~ ([0-9]+)\ failed ]]; then failed=${BASH_REMATCH[1]}; fi
    FAILED=$((FAILED + ($1 != 0 && failed == 0 ? 1 : failed)))
}

# run_program PRESET PROGRAM [EXCEPT]: all tests of a GoogleTest program, in a few processes. A process for each test
# takes twice as long.
run_program() {
    local folder=$ROOT/build/$1 program=$2 shards=$TEST_JOBS shard line passed=0 skipped=0 failed=0
    local logs=$folder/$program.log launcher=() pids=()
    say_when "$program of build/$1"
    mkdir -p "$folder"
    # The runtime of older sanitizers needs it: see cmake/target_options.cmake.
    if setarch -R true 2>/dev/null; then launcher=(setarch -R); fi
    for ((shard = 0; shard < shards; ++shard)); do
        (cd "$folder/tests" && GTEST_TOTAL_SHARDS=$shards GTEST_SHARD_INDEX=$shard \
            UBSAN_OPTIONS=print_stacktrace=1 TSAN_OPTIONS=second_deadlock_stack=1 \
            timeout 1200 "${launcher[@]}" "$folder/bin/$program" --gtest_brief=1 --gtest_filter="-Full*:${3:-}") \
            </dev/null >"$logs.$shard" 2>&1 &
        pids+=($!)
    done
    for ((shard = 0; shard < shards; ++shard)); do
        local status=0 bad
        wait "${pids[$shard]}" || status=$?
        line=$(sed -n 's/^\[  PASSED  \] \([0-9]*\) tests\{0,1\}\.$/\1/p' "$logs.$shard" | tail -n 1)
        passed=$((passed + ${line:-0}))
        line=$(sed -n 's/^\[  SKIPPED \] \([0-9]*\) tests\{0,1\}.*$/\1/p' "$logs.$shard" | tail -n 1)
        skipped=$((skipped + ${line:-0}))
        [ $status -eq 0 ] && continue
        bad=$(grep -c '^\[  FAILED  \] .* ms)$' "$logs.$shard" || true)
        failed=$((failed + (bad > 0 ? bad : 1)))
        note_failures "$program in $1" < <(sed -n 's/^\[  FAILED  \] \(.*\) ([0-9]* ms)$/\1/p' "$logs.$shard")
        tail -n 60 "$logs.$shard"
        echo "FAILED: $program in $1, exit code $status; see $logs.$shard"
    done
    echo "$program: $passed passed, $failed failed, $skipped skipped"
    PASSED=$((PASSED + passed)) FAILED=$((FAILED + failed)) SKIPPED=$((SKIPPED + skipped))
}

# Leaves out the lines of tests that passed, but for one in a hundred as a sign of life.
show_progress() {
    awk '/^ *Start +[0-9]+:/ { next }
         / Passed +[0-9.]+ sec$/ { if (++n % 100 == 0) { print n " passed so far"; fflush() } next }
         { print; fflush() }'
}

# step NAME COMMAND...: a step that is no test of ctest counts as one.
step() {
    local name=$1
    shift
    say_when "$name"
    if "$@"; then
        return 0
    fi
    FAILED=$((FAILED + 1)) FAILURES+=("$name")
    echo "FAILED: $name"
    return 1
}

# check NAME COMMAND...: a step that also counts when it passes.
check() {
    if step "$@"; then PASSED=$((PASSED + 1)); fi
}

# beside NICENESS FUNCTION: runs it in the background, with its output in build/FUNCTION.log. Tests with
# real servers mostly wait, so compilers run beside them.
declare -A running=()
beside() {
    mkdir -p "$ROOT/build"
    rm -f "$ROOT/build/$2.counts"
    trap stop_running EXIT
    set -m # A process group of its own, so that it can be stopped as a whole.
    count_apart "$1" "$2" >"$ROOT/build/$2.log" 2>&1 &
    running[$2]=$!
    set +m
}
count_apart() {
    local self=$BASHPID
    renice -n "$1" -p "$self" &>/dev/null || true
    PASSED=0 FAILED=0 SKIPPED=0 FAILURES=()
    "$2"
    say_when "$2 has finished"
    printf '%s\n' "$PASSED $FAILED $SKIPPED" "${FAILURES[@]}" >"$ROOT/build/$2.counts"
}
stop_running() {
    for group in "${running[@]}"; do kill -- "-$group" 2>/dev/null || true; done
}

# await FUNCTION...: prints the output of each, and counts its results.
await() {
    local name passed failed skipped
    for name in "$@"; do
        say_when "waiting for build/$name.log"
        wait "${running[$name]}" || true
        unset "running[$name]"
        cat "$ROOT/build/$name.log"
        read -r passed failed skipped <"$ROOT/build/$name.counts" || passed=0 failed=1 skipped=0
        PASSED=$((PASSED + passed)) FAILED=$((FAILED + failed)) SKIPPED=$((SKIPPED + skipped))
        [ "$failed" -eq 0 ] || note_failures "$name" < <(tail -n +2 "$ROOT/build/$name.counts")
    done
}

# finish [--with-skipped]: prints the counts, and fails if a test has. The option puts all of them on the last line.
finish() {
    local line="$PASSED passed, $FAILED failed"
    [ ${#FAILURES[@]} -eq 0 ] || printf '\nfailed: %s' "${FAILURES[@]}"
    printf '\ntook %d min %d s\n' $((SECONDS / 60)) $((SECONDS % 60))
    if [ $SKIPPED -gt 0 ]; then
        if [ $# -gt 0 ]; then line+=", $SKIPPED skipped"; else echo "$SKIPPED skipped"; fi
    fi
    echo "$line"
    [ $FAILED -eq 0 ]
}
