"""Runs the shell steps of the release workflow as a runner would."""

import re
import subprocess

import yaml
from project import ROOT

ADDRESS = "https://forge.invalid/owner/locks"
VERSION = re.findall(r'VERSION_STRING "(.*)"', (ROOT / "include/quorumlock/version.h").read_text())[0]
JOBS = yaml.safe_load((ROOT / ".github/workflows/release.yml").read_text())["jobs"]


def check_out(directory):
    for name in ("include", "bindings", "CHANGELOG.md"):
        (directory / name).symlink_to(ROOT / name)


def run_step(name, directory, environment, launcher=()):
    [script] = [step["run"] for job in JOBS.values() for step in job["steps"] if step.get("name") == name]
    runner = {"PROJECT_URL": ADDRESS, "VERSION": VERSION, "GITHUB_REF_TYPE": "tag", "GITHUB_REF_NAME": f"v{VERSION}",
              "GITHUB_ENV": str(directory / "variables")}
    return subprocess.run([*launcher, "bash", "-eo", "pipefail", "-c", script], cwd=directory, env=runner | environment, text=True,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
