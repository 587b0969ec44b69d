"""Rehearses a release for x86-64 with glibc: the workflow's steps publish it, and a minimal Debian installs it by name.

Publishing and installing happen in a network namespace without a route, so they cannot reach a public registry.
REHEARSED_PACKAGES may name a directory that tools/cross/build has filled, with this test's PROJECT_URL and MAVEN_GROUP.
"""

import contextlib
import hashlib
import json
import os
import platform
import re
import runpy
import shlex
import shutil
import sys
import tarfile
import time
import zipfile
from pathlib import Path
from xml.etree import ElementTree

import maven
import pytest
from cache import cached, run
from containers import PATH, Network
from debian_files import unpacked
from other_servers import from_conda
from project import ROOT, output_of, until
from release_steps import ADDRESS, VERSION, check_out, run_step

pytestmark = [pytest.mark.full, pytest.mark.timeout(7200),
              pytest.mark.skipif(platform.machine() != "x86_64", reason="it runs the packages for x86-64")]

GROUP = "org.example.locks"
PYPI, NPM, CENTRAL = 8001, 8002, 8003
REDIS = (7001, 7002, 7003)
NODES = ",".join(f"redis://127.0.0.1:{port}" for port in REDIS)
SDK = runpy.run_path(ROOT / "bindings/dotnet/sdk.py")
BASE = ("dash", "coreutils", "grep", "sed")
SHEDLOCK = "net.javacrumbs.shedlock:shedlock-core:6.6.1"


@pytest.fixture(scope="module")
def workspace(tmp_path_factory):
    """A runner's directory, with the files of the release in dist."""
    work = tmp_path_factory.mktemp("workspace")
    check_out(work)
    for name in ("build", "dist", "command"):
        (work / name).mkdir()
    SDK["install"]()
    if "REHEARSED_PACKAGES" in os.environ:
        shutil.copytree(os.environ["REHEARSED_PACKAGES"], work / "build/packages")
    else:
        run(ROOT / "tools/cross/build", work / "build/packages", "x86_64-glibc", PROJECT_URL=ADDRESS, MAVEN_GROUP=GROUP)
    run("tar", "-xf", *work.glob("build/packages/*-linux-x86_64.tar.gz"), "--strip-components=1", "-C", work / "command")
    run(ROOT / "tools/site", work / "command/quorumlock")
    (work / "build/site").symlink_to(ROOT / "build/site")
    succeeded(run_step("Collect the files", work, {"PATH": PATH}))
    return work


@pytest.fixture
def network(directory):
    with contextlib.closing(Network(directory)) as made:
        assert succeeded(made.run("ip", "route", "show", "default")) == ""
        for port in REDIS:
            serve(made, port, "redis-server", "--port", str(port), "--bind", "127.0.0.1")
        yield made
    for log in sorted(directory.glob("8*.log")):
        print(log.name, log.read_text()[-1500:], sep="\n")


@pytest.fixture
def home(directory):
    """The home directory of the user who installs, with the first programs of the guides."""
    return shutil.copytree(ROOT / "examples/guides", directory / "home", ignore=shutil.ignore_patterns("[Gg]uides.*", "Patterns.cs"))


def home_of(program):
    return Path(shutil.which(program)).resolve().parents[1]


def succeeded(ended):
    assert ended.returncode == 0, ended.stdout + (ended.stderr or "")
    return ended.stdout


def serve(network, port, *command):
    log = network.directory / f"{port}.log"
    server = network.start(*command, log=log, cwd=network.directory)
    until(lambda: server.poll() is not None or network.run("ss", "-Hltn", f"sport = {port}").stdout or time.sleep(0.3), 600)
    assert server.poll() is None, log.read_text()


def publish(network, workspace, step, **environment):
    """Twice, because the owner may repeat a job."""
    for _ in range(2):
        succeeded(run_step(step, workspace, {"PATH": os.environ["PATH"], "HOME": str(network.directory), **environment}, network.enter))


