"""Qt defines ordinary words as macros. They must change nothing in the public headers."""

import re
import shutil
from pathlib import Path

import pytest
from project import ROOT, lacks, output_of

pytestmark = [pytest.mark.ci, pytest.mark.full_weekly]
KEYWORDS = {"slots": "Q_SLOTS", "signals": "Q_SIGNALS", "emit": "", "foreach": "Q_FOREACH", "forever": "Q_FOREVER"}
QT = "#define Q_SLOTS\n#define Q_SIGNALS public\n#define Q_FOREACH(a, b) for (a : b)\n#define Q_FOREVER for (;;)\n" + "".join(
    f"#define {word} {meaning}\n" for word, meaning in KEYWORDS.items())
INCLUDE = ROOT / "include"
HEADERS = sorted(path.relative_to(INCLUDE) for path in INCLUDE.rglob("*.h") if "detail" not in path.relative_to(INCLUDE).parts)
COMPILERS = {"gcc": ["-xc"], "clang-22": ["-xc"], "g++": ["-xc++", "-std=c++20"], "clang++-22": ["-xc++", "-std=c++20"]}


def run(compiler, text, *options):
    if not shutil.which(compiler):
        lacks(compiler)
    return output_of(compiler, *COMPILERS[compiler], f"-I{INCLUDE}", *options, "-", input=text)


def includes(compiler):
    if "++" not in compiler:
        return "#include <quorumlock/c.h>\n"
    if not any(Path("/usr/include", name).exists() for name in ("asio.hpp", "boost/asio.hpp")):
        lacks("Asio")
    return "".join(f"#include <{header}>\n" for header in HEADERS)


def our_code(preprocessed):
    """The words of each of our headers, with their definitions of macros."""
    parts = re.split(r'^# \d+ "(.*)".*\n', preprocessed, flags=re.MULTILINE)
    code = {}
    for file, text in zip(parts[1::2], parts[2::2], strict=False):
        if file.startswith(str(INCLUDE)):
            # The compilers differ in what they print when a macro is hidden and restored.
            code.setdefault(file, []).extend(re.sub(r"(?m)^#(undef|define) slots\b.*", "", text).split())
    return code


@pytest.mark.parametrize("compiler", COMPILERS)
def test_the_compiler_sees_the_same_code_and_the_macros_are_restored(compiler):
    """The same code has the same layouts."""
    probe = f"\nprobe {' '.join(KEYWORDS)} end\n"
    plain, after_qt = (run(compiler, before + includes(compiler) + probe, "-E", "-dD") for before in ("", QT))
    assert "slots;" in our_code(plain)[str(INCLUDE / "quorumlock/c.h")]
    assert our_code(after_qt) == our_code(plain)
    assert plain.split()[-7:] == probe.split()
    assert "".join(after_qt.rpartition("probe")[2].split()) == "publicQ_FOREACHfor(;;)end"
    # Where Qt comes after our headers, its keywords reach only the uses of our macros.
    macros = [line for line in plain.splitlines() if re.match(r"#define (QL|QUORUMLOCK)_", line)]
    assert macros and not [line for line in macros if re.search(rf"\b({'|'.join(KEYWORDS)})\b", line)]


@pytest.mark.parametrize("compiler", ["gcc", "clang-22", pytest.param("g++", marks=pytest.mark.full),
                                      pytest.param("clang++-22", marks=pytest.mark.full)])
def test_all_headers_compile_after_qt(compiler):
    """This adds the headers of other libraries that ours include, such as Asio's."""
    run(compiler, QT + includes(compiler), "-fsyntax-only", "-Wall", "-Wextra", "-Werror")


@pytest.mark.parametrize("compiler", COMPILERS)
def test_the_options_of_an_acquire_keep_their_layout(compiler, tmp_path):
    header = "#include <quorumlock/c.h>\n"
    program = """#include <stdio.h>
        int main(void) { printf("%zu %zu", offsetof(ql_acquire_options, shared), sizeof(ql_acquire_options)); }"""
    layouts = set()
    for start in header, QT + header, header + QT:
        run(compiler, start + program, "-o", tmp_path / "program")
        layouts.add(output_of(tmp_path / "program"))
    assert len(layouts) == 1
