"""A program has its own hiredis, TLS library, libuv or nlohmann-json, and links quorumlock in either order."""

import dataclasses
import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from cache import JOBS
from foreign import from_conda, from_debian, static_hiredis_1, static_openssl_1
from linking import PROGRAMS, Installed, attempt, build_and_install, cmake_project, install_the_build
from project import BUILD, ROOT, output_of
from redis_servers import Server

pytestmark = [pytest.mark.ci, pytest.mark.weekly]
REMEDY = "-DQUORUMLOCK_SELF_CONTAINED=ON"


@dataclasses.dataclass
class Own:
    """One of the program's libraries."""

    macro: str
    headers: Path
    files: list[Path]

    def flags(self) -> list[str]:
        # This libssl looks for its libcrypto only where Debian installs it, unless the program has loaded it.
        both = ["-Wl,--no-as-needed"] if self.headers.name == "android" else []
        return [*both, *map(str, self.files), f"-Wl,-rpath,{self.files[0].parent}", "-pthread", "-ldl"]


def in_prefix(macro: str, prefix: Path, *patterns: str, headers: str = "include") -> Own:
    return Own(macro, prefix / headers, [next(prefix.glob(f"lib/{pattern}")) for pattern in patterns])


OWN = {
    "hiredis-0.14": lambda: in_prefix("OWN_HIREDIS", Path("/usr"), "*/libhiredis.so"),
    "hiredis-0.14-static": lambda: in_prefix("OWN_HIREDIS", Path("/usr"), "*/libhiredis.a"),
    "hiredis-1": lambda: in_prefix("OWN_HIREDIS", from_conda("libhiredis", "1.3"), "libhiredis.so"),
    "hiredis-1-static": lambda: in_prefix("OWN_HIREDIS", static_hiredis_1(), "libhiredis.a"),
    "libuv-1.23-static": lambda: in_prefix("OWN_LIBUV", from_conda("libuv", "1.23"), "libuv.a"),
    "libuv-1.52": lambda: in_prefix("OWN_LIBUV", from_conda("libuv", "1.52"), "libuv.so"),
    "openssl-3-static": lambda: in_prefix("OWN_TLS", Path("/usr"), "*/libssl.a", "*/libcrypto.a"),
    "openssl-1.1": lambda: in_prefix("OWN_TLS", from_conda("openssl", "1.1.1"), "libssl.so", "libcrypto.so"),
    "openssl-1.1-static": lambda: in_prefix("OWN_TLS", static_openssl_1(), "*/libssl.a", "*/libcrypto.a"),
    "openssl-4": lambda: in_prefix("OWN_TLS", from_conda("openssl", "4.0"), "libssl.so", "libcrypto.so"),
    "boringssl": lambda: in_prefix("OWN_TLS", from_debian("android-libboringssl-dev", "android-libboringssl"),
                                   "*/android/libssl.so", "*/android/libcrypto.so", headers="include/android"),
}
OTHER_TLS = ("openssl-1.1", pytest.param("openssl-1.1-static", marks=[pytest.mark.debian_11, pytest.mark.full]), "openssl-4", "boringssl")


@dataclasses.dataclass
class Redis:
    plain: Server
    tls_uri: str

    def run(self, program: Path, uri: str) -> tuple[int, str]:
        ended = attempt(program, QUORUMLOCK_NODES=uri, CACHE_PORT=str(self.plain.port))
        return ended.returncode, re.sub(r"quorumlock: warning: .*\n", "", ended.stdout)

    def check(self, program: Path) -> None:
        for uri in self.plain.uri, self.tls_uri:
            assert self.run(program, uri) == (0, "locked\n"), uri