def as_user(network, root, home, script, mounts=None, **environment):
    """Runs a script without privileges, in a read-only root that has no compiler for C or C++."""
    assert not [file for file in root.glob("usr/bin/*") if re.search(r"(^|-)(g?cc|[gc]\+\+|clang|cmake)(-\d+)?$", file.name)]
    mounts = {"home": home, "dev": "/dev", **(mounts or {})}
    for name in ("proc", "tmp", *mounts):
        (root / name).mkdir(exist_ok=True)
    (root / "etc/passwd").write_text("user:x:10001:10001::/home:/bin/sh\n")
    lines = [["--bind", "-o", "ro", root, root], ["-t", "proc", "proc", root / "proc"], ["-t", "tmpfs", "tmpfs", root / "tmp"],
             *(["--rbind", source, root / name] for name, source in mounts.items())]
    mounting = "".join(f"mount {shlex.join(map(str, line))}\n" for line in lines)
    environment = {"HOME": "/home", "QUORUMLOCK_NODES": NODES, **environment}
    return succeeded(network.run("unshare", "-mpf", "--kill-child", "--mount-proc", "sh", "-ec", mounting + 'exec "$@"', "sh",
                                 "env", *(f"{name}={value}" for name, value in environment.items()),
                                 "unshare", "--map-user=10001", "--map-group=10001", f"--root={root}", "--wd=/home", "sh", "-ec", script))


def check_locks(network, printed, count=1):
    """The programs have used our servers: a majority of the counters has reached the last fencing token."""
    tokens = [int(token) for token in re.findall(r"fencing token (\d+)", printed)]
    assert len(tokens) == count and tokens == sorted(set(tokens)), printed
    script = "return redis.call('GET', redis.call('KEYS', '*fence*')[1])"
    stored = [network.run("redis-cli", "-p", str(port), "EVAL", script, "0").stdout for port in REDIS]
    assert sum(each.strip().isdigit() and int(each) >= tokens[-1] for each in stored) >= 2, stored


def check_readme(text):
    assert f"]({ADDRESS}/blob/v{VERSION}/docs/" in text and not re.search(r"\]\([.#]", text)


def test_each_file_has_a_checksum(workspace):
    checked = output_of("sha256sum", "--check", "SHA256SUMS", cwd=workspace / "dist")
    assert {*re.findall(r"(.*): OK", checked), "SHA256SUMS"} == set(os.listdir(workspace / "dist"))
    with tarfile.open(workspace / f"dist/quorumlock-{VERSION}-site.tar.gz") as site:
        assert "html/index.html" in site.getnames()


def test_pip(workspace, network, home):
    def install(to):
        run(sys.executable, "-m", "venv", "--without-pip", to)
        run(sys.executable, "-m", "pip", "--python", to / "bin/python", "install", "--no-compile", *wanted)

    wanted = ("twine==7.*", "readme-renderer[md]", "pypiserver==2.*")
    tools = cached("pypi", (sys.version, wanted), install) / "bin"
    [wheel] = workspace.glob("dist/*manylinux_2_28_x86_64.whl")
    metadata = zipfile.ZipFile(wheel).read(f"quorumlock-{VERSION}.dist-info/METADATA").decode()
    check_readme(metadata)
    assert f"Project-URL: Source, {ADDRESS}\n" in metadata
    (network.directory / "index").mkdir()
    serve(network, PYPI, tools / "pypi-server", "run", "-i", "127.0.0.1", "-p", str(PYPI), "-a", ".", "-P", ".", "--disable-fallback", "index")
    # The workflow's action calls twine in the same two ways.
    succeeded(network.run(tools / "twine", "check", "--strict", *workspace.glob("dist/*.whl")))
    succeeded(network.run(tools / "twine", "upload", "--repository-url", f"http://127.0.0.1:{PYPI}", "-u", "owner", "-p", "test",
                          *workspace.glob("dist/*.whl")))
    check_locks(network, as_user(network, unpacked(*BASE), home, """
        /python/bin/python3 -m venv venv
        venv/bin/pip install quorumlock
        venv/bin/python hello.py
        venv/bin/quorumlock run orders:42 --wait 1m -- sh -c 'echo fencing token $QUORUMLOCK_FENCE'
        """, {"python": from_conda("python", "3.15").parents[1]}, PIP_INDEX_URL=f"http://127.0.0.1:{PYPI}/simple"), count=2)


