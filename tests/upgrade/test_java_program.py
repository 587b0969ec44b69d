"""A program that was compiled for the jars of version 0.7.0 runs with today's classes."""

import os
import re
import shutil
from pathlib import Path

import pytest
import releases
from maven import JAVA, compiled, jars
from project import BUILD, ROOT, lacks, output_of
from redis_servers import Servers

pytestmark = pytest.mark.ci
# The Spring Integration of that version's users, and the one that today's registry is compiled against.
THEIRS = ("net.javacrumbs.shedlock:shedlock-core:6.6.1", "org.springframework.integration:spring-integration-core:6.5.10")
OURS = (THEIRS[0], "org.springframework.integration:spring-integration-core:7.2.0")


@pytest.fixture(scope="module")
def library():
    found = list(BUILD.glob("bindings/jni/*/*quorumlock_jni.*"))
    if not (shutil.which("mvn") and found):
        lacks("a JDK, Maven and the target quorumlock_jni")
    return found[0]


def classes(root, artifacts, directory):
    sources = [path for module in ("core", "shedlock", "spring-integration")
               for path in (root / "bindings/java" / module / "src/main").rglob("*.java")]
    return compiled(sources, jars(*artifacts), directory)


def public_members(directory):
    listing = output_of("javap", "-public", *sorted(directory.rglob("*.class")))
    return {(name, member) for name, body in re.findall(r"(?ms)^public [a-z ]*(?:class|interface) ([\w.$]+).*?\{$(.*?)^\}", listing)
            for member in body.splitlines()}


def test_its_calls_exist_and_it_sees_the_same(library, tmp_path):
    old = classes(releases.sources("0.7.0"), THEIRS, tmp_path / "old")
    new = classes(ROOT, OURS, tmp_path / "new")
    released = public_members(old)
    assert len(released) > 200
    assert released - public_members(new) == set()

    program = compiled([Path(__file__).parent / "programs/Released.java"], f"{old}:{jars(*THEIRS)}", tmp_path / "program")
    with Servers(1) as servers:
        output = output_of(*JAVA, f"-Dquorumlock.library={library}", "-cp", f"{program}:{new}:{jars(*THEIRS)}", "Released",
                           env={**os.environ, "QUORUMLOCK_NODES": servers.nodes}, timeout=300)
        left = [name for name in ("mutex", "open", "unlocked", "finished", "running") if servers[0].command("EXISTS", name)]
    assert output.splitlines() == ["taken [a, b] true", "contended true", "held true", "given up true", "failed disk full", "leads true",
                                   "holds true 2", "ran true", "ran false", "free after close true"]
    assert left == ["finished", "running"]
