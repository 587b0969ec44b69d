"""C programs that were built against the last release run with today's library, without a new build."""

import os
import re

import pytest
import releases
from project import BUILD, ROOT, output_of

pytestmark = pytest.mark.ci


def released_header():
    return re.sub(r"/\*.*?\*/", "", (releases.sources() / "include/quorumlock/c.h").read_text(), flags=re.DOTALL)


def output_with(include, source, work, *flags, **environment):
    output_of("gcc", f"-I{include}", source, "-o", work / "program", *flags)
    return output_of(work / "program", env={**os.environ, **environment}, timeout=120)


def test_layouts_are_the_same(tmp_path):
    """A struct may grow at its end, except for one that the caller allocates without saying its size."""
    work, sources, header = tmp_path, releases.sources(), released_header()
    numbers = ["sizeof(ql_error)", *re.findall(r"(QL_\w+) =", header)]
    for struct, body in re.findall(r"typedef struct (\w+) \{(.*?)\}", header, re.DOTALL):
        for field in re.findall(r"(\w+)(?:\[\d+\])?;", body):
            numbers += [f"offsetof({struct}, {field})", f"sizeof((({struct} *)0)->{field})"]
    lines = "".join(f'printf("{number} %d\\n", (int){number});\n' for number in numbers)
    (work / "layouts.c").write_text(f"#include <stdio.h>\n#include <quorumlock/c.h>\nint main(void) {{ {lines} }}\n")
    old, new = (output_with(root / "include", work / "layouts.c", work).splitlines() for root in (sources, ROOT))
    assert len(old) > 100 and old == new, f"changed: {set(old) - set(new)}"


def test_a_program_runs(tmp_path, servers):
    sources, library = releases.sources(), BUILD / "libquorumlock-c.so.1"
    functions = set(re.findall(r"\b(ql_\w+)\(", released_header()))
    exported = output_of("nm", "--dynamic", "--defined-only", "--format=just-symbols", library).split()
    assert functions <= set(exported), f"gone: {functions - set(exported)}"
    assert all(name.startswith("ql_") for name in exported)
    output = output_with(sources / "include", sources / "examples/hello.c", tmp_path, library,
                         LD_LIBRARY_PATH=str(BUILD), QUORUMLOCK_NODES=servers.nodes)
    assert output.endswith("second: ok\n"), output
