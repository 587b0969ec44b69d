"""Today's NuGet packages have the interfaces of the last release."""

import shutil
import sys
from pathlib import Path

import pytest
import releases
from cache import cached
from project import ROOT, lacks

pytestmark = [pytest.mark.full, pytest.mark.full_weekly]
sys.path.append(str(ROOT / "bindings/dotnet"))
import sdk  # noqa: E402


@pytest.fixture(autouse=True)
def _sdk() -> None:
    if not sdk.find():
        lacks("the .NET SDK: run bindings/dotnet/sdk.py --install")


def pack(root: Path, work: Path, *options: str) -> None:
    """Without a native library, which has no part in the interface."""
    sdk.dotnet("pack", root / "bindings/dotnet/QuorumLock.sln", "-c", "Release", "-m:1", "-p:RunAnalyzers=false", f"-p:Work={work}",
               f"-p:PackageOutputPath={work}", *options)


def validate(root: Path, work: Path) -> None:
    released = cached(f"nuget-{releases.VERSION}", (releases.COMMIT, str(sdk.program())), lambda to: pack(releases.sources(), to))
    pack(root, work, f"-p:ReleasedPackages={released}", f"-p:ReleasedVersion={releases.VERSION}")


def test_the_sdk_finds_no_break_of_a_released_interface(directory: Path) -> None:
    validate(ROOT, directory)


def test_the_sdk_finds_a_method_that_is_gone(directory: Path) -> None:
    for part in ("bindings/dotnet", "examples/guides", "include"):
        shutil.copytree(ROOT / part, directory / part)
    shutil.copy(ROOT / "LICENSE", directory)
    source = directory / "bindings/dotnet/QuorumLock/LockService.Locks.cs"
    source.write_text(source.read_text().replace("BreakLockAsync", "BreakAsync"))
    with pytest.raises(sdk.Failed, match=r"CP0002.*BreakLockAsync"):
        validate(directory, directory / "work")
