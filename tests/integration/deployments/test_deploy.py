"""examples/deploy, without a container engine: validators read the files, and their commands run in namespaces."""

import contextlib
import json
import os
import re
import subprocess
import time

import pytest
import yaml
from cache import cached, run
from containers import Container, Network
from debian_files import unpacked
from other_servers import from_conda
from project import ROOT, output_of, until

pytestmark = pytest.mark.ci

DEPLOY = ROOT / "examples/deploy"
SECRET = {"LOCKS_PASSWORD": "a/b+c, d="}
TARGETS = {image: target for target, image in
           re.findall(r"--target (\w+) -t (\S+)", (ROOT / "docs/operations/deploy.md").read_text())}
OBJECTS = {(each["kind"], each["metadata"]["name"]): each
           for file in DEPLOY.glob("kubernetes/*.yaml") for each in yaml.safe_load_all(file.read_text())}
SERVERS, SCHEDULER = OBJECTS["StatefulSet", "locks"]["spec"], OBJECTS["Deployment", "scheduler"]["spec"]


@pytest.fixture
def network(directory):
    with contextlib.closing(Network(directory)) as made:
        yield made
    for log in sorted(directory.glob("*.log")):
        print(log.name, log.read_text()[-1500:], sep="\n")


def stage(name):
    """The instructions of a stage of the Containerfile, after those of its base."""
    text = (DEPLOY / "Containerfile").read_text().replace("\\\n", "")
    found = re.search(rf"(?ms)^FROM (\S+) AS {name}\n(.*?)(?=^FROM|\Z)", text)
    return stage(found[1]) + found[2] if found else ""


def packages_in(text):
    return [word for line in re.findall(r"apt-get install ([^&`\n]*)", text) for word in line.split() if word[0] != "-"]


def image(target):
    return unpacked("dash", "coreutils", "grep", "sed", *packages_in(stage(target)))  # Every Debian has the first four.


class Pod(Container):
    def __init__(self, network, name, workload):
        [self.spec] = workload["template"]["spec"]["containers"]
        environment = {}
        for source in self.spec["envFrom"]:
            environment |= SECRET if "secretRef" in source else OBJECTS["ConfigMap", source["configMapRef"]["name"]]["data"]
        command = [re.sub(r"\$\((\w+)\)", lambda found: environment[found[1]], word) for word in self.spec["command"]]
        super().__init__(network, name, image(TARGETS[self.spec["image"]]), command, environment,
                         [mount["mountPath"] for mount in self.spec.get("volumeMounts", [])])

    def is_ready(self):
        return self.passes(self.spec["readinessProbe"])

    def await_ready(self):
        until(lambda: self.is_ready() or time.sleep(self.spec["readinessProbe"]["periodSeconds"]), 400)

    def pre_stop(self, timeout):
        return self.execute(*self.spec["lifecycle"]["preStop"]["exec"]["command"], timeout=timeout)


def start_pods(network):
    # Otherwise Kubernetes would not start all servers at once, and give them their names at once.
    assert SERVERS["podManagementPolicy"] == "Parallel"
    assert OBJECTS["Service", SERVERS["serviceName"]]["spec"]["publishNotReadyAddresses"]
    candidates = [Pod(network, f"scheduler-{i}", SCHEDULER) for i in range(SCHEDULER["replicas"])]
    until(lambda: all(pod.passes(pod.spec["livenessProbe"]) for pod in candidates))
    assert not any(pod.is_ready() for pod in candidates), "they have no servers yet"
    return [Pod(network, f"locks-{i}.{SERVERS['serviceName']}", SERVERS) for i in range(SERVERS["replicas"])], candidates


def terms(candidates):
    return [term for each in candidates for term in re.findall(r"leading in term (\d+)", each.log.read_text())]


def leaders(candidates):
    return [each for each in candidates if each.passes({"httpGet": {"port": 9464, "path": "/leader"}, "timeoutSeconds": 30})]


def test_the_containerfile_passes_a_linter_and_installs_the_documented_packages():
    package = "dockerfile-utils@0.16.3"
    linter = cached("dockerfile-utils", package, lambda to: run("npm", "install", "--ignore-scripts", "--prefix", to, package))
    for directory in (DEPLOY, ROOT / "tools/cross"):
        assert output_of(linter / "node_modules/.bin/dockerfile-utils", "lint", directory / "Containerfile") == ""
    assert "`apt-get install " + " ".join(packages_in(stage("build"))) + "`" in (ROOT / "docs/start/install.md").read_text()


@pytest.mark.full
def test_the_containerfile_builds_the_command(directory):
    output_of("git", "checkout-index", "--all", f"--prefix={directory}/", cwd=ROOT)
    output_of("sh", "-c", re.search(r"RUN (cmake .*)", stage("build"))[1], cwd=directory)
    command = directory / re.search(r"COPY --from=build /src/(\S+)", stage("command"))[1]
    assert "libquorumlock" not in output_of("ldd", command)
    assert output_of(command, "--nodes", "memory:", "run", "a", "--", "echo", "ran") == "ran\n"


