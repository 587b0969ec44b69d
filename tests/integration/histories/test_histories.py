"""Porcupine accepts the histories of real clients under faults, and rejects those under sabotage.

Maintenance, and crashes that lose writes, must also meet the demands of demands.py."""

import os
import re
import shutil
import subprocess
from pathlib import Path

import demands
import pytest
from project import BIN, BUILD, ROOT, lacks, output_of

pytestmark = pytest.mark.ci
GOOD, HOLDERS, TOKEN = "linearizable", "too many holders", "a fencing token did not grow"
# Each process is a list of events: KIND SLOT/SLOTS TOKEN CALL RETURN.
WRITER, READER = (f"{kind} 0/1 5 10 20, held 0/1 5 25 25, held 0/1 5 50 50" for kind in ("write", "read"))
DOWNGRADED = "write 0/1 5 10 20, downgrade 0/1 6 30 40, held 0/1 6 50 50"
SLOT = "write 0/2 5 10 20, held 0/2 5 50 50"
EXAMPLES = {
    "a writer waits": (GOOD, WRITER, "write 0/1 6 0 60"),
    "two writers": (HOLDERS, WRITER, "write 0/1 6 30 40"),
    "a reader beside a writer": (HOLDERS, WRITER, "read 0/1 6 30 40"),
    "a writer beside a reader": (HOLDERS, READER, "write 0/1 6 30 40"),
    "a writer beside the last reader": (HOLDERS, READER, "read 0/1 6 21 22, held 0/1 6 23 23, write 0/1 7 30 40"),
    "readers share a token": (GOOD, READER, "read 0/1 5 15 40"),
    "a paused client gets an expired lock": (GOOD, WRITER, "write 0/1 4 0 90"),
    "a paused client uses an expired lock": (TOKEN, WRITER, "write 0/1 4 0 90, held 0/1 4 91 91"),
    "a writer repeats a token": (TOKEN, READER, "write 0/1 5 60 70"),
    "a reader repeats a writer's token": (TOKEN, WRITER, "read 0/1 5 60 70"),
    "a reader's token falls": (TOKEN, READER, "read 0/1 4 60 70"),
    "a reader joins a downgrade": (GOOD, DOWNGRADED, "read 0/1 7 32 38"),
    "a reader overtakes a downgrade": (GOOD, DOWNGRADED.replace(" 6 ", " 8 "), "read 0/1 7 32 38"),
    "a reader's token falls after a downgrade": (TOKEN, DOWNGRADED.replace(" 6 ", " 8 "), "read 0/1 7 42 48"),
    "a reader within a downgrade repeats the writer's token": (TOKEN, DOWNGRADED, "read 0/1 5 32 38"),
    "a reader before a downgrade": (HOLDERS, DOWNGRADED, "read 0/1 6 22 28"),
    "a writer within a downgrade": (HOLDERS, DOWNGRADED, "write 0/1 7 32 38"),
    "a downgrade keeps its token": (TOKEN, "write 0/1 5 10 20, downgrade 0/1 5 30 40"),
    "two slots": (GOOD, SLOT, "write 1/2 1 30 40"),
    "one slot twice": (HOLDERS, SLOT, "write 0/2 6 30 40"),
    "a third slot of two": (HOLDERS, SLOT, "write 2/2 6 30 40"),
}
# Each run is a list of events: SOURCE BEGIN END KIND TOKEN, in seconds. Each finding is a fault, or the limit that excuses it.
FAULT = None
HOLD, CLOSED = "0 1 2 hold a", "0 50 51 closed -"
RUNS = {
    "a key during its hold": ([], f"0 1 40 hold a, r 2 2 seen a, r 39 39 seen a, {CLOSED}"),
    "a release is under way": ([], f"{HOLD}, r 5 5 seen a, {CLOSED}"),
    "a release never arrives": ([FAULT], f"{HOLD}, r 20 20 seen a, {CLOSED}"),
    "a release waits for a failover": ([], f"{HOLD}, r 2 15 outage -, r 20 20 seen a, {CLOSED}"),
    "a failover does not excuse the time after it": ([FAULT], f"{HOLD}, r 2 4 outage -, r 20 20 seen a, {CLOSED}"),
    "a release waits for its paused client": ([], f"{HOLD}, 0 2 19 pause -, r 20 20 seen a, {CLOSED}"),
    "another client is paused": ([FAULT], f"{HOLD}, 1 2 19 pause -, r 20 20 seen a, {CLOSED}"),
    "a key outlasts a close": ([FAULT], f"{HOLD}, 0 2 3 closed -, r 4 4 seen a"),
    "a failed acquire leaves its key": ([FAULT], f"r 2 2 seen b, r 20 20 seen b, {CLOSED}"),
    "a close fails": ([FAULT], "r 1 2 outage -, 0 5 6 unclosed -"),
    "a kill does not excuse a close": ([FAULT], "r 5 6 kill -, 0 5 6 unclosed -"),
    "a close without CLIENT": ([FAULT], "r 0 0 hidden -, 1 1 1 unanswered -, 0 5 6 unclosed -"),
    "the same after a request without a reply": ([demands.UNSURE_CLOSE], "r 0 0 hidden -, 0 1 1 unanswered -, 0 25 26 unclosed -"),
    "the same after a call that ended in a kill": ([demands.UNSURE_CLOSE], "r 0 0 hidden -, r 1 3 kill -, 0 0 2 withdrew -, 0 25 26 unclosed -"),
    "the same after a call that ended before it": ([FAULT], "r 0 0 hidden -, r 3 4 kill -, 0 0 2 withdrew -, 0 25 26 unclosed -"),
    "the same two TTLs later": ([FAULT], "r 0 0 hidden -, 0 1 1 unanswered -, 0 65 66 unclosed -"),
    "a request without a reply, with CLIENT": ([FAULT], "0 1 1 unanswered -, 0 5 6 unclosed -"),
    "a close fails in a stall": ([demands.CLOSE_IN_AN_OUTAGE], "r 5 6 stall -, 0 5 6 unclosed -"),
    "a close in a failover leaves its lock": ([demands.CLOSE_IN_AN_OUTAGE, demands.LEFT_BY_THAT_CLOSE],
                                              f"{HOLD}, r 1 5 outage -, 0 2 3 unclosed -, r 25 25 seen a"),
    "such a close does not excuse an old key": ([demands.CLOSE_IN_AN_OUTAGE, FAULT],
                                                f"{HOLD}, r 20 23 outage -, 0 21 22 unclosed -, r 25 25 seen a"),
    "a lock is lost in a short outage": ([FAULT], "r 30 35 outage -, 0 1 40 lost a"),
    "a lock is lost in a long outage": ([demands.LONG_OUTAGE], "r 20 40 outage -, 0 1 40 lost a"),
    "a downgrade loses its lock": ([FAULT], "r 1 2 kill -, 0 5 6 dropped -"),
    "a downgrade loses its connection": ([demands.BROKEN_DOWNGRADE], "r 5 6 kill -, 0 5 6 dropped -"),
    "a new program meets a replica": ([demands.NEW_PROGRAM], "r 1 5 outage -, 0 2 3 refused -, 0 6 7 grant a"),
    "a running program blames its configuration": ([FAULT], "0 0 1 grant a, r 1 5 outage -, 0 2 3 refused -"),
    "a crash brings a released key back": ([demands.REVIVED_KEY], f"r 1 1 saved a, {HOLD}, r 3 4 restarted -, r 20 20 seen a, {CLOSED}"),
    "that key outlasts its TTL": ([FAULT], f"r 1 1 saved a, {HOLD}, r 3 4 restarted -, r 40 40 seen a, {CLOSED}"),
    "a crash does not excuse another key": ([FAULT], f"r 1 1 saved b, {HOLD}, r 3 4 restarted -, r 20 20 seen a, {CLOSED}"),
    "a revived key stops the next holder": ([demands.REFUSED_BY_THAT_KEY], "r 1 1 saved b, r 3 4 promoted -, 0 2 5 lost a"),
    "a crash stops a holder whose key it has lost": ([FAULT], "r 3 4 promoted -, 0 2 5 lost a"),
    "a crash stops a holder whose key it has kept": ([FAULT], "r 2 2 saved a, r 2 2 saved b, r 3 4 promoted -, 0 1 5 lost a"),
    "a grant soon after a crash": ([FAULT], "r 3 4 restarted -, 0 50 51 grant a"),
    "a grant after the quarantine": ([], "r 3 4 restarted -, 0 60 61 quarantined -, 0 66 67 grant a"),
    "a restart costs as much as a failover": ([FAULT], "r 3 4 restarted -, 0 75 76 quarantined -"),
    "a failover has its price": ([], "r 3 4 promoted -, 0 75 76 quarantined -"),
    "a healthy server is quarantined": ([FAULT], "0 1 2 quarantined -, r 3 4 promoted -"),
    "a program follows the command": ([], "r 1 5 ended -, 0 5 6 quarantined -"),
    "a program does not follow the command": ([FAULT], "r 1 5 ended -, 0 9 10 quarantined -"),
    "a move starts a quarantine": ([demands.MOVED_MARK], "r 1 5 moved -, 0 5 6 quarantined -"),
    "nobody ends that quarantine": ([FAULT], "r 1 5 moved -, 0 10 11 quarantined -"),
    "the command refuses": ([FAULT], "r 1 5 unended -, 0 9 10 quarantined -"),
    "a client is stuck": ([FAULT], "r 1 91 stuck -"),
}


