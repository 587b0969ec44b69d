"""C programs that were built against an earlier version run with today's library, without a new build.

C_LIBRARIES may name another directory with today's libraries than that of the build.
"""

import os
import pathlib
import re

import pytest
import releases
from project import BUILD, ROOT, output_of
from redis_servers import Servers

pytestmark = pytest.mark.ci
LIBRARIES = pathlib.Path(os.environ.get("C_LIBRARIES") or BUILD)
VERSIONS = [version for version in releases.COMMITS if version != "0.1.0"]


@pytest.fixture
def five_servers():
    with Servers(5) as servers:
        yield servers


def header_of(version):
    return re.sub(r"/\*.*?\*/", "", (releases.sources(version) / "include/quorumlock/c.h").read_text(), flags=re.DOTALL)


def output_with(include, source, work, *flags, **environment):
    output_of("gcc", f"-I{include}", source, "-o", work / "program", *flags)
    return output_of(work / "program", env={**os.environ, **environment}, timeout=120)


@pytest.mark.parametrize("version", VERSIONS)
def test_layouts_are_the_same(version, tmp_path):
    """A struct may grow at its end, except for one that the caller allocates without saying its size."""
    work, sources, header = tmp_path, releases.sources(version), header_of(version)
    numbers = ["sizeof(ql_error)", *re.findall(r"(QL_\w+) =", header)]
    for struct, body in re.findall(r"typedef struct (\w+) \{(.*?)\}", header, re.DOTALL):
        for field in re.findall(r"(\w+)(?:\[\d+\])?;", body):
            numbers += [f"offsetof({struct}, {field})", f"sizeof((({struct} *)0)->{field})"]
    lines = "".join(f'printf("{number} %d\\n", (int){number});\n' for number in numbers)
    (work / "layouts.c").write_text(f"#include <stdio.h>\n#include <quorumlock/c.h>\nint main(void) {{ {lines} }}\n")
    old, new = (output_with(root / "include", work / "layouts.c", work).splitlines() for root in (sources, ROOT))
    assert len(old) > 100 and old == new, f"changed: {set(old) - set(new)}"


@pytest.mark.parametrize("version", VERSIONS)
def test_programs_run(version, tmp_path, five_servers):
    work, sources = tmp_path, releases.sources(version)
    library = LIBRARIES / f"libquorumlock.so.{version.rpartition('.')[0]}"
    if f'VERSION_STRING "{version.rpartition(".")[0]}.' in (ROOT / "include/quorumlock/version.h").read_text():
        library = LIBRARIES / "libquorumlock-c.so.1"  # That soname is not an old one yet.
    functions = sorted(set(re.findall(r"\b(ql_\w+)\(", header_of(version))))
    # The linker takes only the soname and the names of the functions from a library.
    (work / "old.c").write_text("".join(f"void {name}(void) {{}}\n" for name in functions))
    output_of("gcc", "-shared", f"-Wl,-soname,{library.name}", work / "old.c", "-o", work / "old.so")
    assert "[libquorumlock-c.so.1]" in output_of("readelf", "-d", library)
    exported = output_of("nm", "--dynamic", "--defined-only", "--format=just-symbols", LIBRARIES / "libquorumlock-c.so.1").split()
    assert set(functions) <= set(exported), f"gone: {set(functions) - set(exported)}"
    assert all(name.startswith("ql_") for name in exported), "an old C++ program must not start with it"
    for source, last_words in ((sources / "examples/hello.c", "second: ok\n"),
                               (pathlib.Path(__file__).with_name("program_0_2.c"), "all done\n")):
        output = output_with(sources / "include", source, work, work / "old.so",
                             LD_LIBRARY_PATH=str(library.parent), QUORUMLOCK_NODES=five_servers.nodes)
        assert output.endswith(last_words), output