def test_the_services_of_the_compose_file_elect_a_leader_and_replace_it(network):
    printed = output_of(*network.enter, from_conda("docker-compose", "5"), "-f", DEPLOY / "compose.yaml", "config", "--format", "json",
                        env={"PATH": os.environ["PATH"], "HOME": str(network.directory), **SECRET})
    started = {}
    for name, service in json.loads(printed.replace("$$", "$"))["services"].items():
        build = service["build"]
        assert (DEPLOY / "Containerfile").samefile(f"{build['context']}/{build['dockerfile']}")
        volumes = [volume["target"] for volume in service.get("volumes", [])]
        started[name] = [Container(network, name, image(build["target"]), service["command"], service["environment"], volumes)
                         for _ in range(service.get("deploy", {}).get("replicas", 1))]
        if check := service.get("healthcheck"):
            until(lambda one=started[name][0], test=check["test"]: one.execute(*test[1:]).returncode == 0)
    candidates = started["scheduler"]
    until(lambda: terms(candidates))
    [leader] = leaders(candidates)
    assert "leads scheduler" in leader.execute("quorumlock", "leader", "scheduler").stdout
    started["locks-0"][0].stop()
    leader.stop()
    until(lambda: len(terms(candidates)) == 2)


def test_an_api_server_accepts_the_manifests_under_the_restricted_policy(network, directory):
    etcd = from_conda("etcd", "3.4")
    server, client = (from_conda(f"kubernetes-{part}", "1.34").parent for part in ("server", "client"))
    output_of("openssl", "genrsa", "-out", directory / "key")
    (directory / "tokens").write_text("test,admin,1,system:masters\n")
    network.start(etcd, "--data-dir", directory / "etcd", log=directory / "etcd.log")
    network.start(server / "kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--advertise-address=192.0.2.1",
                  "--cert-dir=.", "--token-auth-file=tokens", "--service-account-issuer=test", "--service-account-key-file=key",
                  "--service-account-signing-key-file=key", log=directory / "api.log", cwd=directory)

    def kubectl(*words, **options):
        return network.run(client / "kubectl", "--server=https://192.0.2.1:6443", "--token=test", "--warnings-as-errors",
                           f"--certificate-authority={directory}/apiserver.crt", *words, **options)

    until(lambda: kubectl("label", "namespace", "default", "pod-security.kubernetes.io/warn=restricted").returncode == 0
          or time.sleep(2), 300)
    applied = kubectl("apply", "-f", DEPLOY / "kubernetes")
    assert (applied.returncode, applied.stdout.count(" created")) == (0, len(OBJECTS)), applied.stderr
    misspelled = (DEPLOY / "kubernetes/servers.yaml").read_text().replace("readinessProbe", "readynessProbe")
    assert "unknown field" in kubectl("create", "-f", "-", input=misspelled).stderr


def test_new_servers_grant_locks_but_hold_up_an_update(network):
    servers, candidates = start_pods(network)
    until(lambda: terms(candidates) and all(pod.is_ready() for pod in candidates))
    assert not servers[0].is_ready()
    with pytest.raises(subprocess.TimeoutExpired):
        servers[0].pre_stop(timeout=2)


@pytest.mark.full
def test_a_rolling_update_by_the_probes_keeps_the_leader_and_all_job_records(network):
    """Each server returns with an empty volume, at another address. No hook runs."""
    servers, candidates = start_pods(network)
    for pod in (*candidates, *servers):
        pod.await_ready()

    def run_jobs():
        ended = [candidates[0].execute("quorumlock", "run", f"job:{i}", "--once-per", "24h", *prefix, "--", "echo", "ran")
                 for i in range(5) for prefix in ([], ["--prefix", "other:"])]
        return {(each.returncode, each.stdout) for each in ended}

    assert run_jobs() == {(0, "ran\n")}
    [leader], [term] = leaders(candidates), terms(candidates)
    for i in reversed(range(len(servers))):
        servers[i].stop()
        assert all(pod.is_ready() for pod in (*servers, *candidates) if pod is not servers[i])
        servers[i] = Pod(network, servers[i].name, SERVERS)
        servers[i].await_ready()
        assert (leaders(candidates), terms(candidates)) == ([leader], [term])
    assert run_jobs() == {(0, "")}
    assert servers[0].pre_stop(timeout=60).returncode == 0

    for old in list(candidates):
        candidates.append(Pod(network, f"new-{old.name}", SCHEDULER))
        candidates[-1].await_ready()
        old.stop()
        candidates.remove(old)
        assert len(until(lambda: leaders(candidates), 8)) == 1, "without waiting for the TTL"
