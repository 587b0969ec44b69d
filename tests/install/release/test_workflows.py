"""The workflows give their commands what those need."""

import re
import runpy
import shutil

import pytest
import yaml
from project import ROOT, lacks, output_of

pytestmark = pytest.mark.ci


def commands_of(workflow, job):
    steps = yaml.safe_load((ROOT / f".github/workflows/{workflow}.yml").read_text())["jobs"][job]["steps"]
    return "\n".join(step.get("run", "") for step in steps)


@pytest.mark.parametrize(("workflow", "job"), [("ci", "test"), ("ci", "debian-13"), ("release", "test"), ("weekly", "check")])
def test_a_container_with_tests_may_make_namespaces(workflow, job):
    assert re.search(r"apparmor_restrict_unprivileged_userns=0\ndocker run .*--privileged", commands_of(workflow, job))


@pytest.mark.parametrize("job", ["macos", "windows"])
def test_dotnet_restores_the_framework_that_it_builds(job, tmp_path):
    """The project names a framework that this SDK has no packs for, and the workflow's option selects the SDK's own."""
    sdk = runpy.run_path(ROOT / "bindings/dotnet/sdk.py")
    if not sdk["find"]():
        lacks("the .NET SDK: run bindings/dotnet/sdk.py --install")
    source, option = re.search(r"dotnet publish (\S+) (-p:\w+)=net", commands_of("ci", job)).groups()
    project = shutil.copytree(ROOT / source, tmp_path / "program") / "Locks.csproj"
    project.write_text(re.sub("<PackageReference .*", "", project.read_text()).replace("net6.0", "net5.0"))
    project.with_name("Program.cs").write_text("return 0;")
    framework = f"net{sdk['dotnet']('--version').partition('.')[0]}.0"
    sdk["dotnet"]("publish", project, f"{option}={framework}", "--source", tmp_path, "-o", tmp_path / "out", cwd=tmp_path)
    assert framework in (tmp_path / "out/Locks.runtimeconfig.json").read_text()


def test_only_the_full_level_downloads_from_debian_11():
    def collected(marks):
        return set(re.findall(r"\S+::\S+", output_of(ROOT / "tools/pytest", "--collect-only", "-q", "-m", marks, cwd=ROOT)))

    weekly, others = collected("debian_11"), collected("not full")
    assert weekly and not weekly & others
    assert not [name for name in others if re.search(r"redis.6.0|openssl-1.1-static", name)]
