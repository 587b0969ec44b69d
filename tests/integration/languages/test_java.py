"""The Java package passes its own tests, and a Spring Boot application works with its artifacts."""

import contextlib
import fcntl
import json
import os
import re
import shutil
import signal
import subprocess
import time
import urllib.error
import urllib.request
from pathlib import Path

import pytest
from cache import CACHE
from deployments import Cluster, running
from maven import JAVA, compiled, jars
from project import BUILD, ROOT, lacks, output_of, until
from redis_servers import HOST, Server, Servers, free_port

pytestmark = pytest.mark.ci
NATIVES = BUILD / "bindings/jni"
# Spring Boot, and the ShedLock that goes with it.
VERSIONS = [("3.5.16", "6.6.1"), ("4.2.1", "7.13.0")]


@pytest.fixture(scope="module", autouse=True)
def _tools():
    if not (shutil.which("mvn") and any(NATIVES.glob("*/*quorumlock_jni.*"))):
        lacks("a JDK, Maven and the target quorumlock_jni")


def test_package(tmp_path):
    print(output_of(ROOT / "bindings/java/test", f"-Dnatives={NATIVES}", f"-Doutput={tmp_path}"))


@pytest.mark.full
def test_the_successor_of_a_stopped_program_starts_within_a_second(tmp_path):
    printed = output_of(ROOT / "bindings/java/test", f"-Dnatives={NATIVES}", f"-Doutput={tmp_path}", "-pl", "core", "-Dtest=ManualTest#*Sigterm*")
    gaps = [int(gap) for gap in re.findall(r"(?:began|exited) (\d+) ms after", printed)]
    assert gaps and max(gaps) < 1000, printed


@pytest.fixture(scope="module")
def repository(tmp_path_factory):
    directory = tmp_path_factory.mktemp("maven")
    with (ROOT / "bindings/java/build").open() as script:
        fcntl.flock(script, fcntl.LOCK_EX)  # Maven does not lock its cache against the other workers.
        output_of(script.name, NATIVES, directory)
    return directory


@pytest.mark.full
def test_each_artifact_has_sources_and_javadoc_and_no_parent(repository):
    poms = list(repository.glob("quorumlock/quorumlock*/*/*.pom"))
    poms = [pom for pom in poms if "parent" not in pom.name]
    assert len(poms) == 4
    for pom in poms:
        assert "<parent>" not in pom.read_text()
        assert all(pom.with_name(pom.stem + end).exists() for end in (".jar", "-sources.jar", "-javadoc.jar"))
    assert "<dependency>" not in next(repository.glob("quorumlock/quorumlock/*/*.pom")).read_text()


def application(directory, repository, boot, shedlock):
    project = shutil.copytree(ROOT / "examples/spring-boot", directory / "project")
    pom = project / "pom.xml"
    pom.write_text(re.sub(r"(starter-parent</artifactId>\s*<version>)[^<]*", rf"\g<1>{boot}", pom.read_text()))
    # Maven would keep an older build of the same version.
    cache = CACHE / f"maven-boot-{boot}"
    shutil.rmtree(cache / "quorumlock", ignore_errors=True)
    output_of("mvn", "--batch-mode", "--quiet", f"-Dmaven.repo.local={cache}", f"-Dquorumlock.repository={repository}",
              f"-Dquorumlock.version={next(repository.glob('quorumlock/quorumlock/*/*.pom')).parent.name}",
              f"-Dshedlock.version={shedlock}", "package", cwd=project)
    return project / "target/reports-1.jar"


class Instance:
    def __init__(self, jar, servers, log):
        self.port, self.log = free_port(), log
        with log.open("w") as output:
            self.process = subprocess.Popen(
                [*JAVA, "-jar", jar, f"--server.port={self.port}",
                 f"--server.address={HOST}"],
                stdout=output, stderr=output, env={**os.environ, "QUORUMLOCK_NODES": servers.nodes})

    def lines(self, pattern):
        return re.findall(rf"(?m)^{pattern}$", self.log.read_text())

    def has_started(self):
        assert self.process.poll() is None, self.log.read_text()
        return self.lines(".*Started Reports.*")

    def leads(self):
        return self.process.poll() is None and self.lines("leading|following")[-1:] == ["leading"]

    def actuator(self, path):
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{HOST}:{self.port}/actuator/{path}") as page:
                return json.load(page)
        except urllib.error.HTTPError as error:
            return json.load(error) if error.code == 503 else {}

    def close(self):
        self.process.kill()
        self.process.wait()


