"""Uses quorumlock as a stranger would: the README's C++ program, with "memory:" for its nodes."""

import json
import os
import pathlib
import re
import shutil
import subprocess
import types

import pytest
from cache import JOBS
from project import BUILD, ROOT
from pytest import fail
from redis_servers import Servers

pytestmark = pytest.mark.ci

# What an installed tree contains, all of it and nothing else; LIB: lib, lib64 or lib/<triplet>.
INSTALLED = [
    r"bin/quorumlock",
    r"include/quorumlock/((detail|telemetry|testing(/conformance)?)/)?[a-z0-9_]+\.h",
    r"LIB/libquorumlock(-c)?\.(a|so[.\d]*)",
    r"LIB/cmake/quorumlock/quorumlock(Config|ConfigVersion|Targets|Targets-[a-z]+)\.cmake",
    r"LIB/pkgconfig/quorumlock\.pc",
    r"LIB/pkgconfig/quorumlock-c\.pc",
    r"share/doc/quorumlock/LICENSE",
    r"share/man/man1/quorumlock(-[a-z]+)?\.1",
    r"share/bash-completion/completions/quorumlock",
]


# All that a program which locks over Redis may load.
NEEDED = r"lib(hiredis|uv|ssl|crypto|quorumlock(-c)?|stdc\+\+|m|gcc_s|c|pthread)\.so.*|ld-linux.*"
# Their packages are not there, and their headers are empty.
MISSING = ("-DCMAKE_DISABLE_FIND_PACKAGE_nlohmann_json=ON", "-DCMAKE_DISABLE_FIND_PACKAGE_GTest=ON",
           "-DCMAKE_DISABLE_FIND_PACKAGE_CLI11=ON", "-DCMAKE_DISABLE_FIND_PACKAGE_benchmark=ON",
           "-DCMAKE_CXX_FLAGS=-DINCLUDE_NLOHMANN_JSON_HPP_ -DCURLINC_CURL_H")
SMALL = ("-DQUORUMLOCK_DAPR=OFF", "-DQUORUMLOCK_TELEMETRY=OFF")

# What a project tests with, each a program of examples/: the double, scripted nodes and virtual
# time, and the conformance suite on a node of one's own.
TEST_PROGRAMS = ("testing_with_the_double", "testing", "own_node")


def run(*command, **more):
    print("+", " ".join(str(part) for part in command), flush=True)
    subprocess.run([str(part) for part in command], check=True, **more)


def with_nodes(code, nodes):
    """Replaces the reader's Redis in a page's code, so that no test uses a server that it has not started."""
    code = re.sub(r"redis://localhost(:6379)?", nodes, code)
    if "localhost" in code:
        fail(f"this code may connect to a server of this machine: {code}")
    return code


def readme_program(work):
    """The first C++ block of the README with a main()."""
    readme = (ROOT / "README.md").read_text(encoding="utf-8")
    blocks = re.findall(r"^```cpp[^\n]*\n(.*?)^```$", readme, re.MULTILINE | re.DOTALL)
    programs = [block for block in blocks if "int main(" in block]
    if not programs:
        fail("README.md has no C++ program (a ```cpp block with int main)")
    path = work / "readme_program.cpp"
    path.write_text(with_nodes(programs[0], "memory:"), encoding="utf-8")
    return path


def output_of(*command):
    return subprocess.run([str(part) for part in command], check=True, capture_output=True,
                          text=True).stdout


def check_output(program):
    run(program, timeout=120, env=dict(os.environ, QUORUMLOCK_NODES="memory:"))
    check_needed(program)


def check_needed(binary):
    for library in re.findall(r"\(NEEDED\).*\[(.*)\]", output_of("readelf", "-dW", binary)):
        if not re.fullmatch(NEEDED, library) and not library.startswith(("libgtest", "libgmock")):
            fail(f"{binary} loads {library}")


def check_exports(library):
    """Whatever is exported is a word of a public header."""
    headers = "\n".join(path.read_text(encoding="utf-8")
                        for path in (ROOT / "include").rglob("*.h"))
    words = set(re.findall(r"\w+", headers))
    symbols = output_of("nm", "-DC", "--defined-only", library).splitlines()
    for symbol in symbols:
        names = re.findall(r"\bquorumlock::([\w:]+)|\b(ql_\w+)", symbol.split("(")[0])
        names = [cxx or c for cxx, c in names]
        if not names or not set("::".join(names).split("::")) - {""} <= words:
            fail(f"{library} exports {symbol}")
    if not symbols:
        fail(f"{library} exports nothing")