@pytest.fixture(scope="module")
def check():
    if not shutil.which("go"):
        lacks("Go")
    program = BIN / "history_checker"
    output_of("go", "build", "-buildvcs=false", "-o", program, cwd=Path(__file__).with_name("checker"),
              env={**os.environ, "CGO_ENABLED": "0"})
    return lambda directory: subprocess.run([program, directory], text=True, capture_output=True, check=False)


def recorded(fault, seconds):
    """The histories stay in the build directory, because a failure cannot be replayed."""
    directory = BUILD / "histories" / fault
    shutil.rmtree(directory, ignore_errors=True)
    log = output_of(BIN / "history_recorder", fault, str(seconds), directory)
    (directory / "faults.log").write_text(log)
    return directory


@pytest.mark.parametrize("name", EXAMPLES)
def test_the_model_is_a_lock(check, tmp_path, name):
    verdict, *processes = EXAMPLES[name]
    for number, events in enumerate(processes):
        lines = [f"0 {event.replace(' ', ' name ', 1)}\n" for event in events.split(", ")]
        (tmp_path / f"{number}.history").write_text("".join(lines) + "0 cut by a ki")
    result = check(tmp_path)
    assert result.returncode == (verdict != GOOD) and verdict in result.stdout, result


@pytest.mark.parametrize("text", ["", "0 write name\n", "0 held name 0/1 5 10 10\n", "0 write name 0/1 5 20 10\n"])
def test_an_empty_or_malformed_history_does_not_pass(check, tmp_path, text):
    (tmp_path / "0.history").write_text(text)
    assert check(tmp_path).returncode == 2


