"""The .NET packages pass their own tests, and run the everyday patterns on each kind of set-up."""

import concurrent.futures
import contextlib
import importlib.util
import os
import re
import shutil
import subprocess
import urllib.request

import pytest
from deployments import Cluster, Sentinels, running
from project import BUILD, ROOT, lacks, output_of, until
from redis_servers import HOST, Server, Servers, free_port

pytestmark = [pytest.mark.everyday, pytest.mark.full_weekly]

HERE = ROOT / "bindings/dotnet"
PATTERNS = ROOT / "examples/guides/Patterns.cs"


@pytest.fixture
def sdk():
    spec = importlib.util.spec_from_file_location("dotnet_sdk", HERE / "sdk.py")
    sdk = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(sdk)
    if not sdk.find():
        lacks("the .NET SDK: run bindings/dotnet/sdk.py --install")
    return sdk


@pytest.fixture
def run_tests(sdk):
    def run(*arguments, **env):
        output = output_of(HERE / "test", *arguments, env={**os.environ, **env})
        print(output)
        if skipped := re.findall(r"(?m)^SKIPPED (\S+) needs (.*)", output):
            lacks(", ".join(f"{need} for {case}" for case, need in skipped) + "; its other cases passed")
        return output

    return run


def test_main_paths(run_tests):
    run_tests("HandleTests")


@pytest.mark.full
def test_package(run_tests):
    run_tests()


@pytest.mark.ci
def test_package_on_the_newest_long_term_release(sdk, run_tests):
    if not shutil.which("micromamba"):
        lacks("micromamba")
    assert f"on .NET {sdk.NEWEST[0].split('=')[1]}" in run_tests("--newest")


@pytest.mark.full
@pytest.mark.parametrize("runtime", [[], ["--newest"]], ids=["oldest", "newest"])
def test_the_successor_of_a_stopped_host_starts_within_a_second(sdk, runtime):
    printed = output_of(HERE / "test", *runtime, "StopTests")
    gaps = [float(gap) for gap in re.findall(r"began (\S+) s after", printed)]
    assert gaps and max(gaps) < 1, printed
    assert max(map(float, re.findall(r"exited (\S+) s after", printed))) < 1, printed


def new_web_project(sdk, directory, *sources):
    """Builds these sources as a user would, and returns the project's directory."""
    feed, project = directory / "feed", directory / "shop"
    project.mkdir()
    output_of(HERE / "build", "--out", feed, BUILD / "bindings/libquorumlock.so")

    def dotnet(*arguments):
        sdk.dotnet(*arguments, cwd=project, NUGET_PACKAGES=str(directory / "installed"))

    shutil.copy(HERE / "nuget.config", project)  # It has no registry.
    dotnet("new", "web", "--no-update-check", "--no-restore")
    dotnet("nuget", "add", "source", feed, "--name", "quorumlock")
    dotnet("add", "package", "QuorumLock.Hosting")
    for source in sources:
        shutil.copy(source, project)
    dotnet("build", "-o", "out", "-warnaserror")
    return project


@pytest.mark.full
def test_a_trimmed_program_has_no_warnings_and_keeps_its_options(sdk, directory):
    root = sdk.program().parent
    trimmer = next(root.glob("sdk/*/Sdks/*/tools/net6.0/illink.dll"), None) or lacks("the trimmer of the .NET SDK 6")
    out = new_web_project(sdk, directory, HERE / "tests/trimmed/Program.cs") / "out"
    # PublishTrimmed would download a runtime to put into the program.
    warnings = sdk.dotnet(trimmer, "-a", out / "shop.dll", "entrypoint", "-d", out, *(word for each in root.glob("shared/*/*") for word in ("-d", each)),
                          "--action", "copyused", "--trim-mode", "copyused", "--action", "link", "QuorumLock", "--action", "link", "QuorumLock.Hosting",
                          "--skip-unresolved", "true", "-out", directory / "linked")
    assert [line for line in warnings.splitlines() if "QuorumLock" in line] == []
    for name in ("QuorumLock.dll", "QuorumLock.Hosting.dll"):
        assert (directory / "linked" / name).stat().st_size < (out / name).stat().st_size
        shutil.copy(directory / "linked" / name, out)
    with Server() as server:
        printed = sdk.dotnet(out / "shop.dll", f"ConnectionStrings:Redis={HOST}:{server.port}", "QuorumLock:Prefix=shop:")
        assert printed.split() == ["True", "succeeded", "redis"]
        assert server.command("EXISTS", "shop:a") == 1


@pytest.mark.full
def test_a_program_can_be_published_for_windows(sdk, directory):
    feed, project, native = directory / "feed", directory / "program", directory / "quorumlock.dll"
    native.write_text("Publishing only copies this file.")
    output_of(HERE / "build", "--out", feed, BUILD / "bindings/libquorumlock.so", f"win-x64={native}")
    shutil.copytree(ROOT / "tests/install/cross/windows/dotnet", project)
    sdk.dotnet("publish", "-r", "win-x64", "--self-contained", "false", "-p:UseAppHost=false", "--source", feed, "-o", "out",
               cwd=project, NUGET_PACKAGES=str(directory / "installed"))
    assert sorted(file.name.lower() for file in project.glob("out/*uorum*")) == ["libquorumlock.dll", "quorumlock.dll"]


