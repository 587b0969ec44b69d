"""An operator finds stuck holders and their waiters with the commands that the alerts name."""

import contextlib
import fcntl
import json
import os
import pty
import re
import shlex
import struct
import subprocess
import sys
import termios
import time
import unicodedata
import zipfile

import pytest
from packages import built
from project import COMMAND, ROOT, output_of, until

# Makes its calls, and keeps them open or held until its input ends.
PROGRAM = """
import json, sys, threading, quorumlock
locks = quorumlock.connect()
def acquire():
    return locks.acquire(sys.argv[1], wait=None, **json.loads(sys.argv[2])).get()
for _ in range(int(sys.argv[3]) - 1):
    threading.Thread(target=acquire, daemon=True).start()
with acquire():
    print("held", flush=True)
    sys.stdin.read()
"""
READERS = "quorumlock:readers:{r}"


@pytest.fixture(scope="module")
def package(tmp_path_factory):
    folder = tmp_path_factory.mktemp("package")
    zipfile.ZipFile(built("python", folder)).extractall(folder)
    return folder


@pytest.fixture(autouse=True)
def _nodes(servers, monkeypatch):
    monkeypatch.setenv("QUORUMLOCK_NODES", servers.nodes)


@pytest.fixture
def start(package):
    with contextlib.ExitStack() as stack:
        def started(name, label="", calls=1, holds=True, **options):
            process = stack.enter_context(subprocess.Popen(
                [sys.executable, "-c", PROGRAM, name, json.dumps(options), str(calls)], stdin=subprocess.PIPE,
                stdout=subprocess.PIPE, text=True, env={**os.environ, "PYTHONPATH": str(package), "QUORUMLOCK_LABEL": label}))
            stack.callback(process.kill)
            assert not holds or process.stdout.readline() == "held\n"
            return process
        yield started


def ask(*words):
    return json.loads(output_of(COMMAND, "--json", *words))


