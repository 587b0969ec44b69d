"""Saves what a release stores, as the sample of a format. README.md says when to run it.

usage: tools/pytest --python tests/upgrade/samples/save.py FORMAT SOURCES BUILD
"""

import contextlib
import json
import math
import os
import re
import shlex
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import sample
from project import output_of, until
from redis_servers import Servers

#: The keys of a report that don't change as time passes. A sample keeps only these.
LASTING = {"held", "holder", "held_by", "label", "kind", "led", "leader", "since", "readers", "slots", "slot", "slots_in_use",
           "waiting", "waiting_calls", "waiters", "who", "calls", "wants", "permits",
           "jobs", "job", "period_ms", "running", "failing", "runs", "last_run", "last_success", "last_failure",
           "by", "started", "outcome", "exit_code", "duration_ms", "run_key"}
#: Every option, with a value that is not its default.
OPTIONS = {"max_ttl": "45s", "node_timeout": "7s", "connect_timeout": "9s", "min_validity": "11ms", "drift_factor": 0.02,
           "retry_delay": "13ms", "retry_delay_max": "170ms", "drain_timeout": "19s", "max_backlog": 2300, "client_name": "till",
           "fence_retention": "29m", "restart_guard": "off", "label": "billing", "prefix": "app:", "outage_grace": "3s"}
LONG = "--ttl 1h --max-ttl 1h"
RESTART_RECORD = "quorumlock:restarts"
#: One script, so that the keys belong to one moment.
READ_KEYS = """local all = {}
for _, key in ipairs(redis.call('KEYS', '*')) do
    local is_set = redis.call('TYPE', key).ok == 'zset'
    all[#all + 1] = {key, redis.call('PTTL', key), is_set and redis.call('ZRANGE', key, 0, -1, 'WITHSCORES') or redis.call('GET', key)}
end
return all"""


def lasting(report: Any) -> Any:
    if isinstance(report, dict):
        return {key: lasting(value) for key, value in report.items() if key in LASTING}
    return [lasting(each) for each in report] if isinstance(report, list) else report


class Stage(contextlib.ExitStack):
    """Three new servers, on which a release's programs play one scene."""

    def __init__(self, format_: int, command: Path, hand_over: Path) -> None:
        super().__init__()
        self.format, self.command, self.hand_over = format_, command, hand_over
        self.servers = self.enter_context(Servers(3))
        self.lines: list[dict[str, Any]] = []
        #: These name their server's process, so only their own scenes keep them.
        self.left_out = {RESTART_RECORD, sample.MARK}
        self.environment = {**os.environ, "QUORUMLOCK_NODES": self.servers.nodes}

    def label(self, label: str) -> str:
        return f"--label {shlex.quote(label)}" if self.format >= 2 else ""

    def call(self, line: str, code: int = 0) -> str:
        ended = subprocess.run([self.command, *shlex.split(line)], env=self.environment, text=True, capture_output=True, check=False)
        assert ended.returncode == code, ended
        return ended.stdout

    def start(self, *words: str | Path) -> subprocess.Popen[str]:
        process = self.enter_context(subprocess.Popen(words, env=self.environment, text=True, stdin=subprocess.PIPE,
                                                      stdout=subprocess.PIPE))
        self.callback(process.kill)
        return process

    def hold(self, line: str) -> None:
        """The `run` or `lead` goes on until the scene ends."""
        output = self.start(self.command, *shlex.split(f"{line} {LONG}"), "--", "sh", "-c", "echo; cat").stdout
        assert output and output.readline(), line

    def wait(self, line: str, inspect: str, count: int) -> None:
        self.start(self.command, *shlex.split(f"{line} {LONG} --wait 1h -- true"))
        until(lambda: json.loads(self.call(f"{inspect} --json")).get("waiting") == count)

    def report(self, line: str) -> None:
        self.lines.append({"command": line, "prints": lasting(json.loads(self.call(f"{line} --json")))})

    def promote(self) -> None:
        self.servers[0].command("REPLICAOF", "127.0.0.1", self.servers[1].port)
        self.servers[0].command("REPLICAOF", "NO", "ONE")

    def text(self) -> str:
        keys = []
        for key, ttl, value in sorted(self.servers[0].command("EVAL", READ_KEYS, 0)):
            if not key.endswith(tuple(self.left_out)):
                content = {"members": dict(zip(value[::2], value[1::2], strict=True))} if isinstance(value, list) else {"value": value}
                keys.append({"key": key, "ttl_ms": ttl if ttl >= 0 else None, **content})
        now = math.ceil(time.time())

        def relative(digits: re.Match[str]) -> str:
            """A number is a date if it is within a year from now, in one of the units."""
            for unit, per_second in sample.UNITS.items():
                if abs(offset := int(digits[0]) - now * per_second) < 366 * 86400 * per_second:
                    return f"<{unit}{offset:+}>"
            return digits[0]

        text = "".join(json.dumps(line) + "\n" for line in keys + self.lines)
        for placeholder, value in sample.identities(self.servers).items():
            text = text.replace(value, placeholder)
        text = re.sub(rf"\b{re.escape(socket.gethostname())}\b", "host7", text)
        # Zeros before a date mark a note, and \n is a line break in JSON. A run's number only looks like a date.
        return re.sub(r"(?<!run1 )(?:\b|(?<=\b0)|(?<=\b00)|(?<=\\n))[1-9]\d{9,15}\b", relative, text)