@pytest.mark.full
def test_a_new_web_project_competes_while_a_server_is_killed(sdk, directory):
    project, work = new_web_project(sdk, directory, PATTERNS, HERE / "tests/web/Program.cs"), directory / "work"
    work.mkdir()

    def get(port, path):
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{HOST}:{port}/{path}", timeout=90) as reply:
            return reply.read().decode()

    def is_healthy(port):
        with contextlib.suppress(OSError):
            return get(port, "health") == "Healthy"

    with Servers(5) as servers, contextlib.ExitStack() as stack, concurrent.futures.ThreadPoolExecutor(6) as pool:
        ports = [free_port() for _ in range(3)]
        env = {**os.environ, **sdk.environment(), "ConnectionStrings__Redis": servers.nodes, "Logging__LogLevel__Default": "Warning"}
        instances = [stack.enter_context(subprocess.Popen([project / "out/shop", "--urls", f"http://{HOST}:{port}"], cwd=work, env=env)) for port in ports]
        for instance in instances:
            stack.callback(instance.kill)
        until(lambda: all(map(is_healthy, ports)))
        for turn in range(60):
            pattern = turn % 6
            if turn == 30:
                (work / "pause").touch()
            replies = [pool.submit(get, port, f"run/{pattern}/{turn}") for port in ports * 2]
            if turn == 30:  # The server dies while one instance works under the lock.
                until((work / "30.inside").exists)
                servers[0].kill()
                (work / "pause").unlink()
            ran = [reply.result() for reply in replies].count("true")
            assert (work / str(turn)).read_text() == "x" * (ran if pattern == 1 else 1)
        assert [get(port, "health") for port in ports] == ["Degraded"] * 3
        for instance in instances:
            instance.terminate()
        assert [instance.wait(90) for instance in instances] == [0] * 3


@pytest.mark.parametrize("page", ["docs/guides/dotnet.md", "bindings/dotnet/README.md"])
def test_the_tests_run_the_code_of_the_guide(page):
    code = " ".join("".join(file.read_text() for file in (*HERE.glob("tests/*.cs"), PATTERNS)).split())
    snippets = re.findall(r"```csharp\n(.*?)```", (ROOT / page).read_text().replace("redis://localhost", "memory:"), re.DOTALL)
    assert snippets and [each for each in snippets if " ".join(each.split()) not in code] == []


def test_the_table_of_languages_has_real_names():
    table = (ROOT / "docs/reference/languages.md").read_text().split("## .NET")[1].split("\n## ")[0]
    names = re.findall(r"`(\w+)", "".join(re.findall(r"(?m)^\|[^|]*\|(.*)", table)))
    public = " ".join(re.findall(r"(?m)^\s*public .*", "".join(file.read_text() for file in HERE.glob("QuorumLock/*.cs"))))
    assert names and set(names) <= set(re.findall(r"\w+", public))


@pytest.mark.ci
@pytest.mark.parametrize(("kind", "option"), [(Sentinels, ",serviceName=main"), (Cluster, "")])
def test_several_endpoints_are_one_set_up(run_tests, kind, option):
    with running(kind) as deployment:
        run_tests("--redis", deployment.uri.split("/")[2] + option)


@pytest.mark.ci
def test_sentinels_have_a_login_of_their_own(run_tests, directory):
    with Server("--requirepass", "data") as primary:
        (directory / "sentinel.conf").write_text(f"sentinel monitor main {HOST} {primary.port} 1\nsentinel auth-pass main data\n"
                                                 "user default off\nuser watch on >a&b &* +@all\n")
        with Server(directory / "sentinel.conf", "--sentinel") as sentinel:
            run_tests("--redis", f"{HOST}:{sentinel.port},serviceName=main,password=data,sentinelUser=watch,sentinelPassword=a&b")


@pytest.mark.ci
def test_tls(run_tests, directory):
    certificate, key = directory / "server.pem", directory / "server.key"
    output_of("openssl", "req", "-x509", "-nodes", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-subj", "/CN=redis",
              "-addext", "subjectAltName=DNS:redis.test", "-keyout", key, "-out", certificate)
    with Server("--requirepass", "a/b=", tls=(certificate, key)) as server:
        run_tests("--redis", f"{HOST}:{server.port},password=a/b=,ssl=True,sslHost=redis.test", SSL_CERT_FILE=str(certificate))


@pytest.mark.full
def test_dapr(run_tests, directory):
    program = os.environ.get("QUORUMLOCK_DAPRD") or output_of(ROOT / "tools/daprd/build").splitlines()[-1]
    port = str(free_port())

    def is_healthy():
        with contextlib.suppress(OSError):
            direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            return direct.open(f"http://{HOST}:{port}/v1.0/healthz", timeout=5).status == 204

    with Server() as server:
        (directory / "lockstore.yaml").write_text(
            "apiVersion: dapr.io/v1alpha1\nkind: Component\nmetadata: {name: lockstore}\n"
            f"spec: {{type: lock.redis, version: v1, metadata: [{{name: redisHost, value: '{HOST}:{server.port}'}}]}}\n")
        with subprocess.Popen([program, "--app-id", "shop", "--dapr-http-port", port, "--dapr-grpc-port", str(free_port()),
                               "--dapr-internal-grpc-port", str(free_port()), "--dapr-listen-addresses", HOST,
                               "--dapr-internal-grpc-listen-address", HOST, "--enable-metrics=false",
                               "--resources-path", directory]) as sidecar:
            try:
                until(is_healthy)
                run_tests("--dapr", "lockstore", DAPR_HTTP_PORT=port)
            finally:
                sidecar.kill()