@pytest.mark.full
@pytest.mark.parametrize(("boot", "shedlock"), VERSIONS)
def test_three_instances_run_each_tick_once_and_have_one_leader(repository, tmp_path, boot, shedlock):
    jar = application(tmp_path, repository, boot, shedlock)
    with Servers(5) as servers, contextlib.ExitStack() as stack:
        instances = [stack.enter_context(contextlib.closing(Instance(jar, servers, tmp_path / f"{i}.log"))) for i in range(3)]

        def ticks():
            return sorted(int(tick) for each in instances for tick in each.lines(r"report (\d+)"))

        def leaders():
            return [each for each in instances if each.leads()]

        def after_two_ticks():
            before = len(ticks())
            until(lambda: len(ticks()) >= before + 2)
            return leaders()

        until(lambda: all(each.has_started() for each in instances), 600)
        [first] = after_two_ticks()
        start = ticks()[-1]
        servers[0].kill()
        assert after_two_ticks() == [first]
        health = first.actuator("health")["components"]["quorumlock"]
        assert (health["status"], health["details"]["ready"]) == ("UP", 4)
        assert first.actuator("metrics/quorumlock.acquires")["measurements"][0]["value"] > 0
        assert first.lines(rf".*WARN.* quorumlock +: .*{servers[0].port}.*")

        after_two_ticks()  # So that the leader is between two jobs.
        until(lambda: servers[1].command("PTTL", "job-lock:default:report") < 3000)
        first.close()
        until(leaders)
        [second] = after_two_ticks()
        counted = [tick for tick in ticks() if tick >= start]
        assert counted == list(range(start, counted[-1] + 1))

        # A leader that was paused for longer than its TTL steps down, and can lead again.
        second.process.send_signal(signal.SIGSTOP)
        [third] = until(lambda: [each for each in leaders() if each is not second])
        second.process.send_signal(signal.SIGCONT)
        until(lambda: leaders() == [third])
        third.process.terminate()
        until(lambda: leaders() == [second])

        servers[1].kill()
        servers[2].kill()
        until(lambda: second.actuator("health")["status"] == "DOWN" and not leaders())


def program(name, repository, directory, boot, shedlock):
    """The command that starts a program of the directory `java`."""
    ours = [str(jar) for jar in repository.rglob("*.jar") if not jar.stem.endswith(("-sources", "-javadoc"))]
    path = ":".join([*ours, jars(f"org.springframework.boot:spring-boot-starter-integration:{boot}",
                                 f"org.springframework.boot:spring-boot-starter-data-redis:{boot}",
                                 *([f"net.javacrumbs.shedlock:shedlock-spring:{shedlock}"] if shedlock else []))])
    # Spring Boot 3.0 cannot parse the class files of Java 25, so its users compile for 17.
    classes = compiled([Path(__file__).parent / f"java/{name}.java"], path, directory / "classes", "--release", "17")
    return [*JAVA, "-cp", f"{classes}:{path}", f"{name.lower()}.{name}"]


@contextlib.contextmanager
def started(command, directory, servers):
    directory.mkdir()
    with (directory / "log").open("w") as log, subprocess.Popen(command, cwd=directory, stdout=log, stderr=log,
                                                                env={**os.environ, "QUORUMLOCK_NODES": servers.nodes}) as process:
        try:
            until(lambda: process.poll() is not None or "Started Deployed" in (directory / "log").read_text(), 600)
            assert process.poll() is None, (directory / "log").read_text()
            yield process
        finally:
            process.kill()


def steps(directory):
    """For each kind of lock, the seconds at which the instance has worked under it."""
    found = {}
    for kind, at in re.findall(r"works (\w+) (\d+)\n", (directory / "log").read_text()):
        found.setdefault(kind, []).append(int(at) / 1000)
    return found


@pytest.mark.full
@pytest.mark.parametrize("way", ["the pools wait", "own beans", "the exit stops the work", "the recipe", "the recipe, one server down"])
@pytest.mark.parametrize(("boot", "shedlock"), VERSIONS)
def test_a_successor_starts_when_the_work_of_a_stopped_instance_ends(repository, tmp_path, boot, shedlock, way):
    waits = way in ("the pools wait", "own beans")
    command = [*program("Deployed", repository, tmp_path, boot, shedlock), "--quorumlock.max-ttl=4s", f"--own-beans={way == 'own beans'}",
               f"--patience={120 if waits else 1}", "--spring.lifecycle.timeout-per-shutdown-phase=1s",
               f"--spring.task.scheduling.shutdown.await-termination={waits}",
               f"--spring.task.scheduling.shutdown.await-termination-period={120 if waits else 0}s"]
    if "recipe" in way:
        recipe = re.search(r"```properties\n([^`]*shutdown-timeout[^`]*)```", (ROOT / "bindings/java/README.md").read_text())[1]
        command += [f"--{line}" for line in recipe.splitlines()]
    elif not waits:
        command.append("--quorumlock.shutdown-timeout=1s")
    old, new = tmp_path / "old", tmp_path / "new"
    with Servers(3) as servers, started(command, old, servers) as first:
        until(lambda: len(steps(old)) == 4)
        with started(command, new, servers):
            if "down" in way:
                servers[0].kill()
            first.terminate()
            if way != "the exit stops the work":
                time.sleep(6)  # Longer than the TTL.
                assert first.poll() is None
                (old / "stop").touch()
            first.wait(120)
            until(lambda: len(steps(new)) == 4)
    gaps = {kind: round(steps(new)[kind][0] - times[-1], 3) for kind, times in steps(old).items()}
    print(gaps)
    assert all(0 < gap < 1 for gap in gaps.values()), gaps
    assert bool(re.search(r'still held: .*"handle"', (old / "log").read_text())) == (way == "the exit stops the work")


