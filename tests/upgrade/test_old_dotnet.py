"""The .NET tests of released versions compile and pass with today's NuGet packages."""

import os
import re
import shutil
import sys
from pathlib import Path

import pytest
import releases
from project import BUILD, ROOT, lacks, output_of

sys.path.append(str(ROOT / "bindings/dotnet"))
import sdk  # noqa: E402

# The constructor contacts no server, so it neither refuses a list of endpoints nor names its primary. Acquires report that.
IN_THE_CONSTRUCTOR = ("several primaries", "Single().Name", "() => Open(both)")


@pytest.mark.ci
@pytest.mark.parametrize("version", ["0.7.0"])
def test_dotnet(version: str, directory: Path) -> None:
    if not sdk.find():
        lacks("the .NET SDK: run bindings/dotnet/sdk.py --install")
    old, feed = shutil.copytree(releases.sources(version), directory / "old"), directory / "feed"
    strings = old / "bindings/dotnet/tests/ConnectionStringTests.cs"
    lines = strings.read_text().splitlines(keepends=True)
    strings.write_text("".join(line for line in lines if not any(each in line for each in IN_THE_CONSTRUCTOR)))
    packages = output_of(ROOT / "bindings/dotnet/build", "--out", feed, BUILD / "bindings/libquorumlock.so")
    today = re.findall(r"QuorumLock\.([0-9.]+)\.nupkg", packages)[0]
    sdk.dotnet("build", old / "bindings/dotnet/tests", "-c", "Release", "-o", directory / "program", "-p:PublishSingleFile=false",
               f"-p:Version={today}", f"-p:Feed={feed}", f"-p:Work={directory}", NUGET_PACKAGES=str(directory / "installed"))
    print(output_of(directory / "program/Tests", cwd=old, env={**os.environ, **sdk.environment()}))
