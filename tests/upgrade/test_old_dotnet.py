"""Today's NuGet packages have the interfaces of the released versions, and pass their tests."""

import os
import shutil
import sys
from pathlib import Path

import pytest
import releases
from cache import cached
from project import BUILD, ROOT, lacks, output_of

pytestmark = [pytest.mark.ci, pytest.mark.full_weekly]
sys.path.append(str(ROOT / "bindings/dotnet"))
import sdk  # noqa: E402

VERSIONS = releases.since("0.7.0")

# Each assertion of a release that a later release contradicts: its version, its file, its text, and what must hold instead.
# The first three concern a connection string with several endpoints.
CONFLICTS = [
    # 0.7.0 throws in the constructor if no primary replies. Programs of 0.8.0 start before their servers, and its test
    # A_service_opens_while_no_endpoint_is_up demands that. The same error comes from the first call, so nothing is granted.
    ("0.7.0", "ConnectionStringTests.cs", "Refuses<LockException>(() => Open(both))",
     'Throws<LockException>(async () => await Open(both).TryAcquireAsync("a"))'),
    # 0.7.0 throws in the constructor if two endpoints are primaries. Programs of 0.8.0 start in the middle of such a failover, and
    # its test Several_endpoints_have_one_vote_and_follow_a_failover demands that. Nothing is granted until one primary is left.
    ("0.7.0", "ConnectionStringTests.cs",
     'Refuses<ArgumentException>(() => new LockService(both, patient))).Message.Contains("several primaries")',
     'Throws<LockException>(async () => await new LockService(both, patient).TryAcquireAsync("a"))).Message.Contains("both claim")'),
    # 0.7.0 names the node after the primary that its constructor found. 0.8.0 documents another result of the same call: a name that
    # exists before any server replies, and survives a failover. Its programs use that in PasswordProvider, SetPasswordAsync and metrics.
    ("0.7.0", "ConnectionStringTests.cs", "Equal(servers.Endpoint(1), (await", 'Equal($"{servers.Endpoint(0)} and 1 more", (await'),
    # These list the methods of IDistributedLockService, so that users' implementations keep compiling. ExtendLockAsync of 0.11.0
    # has a default body, so they do.
    *((version, "InterfaceTests.cs", "GetMethods().Select", "GetMethods().Where(method => method.IsAbstract).Select")
      for version in ("0.7.0", "0.8.0", "0.9.0", "0.10.0")),
]


@pytest.fixture(autouse=True)
def _sdk() -> None:
    if not sdk.find():
        lacks("the .NET SDK: run bindings/dotnet/sdk.py --install")


def pack(root: Path, work: Path, *options: str) -> None:
    """Without a native library, which has no part in the interface."""
    sdk.dotnet("pack", root / "bindings/dotnet/QuorumLock.sln", "-c", "Release", "-m:1", "-p:RunAnalyzers=false", f"-p:Work={work}",
               f"-p:PackageOutputPath={work}", *options)


def validate(root: Path, version: str, work: Path) -> None:
    released = cached(f"nuget-{version}", (releases.COMMITS[version], str(sdk.program())), lambda to: pack(releases.sources(version), to))
    pack(root, work, f"-p:ReleasedPackages={released}", f"-p:ReleasedVersion={version}")


@pytest.mark.parametrize("version", releases.each_of(*VERSIONS))
def test_the_sdk_finds_no_break_of_a_released_interface(version: str, directory: Path) -> None:
    validate(ROOT, version, directory)


@pytest.mark.full
def test_the_sdk_finds_a_method_that_is_gone(directory: Path) -> None:
    for part in ("bindings/dotnet", "examples/guides", "include"):
        shutil.copytree(ROOT / part, directory / part)
    shutil.copy(ROOT / "LICENSE", directory)
    source = directory / "bindings/dotnet/QuorumLock/LockService.Locks.cs"
    source.write_text(source.read_text().replace("BreakLockAsync", "BreakAsync"))
    with pytest.raises(sdk.Failed, match=r"CP0002.*BreakLockAsync"):
        validate(directory, VERSIONS[-1], directory / "work")


@pytest.mark.full
@pytest.mark.parametrize("version", releases.each_of(*VERSIONS))
def test_dotnet(version: str, directory: Path) -> None:
    old = shutil.copytree(releases.sources(version), directory / "old")
    shutil.copy(ROOT / "tests/support/redis_servers.py", old / "tests/support")  # It takes its ports in turn with the other tests.
    for release, name, theirs, ours in CONFLICTS:
        if release == version:
            source = old / "bindings/dotnet/tests" / name
            assert source.read_text().count(theirs) == 1
            source.write_text(source.read_text().replace(theirs, ours))
    feed = Path(output_of(ROOT / "bindings/dotnet/test", "--feed", env={**os.environ, "TEST_BUILD": str(BUILD)}).strip())
    today = next(feed.glob("QuorumLock.Hosting.*")).stem.removeprefix("QuorumLock.Hosting.")
    sdk.dotnet("build", old / "bindings/dotnet/tests", "-c", "Release", "-o", directory / "program", "-p:PublishSingleFile=false",
               "-p:RunAnalyzers=false", f"-p:Version={today}", f"-p:Feed={feed}", f"-p:Work={directory}",
               NUGET_PACKAGES=str(directory / "installed"))
    print(output_of(directory / "program/Tests", cwd=old, env={**os.environ, **sdk.environment()}))
