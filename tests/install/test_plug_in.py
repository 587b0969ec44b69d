"""A host survives a plug-in that contains the static library, and really unloads it."""

import pytest
from linking import PROGRAMS, attempt, install_the_build
from project import output_of
from redis_servers import Server

pytestmark = pytest.mark.ci


@pytest.fixture(scope="module")
def host(tmp_path_factory):
    """Yields a function that returns the output of the host, and the number of locks that it has left."""
    work = tmp_path_factory.mktemp("plug-in")
    flags = install_the_build(work / "prefix").flags("quorumlock", "--cflags", "--libs")
    (work / "exports").write_text("{ global: use_*; local: *; };")
    output_of("c++", "-std=c++20", "-shared", "-fPIC", PROGRAMS / "plug_in.cpp", "-Wl,-S,--version-script=exports", *flags, "-o", "plug_in.so", cwd=work)
    compile_host = ("cc", PROGRAMS / "plug_in_host.c", "-rdynamic", "-pthread", "-lssl", "-lcrypto", "-ldl")
    output_of(*compile_host, "-o", work / "host")
    # The C++ runtime stays loaded, because it never frees its own pool for exceptions.
    output_of(*compile_host, "-fsanitize=address", "-Wl,--no-as-needed", "-lstdc++", "-o", work / "checked_host")
    output_of("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=plugged",
              "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", work / "key", "-out", work / "ca")
    with Server() as plain, Server(tls=(work / "ca", work / "key")) as secure:
        def run(function, when, tls, program="host", **variables):
            server = secure if tls else plain
            server.command("DEL", "plugged")
            ended = attempt(work / program, work / "plug_in.so", function, when, **variables,
                            QUORUMLOCK_NODES=server.uri + (f"?ca={work}/ca" if tls else ""))
            assert ended.returncode == 0 and "threads run" not in ended.stdout, ended.stdout
            return [line for line in ended.stdout.splitlines() if not line.startswith("quorumlock: warning")], server.command("EXISTS", "plugged")

        yield run


@pytest.mark.parametrize(("function", "tls"), [
    ("use_a_lock", False), ("use_a_lock", True), ("use_a_static_lock", False), ("use_a_static_lock", True), ("use_a_worker", False),
    ("use_a_static_worker", False), ("use_a_mutex", False), ("use_a_slow_resolver", False)])
def test_it_is_unloaded_and_leaves_no_lock(host, function, tls):
    assert host(function, "now", tls) == (["unloaded"] * 10, 0)


@pytest.mark.parametrize("function", ["use_a_lock", "use_callbacks", "use_the_c_interface", "use_a_worker", "use_a_static_worker"])
def test_it_leaks_no_memory(host, function):
    assert host(function, "now", tls=False, program="checked_host") == (["unloaded"] * 10, 0)


@pytest.mark.parametrize("when", ["late", "never"])
@pytest.mark.parametrize("function", ["use_a_static_lock", "use_a_service_forever"])
def test_the_host_exits_beside_an_open_service(host, function, when):
    assert host(function, when, tls=True) == (["worked"], 0)


@pytest.mark.parametrize("function", ["use_a_warning", "use_a_static_warning"])
def test_it_stays_loaded_while_its_warning_is_stuck_in_stderr(host, function):
    assert host(function, "now", tls=False, STALLED_STDERR="1") == (["still loaded"] * 10, 0)