@pytest.mark.parametrize(("fault", "seconds"), [("mixed", 30), ("kill-all", 1), ("restart-empty", 2), ("freeze", 2), ("reply-lost-all", 3)])
def test_real_histories_are_linearizable(check, fault, seconds):
    result = check(recorded(fault, seconds))
    assert result.returncode == 0, result.stdout + result.stderr
    if fault == "mixed":
        assert re.findall(r"(?m)^(\S+): [1-9]", result.stdout) == ["mutex", "read-write", "semaphore-0", "semaphore-1"]
        assert re.search(r"[1-9]\d* readers, [1-9]\d* downgrades", result.stdout)


@pytest.mark.parametrize(("fault", "verdict"), [("bare-majority", GOOD), ("sabotage-no-guard", HOLDERS)])
def test_only_the_guard_keeps_a_rival_from_an_emptied_server(check, fault, verdict):
    result = check(recorded(fault, 1))
    assert result.returncode == (verdict != GOOD), result
    # One rival has seen the restart, and the other has only the server's uptime.
    assert len(re.findall(rf"(?m)^bare-majority-\d+: 2 writers.*{verdict}", result.stdout)) >= 2, result


@pytest.mark.parametrize(("fault", "verdict"), [("sabotage-flushall", HOLDERS), ("sabotage-counters", TOKEN)])
def test_sabotage_is_found(check, fault, verdict):
    """Sabotage does harm only if a rival comes at the right moment, so a short history may be correct."""
    for _ in range(10):
        directory = recorded(fault, 4)
        result = check(directory)
        if verdict in result.stdout:
            break
    assert result.returncode == 1 and verdict in result.stdout, result
    assert list(directory.glob("*.html"))


def test_a_cluster_is_maintained_without_harm(check):
    directory = BUILD / "histories/cluster"
    shutil.rmtree(directory, ignore_errors=True)
    print(output_of(ROOT / "tools/pytest", "--python", Path(__file__).with_name("record_maintenance.py"), "cluster", "28", directory))
    result = check(directory)
    assert result.returncode == 0, result.stdout + result.stderr


@pytest.mark.parametrize("name", RUNS)
def test_only_a_stated_limit_excuses_a_failure_in_maintenance(name):
    excuses, text = RUNS[name]
    lines = [event.split() for event in text.split(", ")]
    run = demands.Run(demands.Event(source, float(begin), float(end), kind, "name", token, "") for source, begin, end, kind, token in lines)
    assert [finding.excuse for finding in run.findings()] == excuses


@pytest.mark.parametrize("limit", demands.LIMITS)
def test_each_excuse_names_a_section_of_the_manual(limit):
    page, anchor = re.search(r"\((\S+)#(\S+)\)$", limit).groups()
    titles = re.findall(r"(?m)^#+ (.*)", (ROOT / page).read_text())
    assert anchor in [re.sub(r"[^\w -]", "", title).lower().replace(" ", "-") for title in titles]