@pytest.mark.full
@pytest.mark.parametrize(("boot", "shedlock"), VERSIONS)
def test_queued_calls_get_locks_until_their_pool_has_drained(repository, tmp_path, boot, shedlock):
    with Server() as server:
        printed = output_of(*program("Draining", repository, tmp_path, boot, shedlock), f"--quorumlock.nodes={server.uri}",
                            "--spring.task.execution.shutdown.await-termination=true",
                            "--spring.task.execution.shutdown.await-termination-period=2m")
    assert printed.count("sent mail") == 100


@pytest.mark.full
def test_the_registry_has_the_types_of_spring_integration_7(repository, tmp_path):
    with Server() as server:
        assert "minutes true 10 20" in output_of(*program("Typed", repository, tmp_path, *VERSIONS[1]), f"--quorumlock.nodes={server.uri}")


def properties(prefix, **values):
    return [f"--{prefix}.{name.replace('_', '.')}={value}" for name, value in values.items()]


@pytest.mark.full
@pytest.mark.parametrize(("boot", "shedlock"), VERSIONS)
def test_one_property_shares_the_server_of_spring_data(repository, tmp_path, boot, shedlock):
    command = [*program("Sharing", repository, tmp_path, boot, shedlock), "--quorumlock.use-spring-data-redis=true"]
    command.insert(1, f"-Djava.io.tmpdir={tmp_path}")
    certificate, key, store = tmp_path / "certificate.pem", tmp_path / "key.pem", tmp_path / "own.p12"
    output_of("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-subj", "/CN=test",
              "-addext", f"subjectAltName=IP:{HOST}", "-keyout", key, "-out", certificate)
    output_of("openssl", "pkcs12", "-export", "-in", certificate, "-inkey", key, "-passout", "pass:secret", "-out", store)
    bundles = [*properties("spring.ssl.bundle.pem.text", keystore_certificate=certificate, truststore_certificate=certificate),
               f"--spring.ssl.bundle.pem.text.keystore.private-key={key}",
               *properties("spring.ssl.bundle.jks.binary", keystore_location=store, keystore_password="secret", truststore_location=store,
                           truststore_password="secret")]
    for bundle in ("text", "binary"):
        with Server("--tls-auth-clients", "yes", "--tls-ca-cert-file", certificate, "--user", "app", "on", ">p@ss,+%", "~*", "&*", "+@all",
                    tls=(certificate, key)) as server:
            output_of(*command, *bundles, *properties("spring.data.redis", host=HOST, port=server.port, database=2, username="app",
                                                      password="p@ss,+%", ssl_bundle=bundle))
            assert server.command("EVAL", "redis.call('SELECT', 2) return redis.call('EXISTS', 'shared')", 0) == 1
    assert not list(tmp_path.glob("quorumlock*"))

    configuration = tmp_path / "sentinel.conf"
    with Server() as primary:
        configuration.write_text(f"sentinel monitor main {HOST} {primary.port} 1\nrequirepass own&only\n")
        with Server(configuration, "--sentinel") as sentinel:
            output_of(*command, *properties("spring.data.redis.sentinel", master="main", nodes=f"{HOST}:{sentinel.port}", password="own&only"))
        assert primary.command("EXISTS", "shared") == 1


@pytest.mark.full
@pytest.mark.parametrize(("boot", "shedlock"), [("3.0.13", None), ("3.4.5", "6.6.1"), ("4.0.0", "7.10.1"), *VERSIONS])
def test_spring_data_sees_the_locks_whatever_its_version_makes_of_the_properties(repository, tmp_path, boot, shedlock):
    configuration = tmp_path / "sentinel.conf"
    with Server() as first, Server() as second, running(Cluster) as cluster:
        configuration.write_text(f"sentinel monitor main {HOST} {second.port} 1\n")
        with Server(configuration, "--sentinel") as sentinel:
            settings = [{"url": first.uri, "database": 3}, {"url": f"{first.uri}/2"}, {"url": f"{first.uri}/2", "database": 3},
                        {"host": HOST, "port": first.port, "database": 3, "masterreplica_nodes": f"{HOST}:{second.port}"},
                        {"url": f"{first.uri}/2", "database": 3, "sentinel_master": "main", "sentinel_nodes": f"{HOST}:{sentinel.port}"},
                        {"url": first.uri, "cluster_nodes": cluster.uri.split("/")[2]}]
            printed = output_of(*program("Migrating", repository, tmp_path, boot, shedlock),
                                *(" ".join(["--quorumlock.use-spring-data-redis=true", *properties("spring.data.redis", **each)])
                                  for each in settings))
    with_url = ["refused", "true"] if boot < "3.5" else ["true"]  # The program follows the error's advice.
    # Spring Boot 3 ignores the list, and 4.0.0 ignores the database beside it.
    with_list = ["refused"] if boot < "4" else ["refused", "true"] if boot == "4.0.0" else ["true"]
    assert re.findall(r"sees the lock: (\w+)", printed) == [*with_url * 3, *with_list, *with_url, "true"], printed