def library_folder(prefix):
    """lib, lib64 or lib/<triplet>, as this system has it."""
    found = sorted(prefix.glob("lib*/**/quorumlock.pc"))
    if len(found) != 1:
        fail(f"expected one quorumlock.pc below {prefix}, found {found}")
    return found[0].parent.parent


@pytest.fixture
def arguments(directory):
    """The tools of the build, and a directory into which it is installed."""
    known = dict(re.findall(r"(?m)^(\w+):\w+=(.*)", (BUILD / "CMakeCache.txt").read_text()))
    run(known["CMAKE_COMMAND"], "--install", BUILD, "--prefix", directory / "prefix")
    return types.SimpleNamespace(cmake=known["CMAKE_COMMAND"], compiler=known["CMAKE_CXX_COMPILER"], build=BUILD,
                                 generator=known["CMAKE_GENERATOR"], work=directory, prefix=directory / "prefix")


def test_install(arguments):
    names = sorted(path.relative_to(arguments.prefix).as_posix()
                   for path in arguments.prefix.rglob("*") if not path.is_dir())
    lib = library_folder(arguments.prefix).relative_to(arguments.prefix).as_posix()
    patterns = [pattern.replace("LIB", re.escape(lib)) for pattern in INSTALLED]
    for name in names:
        if not any(re.fullmatch(pattern, name) for pattern in patterns):
            fail(f"{name} was installed and should not be")
    for pattern in patterns:
        if not any(re.fullmatch(pattern, name) for name in names):
            fail(f"nothing was installed that matches {pattern}")
    for header in sorted((ROOT / "include").rglob("*.h")):
        name = "include/" + header.relative_to(ROOT / "include").as_posix()
        if name not in names:
            fail(f"{name} was not installed")


def with_cmake(arguments, folder, *definitions):
    build = arguments.work / folder
    run(arguments.cmake, "-S", ROOT / "tests/install/consumer", "-B", build, "-G", arguments.generator,
        f"-DCMAKE_CXX_COMPILER={arguments.compiler}", "-DCMAKE_BUILD_TYPE=Debug",
        "-DCMAKE_CXX_FLAGS_DEBUG=-O0",
        f"-DREADME_PROGRAM={readme_program(arguments.work)}",
        f"-DTEST_PROGRAMS={ROOT / 'examples'}", *definitions)
    run(arguments.cmake, "--build", build, JOBS)
    for program in ("consumer", "in_c", *TEST_PROGRAMS):
        if program not in TEST_PROGRAMS or (build / program).exists():
            check_output(build / program)
    return build


def test_find_package(arguments):
    build = with_cmake(arguments, "find_package", f"-DCMAKE_PREFIX_PATH={arguments.prefix}")
    for program in TEST_PROGRAMS:
        if not (build / program).exists():
            fail(f"{program} was not built")


def test_without_gtest(arguments):
    build = with_cmake(arguments, "without_gtest", f"-DCMAKE_PREFIX_PATH={arguments.prefix}",
                       "-DCMAKE_DISABLE_FIND_PACKAGE_GTest=ON")
    for program in TEST_PROGRAMS:
        if (build / program).exists():
            fail(f"{program} was built without GoogleTest")


def check_parents_targets(build: pathlib.Path, *directories: str) -> None:
    """The library is compiled with these include directories of the parent's targets."""
    commands = json.loads((build / "compile_commands.json").read_text(encoding="utf-8"))
    command = next(entry["command"] for entry in commands if "/quorumlock.dir/" in entry["command"])
    used = set(re.findall(r"\b(?:shared_uv|static_uv|own_json)\b", command))
    if used != set(directories):
        fail(f"of the parent's targets, the library uses {used} instead of {directories}")


