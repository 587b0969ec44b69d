"""The examples that the site shows in tabs do the same in each language, on real servers. Each language is built once."""

import os
import re
import shutil
import subprocess
import sys

import pytest
from packages import built
from project import BUILD, COMMAND, ROOT, lacks, output_of
from redis_servers import Servers

pytestmark = pytest.mark.ci
EXAMPLES = ROOT / "examples/guides"
NATIVE = BUILD / "bindings/libquorumlock.so"
TOKEN = r"[1-9]\d{15}"
# Each example, in this order, and all that it prints.
RUNS = [
    ("first-lock", f"I have the lock, with fencing token {TOKEN}"),
    ("waiting", "printing"),
    ("quick-release", "printing"),
    ("leader", f"scheduling in term {TOKEN}"),
    ("semaphores", "crawling with account [0-4]"),
    ("read-write", "reading the prices"),
    ("run-once", "writing the report"),
    ("run-once", r"already done by .*pid \d+.*"),
    ("several", "moving 100 from 7 to 42"),
    ("hand-over", f"encoding with token {TOKEN}"),
    ("long-jobs", "\n".join(f"importing part {part}" for part in range(1, 11))),
    ("database-row", f"account 7 has 100 with token {TOKEN}"),
    ("labels", "Ann is editing order 42"),
]
ONLY_IN_CPP = [("follower", "forwarding to http://10.0.0.7:8080")]


def cpp(work):
    """Returns the commands for the first lock and for the other examples, like the functions below.

    The first lock in C++ is run from the installed library, by tests/install. Here it is the one in C.
    """
    output_of("g++", "-std=c++20", "-Wall", "-Wextra", "-Werror", f"-I{ROOT}/include", EXAMPLES / "guides.cpp", "-o", work / "guides",
              f"-L{BUILD}", f"-Wl,-rpath,{BUILD}", "-Wl,-S", "-lquorumlock", "-pthread",
              *output_of("pkg-config", "--libs", "libuv", "hiredis", "openssl").split())
    output_of("cc", "-std=c99", "-Wall", "-Wextra", "-Werror", f"-I{ROOT}/include", EXAMPLES / "hello.c", "-o", work / "hello",
              NATIVE, f"-Wl,-rpath,{NATIVE.parent}")
    return [work / "hello"], [work / "guides"]


def python(work):
    shutil.unpack_archive(built("python", work), work, "zip")
    return [[sys.executable, shutil.copy(EXAMPLES / name, work)] for name in ("hello.py", "guides.py")]


def node(work):
    output_of("npm", "install", "--offline", "--no-audit", "--prefix", work, built("node", work))
    return [["node", shutil.copy(EXAMPLES / name, work)] for name in ("hello.mjs", "guides.mjs")]


def dotnet(work):
    sdk = ROOT / "bindings/dotnet/sdk.py"
    if subprocess.run([sdk, "--version"], capture_output=True, check=False).returncode != 0:
        lacks("the .NET SDK: run bindings/dotnet/sdk.py --install")
    shutil.copy(sdk.with_name("nuget.config"), work)
    (work / "Guides.csproj").write_text(f"""<Project Sdk="Microsoft.NET.Sdk">
      <PropertyGroup>
        <OutputType>Exe</OutputType>
        <TargetFramework>net$(BundledNETCoreAppTargetFrameworkVersion)</TargetFramework>
        <ImplicitUsings>enable</ImplicitUsings>
        <Nullable>enable</Nullable>
        <TreatWarningsAsErrors>true</TreatWarningsAsErrors>
      </PropertyGroup>
      <ItemGroup>
        <Compile Include="{EXAMPLES}/Guides.cs" />
        <None Include="{NATIVE}" CopyToOutputDirectory="Always" />
        <ProjectReference Include="{sdk.parent}/QuorumLock/QuorumLock.csproj" />
      </ItemGroup>
    </Project>""")
    output_of(sdk, "build", work, "-m:1", "-o", work / "out", f"-p:Work={work}/obj/library", "-p:RunAnalyzers=false")
    program = [sdk, work / "out/Guides.dll"]
    return program, program


def java(work):
    library = next(BUILD.glob("bindings/jni/*/*quorumlock_jni.*"), None)
    if not (library and shutil.which("javac")):
        lacks("a JDK and the target quorumlock_jni")
    output_of("javac", "-J-XX:TieredStopAtLevel=1", "-d", work, "-sourcepath", ROOT / "bindings/java/core/src/main/java",
              *EXAMPLES.glob("*.java"))
    return [["java", "-XX:TieredStopAtLevel=1", f"-Dquorumlock.library={library}", "-cp", work, name] for name in ("Hello", "Guides")]


@pytest.mark.parametrize("build", [cpp, python, node, dotnet, java])
def test_each_example_does_its_work_and_leaves_no_lock(build, tmp_path):
    first, others = build(tmp_path)
    with Servers(3) as servers:
        environment = {**os.environ, "QUORUMLOCK_NODES": servers.nodes}
        nothing = output_of(COMMAND, "list", env=environment)
        for page, expected in RUNS + ONLY_IN_CPP * (build is cpp):
            printed = output_of(*(first if page == "first-lock" else [*others, page]), env=environment, timeout=120)
            assert re.fullmatch(expected + "\n", printed), page
            assert output_of(COMMAND, "list", env=environment) == nothing, page