def test_npm(workspace, network, home):
    wanted = "verdaccio@6.10.4"
    tools = cached("verdaccio", wanted, lambda to: run("npm", "install", "--ignore-scripts", "--no-audit", "--prefix", to, wanted))
    (network.directory / "registry.yaml").write_text(json.dumps({
        "storage": "storage", "listen": f"127.0.0.1:{NPM}", "max_body_size": "100mb", "uplinks": {}, "web": {"enable": False},
        "packages": {"**": {"access": "$all", "publish": "$all"}}}))
    serve(network, NPM, shutil.which("node"), tools / "node_modules/.bin/verdaccio", "--config", "registry.yaml")
    (home / ".npmrc").write_text(f"registry=http://127.0.0.1:{NPM}/\naudit=false\nupdate-notifier=false\n")
    (network.directory / ".npmrc").write_text((home / ".npmrc").read_text() + f"//127.0.0.1:{NPM}/:_authToken=test\n")
    publish(network, workspace, "Publish to npm")
    check_locks(network, as_user(network, unpacked(*BASE), home, "PATH=/node/bin:$PATH; node /node/bin/npm install quorumlock; node hello.mjs",
                                 {"node": from_conda("nodejs", "26").parents[1]}))
    check_readme((home / "node_modules/quorumlock/README.md").read_text())
    for name in ("quorumlock", "@quorumlock/linux-x64-glibc"):
        package = json.loads((home / "node_modules" / name / "package.json").read_text())
        assert (package["version"], package["repository"]["url"], package.get("scripts")) == (VERSION, f"git+{ADDRESS}.git", None)


def test_dotnet(workspace, network, home):
    (home / "feed").mkdir()
    for directory, feed in ((workspace, home / "feed"), (home, "/home/feed")):
        (directory / "nuget.config").write_text(
            f'<configuration><packageSources><clear/><add key="ours" value="{feed}"/></packageSources></configuration>')
    sdk = SDK["program"]().parent
    publish(network, workspace, "Publish to NuGet", NUGET_SOURCE=str(home / "feed"), NUGET_API_KEY="test", PATH=f"{sdk}:{PATH}",
            **SDK["environment"]())
    for name in ("QuorumLock", "QuorumLock.Hosting"):
        package = zipfile.ZipFile(home / f"feed/{name}.{VERSION}.nupkg")
        check_readme(package.read("README.md").decode())
        metadata = ElementTree.fromstring(package.read(f"{name}.nuspec"))[0]
        assert (metadata.findtext("{*}projectUrl"), metadata.find("{*}repository").get("url")) == (ADDRESS, f"{ADDRESS}.git")
        assert {metadata.findtext("{*}license"), metadata.findtext("{*}readme")} <= set(package.namelist())
    (home / "Program.cs").write_text("""
        await using var service = new QuorumLock.LockService();
        await using var held = await service.AcquireAsync("orders:42", wait: TimeSpan.FromSeconds(60));
        Console.WriteLine($"fencing token {held.FencingToken}");""")
    check_locks(network, as_user(network, unpacked(*BASE, "libstdc++6", "libssl3", "zlib1g"), home, """
        PATH=$DOTNET_ROOT:$PATH
        dotnet new console --no-restore --output app
        mv Program.cs app
        dotnet add app package QuorumLock.Hosting
        dotnet run --project app
        """, {"opt": sdk.parents[1]}, **{**SDK["QUIET"], "DOTNET_CLI_HOME": "/home", "DOTNET_ROOT": "/opt/lib/dotnet"}))


def check_rules_of_central(repository, gpg):
    poms = list(repository.rglob("*.pom"))
    assert len(poms) == len(list(ROOT.glob("bindings/java/**/pom.xml")))
    for file in poms:
        pom = ElementTree.parse(file)

        def text(path, pom=pom):
            return pom.findtext("{*}" + path.replace("/", "/{*}"))

        assert [text(path) for path in ("groupId", "version", "url", "scm/url", "scm/connection")] == [
            GROUP, VERSION, ADDRESS, ADDRESS, f"scm:git:{ADDRESS}.git"]
        assert all(map(text, ("name", "description", "licenses/license/name", "licenses/license/url", "developers/developer/name")))
        assert not re.search(r"\$\{|<groupId>quorumlock<", file.read_text())
        for ending in [".pom", *([] if text("packaging") == "pom" else [".jar", "-sources.jar", "-javadoc.jar"])]:
            part = file.with_name(file.stem + ending)
            gpg("--verify", f"{part}.asc", part)
            for digest in ("md5", "sha1"):
                assert Path(f"{part}.{digest}").read_text().strip() == hashlib.new(digest, part.read_bytes()).hexdigest()


