#!/usr/bin/env python3
"""C programs that were built against an earlier version run with today's library, without a new build.

usage: c_program.py LIBRARY      today's libquorumlock.so.0.2, or that of another old soname
"""

import os
import pathlib
import re
import sys
import tempfile

import releases

LIBRARY = pathlib.Path(sys.argv[1]).absolute()
OLD = releases.sources(LIBRARY.name.removeprefix("libquorumlock.so.") + ".0")
HEADER = re.sub(r"/\*.*?\*/", "", (OLD / "include/quorumlock/c.h").read_text(), flags=re.DOTALL)
FUNCTIONS = sorted(set(re.findall(r"\b(ql_\w+)\(", HEADER)))


def output_with(include, source, work, *flags, **environment):
    releases.output_of("gcc", f"-I{include}", source, "-o", work / "program", *flags)
    return releases.output_of(work / "program", env={**os.environ, **environment}, timeout=120)


def check_layouts(work):
    """A struct may grow at its end, except for one that the caller allocates without saying its size."""
    numbers = ["sizeof(ql_error)", *re.findall(r"(QL_\w+) =", HEADER)]
    for struct, body in re.findall(r"typedef struct (\w+) \{(.*?)\}", HEADER, re.DOTALL):
        for field in re.findall(r"(\w+)(?:\[\d+\])?;", body):
            numbers += [f"offsetof({struct}, {field})", f"sizeof((({struct} *)0)->{field})"]
    lines = "".join(f'printf("{number} %d\\n", (int){number});\n' for number in numbers)
    (work / "layouts.c").write_text(f"#include <stdio.h>\n#include <quorumlock/c.h>\nint main(void) {{ {lines} }}\n")
    old, new = (output_with(root / "include", work / "layouts.c", work).splitlines() for root in (OLD, releases.ROOT))
    assert len(old) > 100 and old == new, f"changed: {set(old) - set(new)}"


def check_programs(library, work):
    # The linker takes only the soname and the names of the functions from a library.
    (work / "old.c").write_text("".join(f"void {name}(void) {{}}\n" for name in FUNCTIONS))
    releases.output_of("gcc", "-shared", f"-Wl,-soname,{library.name}", work / "old.c", "-o", work / "old.so")
    exported = releases.output_of("nm", "--dynamic", "--defined-only", "--format=just-symbols", library).split()
    assert set(FUNCTIONS) <= set(exported), f"gone: {set(FUNCTIONS) - set(exported)}"
    assert all(name.startswith("ql_") for name in exported), "an old C++ program must not start with it"
    with releases.servers(releases.NEW) as nodes:
        for source, last_words in ((OLD / "examples/hello.c", "second: ok\n"),
                                   (pathlib.Path(__file__).with_name("program_0_2.c"), "all done\n")):
            output = output_with(OLD / "include", source, work, work / "old.so",
                                 LD_LIBRARY_PATH=str(library.parent), QUORUMLOCK_NODES=nodes)
            assert output.endswith(last_words), output


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as place:
        check_layouts(pathlib.Path(place))
        check_programs(LIBRARY, pathlib.Path(place))