def lock(stage: Stage, name: str = "orders:7", options: str = "") -> None:
    grant = json.loads(stage.call(f"acquire {name} {LONG} {stage.label('billing, (north)')} {options}"))
    stage.lines.append({"token": grant["token"]})
    stage.report(f"inspect {name} {options}".strip())


def leader(stage: Stage) -> None:
    stage.hold("lead orders:7 --label billing")
    stage.report("leader orders:7")
    stage.report("inspect orders:7")


def slot(stage: Stage) -> None:
    stage.hold("run orders:7 --slots 2 --label billing")
    stage.report("inspect {orders:7}:0")
    stage.report("inspect {orders:7}:1")


def readers(stage: Stage, *labels: str) -> None:
    for label in labels:
        stage.hold(f"run orders:7 --shared --label {label}")
    stage.report("inspect orders:7")


def job(stage: Stage) -> None:
    stage.call("run report --once-per 24h --label billing -- sh -c 'exit 3'", 3)
    stage.call("run report --once-per 24h --label billing -- true")
    stage.report("inspect report")


def run_keys(stage: Stage, options: str = "") -> None:
    stage.call(f"run report --once-per 24h --run-key 'north {{1}}' {options} -- true")
    stage.call(f"run report --once-per 24h --run-key south {options} -- sh -c 'exit 3'", 3)
    stage.report(f"jobs report {options}".strip())


def prefix(stage: Stage) -> None:
    lock(stage, options="--prefix app:")
    run_keys(stage, "--prefix app:")


def hand_over(stage: Stage) -> str:
    text = output_of(stage.hand_over, env=stage.environment).strip()
    stage.lines.append({"hand_over": text})
    return text


def adopted(stage: Stage) -> None:
    output = stage.start(stage.hand_over, hand_over(stage)).stdout
    assert output and output.readline() == "ok\n"


def restart_record(stage: Stage, line: str) -> None:
    stage.left_out.remove(RESTART_RECORD)
    stage.call(line)


def kept(stage: Stage) -> None:
    stage.call("run orders:7 --min-hold 1h --max-ttl 2h --label billing -- true")
    stage.report("inspect orders:7")


def line(stage: Stage, kind: str, second: str) -> None:
    inspect = f"inspect orders:7 {kind}".strip()
    stage.hold(f"run orders:7 {kind} --label billing")
    stage.wait(f"run orders:7 {kind} --label first", inspect, 1)
    stage.wait(f"run orders:7 {second} --label second", inspect, 2)
    if stage.format >= 5:  # A waiter's note comes later than its place.
        until(lambda: all("who" in waiter for waiter in json.loads(stage.call(f"{inspect} --json"))["waiters"]))
    stage.report(inspect)


def parallel(stage: Stage) -> None:
    stage.call("run report --once-per 24h --parallel --run-key north -- true")
    stage.hold("run report --once-per 24h --parallel --run-key south")
    until(lambda: len(json.loads(stage.call("jobs report --json"))["jobs"][0]["runs"]) == 2)
    stage.report("jobs report")


def promotion(stage: Stage, guard: str, key: str) -> None:
    stage.promote()
    stage.start(stage.command, "acquire", "orders:7", "--wait", "1h", "--restart-guard", guard)
    until(lambda: stage.servers[0].command("EXISTS", key))