@pytest.mark.full
def test_subdirectory(arguments):
    """As a shared library and without the parts that need more than hiredis, libuv and OpenSSL,
    below the project of parent.cmake."""
    build = with_cmake(arguments, "subdirectory", f"-DQUORUMLOCK_DIR_TO_EMBED={ROOT}",
                       "-DBUILD_SHARED_LIBS=ON", "-DCMAKE_EXPORT_COMPILE_COMMANDS=ON", *SMALL, *MISSING)
    run(build / "without_dapr")
    run(build / "without_exceptions")
    check_parents_targets(build, "shared_uv")
    library = build / "quorumlock/libquorumlock.so"
    check_needed(library)
    check_exports(library)
    version = re.search(r'VERSION_STRING "(\d+\.\d+)\.', (
        ROOT / "include/quorumlock/version.h").read_text(encoding="utf-8")).group(1)
    dynamic = output_of("readelf", "-dW", library)
    if f"[libquorumlock.so.{version}]" not in dynamic:
        fail(f"the soname is not libquorumlock.so.{version}")
    assert re.findall(r"\[(libquorumlock.*)\]", output_of("readelf", "-dW", build / "in_c")) == ["libquorumlock-c.so.1"]
    if "NODELETE" not in dynamic:
        fail("a program can unload the library while its threads run")


def test_configure(arguments):
    """The project itself, by plain cmake: what it needs, and that warnings are no errors. Then all of it, static,
    below the project of parent.cmake."""
    for folder, definitions in (("small", SMALL + MISSING), ("whole", ())):
        build = arguments.work / folder
        run(arguments.cmake, "-S", ROOT, "-B", build, "-G", arguments.generator,
            f"-DCMAKE_CXX_COMPILER={arguments.compiler}", *definitions)
        if "QUORUMLOCK_WERROR:BOOL=OFF" not in (build / "CMakeCache.txt").read_text():
            fail("warnings are errors in a build without a preset")
    build = arguments.work / "embedded"
    run(arguments.cmake, "-S", ROOT / "tests/install/consumer", "-B", build, "-G", arguments.generator,
        f"-DCMAKE_CXX_COMPILER={arguments.compiler}", f"-DQUORUMLOCK_DIR_TO_EMBED={ROOT}",
        f"-DREADME_PROGRAM={ROOT / 'tests/install/consumer/without_dapr.cpp'}", "-DCMAKE_DISABLE_FIND_PACKAGE_GTest=ON",
        "-DCMAKE_EXPORT_COMPILE_COMMANDS=ON")
    check_parents_targets(build, "static_uv", "own_json")


# What the pages' shell commands print. They are pasted as they stand, except for the server, each page into a shell of its own.
PASTED = {
    "README.md": ["I have the lock, with fencing token ", "writing the report", "latency of one cycle"],
    "docs/start/install.md": [],
    "docs/start/first-lock.md": ["my turn", "I have the lock, with fencing token "],
    "docs/start/first-hour.md": ["three of five are enough", "exit code 69", "free again", "exit code 74"],
    "docs/guides/run-once.md": ["writing the report", "paying 4711", "succeeded"],
    "docs/guides/database-row.md": ["exit code 1"],
    "docs/guides/leader.md": ["this machine leads"],
    "docs/guides/long-jobs.md": [],
    "docs/guides/waiting.md": ["printing"],
    "docs/guides/testing.md": ["run your tests here"],
    "docs/reference/command.md": ["only one at a time"],
}
NEVER_PRINTED = ("never printed", "not again today")


def page_blocks(page):
    """(language, title, text) of each block of code."""
    text = (ROOT / page).read_text(encoding="utf-8")
    return re.findall(r'^```(\w*)(?: title="(.*?)")?\n(.*?)^```$', text, re.MULTILINE | re.DOTALL)


