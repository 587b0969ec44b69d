"""The file format of the samples. README.md explains it."""

import json
import re
import time
from pathlib import Path
from typing import Any

from project import ROOT, output_of
from redis_servers import Server, Servers

HERE = Path(__file__).parent
NEWEST = 8
#: Each scene, and the first format that has it.
SCENES = {
    "lock": 1, "hash tag": 1,
    "leader": 2, "slot": 2, "reader": 2, "readers": 2, "job": 2,
    "run keys": 3, "prefix": 3, "hand-over": 3, "adopted": 3, "first start": 3, "long lock": 3,
    "line": 4, "line for slots": 4, "parallel": 4, "promotion": 4,
    "kept": 5,
    "no label": 6,
    "date of a promotion": 7,
    "probation": 8, "open mark": 8, "restart": 8, "failover": 8, "lossy failover": 8, "ended quarantine": 8,
}
#: Scenes that programs no longer write, and the last format that has each.
RETIRED = {"date of a promotion": 7}
MARK = "quorumlock:restarts:mark"
UNITS = {"s": 1, "ms": 1000, "us": 1_000_000}
#: A key lives at least this long after it is loaded. Its owner would renew it meanwhile.
MIN_TTL_MS = 3_600_000


def directory_of(format_: int) -> Path:
    return HERE / f"format-{format_}"


def has(format_: int, scene: str) -> bool:
    return SCENES[scene] <= format_ <= RETIRED.get(scene, format_)


def hash_of(text: str) -> str:
    """FNV-1a, by which a restart record lists a run_id."""
    value = 14695981039346656037
    for byte in text.encode():
        value = (value ^ byte) * 1099511628211 % 2**64
    return f"{value:016x}"


def identities(servers: Servers) -> dict[str, str]:
    """What the placeholders for the servers stand for."""
    found = {}
    for index, server in enumerate(servers):
        for field, value in re.findall(r"^(run_id|master_replid):(\w+)", server.command("INFO"), re.MULTILINE):
            found[f"<{field} {index}>"] = value
        found[f"<hash {index}>"] = hash_of(found[f"<run_id {index}>"])
    return found


def read(format_: int, scene: str, servers: Servers, ago: int = 0) -> list[dict[str, Any]]:
    """The lines of a scene, as if these servers had been saved `ago` seconds ago."""
    text = (directory_of(format_) / "servers.txt").read_text().split(f"# {scene}\n")[1].partition("\n\n")[0]
    now = int(time.time()) - ago
    text = re.sub(r"<(s|ms|us)([+-]\d+)>", lambda date: str(now * UNITS[date[1]] + int(date[2])), text)
    for placeholder, value in identities(servers).items():
        text = text.replace(placeholder, value)
    return [json.loads(line) for line in text.splitlines()]


def store(line: dict[str, Any], server: Server) -> None:
    if "members" in line:
        server.command("ZADD", line["key"], *(word for member, score in line["members"].items() for word in (score, member)))
    else:
        server.command("SET", line["key"], line["value"])
    if line["ttl_ms"] is not None:
        server.command("PEXPIRE", line["key"], max(line["ttl_ms"], MIN_TTL_MS))


def build_hand_over(sources: Path, build: Path, program: Path) -> Path:
    """The command has no hand-over, so this links a small program with the library in `build`."""
    output_of("gcc", f"-I{sources}/include", ROOT / "tests/upgrade/hand_over.c", build / "libquorumlock.a", "-o", program, "-s",
              "-lstdc++", "-lm", "-pthread", *output_of("pkg-config", "--libs", "libuv", "hiredis", "openssl").split())
    return program
