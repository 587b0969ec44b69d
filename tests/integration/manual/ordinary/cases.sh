#!/usr/bin/env bash
# Scripts for the command. Usage: cases.sh CASE, in an empty directory, with three servers in QUORUMLOCK_NODES.
# shellcheck disable=SC2016,SC2317  # Inner shells expand the quoted variables. The last line calls the functions.
set -eux
trap 'jobs -p | xargs -r kill -KILL || true' EXIT

await() { until "$@"; do sleep 0.05; done; }
exits_with() {
    local code=0
    "${@:2}" || code=$?
    [ "$code" = "$1" ]
}

# It makes a file for each signal, and exits when the file "go" exists.
cat >service.py <<'PYTHON'
import os, signal, time
for name in "SIGHUP", "SIGUSR1", "SIGTERM":
    signal.signal(signal.Signals[name], lambda *_, name=name: open(name, "w").close())
open("started", "w").close()
while not os.path.exists("go"):
    time.sleep(0.05)
open("finished", "w").close()
PYTHON

case_a_hung_program_is_killed_in_a_shutdown() {
    for verb in run lead; do
        rm -f started
        quorumlock "$verb" report --kill-after 1s -- sh -c 'python3 service.py; echo done' &
        await test -e started
        kill $!
        exits_with 143 wait $!
        quorumlock run report -- true
    done
}

case_the_command_itself_gets_its_time_in_a_shutdown() {
    quorumlock run report --kill-after 100ms -- python3 service.py &
    await test -e started
    kill $!
    await test -e SIGTERM
    sleep 1
    touch go
    wait $!
}

case_a_service_behind_a_script_reloads() {
    for script in '' 'trap "echo bye" EXIT;'; do
        rm -f started SIGHUP go finished
        quorumlock run service -- bash -c "$script python3 service.py; echo done" &
        await test -e started
        kill -HUP $!
        await test -e SIGHUP
        sleep 0.7
        exits_with 75 quorumlock run service -- true
        touch go
        wait $! || [ $? = 129 ] # The script may die of the signal.
        test -e finished
    done
}

case_sighup_stops_a_job() {
    quorumlock run job -- sh -c 'sh -c "touch started; exec sleep 600"; echo done' &
    await test -e started
    kill -HUP $!
    quorumlock run job --wait 30s -- true
}

case_a_failed_job_delivers_its_log() {
    exits_with 3 quorumlock run backup -- bash -c 'exec > >(cat >part; sleep 2; mv part log); echo "disk full"; exit 3'
    grep "disk full" log
}

case_a_raised_max_ttl_keeps_a_lock_in_steps() {
    token=$(quorumlock acquire orders --ttl 10m --max-ttl 10m --only-token)
    quorumlock extend orders "$token" --ttl 10m --max-ttl 10m
    quorumlock inspect orders --json | grep -E '"remaining_ms":5[0-9]{5}'
    quorumlock release orders "$token"
}

case_a_long_connect_timeout_does_not_wait_for_a_minority() {
    quorumlock run job -- true
    timeout 20 quorumlock run job --connect-timeout 60s --nodes "${QUORUMLOCK_NODES%,*},unix://$PWD/none" -- true
}

case_a_try_finds_a_free_slot() {
    quorumlock run encode --slots 2 -- python3 service.py &
    await test -e started
    quorumlock run encode --slots 2 -- true
    touch go
    wait $!
}

case_jobs_are_checked_with_and_without_a_name() {
    quorumlock jobs --check
    quorumlock run report --once-per 1h --run-key 1 -- true
    quorumlock run report --once-per 1h --run-key 1 -- false
    quorumlock jobs --check
    quorumlock jobs report --check
    exits_with 1 quorumlock run report --once-per 1h --run-key 2 -- false
    exits_with 1 quorumlock jobs --check
}

"case_$1"