def no_label(stage: Stage) -> None:
    stage.hold("run orders:7 --label ''")
    until(lambda: "held_by" in json.loads(stage.call("inspect orders:7 --json")))
    stage.report("inspect orders:7")


def use_one_server(stage: Stage) -> None:
    stage.left_out.remove(sample.MARK)
    stage.environment["QUORUMLOCK_NODES"] = stage.servers[0].uri


def probation(stage: Stage) -> None:
    use_one_server(stage)
    stage.servers[0].command("SCRIPT", "FLUSH")
    program = stage.start(stage.command, "acquire", "orders:7")
    until(lambda: stage.servers[0].command("EXISTS", sample.MARK))
    program.kill()


def open_mark(stage: Stage) -> None:
    use_one_server(stage)
    stage.call("nodes")


def restart(stage: Stage) -> None:
    open_mark(stage)
    stage.servers[0].command("SAVE")
    stage.servers[0].kill()
    stage.servers[0].start()
    stage.call("nodes", 69)


def failover(stage: Stage, is_lossy: bool) -> None:
    (use_one_server if is_lossy else open_mark)(stage)
    stage.promote()
    stage.call("nodes", 69)


def ended_quarantine(stage: Stage) -> None:
    restart(stage)
    stage.call("nodes --end-quarantine")


PLAYS: dict[str, Callable[[Stage], object]] = {
    "lock": lock,
    "hash tag": lambda stage: lock(stage, "orders:{7}"),
    "leader": leader,
    "slot": slot,
    "reader": lambda stage: readers(stage, "first"),
    "readers": lambda stage: readers(stage, "first", "second"),
    "job": job,
    "run keys": run_keys,
    "prefix": prefix,
    "hand-over": hand_over,
    "adopted": adopted,
    "first start": lambda stage: restart_record(stage, "nodes --max-ttl 1h"),
    "long lock": lambda stage: restart_record(stage, f"acquire orders:7 {LONG}"),
    "kept": kept,
    "line": lambda stage: line(stage, "", "--shared"),
    "line for slots": lambda stage: line(stage, "--slots 1", "--slots 1"),
    "parallel": parallel,
    "promotion": lambda stage: promotion(stage, "strict", "quorumlock:promoted"),
    "no label": no_label,
    "date of a promotion": lambda stage: promotion(stage, "auto", "quorumlock:restarts:promoted"),
    "probation": probation,
    "open mark": open_mark,
    "restart": restart,
    "failover": lambda stage: failover(stage, is_lossy=False),
    "lossy failover": lambda stage: failover(stage, is_lossy=True),
    "ended quarantine": ended_quarantine,
}


def save_files(format_: int, command: Path, to: Path) -> None:
    flags = output_of(command, "--help")
    options = {name: value for name, value in OPTIONS.items() if f"--{name.replace('_', '-')} " in flags}
    text = json.dumps({"nodes": ["<uri>"], **options}) + "\n"
    (to / "config.json").write_text(text)
    with Servers(1) as servers:
        file = servers[0].directory / "config.json"
        file.write_text(text.replace("<uri>", servers.nodes))
        output_of(command, "--config", file, "acquire", "orders:7")
        if format_ >= 2:
            bench = output_of(command, "bench", "--json", "--nodes", servers.nodes, "--rate", "10", "--seconds", "1", "--warmup", "0")
            (to / "bench.json").write_text(bench)


def main(format_: int, sources: Path, build: Path) -> None:
    command, to = build / "bin/quorumlock", sample.directory_of(format_)
    to.mkdir(exist_ok=True)
    save_files(format_, command, to)
    texts = [f"Written by {output_of(command, '--version')}"]
    with tempfile.TemporaryDirectory() as work:
        program = Path(work, "hand_over")
        if format_ >= sample.SCENES["hand-over"]:
            sample.build_hand_over(sources, build, program)
        for scene in sample.SCENES:
            if sample.has(format_, scene):
                with Stage(format_, command, program) as stage:
                    PLAYS[scene](stage)
                    texts.append(f"# {scene}\n{stage.text()}")
    (to / "servers.txt").write_text("\n".join(texts))


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    main(int(sys.argv[1]), Path(sys.argv[2]).resolve(), Path(sys.argv[3]).resolve())
