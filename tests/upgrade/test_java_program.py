"""Today's Java classes have the interfaces of the released versions, and run programs that were compiled for those."""

import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest
import releases
from cache import cached
from maven import JAVA, compiled, jars
from project import BUILD, ROOT, lacks, output_of
from redis_servers import Servers

pytestmark = [pytest.mark.ci, pytest.mark.full_weekly]
# What all four artifacts need. Of Spring Boot 4, that is only the health package.
FRAMEWORKS = ("net.javacrumbs.shedlock:shedlock-core:6.6.1", "org.springframework.boot:spring-boot-starter-actuator:3.5.16",
              "org.springframework.boot:spring-boot-starter-data-redis:3.5.16", "org.springframework.boot:spring-boot:3.5.16",
              "org.springframework.integration:spring-integration-core:6.5.10", "org.springframework.boot:spring-boot-health:4.2.0")
# From version 0.8.0 on, the registry is compiled against this.
INTEGRATION_7 = ("net.javacrumbs.shedlock:shedlock-core:6.6.1", "org.springframework.integration:spring-integration-core:7.2.0")
JAPICMP = "com.github.siom79.japicmp:japicmp:0.27.0"

# For each program: its version, what it prints, the locks that its exit frees, and those that it leaves.
PROGRAMS = {
    "Released": ("0.7.0", ["taken [a, b] true", "contended true", "held true", "given up true", "failed disk full", "leads true",
                           "holds true 2", "ran true", "ran false", "free after close true"],
                 ["mutex", "open", "unlocked"], ["finished", "running"]),
    "Released08": ("0.8.0", ["held false true", "paid", "held true"], ["bare", "stage", "late", "cut", "hosted"], ["least", "claimed"]),
    "Released09": ("0.9.0", ["held true, shut down false"], ["work", "next", "open"], ["kept"]),
}


@pytest.fixture(scope="module")
def library():
    found = list(BUILD.glob("bindings/jni/*/*quorumlock_jni.*"))
    if not (shutil.which("mvn") and found):
        lacks("a JDK, Maven and the target quorumlock_jni")
    return found[0]


def dependencies(version):
    """Without wildcards, which japicmp does not expand."""
    first = [] if version == "0.7.0" else Path(jars(*INTEGRATION_7)).parent.glob("spring-integration-core*.jar")
    return ":".join(map(str, [*first, *Path(jars(*FRAMEWORKS)).parent.glob("*.jar")]))


def jar(root, version, directory):
    classes = compiled(root.glob("bindings/java/*/src/main/**/*.java"), dependencies(version), directory / "classes")
    return Path(shutil.make_archive(directory / "all", "zip", classes)).rename(directory / "all.jar")


def released(version):
    return cached(f"jar-{version}", releases.COMMITS[version], lambda to: jar(releases.sources(version), version, to)) / "all.jar"


@pytest.fixture(scope="module")
def today(library, tmp_path_factory):
    return jar(ROOT, "today", tmp_path_factory.mktemp("today"))


def japicmp(old, new):
    """Both get the same frameworks, so that it reports only our changes."""
    return subprocess.run([*JAVA, "-cp", jars(JAPICMP), "japicmp.JApiCmp", "--old", old, "--new", new,
                           "--old-classpath", dependencies("today"), "--new-classpath", dependencies("today"), "--only-incompatible",
                           "--error-on-binary-incompatibility", "--error-on-source-incompatibility"],
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)


@pytest.mark.parametrize("version", releases.each_of(*releases.since("0.7.0")))
def test_japicmp_finds_no_break_of_a_released_interface(today, version):
    result = japicmp(released(version), today)
    assert result.returncode == 0, result.stdout


def test_japicmp_finds_a_method_that_is_gone(today):
    result = japicmp(today, released("0.7.0"))
    assert result.returncode != 0 and re.search(r"REMOVED METHOD.*withLockAsync", result.stdout), result.stdout


@pytest.mark.parametrize("name", PROGRAMS)
def test_a_released_program_sees_the_same(library, today, tmp_path, name):
    version, lines, freed, left = PROGRAMS[name]
    program = compiled([Path(__file__).parent / f"programs/{name}.java"], f"{released(version)}:{dependencies(version)}", tmp_path)
    with Servers(1) as servers:
        output = output_of(*JAVA, f"-Dquorumlock.library={library}", "-cp", f"{program}:{today}:{dependencies(version)}", name,
                           env={**os.environ, "QUORUMLOCK_NODES": servers.nodes}, timeout=300)
        assert [key for key in freed + left if servers[0].command("EXISTS", key)] == left
    assert output.splitlines() == lines
