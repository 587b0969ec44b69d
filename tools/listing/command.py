"""The command's subcommands and flags, and the keys of the JSON that it prints in a session on local servers."""

import contextlib
import json
import os
import re
import shlex
import subprocess
import tempfile
from pathlib import Path

from cache import Failed

from .record import Entries

# Each call must print the same keys every time, however slow the machine is. Calls with > save their output.
# A healthy run of bench has no verdict, but a ramp always has one.
SESSION = """
nodes
acquire a --ttl 50s --label first >a.json
acquire a
extend a TOKEN --ttl 50s
inspect a
list
leader a
release a TOKEN
acquire a --ttl 50s --label second --wait 20s
break a --yes
run j --once-per 1h --run-key 1 --wait 20s -- false
run j --once-per 1h --run-key 1 --wait 20s -- true
run k --once-per 1h --wait 20s -- true
inspect k
jobs j
doctor
bench --seconds 1 --pause 1ms --warmup 5 >bench.json
bench compare bench.json bench.json
bench --readers 2 --hold-time 1ms --cycles 10 --warmup 0
bench --rate 100..200 --cycles 2 --warmup 0 --max-p99 1ns
cluster --dir servers status
"""
# These are there only while there is news.
OCCASIONAL = r"\.notices?\b"


def help_of(program: Path, words: list[str]) -> tuple[set[str], set[str]]:
    """Returns the subcommands and the flags."""
    text = subprocess.run([program, *words, "--help"], text=True, capture_output=True, check=True).stdout
    subcommands = re.findall(r"^  ([a-z][\w-]*) ", text.partition("\nSubcommands:")[2].partition("\n\n")[0], re.MULTILINE)
    flags = {flag for names in re.findall(r"^  (-[\w,-]+)", text, re.MULTILINE) for flag in names.split(",")}
    return set(subcommands), flags


def shape(value: object, path: str = "") -> set[str]:
    """The paths of all keys in a JSON value, with the types of their values."""
    if isinstance(value, dict):
        return {each for key, its in value.items() for each in {f"{path}.{key}"} | shape(its, f"{path}.{key}")}
    if isinstance(value, list):
        return {each for its in value for each in shape(its, path + "[]")}
    return set() if value is None else {f"{path}: {type(value).__name__.replace('float', 'int')}"}


def shape_of_output(ended: subprocess.CompletedProcess[str]) -> set[str]:
    for text in (ended.stdout, ended.stderr.strip().rpartition("\n")[2]):
        with contextlib.suppress(ValueError):
            return shape(json.loads(text))
    return set()


def flags_of(program: Path, words: list[str]) -> Entries:
    subcommands, flags = help_of(program, words)
    yield from ((" ".join([*words, each]), "") for each in subcommands | flags)
    for each in subcommands:
        yield from flags_of(program, [*words, each])


def keys_of(program: Path, directory: Path) -> Entries:
    environment = {name: value for name, value in os.environ.items() if not name.startswith(("QUORUMLOCK_", "OTEL_"))}
    environment["QUORUMLOCK_CONFIG"] = ""

    def call(*words: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([program, *words], cwd=directory, env=environment, stdin=subprocess.DEVNULL, text=True,
                              capture_output=True, timeout=120, check=False)

    try:
        started = call("cluster", "--dir", "servers", "up", "--count", "1", "--export")
        if started.returncode != 0:
            raise Failed(started.stderr)
        environment["QUORUMLOCK_NODES"] = shlex.split(started.stdout)[1].partition("=")[2]
        for line in SESSION.strip().splitlines():
            words, _, file = line.partition(" >")
            if "TOKEN" in words:
                words = words.replace("TOKEN", json.loads((directory / "a.json").read_text())["token"])
            ended = call("--json", "--node-timeout", "10s", "--connect-timeout", "20s", *words.split())
            if file:
                (directory / file).write_text(ended.stdout)
            verb = "bench compare" if "compare" in words else words.split()[0] if ended.stdout else "(an error)"
            for path in shape_of_output(ended):
                if ":" not in path and not re.search(OCCASIONAL, path):
                    yield f"{verb} JSON {path}", ""
    finally:
        call("cluster", "--dir", "servers", "down")


def of_command(program: Path) -> Entries:
    yield from flags_of(program, [])
    with tempfile.TemporaryDirectory() as directory:
        yield from keys_of(program, Path(directory))