def paste(page, arguments, environment, nodes):
    """Saves the files that the page names, and pastes its commands. `nodes` stands for the reader's Redis."""
    folder = arguments.work / "pages" / page.removesuffix(".md")
    folder.mkdir(parents=True)
    blocks = [(language, title, with_nodes(text, nodes)) for language, title, text in page_blocks(page)]
    for _, title, text in blocks:
        if title:
            (folder / title).write_text(text, encoding="utf-8")
    lines = "".join(text for language, _, text in blocks if language == "sh").splitlines(keepends=True)
    for line in lines:
        if " --install " in line:
            install_line(arguments, line, folder)
    # What these do, this test has done.
    lines = [line for line in lines if not line.startswith(("tools/", "cmake -B")) and " --install " not in line]
    lines = [line for line in lines if "/path/to/clone" not in line]  # These take minutes: see test_ways.py.
    lines = [re.sub(r"bench --seconds \d+", "bench --seconds 1", line) for line in lines]
    ended = subprocess.run(["bash", "-ec", 'eval "$(quorumlock cluster up --export)"\nset -x\n' + "".join(lines)],
                           cwd=folder, timeout=240, env=environment, capture_output=True, text=True)
    print(ended.stdout, ended.stderr)
    if ended.returncode != 0:
        fail(f"the commands of {page} ended with exit code {ended.returncode}")
    for expected in PASTED[page]:
        if expected not in ended.stdout:
            fail(f"the commands of {page} did not print: {expected}")
    for wrong in NEVER_PRINTED:
        if wrong in ended.stdout:
            fail(f"the commands of {page} printed: {wrong}")


def install_line(arguments, line, folder):
    """Pastes the line where there is no sudo."""
    tools = folder / "tools"
    tools.mkdir()
    (tools / "cmake").symlink_to(shutil.which(str(arguments.cmake)))
    run(shutil.which("bash"), "-ec", line.replace("--install build", f"--install '{arguments.build}'"),
        env={"PATH": str(tools), "DESTDIR": str(folder)})
    if not (folder / "usr/local/bin/quorumlock").exists():
        fail(f"nothing is in /usr/local after: {line}")


def crontab(page, prefix, folder, nodes):
    """Runs the jobs of the page's crontabs as cron does: with a short PATH and few variables."""
    lines = "".join(text for _, _, text in page_blocks(page) if " * * * " in text).splitlines()
    environment = {"PATH": "/usr/bin:/bin", "HOME": str(folder), "SHELL": "/bin/sh"}
    for line in lines:
        if re.match("[A-Z_]+=", line):
            name, value = line.split("=", 1)
            environment[name] = nodes if name == "QUORUMLOCK_NODES" else value
            continue
        command = line.split(maxsplit=5)[5].replace("/usr/local", str(prefix))
        command = re.split(r"(?<!\\)%", command)[0].replace("\\%", "%")  # Cron ends it at a bare %.
        script = folder / command.split()[-1]
        script.write_text("#!/bin/sh\necho ran\n", encoding="utf-8")
        script.chmod(0o700)
        ended = subprocess.run(["/bin/sh", "-c", command], cwd=folder, env=environment, timeout=60,
                               capture_output=True, text=True)
        if ended.stdout != "ran\n":
            fail(f"the crontab of {page} does not work: {ended.stdout}{ended.stderr}")


def test_readme(arguments):
    """Does what the README and the users' pages say."""
    folder = arguments.work / "pages"
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir()
    prefix = arguments.prefix
    environment = dict(os.environ, XDG_RUNTIME_DIR=str(folder), CXX=str(arguments.compiler),
                       PATH=f"{prefix}/bin:{os.environ['PATH']}",
                       PKG_CONFIG_PATH=str(library_folder(prefix) / "pkgconfig"))
    environment.pop("QUORUMLOCK_NODES", None)
    command = [prefix / "bin/quorumlock", "cluster"]
    for page in PASTED:
        try:
            with Servers(1) as readers_redis:
                paste(page, arguments, environment, readers_redis.nodes)
        finally:
            subprocess.run([*command, "down"], env=environment)
    hello = folder / "docs/start/first-lock"
    check_needed(hello / "hello")
    old = subprocess.run([arguments.compiler, "-std=c++17", "-fsyntax-only", "hello.cpp", f"-I{prefix}/include"],
                         cwd=hello, capture_output=True, text=True)
    if "add the option -std=c++20" not in old.stderr.partition("error")[2].splitlines()[0]:
        fail(f"without -std=c++20 the first error does not name it: {old.stderr[:300]}")
    try:
        line = subprocess.run([*command, "up", "--export"], env=environment, check=True,
                              capture_output=True, text=True).stdout
        crontab("docs/guides/run-once.md", prefix, folder, line.strip().partition("=")[2])
    finally:
        subprocess.run([*command, "down"], env=environment)