@pytest.fixture(scope="module")
def redis(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Redis]:
    certificate, key = (tmp_path_factory.mktemp("tls") / name for name in ("cert.pem", "key.pem"))
    output_of("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=linked",
              "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate)
    with Server() as plain, Server(tls=(certificate, key)) as secure:
        yield Redis(plain, f"{secure.uri}?ca={certificate}")


@pytest.fixture(scope="module")
def static(tmp_path_factory: pytest.TempPathFactory) -> Installed:
    return install_the_build(tmp_path_factory.mktemp("prefix"))


@pytest.fixture(scope="module", params=["static", "shared"])
def ours(request: pytest.FixtureRequest, static: Installed) -> list[str]:
    """The options that link quorumlock."""
    if request.param == "static":
        return static.flags("quorumlock-c", "--libs")
    return [str(BUILD / "libquorumlock-c.so"), f"-Wl,-rpath,{BUILD}"]


def link(directory: Path, own: Own, ours: list[str], own_first: bool = True) -> Path:
    libraries = own.flags() + ours if own_first else ours + own.flags()
    # Debian keeps some headers in a directory for the processor.
    headers = [f"-isystem{path}" for path in (own.headers, *own.headers.glob("*-linux-*")) if not path.is_relative_to("/usr")]
    output_of("cc", f"-D{own.macro}", *headers, f"-I{ROOT}/include", PROGRAMS / "own_libraries.c", "-Wl,-S", *libraries,
              "-o", directory / "program")
    return directory / "program"


@pytest.mark.parametrize("own_first", [True, False], ids=["before", "after"])
@pytest.mark.parametrize("name", ["hiredis-1", "hiredis-1-static"])
def test_hiredis(name: str, own_first: bool, ours: list[str], redis: Redis, directory: Path) -> None:
    redis.check(link(directory, OWN[name](), ours, own_first))


def test_hiredis_behind_a_client_with_find_package(static: Installed, redis: Redis, directory: Path) -> None:
    """As with redis-plus-plus, CMake puts the program's hiredis last."""
    own = OWN["hiredis-1-static"]()
    build = cmake_project(directory, f"""
        project(app C)
        find_package(quorumlock REQUIRED)
        add_library(client INTERFACE)
        target_link_libraries(client INTERFACE {own.files[0]})
        target_include_directories(client INTERFACE {own.headers})
        add_executable(app {PROGRAMS}/own_libraries.c)
        target_compile_definitions(app PRIVATE OWN_HIREDIS)
        target_link_libraries(app PRIVATE quorumlock::c client)""", f"-DCMAKE_PREFIX_PATH={static.prefix}")
    output_of("cmake", "--build", build)
    redis.check(build / "app")


def test_the_reader_works_with_another_hiredis_than_its_header(directory: Path) -> None:
    """That happens where the system has no archive of hiredis."""
    prefixes = [from_conda("libhiredis", version) for version in ("1.0", "1.3")]
    compiler = ("c++", "-std=c++20", f"-I{ROOT}", f"-I{ROOT}/include")
    output_of(*compiler, "-c", ROOT / "tests/unit/resp/reader_test.cpp", ROOT / "lib/base/text.cpp", cwd=directory)
    for headers in "/usr/include", prefixes[1] / "include":
        output_of(*compiler, f"-I{headers}", "-c", ROOT / "lib/resp/reader.cpp", cwd=directory)
        for library in ["-lhiredis"], *([prefix / "lib/libhiredis.so", f"-Wl,-rpath,{prefix}/lib"] for prefix in prefixes):
            output_of("c++", *directory.glob("*.o"), *library, "-lgtest_main", "-lgtest", "-o", directory / "test")
            assert re.search(r"PASSED +\] [1-9]", output_of(directory / "test")), (headers, library)


@pytest.mark.parametrize("name", ["libuv-1.23-static", "libuv-1.52", "openssl-3-static"])
def test_libraries_that_serve_both(name: str, ours: list[str], redis: Redis, directory: Path) -> None:
    redis.check(link(directory, OWN[name](), ours))


@pytest.mark.parametrize("own_first", [True, pytest.param(False, marks=pytest.mark.full)], ids=["before", "after"])
@pytest.mark.parametrize("name", OTHER_TLS)
def test_another_tls_library_works_or_is_named(name: str, own_first: bool, ours: list[str], redis: Redis, directory: Path) -> None:
    try:
        program = link(directory, OWN[name](), ours, own_first)
    except AssertionError as error:
        assert re.search(r"libssl\.a.*multiple definition", str(error), re.DOTALL)
        return
    assert redis.run(program, redis.plain.uri) == (0, "locked\n")
    code, output = redis.run(program, redis.tls_uri)
    print(output)
    assert (code, output) == (0, "locked\n") or (code == 1 and "OpenSSL" in output and REMEDY in output), code


def test_no_function_of_nlohmann_json_can_be_merged_with_a_programs() -> None:
    symbols = output_of("nm", "--defined-only", BUILD / "libquorumlock.a")
    assert "quorumlock_json" in symbols and "nlohmann" not in symbols


@pytest.fixture(scope="module")
def self_contained() -> Installed:
    return build_and_install("self-contained", REMEDY)


@pytest.mark.full
@pytest.mark.parametrize("own_first", [True, False], ids=["before", "after"])
@pytest.mark.parametrize("name", OWN)
def test_self_contained(name: str, own_first: bool, self_contained: Installed, redis: Redis, directory: Path) -> None:
    for module in "quorumlock-c", "quorumlock":
        redis.check(link(directory, OWN[name](), self_contained.flags(module, "--libs", "--static"), own_first))


@pytest.mark.full
def test_self_contained_hides_its_dependencies_and_refuses_a_loop(self_contained: Installed, directory: Path) -> None:
    for name in "libquorumlock.so", "libquorumlock-c.so":
        (library,) = self_contained.prefix.glob(f"lib*/**/{name}")
        assert not re.search(r"NEEDED.*(hiredis|uv|ssl|crypto)", output_of("objdump", "-p", library))
        assert not re.search(r" (redis|uv_|SSL_|OPENSSL_)", output_of("nm", "-D", library))
    assert (self_contained.prefix / "share/doc/quorumlock/licenses/LICENSE.OpenSSL").exists()
    build = cmake_project(directory, f"""
        project(app CXX)
        find_package(quorumlock REQUIRED)
        add_executable(app {PROGRAMS}/own_loop.cpp)
        target_link_libraries(app PRIVATE quorumlock::quorumlock uv)""", f"-DCMAKE_PREFIX_PATH={self_contained.prefix}")
    output_of("cmake", "--build", build)
    ended = attempt(build / "app")
    assert ended.returncode == 1 and "loop belongs to the libuv in" in ended.stdout, ended.stdout


@pytest.mark.full
@pytest.mark.parametrize("name", ["hiredis-0.14", "hiredis-0.14-static"])
def test_built_with_a_shared_hiredis_1(name: str, redis: Redis, directory: Path) -> None:
    library = build_and_install("hiredis-1", "-DQUORUMLOCK_DAPR=OFF", "-DQUORUMLOCK_TELEMETRY=OFF",
                                dependencies=from_conda("libhiredis", "1.3"))
    redis.check(link(directory, OWN[name](), library.flags("quorumlock-c", "--libs")))


@pytest.mark.full
@pytest.mark.parametrize(("name", "options"), [("hiredis-1-static", []), ("boringssl", [REMEDY])], ids=["hiredis", "boringssl"])
def test_fetch_content_in_a_c_project(name: str, options: list[str], redis: Redis) -> None:
    own = OWN[name]()
    directory = ROOT / f"build/linking/fetch-{name}"
    directory.mkdir(parents=True, exist_ok=True)
    build = cmake_project(directory, f"""
        project(app C)
        add_library(own INTERFACE)
        target_link_libraries(own INTERFACE {" ".join(map(str, own.files))})
        target_include_directories(own INTERFACE {own.headers})
        if(QUORUMLOCK_SELF_CONTAINED)  # As gRPC's users do.
            add_library(OpenSSL::SSL ALIAS own)
            add_library(OpenSSL::Crypto ALIAS own)
        endif()
        include(FetchContent)
        FetchContent_Declare(quorumlock SOURCE_DIR {ROOT})
        FetchContent_MakeAvailable(quorumlock)
        add_executable(app {PROGRAMS}/own_libraries.c)
        target_compile_definitions(app PRIVATE {own.macro})
        target_link_options(app PRIVATE LINKER:--no-as-needed)
        target_link_libraries(app PRIVATE quorumlock::c own)""", "-DQUORUMLOCK_DAPR=OFF", "-DQUORUMLOCK_TELEMETRY=OFF", *options)
    output_of("cmake", "--build", build, JOBS, "--target", "app")
    redis.check(build / "app")
