"""The packages and the static library for Windows, under Wine. The servers run on Linux."""

import contextlib
import hashlib
import os
import re
import shutil
import ssl
import struct
import subprocess
import sys

import dapr_sidecars
import pytest
import systems
from c_interface import FUNCTIONS, Client, acquire_options
from cache import JOBS, ROOT, cached, run
from compiling import compiled, finding_dependencies
from conftest import PACKAGES
from program import LIMIT, check_program
from redis_servers import HOST, Server, free_port
from test_library import test_both_sides_show_certificates, test_each_cipher_works, test_scenario_over_tls  # noqa: F401
from toolchain import WINDOWS

sys.path.append(str(ROOT / "bindings/dotnet"))
import sdk

SOURCES = systems.HERE / "windows"


@pytest.fixture(scope="session")
def wine(tmp_path_factory):
    """The words that start a Windows program, on a new Windows that has no Mono and no Gecko."""
    inside = ["env", f"WINEPREFIX={tmp_path_factory.mktemp('wine')}", "WINEDEBUG=-all", "LC_ALL=C.UTF-8",
              "WINEDLLOVERRIDES=mshtml,winemenubuilder.exe,winedbg.exe="]
    # Wine's own processes stay, so they must not inherit a pipe.
    quiet = {"stdin": subprocess.DEVNULL, "stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
    subprocess.run([*inside, "wineserver", "--persistent"], check=True, **quiet)
    try:
        subprocess.run([*inside, "WINEDLLOVERRIDES=mscoree,mshtml=", "wine", "winecfg", "-v", "win10"], check=True, **quiet)
        yield [*inside, "wine"]
    finally:
        subprocess.run([*inside, "wineserver", "--kill"], check=True, **quiet)


@pytest.fixture(scope="session")
def dll(tmp_path_factory):
    [archive] = PACKAGES.glob("quorumlock-*-windows-x86_64.tar.gz")
    to = tmp_path_factory.mktemp("library")
    run("tar", "xf", archive, "--strip-components=1", "-C", to)
    return to / "quorumlock.dll"


@pytest.fixture(scope="session")
def remote(wine, dll):
    return [*wine, systems.helper(WINDOWS, "remote"), dll]


def on_drive(path):
    """As a user of Windows writes it in a URI."""
    return "Z:" + str(path).replace("/", "\\").replace(" ", "%20")


def wide(text):
    return f"{text}\0".encode("utf-16-le")


def refusal(remote, uris):
    """The message of ql_open(), which follows the code in a ql_error."""
    with Client(remote, "memory:") as client:
        error = client.call("strdup", bytes(4096))
        assert client.call("ql_open", uris, 0, error) == 0
        return bytes.fromhex(client.ask("text", error + 4)).decode()


def exits(client):
    client.process.communicate(timeout=LIMIT)
    return client.process.returncode == 0


# ---- the DLL ----

def test_visual_cpp_gets_the_names_of_all_functions(dll):
    assert set(dll.with_suffix(".def").read_text().split("EXPORTS")[1].split()) == FUNCTIONS


@pytest.mark.parametrize("mode", [0, 1], ids=["default", "no_critical_errors"])
@pytest.mark.parametrize("query", ["", "?ca=missing.pem", "?password_file=missing"])
def test_crash_reporting_stays_as_the_host_has_set_it(remote, start_server, mode, query):
    """libuv sets SEM_NOGPFAULTERRORBOX at its first call, which may be for a file or for the loop."""
    with Client(remote, None) as client:
        handler = client.call("GetProcAddress", client.call("GetModuleHandleA", "kernel32.dll"), "GetTickCount")
        client.call("SetUnhandledExceptionFilter", handler)
        client.call("SetErrorMode", mode)
        client.uris = start_server().uri + query
        if client.open({"node_timeout": 5000}) == "ok":
            client.acquire("r")
        assert client.number("GetErrorMode") == mode
        assert client.call("SetUnhandledExceptionFilter", 0) == handler


def test_memory(remote):
    with Client(remote, "memory:") as client:
        assert [client.acquire("r", **{"as": name}) for name in "ab"] == ["ok", "contended"]


def test_a_server_that_is_killed_is_used_again_after_its_restart(remote, servers):
    with Client(remote, servers.nodes, max_ttl=3000) as client:
        assert client.acquire("first", ttl=3000, wait=60_000) == "ok", client.message
        servers[0].kill()
        assert client.acquire("second", ttl=3000, wait=60_000) == "ok", client.message
        servers[0].start()
        servers[1].kill()
        assert client.acquire("third", ttl=3000, wait=60_000) == "ok", client.message


def test_every_look_up_is_answered(remote, servers):
    """Each has a thread that ends at once. A lost one would wait for the long connect_timeout of these clients."""
    with Client(remote, servers.nodes.replace(HOST, "localhost")) as client:
        for number in range(100):
            assert client.open({"node_timeout": 5000}) == "ok"
            assert client.acquire(f"r{number}", wait=30_000) == "ok", client.message


def test_a_refused_connection_is_named(remote):
    with Client(remote, f"redis://{HOST}:{free_port()}") as client:
        assert client.acquire("r") == "no_quorum"
        assert "connection refused" in client.message


@pytest.mark.parametrize("uri", ["unix:///tmp/redis.sock", "dapr+unix:///tmp/dapr.sock?store=locks"])
def test_unix_sockets_are_refused(remote, uri):
    assert "unix sockets are not supported on Windows; use TCP" in refusal(remote, uri)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_a_password_file_from_notepad(remote, tmp_path, encoding):
    file = tmp_path / "Jürgen 密码.txt"
    file.write_bytes("sésame\r\n".encode(encoding))
    with Server("--requirepass", "sésame") as server, Client(remote, f"{server.uri}?password_file={on_drive(file)}") as client:
        assert client.acquire("r") == "ok", client.message


@pytest.mark.parametrize(("name", "why"), [("missing", "no such file or directory"), ("", "not a regular file"),
                                           ("large", "larger than 65536 bytes"), ("%FF", "no such file or directory")])
def test_a_password_file_that_cannot_be_read(remote, tmp_path, name, why):
    (tmp_path / "large").write_bytes(b"x" * 65537)
    with Server() as server, Client(remote, f"{server.uri}?password_file={on_drive(tmp_path / name)}") as client:
        assert client.acquire("r") != "ok"
        assert why in client.message


def test_a_password_in_a_variable_that_the_program_has_set(remote):
    password = "密码" * 100
    with Server("--requirepass", password) as server, Client(remote, "memory:") as client:
        assert client.number("SetEnvironmentVariableW", wide("SECRET"), wide(password))
        client.uris = f"{server.uri}?password_env=SECRET"
        assert client.open({"node_timeout": 5000}) == "ok"
        assert client.acquire("r") == "ok", client.message


def test_the_descriptor_of_a_ticket_is_an_event(remote):
    with Client(remote, "memory:") as client:
        assert client.acquire("r", **{"as": "first"}) == "ok"
        event = client.number("ql_ticket_fd", client.call("ql_acquire", client.service, "r", acquire_options(0, wait=60_000)))
        assert client.number("WaitForSingleObject", event, 0) == 258  # WAIT_TIMEOUT
        assert client.release("first") == "ok"
        assert client.number("WaitForSingleObject", event, 60_000) == 0


def test_warnings_reach_stderr(remote, start_server, capfd):
    with Client(remote, f"{start_server().uri}?verify=none") as client:
        assert client.acquire("r") == "ok", client.message
    assert re.search(r"quorumlock: warning: .*verify=none", capfd.readouterr().err)


# ---- CAs ----

@pytest.fixture
def trusts(remote, start_server):
    server = start_server()

    def check(query="", **variables):
        with Client(remote, f"rediss://localhost:{server.port}{query}", env={"PATH": os.environ["PATH"], **variables}) as client:
            outcome = client.acquire("r")
            assert outcome == "ok" or "certificate" in client.message, client.message
            return outcome == "ok"

    return check


@pytest.fixture
def stored(wine, certificates):
    """Puts the CA into a certificate store of the user for a while. `purposes` is a list of key usages in DER form."""
    @contextlib.contextmanager
    def store(name, purposes=b""):
        der = ssl.PEM_cert_to_DER_cert((certificates / "ca.pem").read_text())
        thumbprint = hashlib.sha1(der).digest()
        properties = {3: thumbprint, 9: purposes, 32: der}
        blob = b"".join(struct.pack("<3I", number, 1, len(value)) + value for number, value in properties.items() if value)
        key = rf"HKCU\Software\Microsoft\SystemCertificates\{name}\Certificates\{thumbprint.hex().upper()}"
        run(*wine, "reg", "add", key, "/v", "Blob", "/t", "REG_BINARY", "/d", blob.hex(), "/f")
        try:
            yield
        finally:
            run(*wine, "reg", "delete", key, "/f")

    return store


def test_the_certificate_store_decides(trusts, stored, certificates):
    assert not trusts()
    assert trusts(SSL_CERT_FILE=str(certificates / "ca.pem"))
    with stored("Root"):
        assert trusts()
        assert not trusts(SSL_CERT_FILE=str(certificates / "other.pem"))
        with stored("Disallowed"):
            assert not trusts()


@pytest.mark.parametrize(("last_number", "trusted"), [(1, True), (3, False)], ids=["servers", "code"])
def test_a_root_counts_only_for_its_purposes(trusts, stored, last_number, trusted):
    with stored("Root", bytes.fromhex("300a06082b060105050703") + bytes([last_number])):
        assert trusts() == trusted


def test_a_list_of_directories_is_not_split_after_a_drive_letter(trusts, certificates, tmp_path):
    hashed = run("openssl", "x509", "-hash", "-noout", "-in", certificates / "ca.pem").strip() + ".0"
    (tmp_path / hashed).write_bytes((certificates / "ca.pem").read_bytes())
    assert trusts(SSL_CERT_DIR=f"Q:/none;Z:{tmp_path}")
    assert not trusts(SSL_CERT_DIR=f"Q:{tmp_path}")


def test_the_last_ca_of_a_large_bundle_counts(trusts, certificates, tmp_path):
    bundle = tmp_path / "bundle.pem"
    bundle.write_bytes(400 * (certificates / "other.pem").read_bytes() + (certificates / "ca.pem").read_bytes())
    assert trusts(f"?ca={on_drive(bundle)}")


def test_cas_in_a_directory_whose_name_is_not_ascii(trusts, certificates, tmp_path):
    for ca, trusted in (("ca", True), ("other", False)):
        directory = tmp_path / f"证书 {ca}"
        directory.mkdir()
        hashed = run("openssl", "x509", "-hash", "-noout", "-in", certificates / f"{ca}.pem").strip() + ".0"
        (directory / hashed).write_bytes((certificates / f"{ca}.pem").read_bytes().replace(b"\n", b"\r\n"))
        assert trusts(f"?ca={on_drive(directory)}") == trusted
        assert trusts(f"?ca={on_drive(directory / hashed)}") == trusted


# ---- exit and unloading ----

@pytest.mark.parametrize("closes", [True, False])
def test_a_program_exits_while_it_holds_a_lock(remote, start_server, certificates, closes):
    server = start_server()
    client = Client(remote, f"{server.uri}?ca={certificates}/ca.pem")
    assert client.acquire("r", ttl=600_000, renew=True) == "ok", client.message
    assert not closes or client.call("atexit", "ql_close_all") == 0
    assert exits(client)
    assert server.command("EXISTS", "r") == (0 if closes else 1)


def test_the_dll_stays_loaded_for_its_threads(remote):
    client = Client(remote, "memory:")
    assert client.acquire("r", **{"as": "lock"}) == "ok"
    module = client.call("GetModuleHandleA", "quorumlock.dll")
    assert client.number("FreeLibrary", module)
    assert client.call("GetModuleHandleA", "quorumlock.dll") == module
    assert client.release("lock") == "ok"
    assert exits(client)


# ---- a C++ project ----

@pytest.fixture(scope="session")
def project():
    """The build directory of windows/CMakeLists.txt."""
    library = compiled(WINDOWS, "quorumlock")
    run("cmake", "--install", library, "--prefix", library / "installed")
    options, environment = finding_dependencies(WINDOWS)
    run("cmake", "-S", SOURCES, "-B", library / "project", "-G", "Ninja", *options,
        f"-Dquorumlock_ROOT={library}/installed", **environment)
    run("ninja", "-C", library / "project", JOBS)
    return library / "project"


@pytest.mark.parametrize("unloads", [False, True])
def test_static_objects_of_a_dll_do_not_hang_the_exit(remote, project, servers, unloads):
    """The plugin exports only its own functions, so this client opens no service."""
    client = Client([*remote[:-1], project / "libplugin.dll"], None)
    assert client.number("hold_in_statics", servers[0].uri) == client.number("close_all_at_exit", servers[1].uri) == 1
    assert not unloads or client.number("FreeLibrary", client.call("GetModuleHandleA", "libplugin.dll"))
    assert exits(client)


class World(contextlib.ExitStack):
    """Answers the questions of conformance.cpp."""

    def __init__(self, certificates):
        super().__init__()
        self.certificates, self.servers = certificates, []

    def start(self, kind, count):
        self.close()
        if kind == "memory":
            return [f"memory:?name=m{number}" for number in range(int(count))]
        ca, cert, key = (self.certificates / name for name in ("ca.pem", "ec.pem", "ec.key"))
        tls = (cert, key) if kind == "tls" else ()
        self.servers = [self.enter_context(Server(tls=tls)) for _ in range(int(count))]
        if kind == "dapr":
            ports = [self.enter_context(dapr_sidecars.sidecar(server)) for server in self.servers]
            return [f"dapr://{HOST}:{port}/lockstore?independent=yes" for port in ports]
        return [server.uri + (f"?ca={on_drive(ca)}" if tls else "") for server in self.servers]

    def kill(self, count):
        for server in self.servers[:int(count)]:
            server.kill()
        return []

    def holding(self, *resource):
        key = f"lock||{dapr_sidecars.APP}||{bytes(map(int, resource)).decode()}"
        return [sum(server.command("EXISTS", key) for server in self.servers)]


@pytest.mark.parametrize("provider", ["memory_x*", "redis_x1", "tls_x*", "redis_x5_one_killed", "dapr_x1"])
def test_conformance(wine, project, certificates, provider):
    report = []
    with World(certificates) as world, subprocess.Popen(
            ["timeout", str(3 * LIMIT), *wine, project / "conformance.exe", f"--gtest_filter=*/{provider}"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, errors="replace") as suite:
        for line in suite.stdout:
            if line.startswith("? "):
                _, question, *arguments = line.split()
                print(*getattr(world, question)(*arguments), file=suite.stdin, flush=True)
            elif line.strip():
                report.append(line)
    print(*report, sep="")
    assert suite.returncode == 0
    assert int(re.findall(r"PASSED +\] (\d+)", "".join(report))[0]) > 50


# ---- .NET and Java ----

def windows_runtime(package, program):
    prefix = cached("conda-windows", package, lambda to: run(
        "micromamba", "create", "--yes", "--quiet", "--prefix", to / "prefix", "--platform", "win-64", "--no-deps",
        "--override-channels", "--channel", "conda-forge", *package))
    return next(prefix.rglob(program))


@pytest.fixture(scope="session")
def dotnet(wine, tmp_path_factory):
    to = shutil.copytree(SOURCES / "dotnet", tmp_path_factory.mktemp("dotnet") / "program")
    sdk.dotnet("build", "--source", PACKAGES, "-o", to / "out", cwd=to, NUGET_PACKAGES=str(to.parent / "installed"))
    return [*wine, windows_runtime(("dotnet-runtime=6",), "dotnet.exe"), to / "out/Locks.dll"]


@pytest.fixture(scope="session")
def published(tmp_path_factory):
    """Publishing for one system puts the managed and the native library into one directory."""
    to = shutil.copytree(SOURCES / "dotnet", tmp_path_factory.mktemp("published") / "program")
    sdk.dotnet("publish", "-r", "win-x64", "--self-contained", "false", "--source", PACKAGES, "-o", to / "out", cwd=to,
               NUGET_PACKAGES=str(to.parent / "installed"))
    return to / "out/Locks.dll"


@pytest.fixture(scope="session")
def published_on_6(wine, published):
    return [*wine, windows_runtime(("dotnet-runtime=6",), "dotnet.exe"), published]


@pytest.fixture(scope="session")
def published_on_10(wine, published):
    return [*wine, windows_runtime(("dotnet-runtime=10",), "dotnet.exe"), "--roll-forward", "Major", published]


@pytest.fixture(scope="session")
def jar():
    [found] = PACKAGES.glob("maven/**/quorumlock/*/quorumlock-[0-9]*[0-9].jar")
    return found


@pytest.fixture(scope="session")
def java(wine, jar, tmp_path_factory):
    to = tmp_path_factory.mktemp("java")
    run("javac", "--release", "17", "-cp", jar, "-d", to, SOURCES / "Locks.java")
    return [*wine, windows_runtime(("openjdk=17",), "java.exe"), "-cp", f"{jar};{to}", "Locks"]


@pytest.mark.parametrize("ending", [[], ["exit"]], ids=["returns", "calls_exit"])
@pytest.mark.parametrize("language", ["dotnet", "published_on_6", "published_on_10", "java"])
def test_a_program_locks_and_releases_at_exit(request, start_server, certificates, language, ending):
    server = start_server()
    command = [*request.getfixturevalue(language), f"rediss://localhost:{server.port}?ca={on_drive(certificates / 'ca.pem')}"]
    check_program([*command, *ending], server)


def test_java_deletes_the_libraries_that_earlier_processes_left(java, tmp_path):
    old, recent, foreign = (tmp_path / name for name in ("1quorumlock_jni.dll", "2quorumlock_jni.dll", "quorumlock_jni.dll"))
    for file in (old, recent, foreign):
        file.touch()
    for file in (old, foreign):
        os.utime(file, (0, 1))
    refused = subprocess.run([*java[:-1], f"-Dquorumlock.tmpdir={tmp_path}", "Locks", "unix:///tmp/redis.sock"],
                             capture_output=True, text=True, check=False, timeout=LIMIT)
    assert "unix sockets are not supported on Windows" in refused.stderr
    assert [file.exists() for file in (old, recent, foreign)] == [False, True, True]
