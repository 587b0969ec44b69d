# shellcheck shell=bash
# Shared by tools/quickstart, tools/test and .ci/run; sourced, never run.

die() {
    printf '%s: %s\n' "$(basename "$0")" "$*" >&2
    exit 1
}

# This comes first, because the rest needs GNU's tools and a newer bash than that of macOS.
[ "$(uname -s)" = Linux ] ||
    die "this needs Linux, not $(uname -s): run it in the container of .devcontainer, or install a package (docs/start/install.md)"

ROOT=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)

# One compiler for each core, as far as each gets 1.8 GB. A container may have less of both than its machine.
usable_cores() {
    local cores bytes limit period
    cores=$(nproc)
    limit=$(awk '/^MemAvailable:/ { print $2 }' /proc/meminfo)
    bytes=$((${limit:-4000000} * 1024)) # If the memory is unknown, enough for two.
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
# The tests make their own environments, with pip. An active one may lack it, as those of uv do.
if [ -n "${VIRTUAL_ENV:-}" ] && ! python3 -m pip --version &>/dev/null; then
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
minutes() { printf '%d min %d s' $(($1 / 60)) $(($1 % 60)); }
say_when() { say "$* (at $(minutes $SECONDS))"; }

# The CPU time of this script's children that have exited. Linux counts it in hundredths of a second.
cpu_seconds() { awk '{ print int(($16 + $17) / 100) }' /proc/$$/stat; }
# say_cpu SECONDS NAME: the first argument is cpu_seconds at the step's start.
say_cpu() { echo "CPU time of $2: $(minutes $(($(cpu_seconds) - $1)))"; }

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

# version_of PACKAGE: the version that a build would use, else the one that apt would install, else nothing.
version_of() {
    case $1 in
        cmake) cmake --version ;;
        g++) ${CXX:-c++} -dumpversion ;;
        libuv1-dev) pkg-config --modversion libuv ;;
    esac || LC_ALL=C apt-cache policy "$1" | sed -nE 's/^ *Candidate: ([0-9]+:)?//p'
} 2>/dev/null

# refuse_old_versions PACKAGE...
refuse_old_versions() {
    local entry package name oldest old=
    for entry in "cmake CMake 4.4" "g++ gcc 16" "libuv1-dev libuv 1.42"; do
        read -r package name oldest <<<"$entry"
        [[ " $* " == *" $package "* && $(version_of "$package") =~ [0-9]+([.][0-9]+)* ]] || continue
        printf '%s\n' "$oldest" "${BASH_REMATCH[0]}" | sort -cV 2>/dev/null || old+="${old:+ and }$name $oldest (not ${BASH_REMATCH[0]})"
    done
    [ -z "$old" ] || die "this needs at least $old: see docs/start/install.md, or use the container of .devcontainer"
}

# refuse_missing PACKAGE...: for systems with other package names. CMake reports the libraries that are not listed here.
refuse_missing() {
    local name lacking=
    for name in "$@"; do
        case $name in
            g++) ${CXX:-c++} --version ;;
            cmake | ninja-build | openssl | pkg-config | python3 | redis-server) name=${name%-build} && command -v "$name" ;;
            libuv1-dev) name=libuv && pkg-config --exists libuv ;;
            libhiredis-dev) name=hiredis && pkg-config --exists hiredis ;;
            libssl-dev) name=libssl && pkg-config --exists libssl ;;
            python3-pip) name=pip && python3 -m pip --version ;;
        esac &>/dev/null || lacking+="${lacking:+, }$name"
    done
    [ -z "$lacking" ] || die "this system lacks $lacking: install the packages that docs/start/install.md lists, then try again"
}

# The tests call redis-server and redis-cli, which have other names on Amazon Linux.
link_redis_programs() {
    local kind part
    for kind in valkey redis6; do
        if command -v redis-server >/dev/null || ! command -v $kind-server >/dev/null; then continue; fi
        mkdir -p "$ROOT/build/redis"
        for part in server cli; do
            if command -v $kind-$part >/dev/null; then ln -sf "$(command -v $kind-$part)" "$ROOT/build/redis/redis-$part"; fi
        done
        PATH=$PATH:$ROOT/build/redis
    done
}

# need_packages NAME...: installs what is missing, or says in one line what to install.
need_packages() {
    refuse_old_versions "$@"
    if ! command -v dpkg-query >/dev/null; then
        link_redis_programs
        refuse_missing "$@"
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
    local log
    log=$(mktemp)
    # An update that fails (one source of many is down) need not matter.
    "${as_root[@]}" apt-get update -qq </dev/null >"$log" 2>&1 || true
    refuse_old_versions "$@" # A new system had no lists until now.
    # RUNLEVEL keeps packages from starting services where there is no systemd.
    if ! "${as_root[@]}" env DEBIAN_FRONTEND=noninteractive RUNLEVEL=1 \
        apt-get install -y -qq --no-install-recommends "${missing[@]}" </dev/null >>"$log" 2>&1; then
        tail -n 20 "$log" >&2
        rm -f "$log"
        die "apt-get could not install: ${missing[*]}"
    fi
    rm -f "$log"
    # Debian starts their services; nobody asked for those.
    for name in "${missing[@]}"; do
        [[ $name =~ ^(redis-server|haproxy)$ && -d /run/systemd/system ]] || continue
        "${as_root[@]}" systemctl disable --now --quiet "$name" 2>/dev/null || true
    done
}

# A source archive may have been unpacked inside another repository.
is_clone() { [ -e "$ROOT/.git" ] && git -C "$ROOT" rev-parse --verify HEAD &>/dev/null; }