def test_maven(workspace, network, home):
    def gpg(*arguments):
        """Its agent exits with the namespace."""
        return succeeded(network.run("unshare", "-pf", "gpg", "--batch", "--pinentry-mode=loopback", "--passphrase=test", *arguments))

    gpg("--quick-generate-key", "test@quorumlock.invalid", "rsa3072")
    # Maven must download its plugins before it loses the network. This publishes nothing.
    run("mvn", "--batch-mode", "--non-recursive", "-P", "release,central", "-Dgpg.skip", f"-Doutput={network.directory}/output", "verify",
        cwd=ROOT / "bindings/java")
    serve(network, CENTRAL, sys.executable, Path(__file__).with_name("central_portal.py"), str(CENTRAL), home / "central", "owner:test")
    publish(network, workspace, "Publish to Maven Central", MAVEN_GROUP=GROUP, MAVEN_USERNAME="owner", MAVEN_PASSWORD="test",
            MAVEN_GPG_KEY=gpg("--armor", "--export-secret-keys"), MAVEN_GPG_PASSPHRASE="test",
            MAVEN_OPTS=f"-Duser.home={Path.home()} -DcentralBaseUrl=http://127.0.0.1:{CENTRAL}")
    assert (network.directory / f"{CENTRAL}.log").read_text().count("/upload") == 1
    check_rules_of_central(home / "central", gpg)

    shutil.copytree(Path(maven.jars(SHEDLOCK)).with_name("cache"), home / "central", dirs_exist_ok=True)  # It has Maven's plugin.
    (home / "settings.xml").write_text("<settings><localRepository>/home/downloads</localRepository><mirrors><mirror><id>ours</id>"
                                       "<mirrorOf>*</mirrorOf><url>file:///home/central</url></mirror></mirrors></settings>")
    (home / "pom.xml").write_text(f"""<project><modelVersion>4.0.0</modelVersion>
        <groupId>test</groupId><artifactId>test</artifactId><version>1</version><dependencies><dependency>
        <groupId>{GROUP}</groupId><artifactId>quorumlock-shedlock</artifactId><version>{VERSION}</version>
        </dependency></dependencies></project>""")
    check_locks(network, as_user(network, unpacked(*BASE, "zlib1g"), home, """
        PATH=$JAVA_HOME/bin:/maven/bin:$PATH
        mvn --batch-mode --quiet --settings settings.xml org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies
        java -cp 'target/dependency/*' Hello.java
        """, {"jdk": home_of("java"), "maven": home_of("mvn")}, JAVA_HOME="/jdk", JAVA_TOOL_OPTIONS=" ".join(maven.JAVA[1:])))


def test_the_contents_of_the_image_lock_over_tls(workspace, network, home):
    """The test carries out the Containerfile's instructions. Its own CA takes the place of the package ca-certificates."""
    recipe = (ROOT / "tools/cross/Containerfile").read_text()
    stage, root = network.directory / "stage", network.directory / "image"
    certificate, key = stage / "etc/ssl/certs/ca-certificates.crt", network.directory / "key"
    for directory in (stage / "files", certificate.parent):
        directory.mkdir(parents=True)
    run("openssl", "req", "-x509", "-nodes", "-subj", "/CN=test", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate)
    run("cp", *(workspace / "dist").glob(re.search(r"COPY (\S+) \./", recipe)[1]), stage / "files")
    run("sh", "-ec", re.search(r"RUN (tar .*)", recipe)[1], cwd=stage / "files", TARGETARCH="amd64")
    shutil.copytree(unpacked(*BASE), root, symlinks=True)
    for source, target in re.findall(r"COPY --from=files /(\S+) /(\S+)", recipe):
        (root / target).parent.mkdir(parents=True, exist_ok=True)
        run("cp", "-RT", stage / source, root / target)
    serve(network, 6379, "redis-server", "--port", "0", "--tls-port", "6379", "--bind", "127.0.0.1", "--tls-auth-clients", "no",
          "--tls-cert-file", certificate, "--tls-key-file", key)
    assert "Usage" in as_user(network, root, home, shlex.join(json.loads(re.search(r"CMD (.*)", recipe)[1])))
    assert "orders:42 is held" in as_user(network, root, home, "quorumlock run orders:42 --wait 1m -- sh -c 'quorumlock inspect orders:42; :'",
                                          QUORUMLOCK_NODES="rediss://127.0.0.1")