def text_of(*words):
    return subprocess.run([COMMAND, *words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=True).stdout


def finish(process):
    process.stdin.close()
    assert process.wait(60) == 0


def test_the_commands_of_the_alerts_find_programs_with_default_options(start):
    reader = start("report", shared=True)
    passing = start("report", shared=True)
    for _ in range(2):
        start("gpu", slots=2)
    writer = start("orders:42")
    finish(passing)
    start("report", holds=False)
    start("gpu", holds=False, slots=2, permits=2)
    for clients, (calls, shared) in enumerate([(20, False), (2, True), (1, False)], 1):
        start("orders:42", calls=calls, holds=False, shared=shared)
        until(lambda clients=clients: ask("inspect", "orders:42")["waiting"] == clients)
    until(lambda: [lock["waiting_calls"] for lock in ask("list")["locks"]] == [23, 1, 1, 1])
    until(lambda: all("held_by" in lock for lock in ask("list")["locks"]))
    time.sleep(2)

    alerts = re.findall(r"quorumlock (list --longer-than) \w+", (ROOT / "examples/prometheus/alerts.yml").read_text())
    assert len(alerts) == 3
    for alert in set(alerts):
        text = text_of(*alert.split(), "1s")
        for row in (rf"orders:42 +\S+, pid {writer.pid} +\d.* 23 ", rf"report +reader \S+, pid {reader.pid} +\d.* 1 ",
                    r"\{gpu\}:0 +\S+, pid \d", r"\{gpu\}:1 +\S+, pid \d"):
            assert len(re.findall("^" + row, text, re.MULTILINE)) == 1, text
        assert text_of(*alert.split(), "1h") == "no locks found\n"

    waiters = ask("inspect", "orders:42")["waiters"]
    assert [(each["wants"], each["calls"]) for each in waiters] == [("lock", 20), ("read", 2), ("lock", 1)]
    assert waiters[0]["waiting_for_ms"] > waiters[2]["waiting_for_ms"] >= 2000
    assert "23 calls of 3 clients wait" in text_of("inspect", "orders:42")
    gpu = ask("inspect", "gpu")
    assert [each["slot"] for each in gpu["slots"]] == [0, 1]
    assert [(each["wants"], each["permits"]) for each in gpu["waiters"]] == [("slots", 2)]
    assert len(ask("inspect", "report")["readers"]) == 1


def test_a_note_follows_its_lock_and_leaves_the_key_alone(servers, start):
    start("hidden", "anonymous")
    holder = start("a", ttl=3600, renew=False, fence=False)
    until(lambda: ask("inspect", "a").get("held_by", "").endswith(f"pid {holder.pid}"))
    assert "held_by" not in ask("inspect", "hidden")
    assert servers.command("GET", "a") == [ask("inspect", "a")["holder"]] * 3  # Other clients compare the whole value.
    [note] = servers[0].command("KEYS", "*holder*")
    assert servers[0].command("TTL", note) > 3500
    servers[0].kill()
    servers[0].start()
    until(lambda: servers[0].command("EXISTS", note))
    finish(holder)
    until(lambda: servers.command("EXISTS", note) == [0] * 3)


def test_a_clients_permissions_are_enough_for_its_note(servers, start, monkeypatch):
    page = (ROOT / "docs/operations/permissions.md").read_text()
    servers.command(*shlex.split(re.search(r"^ACL SETUSER .*", page, re.MULTILINE).group(0)))
    monkeypatch.setenv("QUORUMLOCK_NODES", servers.nodes.replace("redis://", "redis://locks:PASSWORD@"))
    holder = start("orders:1")
    until(lambda: f"pid {holder.pid}" in text_of("inspect", "orders:1"))


def question_of_break(name):
    ours, theirs = pty.openpty()
    with subprocess.Popen([COMMAND, "break", name], stdin=theirs, stderr=theirs), open(ours, "r+b", buffering=0) as screen:
        os.close(theirs)
        text = b""
        while b"[y/N]" not in text:
            text += screen.read(4096)
        screen.write(b"n\n")
    return text.decode()


def test_each_kind_of_holder_is_told_apart(start):
    text_of("run", "kept", "--min-hold", "1h", "--", "true")
    readers = [start("r", shared=True) for _ in range(2)]
    with subprocess.Popen([COMMAND, "lead", "led", "--quiet", "--", "cat"], stdin=subprocess.PIPE) as leader:
        until(lambda: [lock.get("kind") for lock in ask("list")["locks"]] == ["kept", "leader", None])
        for text in (text_of("inspect", "led"), text_of("list", "led"), question_of_break("led")):
            assert re.search(rf"leader,? \S+, pid {leader.pid} ", text), text
        leader.terminate()
    for text in (text_of("inspect", "kept"), text_of("list", "kept"), question_of_break("kept")):
        assert "on purpose" in text
    until(lambda: all("held_by" in each for each in ask("inspect", "r")["readers"]))
    for text in (question_of_break("r"), text_of("break", "r", "--yes")):
        assert "2 readers: " in text
        assert "the-read" not in text
        assert all(f"pid {each.pid}" in text for each in readers)


def test_the_waiters_of_a_large_semaphore_are_not_repeated_for_each_slot(servers, start):
    start("gpu", slots=300, permits=300)
    now = time.time_ns() // 1000
    servers.command("ZADD", "quorumlock:writer:{gpu}:#quorumlock:slots", *(word for i in range(500) for word in (now - i, f"1/300-{i}")))
    slots = ask("list")["locks"]
    assert {(slot["waiting"], slot["waiting_calls"]) for slot in slots} == {(500, 500)}
    assert [len(slot["waiters"]) for slot in slots] == [500] * 3 + [0] * 297
    assert slots[-1]["waiters_listed_at"] == slots[0]["resource"]


def test_a_variable_names_each_holder_and_waiter(start):
    stuck, slot = start("r", "stuck", shared=True), start("gpu", "miner", slots=2)
    passing = start("r", "passing", shared=True)
    assert sorted(each["held_by"].split()[-1] for each in ask("inspect", "r")["readers"]) == ["(passing)", "(stuck)"]
    finish(passing)
    refused = subprocess.run([COMMAND, "acquire", "r"], capture_output=True, text=True, check=False).stderr
    for text in (refused, text_of("list"), text_of("inspect", "r"), text_of("list", "--holder", "stuck")):
        assert f"pid {stuck.pid} (stuck)" in text
        assert "passing" not in text
    assert f"pid {slot.pid} (miner)" in text_of("inspect", "gpu")
    writer = start("r", "writer", holds=False)
    until(lambda: f"pid {writer.pid} (writer)" in text_of("inspect", "r"))


def test_the_flag_takes_precedence_over_the_variable_and_that_over_the_file(tmp_path, monkeypatch):
    (tmp_path / "config").write_text('{"label": "file"}')
    monkeypatch.setenv("QUORUMLOCK_LABEL", "variable")
    ask("acquire", "a", "--config", tmp_path / "config")
    ask("acquire", "b", "--label", "flag")
    assert [lock["held_by"].split()[-1] for lock in ask("list")["locks"]] == ["(variable)", "(flag)"]
    monkeypatch.setenv("QUORUMLOCK_LABEL", "two\nlines")
    ended = subprocess.run([COMMAND, "acquire", "c"], capture_output=True, text=True, check=False)
    assert (ended.returncode, "QUORUMLOCK_LABEL must be" in ended.stderr) == (64, True)


def test_a_filter_reports_what_it_cannot_judge(start):
    start("a", "anonymous", fence=False)
    assert re.search(r"^a +\(no label\) +unknown", text_of("list", "--longer-than", "1h"), re.MULTILINE)
    assert "1 lock left out" in text_of("list", "--holder", "host7")
    for option in (["--longer-than", "1h"], ["--holder", "host7"]):
        found = ask("list", *option)
        assert (found["locks"], [lock["resource"] for lock in found["unjudged"]]) == ([], ["a"])


def test_a_script_does_not_break_a_new_lock_for_the_age_of_an_earlier_counter(servers, start):
    servers.command("SET", "quorumlock:fence:{a}", (time.time_ns() // 1000) - 7200 * 10**6)
    start("a", "anonymous", fence=False)
    found = ask("list", "--longer-than", "1h")
    assert found["locks"] == []
    assert found["unjudged"][0]["held_for_at_most_ms"] >= 7200_000


def test_the_json_names_the_reader_that_matches_the_filter(start):
    start("r", "first", shared=True)
    start("r", "second", shared=True)
    for label in ("first", "second"):
        assert ask("list", "--holder", label)["locks"][0]["held_by"].endswith(f"({label})")


def test_the_notes_of_readers_leave_with_them(servers, start):
    first = start("r", "first", shared=True)
    start("r", "dead", shared=True, ttl=2).kill()
    until(lambda: len(ask("inspect", "r")["readers"]) == 1)
    time.sleep(0.5)
    last = start("r", "last", shared=True)
    until(lambda: servers.command("ZCARD", READERS) == [5] * 3)  # Two tokens, their notes, and the latest expiry.
    finish(first)
    finish(last)
    until(lambda: servers.command("EXISTS", "r", READERS) == [0] * 3)


def test_a_long_line_is_read_whole_with_a_clients_permissions(servers, monkeypatch):
    page = (ROOT / "docs/operations/permissions.md").read_text()
    servers.command(*shlex.split(re.search(r"^ACL SETUSER .*", page, re.MULTILINE).group(0)), "~app:*")
    ask("acquire", "orders:1", "--prefix", "app:", "--ttl", "1m")
    line, now = "app:quorumlock:writer:{app:orders:1}#quorumlock:line", time.time_ns() // 1000
    servers.command("ZADD", line, *(word for i in range(450) for word in (now - i * 1000, f"1-{i}")))
    servers.command("SET", f"{line}:1-449#note", "7 1766120000 host1, pid 1 (\x1b[2J)")
    servers[0].command("ZADD", line, now, "1-has-left")
    monkeypatch.setenv("QUORUMLOCK_NODES", servers.nodes.replace("redis://", "redis://locks:PASSWORD@"))
    found = ask("inspect", "orders:1", "--prefix", "app:")
    assert (len(found["waiters"]), found["waiting_calls"]) == (450, 456)
    assert found["waiters"][0]["who"] == "host1, pid 1 (\\x1b[2J)"


def test_an_operator_without_zrange_still_sees_the_locks(servers, start):
    for _ in range(2):
        start("r", shared=True)
    servers.command("ACL", "SETUSER", "operator", "on", ">PASSWORD", "~*", "-@all", "+scan", "+getrange", "+pttl")
    text = text_of("list", "--longer-than", "1h", "--nodes", servers.nodes.replace("redis://", "redis://operator:PASSWORD@"))
    assert re.search(r"^r +readers +unknown", text, re.MULTILINE)
    assert "+zrange" in text


def test_watch_fits_into_80_columns():
    for name in ("orders:" + "x" * 90 + ":42", "\u6ce8\u6587" * 30 + ":43"):
        ask("acquire", name, "--label", "l" * 60, "--ttl", "1m")
    ours, theirs = pty.openpty()
    fcntl.ioctl(theirs, termios.TIOCSWINSZ, struct.pack("4H", 24, 80, 0, 0))
    with subprocess.Popen([COMMAND, "list", "--watch"], stdout=theirs) as watch, open(ours, encoding="utf-8") as screen:
        os.close(theirs)
        lines = [screen.readline().rstrip("\n") for _ in range(3)]
        watch.kill()
    assert lines[0].split() == ["NAME", "HOLDER", "HELD", "FOR", "WAITERS"]
    for line, end in zip(lines[1:], (":42", ":43"), strict=True):
        assert re.search(end + r" +.*l\) +\d+ s +0$", line), line
        assert sum(2 if unicodedata.east_asian_width(each) == "W" else 1 for each in line) <= 80
