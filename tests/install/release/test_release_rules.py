"""The parts of a release that need no packages: its tag, its variables and the links of its READMEs."""

import os
import re
import runpy
import subprocess

import pytest
from project import ROOT, output_of
from release_steps import ADDRESS, JOBS, VERSION, check_out, run_step

README = ROOT / "bindings/package/readme.py"
PATH = {"PATH": os.environ["PATH"]}


@pytest.mark.parametrize(("kind", "name", "code"), [("tag", f"v{VERSION}", 0), ("branch", "main", 0), ("tag", f"v{VERSION}0", 1)])
def test_a_tag_must_be_the_version_of_the_sources(tmp_path, kind, name, code):
    check_out(tmp_path)
    assert run_step("Check the version", tmp_path, {**PATH, "GITHUB_REF_TYPE": kind, "GITHUB_REF_NAME": name}).returncode == code
    assert code or (tmp_path / "variables").read_text() == f"VERSION={VERSION}\n"


@pytest.mark.parametrize(("version", "notes"), [("0.10.0", "### Upgrade\nten\n"), ("0.1.0", "one\n"), ("0.11.0", "\n")])
def test_the_notes_are_the_section_of_the_version_and_must_not_be_empty(tmp_path, version, notes):
    (tmp_path / "bindings").symlink_to(ROOT / "bindings")
    (tmp_path / "CHANGELOG.md").write_text("## 0.11.0\n\n## 0.10.0 (a date)\n### Upgrade\nten\n## 0.9.0\nnine\n## 0.1.0\none\n")
    ended = run_step("Write the release notes", tmp_path, {**PATH, "VERSION": version})
    assert (ended.returncode == 0, (tmp_path / "dist/NOTES.md").read_text()) == (bool(notes.strip()), notes)


def test_the_owners_page_names_every_variable_and_secret():
    names = set(re.findall(r"\b(?:vars|secrets)\.(\w+)", (ROOT / ".github/workflows/release.yml").read_text()))
    assert names and names <= set(re.findall(r"`(\w+)", (ROOT / "docs/internals/releasing.md").read_text()))


def test_a_registry_gets_only_a_tested_tag_and_only_if_the_owner_asks():
    assert (JOBS["release"]["if"], JOBS["release"]["needs"]) == ("github.ref_type == 'tag'", ["test", "build"])
    for name in JOBS.keys() - {"test", "build", "release"}:
        assert JOBS[name]["needs"] == "release" and JOBS[name]["if"].startswith("vars."), name


@pytest.mark.parametrize("language", ["python", "node", "dotnet"])
@pytest.mark.parametrize("address", [ADDRESS, ""])
def test_a_packaged_readme_has_no_relative_link(language, address):
    text = output_of(README, ROOT / "bindings" / language / "README.md", env={**PATH, "PROJECT_URL": address})
    assert re.findall(r"\]\([^):]*\)", re.sub(r"(?s)```.*?```", "", text)) == []
    paths = re.findall(rf"\]\({ADDRESS}/blob/v{VERSION}/([^)#]+)" if address else r"`(\S+)` in the sources", text)
    assert paths and all((ROOT / path).exists() for path in paths)


@pytest.mark.parametrize(("language", "command"), [
    ("python", "pip install quorumlock"), ("node", "npm install quorumlock"), ("dotnet", "dotnet add package QuorumLock")])
def test_only_a_published_readme_installs_by_name(language, command):
    published, own = (output_of(README, ROOT / "bindings" / language / "README.md", env={**PATH, "PROJECT_URL": address})
                      for address in (ADDRESS, ""))
    assert published.split("```")[1] == f"sh\n{command}\n" and not re.search("path/to/clone|This builds|build/packages", published)
    assert command not in own
    assert re.findall(r"You need \S+ [\d.]+", published) == re.findall(r"You need \S+ [\d.]+", own)


def test_code_is_not_a_link(tmp_path):
    text = "`a[0](b)`\n```js\nc[1](d)\n```\n[elsewhere](https://example.org)\n"
    (tmp_path / "page.md").write_text(text)
    assert runpy.run_path(README)["with_portable_links"](tmp_path / "page.md", ADDRESS) == text


@pytest.mark.parametrize(("program", "name", "value"), [
    (README, "PROJECT_URL", "https://user:secret@forge.invalid/owner/locks"), (README, "PROJECT_URL", f"{ADDRESS}.git"),
    (ROOT / "bindings/java/release", "MAVEN_GROUP", "org.example:locks")], ids=["password", "suffix", "group"])
def test_a_wrong_variable_is_named(program, name, value):
    ended = subprocess.run([program, ROOT / "README.md"], env={**PATH, name: value}, text=True, capture_output=True, check=False)
    assert ended.returncode != 0 and ended.stderr.startswith(f"{name} must") and "secret" not in ended.stderr
