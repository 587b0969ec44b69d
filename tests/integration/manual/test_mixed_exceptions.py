"""In one program, value() throws in the files that have exceptions, and aborts in the others."""

import shutil
import signal
import subprocess
from pathlib import Path

import pytest
from project import BUILD, ROOT, lacks, output_of

pytestmark = pytest.mark.ci
# Both files instantiate the same functions. Without optimisation, the linker chooses among the copies.
CALLS = """
#include <quorumlock/result.h>
using namespace quorumlock;
static void call(char form) {
    const Error error(Errc::lost, "gone");
    Result<int> number(error);
    if (form == '0') number.value();
    if (form == '1') std::as_const(number).value();
    if (form == '2') std::move(number).value();
    if (form == '3') number.value_or_throw();
    if (form == '4') (void)Result<bool>(error).value();
    if (form == '5') Result<void>(error).value();
}
"""
WITHOUT = "void call_without(char form) { call(form); }"
WITH = """
void call_without(char form);
int main(int, char** words) try {
    (words[1][0] == 'y' ? call : call_without)(words[2][0]);
    return 1;
} catch (const LockException&) {
    return 0;
}
"""


@pytest.mark.parametrize("compiler", ["g++", "clang++-22"])
def test_each_file_keeps_its_own_behaviour_in_any_link_order(compiler: str, tmp_path: Path) -> None:
    if not shutil.which(compiler):
        lacks(compiler)
    objects = []
    for name, text, flags in (("with", WITH, ["-std=c++23"]), ("without", WITHOUT, ["-std=c++20", "-fno-exceptions"])):
        source = tmp_path / f"{name}.cpp"
        source.write_text(CALLS + text)
        objects.append(source.with_suffix(".o"))
        output_of(compiler, *flags, "-O0", f"-I{ROOT}/include", "-c", source, "-o", objects[-1])
    program = tmp_path / "program"
    for order in (objects, objects[::-1]):
        output_of("g++", *order, f"-L{BUILD}", f"-Wl,-rpath,{BUILD}", "-lquorumlock", "-pthread", "-o", program,
                  *output_of("pkg-config", "--libs", "libuv", "hiredis", "openssl").split())
        for form in "012345":
            assert subprocess.run([program, "y", form], check=False).returncode == 0, form
            ended = subprocess.run([program, "n", form], cwd=tmp_path, text=True, capture_output=True, check=False)
            assert (ended.returncode, "holds an error: lost: gone" in ended.stderr) == (-signal.SIGABRT, True), form
