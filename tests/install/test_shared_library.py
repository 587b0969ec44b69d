"""The shared library exports all that the public headers declare, and nothing else."""

import re
import shutil

import declared
import pytest
from cache import JOBS
from linking import UNOPTIMISED, install_the_build
from project import BUILD, ROOT, lacks, output_of

pytestmark = pytest.mark.ci

# A header names each of these only to make it a friend.
FRIENDS = ("quorumlock::detail::make_service", "quorumlock::detail::takes_warnings", "quorumlock::telemetry::figures_of")
# This one has no definition: only its declaration matters, at compile time.
NEVER_CALLED = ("quorumlock::detail::is_available",)
EXAMPLES = sorted(path for path in (ROOT / "examples").rglob("*") if path.suffix in (".c", ".cpp") and path.parent.name != "grpc")


def symbols(*file):
    return set(re.findall(r"(?m)^\w+ \w (.*)", output_of("nm", "--demangle", "--defined-only", "--extern-only", *file)))


@pytest.fixture(scope="module")
def library(tmp_path_factory):
    """The objects of the static library are position independent, so they only need another link."""
    if (BUILD / "libquorumlock.so").exists():
        return BUILD / "libquorumlock.so"
    path = tmp_path_factory.mktemp("shared") / "libquorumlock.so"
    output_of("c++", "-shared", f"-Wl,-S,--no-undefined,--version-script={ROOT}/lib/exports.map", "-o", path, "-Wl,--whole-archive",
              BUILD / "libquorumlock.a", "-Wl,--no-whole-archive", *output_of("pkg-config", "--libs", "libuv", "hiredis", "openssl").split())
    return path


@pytest.fixture(scope="module")
def headers():
    if not shutil.which("clang++-22"):
        lacks("clang++-22")
    return declared.in_the_headers()


@pytest.fixture(scope="module")
def compiled():
    """All that the library defines, whether it is exported or not."""
    return symbols(*(BUILD / "CMakeFiles/quorumlock.dir").rglob("*.o"))


def instances(headers, among):
    return {symbol for symbol in among if any(f" {name}<" in symbol.partition("(")[0] for name in headers.templates)}


def test_all_that_a_program_can_need_is_exported(library, headers, compiled):
    assert {"quorumlock::Inspection::check() const", "vtable for quorumlock::NamedLocks", "ql_open"} <= headers.needed
    needed = {symbol for symbol in headers.needed if symbol.partition("(")[0] not in FRIENDS + NEVER_CALLED}
    # libc++ compares types by their addresses, so a program must share these with the library.
    types = {symbol for symbol in headers.inline & compiled if symbol.startswith("typeinfo ")}
    assert sorted((needed | types | instances(headers, compiled)) - symbols("--dynamic", library)) == []


@pytest.mark.parametrize("name", FRIENDS)
def test_no_header_calls_a_friend_that_is_not_exported(name):
    text = "".join(path.read_text() for path in declared.INCLUDE.rglob("*.h"))
    assert len(re.findall(rf"\b{name.rpartition(':')[2]}\(", text)) == 2  # Its declaration, and that as a friend.


def test_nothing_else_is_exported(library, headers):
    exported = symbols("--dynamic", library)
    # The compiler declares a constructor, a destructor or an assignment only when some code uses it.
    implicit = tuple(f"{name}::{member}(" for name in headers.classes
                     for member in (name.rpartition(":")[2], "~" + name.rpartition(":")[2], "operator="))
    others = exported - headers.needed - headers.inline - instances(headers, exported)
    assert sorted(symbol for symbol in others if not symbol.startswith(implicit)) == []


@pytest.mark.full
@pytest.mark.parametrize("source", EXAMPLES, ids=lambda path: str(path.relative_to(ROOT / "examples")))
def test_the_example_links(library, source, tmp_path):
    # Without optimisation, the compiler drops no call.
    compiler = ("cc",) if source.suffix == ".c" else ("c++", "-std=c++20")
    output_of(*compiler, "-O0", f"-I{ROOT}/include", source, library, "-o", tmp_path / "example", "-pthread", "-Wl,--as-needed",
              *output_of("pkg-config", "--cflags", "--libs", "libuv", "hiredis", "sqlite3", "gmock").split())


@pytest.mark.full
def test_the_grpc_example_links(library, tmp_path):
    if not shutil.which("grpc_cpp_plugin"):
        lacks("gRPC: see examples/README.md")
    prefix = install_the_build(tmp_path / "prefix").prefix
    for archive in prefix.rglob("libquorumlock.a"):
        archive.write_text(f'INPUT("{library}")')  # The linker reads this as a script.
    output_of("cmake", "-S", ROOT / "examples/grpc", "-B", tmp_path / "build", *UNOPTIMISED, f"-DCMAKE_PREFIX_PATH={prefix}")
    output_of("cmake", "--build", tmp_path / "build", JOBS)
    assert "libquorumlock.so" in output_of("readelf", "--dynamic", tmp_path / "build/grpc_server")