# tools/lint reads this commit, and tests/upgrade reads a later one.
need_history() {
    local commit=eaf9f39
    git -C "$ROOT" cat-file -e "$commit^{commit}" 2>/dev/null ||
        die "this needs the project's git history, but commit $commit is missing: use a full clone (git fetch --unshallow), or run tools/test"
}

# archive_sources NAME DIRECTORY: writes NAME.tar.gz, with the last commit, or without one the files that git would not ignore.
archive_sources() {
    if is_clone; then
        git -C "$ROOT" archive --prefix="$1/" -o "$2/$1.tar.gz" HEAD
        return
    fi
    touch "$2/$1.tar.gz" # tar fails if a directory changes while it reads.
    tar -czf "$2/$1.tar.gz" -C "$ROOT" --owner=0 --group=0 --sort=name --transform="s|^[.]|$1|S" --exclude=.git \
        --exclude="./$(realpath --relative-to="$ROOT" "$2")" --exclude-from=<(sed 's|^/|./|; s|/$||' "$ROOT/.gitignore") .
}

# Python writes the man pages.
BUILD_PACKAGES=(g++ cmake ninja-build pkg-config libuv1-dev libhiredis-dev libssl-dev libcli11-dev nlohmann-json3-dev python3)
# shellcheck disable=SC2034  # for those who source this
TEST_PACKAGES=("${BUILD_PACKAGES[@]}" redis-server libgtest-dev libgmock-dev libsqlite3-dev liblua5.1-0-dev liblua5.4-dev
    iproute2 openssl python3-pip)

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
    local results=$ROOT/build/$1.results.xml status=0 passed=0 failed=0 skipped=0 launcher=() names cpu
    cpu=$(cpu_seconds)
    cd "$ROOT" || return
    say_when "ctest --preset $*"
    rm -f "$results"
    # The runtime of older sanitizers needs it: see cmake/target_options.cmake.
    if [[ $1 == *san ]] && setarch -R true 2>/dev/null; then launcher=(setarch -R); fi
    "${launcher[@]}" ctest -j "$TEST_JOBS" --output-junit "$results" --preset "$@" 2>&1 |
        tee "$ROOT/build/$1.ctest.log" | show_progress || status=$?
    { read -r passed failed skipped || status=1; mapfile -t names; } < <(tools/results.py "$results")
    [ "${skipped:-0}" -eq 0 ] || tools/results.py "$results" --skipped
    tools/results.py "$results" --cpu || true
    say_cpu "$cpu" "ctest --preset $*"
    add_counts $status "$passed passed, $failed failed, $skipped skipped"
    [ $status -ne 0 ] || return 0
    [ ${#names[@]} -gt 0 ] || FAILURES+=("ctest --preset $*")
    # Each line is the command that repeats a test.
    FAILURES+=("${names[@]/#/ctest --preset $1 -R }")
}

# run_level SCRIPT: the same for a script that ends with `finish`.
run_level() {
    local log=$ROOT/build/level.${1##*/}.log status=0
    mkdir -p "$ROOT/build"
    "$1" 2>&1 | tee "$log" || status=$?
    add_counts $status "$(tail -n 2 "$log")"
    mapfile -t -O ${#FAILURES[@]} FAILURES < <(sed -n 's/^failed: //p' "$log")
}

# add_counts EXIT_CODE SUMMARY: a run that failed counts, whatever its summary says.
add_counts() {
    local failed=0
    if [[ $2 =~ ([0-9]+)\ passed ]]; then PASSED=$((PASSED + BASH_REMATCH[1])); fi
    if [[ $2 =~ ([0-9]+)\ skipped ]]; then SKIPPED=$((SKIPPED + BASH_REMATCH[1])); fi
    if [[ $2 =~ ([0-9]+)\ failed ]]; then failed=${BASH_REMATCH[1]}; fi
    FAILED=$((FAILED + ($1 != 0 && failed == 0 ? 1 : failed)))
}

# Of the tests that pass, it shows one every few seconds, and those that took 10 s or more. CTest lists the skipped ones at its end.
show_progress() {
    local line next=0
    while IFS= read -r line; do
        [[ $line =~ ^\ *Start\ +[0-9]+: || $line == *'***Skipped'* ]] && continue
        [[ $line == *' Passed '*' '?.??' sec' ]] && ((SECONDS < next)) && continue
        next=$((SECONDS + 5))
        printf '%s\n' "$line"
    done
}

# step NAME COMMAND...: a step that is no test of ctest counts as one.
step() {
    local name=$1 status=0 cpu
    shift
    say_when "$name"
    cpu=$(cpu_seconds)
    "$@" || status=$?
    say_cpu "$cpu" "$name"
    [ $status -ne 0 ] || return 0
    FAILED=$((FAILED + 1)) FAILURES+=("$name")
    echo "FAILED: $name"
    return 1
}

# check NAME COMMAND...: a step that also counts when it passes.
check() {
    if step "$@"; then PASSED=$((PASSED + 1)); fi
}

# finish [--with-skipped]: prints the counts, and fails if a test has. The option puts all of them on the last line.
finish() {
    local line="$PASSED passed, $FAILED failed"
    [ ${#FAILURES[@]} -eq 0 ] || printf '\nfailed: %s' "${FAILURES[@]}"
    printf '\ntook %s, with %s of CPU time\n' "$(minutes $SECONDS)" "$(minutes "$(cpu_seconds)")"
    if [ $SKIPPED -gt 0 ]; then
        if [ $# -gt 0 ]; then line+=", $SKIPPED skipped"; else echo "$SKIPPED skipped"; fi
    fi
    echo "$line"
    [ $FAILED -eq 0 ]
}
