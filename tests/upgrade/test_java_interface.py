"""Today's Java classes have the interfaces of the last release."""

import re
import shutil
import subprocess
from pathlib import Path

import pytest
import releases
from cache import cached
from maven import JAVA, compiled, jars
from project import ROOT, lacks

pytestmark = [pytest.mark.full, pytest.mark.full_weekly]
# What all four artifacts need. Of Spring Boot 4, that is only the health package.
FRAMEWORKS = ("net.javacrumbs.shedlock:shedlock-core:6.6.1", "org.springframework.boot:spring-boot-starter-actuator:3.5.16",
              "org.springframework.boot:spring-boot-starter-data-redis:3.5.16", "org.springframework.boot:spring-boot:3.5.16",
              "org.springframework.integration:spring-integration-core:6.5.10", "org.springframework.boot:spring-boot-health:4.2.1")
# The registry is compiled against this.
INTEGRATION_7 = ("net.javacrumbs.shedlock:shedlock-core:6.6.1", "org.springframework.integration:spring-integration-core:7.2.1")
JAPICMP = "com.github.siom79.japicmp:japicmp:0.27.0"


@pytest.fixture(autouse=True)
def _maven():
    if not shutil.which("mvn"):
        lacks("a JDK and Maven")


def dependencies():
    """Without wildcards, which japicmp does not expand."""
    first = Path(jars(*INTEGRATION_7)).parent.glob("spring-integration-core*.jar")
    return ":".join(map(str, [*first, *Path(jars(*FRAMEWORKS)).parent.glob("*.jar")]))


def jar(root, directory):
    classes = compiled(root.glob("bindings/java/*/src/main/**/*.java"), dependencies(), directory / "classes")
    return Path(shutil.make_archive(directory / "all", "zip", classes)).rename(directory / "all.jar")


def released():
    return cached(f"jar-{releases.VERSION}", releases.COMMIT, lambda to: jar(releases.sources(), to)) / "all.jar"


def japicmp(old, new):
    """Both get the same frameworks, so that it reports only our changes."""
    return subprocess.run([*JAVA, "-cp", jars(JAPICMP), "japicmp.JApiCmp", "--old", old, "--new", new,
                           "--old-classpath", dependencies(), "--new-classpath", dependencies(), "--only-incompatible",
                           "--error-on-binary-incompatibility", "--error-on-source-incompatibility"],
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)


def test_japicmp_finds_no_break_of_a_released_interface(tmp_path):
    result = japicmp(released(), jar(ROOT, tmp_path))
    assert result.returncode == 0, result.stdout


def test_japicmp_finds_a_method_that_is_gone(tmp_path):
    for source in shutil.copytree(releases.sources() / "bindings/java", tmp_path / "bindings/java").rglob("*.java"):
        source.write_text(source.read_text().replace("withLockAsync", "underLockAsync"))
    result = japicmp(released(), jar(tmp_path, tmp_path))
    assert result.returncode != 0 and re.search(r"REMOVED METHOD.*withLockAsync", result.stdout), result.stdout
