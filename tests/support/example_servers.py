"""The servers of examples/deploy on loopback, and clients that keep them busy."""

import json
import os
import signal
import subprocess
from pathlib import Path

import yaml
from project import BIN, ROOT, until
from redis_servers import HOST, PROBATION_SCRIPT, free_port

DEPLOY = ROOT / "examples/deploy"
START = yaml.safe_load((DEPLOY / "compose.yaml").read_text())["x-server"]["command"][-1].replace("$$", "$")
MAX_TTL = 6
QUARANTINE = MAX_TTL * 1.01 + 1
#: The file lock finds two holders, and the list of terms shows each new one.
WORK = """exec 9>>"$QUORUMLOCK_RESOURCE.lock"
flock -n 9 || echo "$QUORUMLOCK_RESOURCE" >>overlaps
echo "$QUORUMLOCK_FENCE" >>"$QUORUMLOCK_RESOURCE.terms"
echo $$ >"$QUORUMLOCK_RESOURCE.pid"
exec sleep "$0"
"""
LEADER, JOB, SHORT = "orders:leader", "orders:job", "orders:short"


class ExampleServer:
    def __init__(self, site: Site, port: int = 0) -> None:
        self.site, self.port = site, port or free_port()
        self.data = site.directory / f"data-{len(site.processes)}"
        self.data.mkdir()
        self.start()
        self.type(f"SCRIPT LOAD {json.dumps(PROBATION_SCRIPT)}")

    def start(self) -> None:
        """On the same volume, with the site's current password."""
        port = f"--port 0 --tls-port {self.port} {self.site.tls}" if self.site.tls else f"--port {self.port}"
        script = f"{START.replace('/data', str(self.data)).strip()} --bind {HOST} --unixsocket s {port} {self.site.options}"
        self.process = self.site.start("sh", "-ec", script)
        until(lambda: self.type("PING", check=False) == "PONG")

    def stop(self) -> None:
        self.process.terminate()
        self.process.wait()

    def type(self, line: str, check: bool = True) -> str:
        """As an operator does in redis-cli."""
        ended = subprocess.run(["redis-cli", "--no-raw", "-s", self.data / "s"], input=line + "\n", text=True, capture_output=True,
                               env={**os.environ, "REDISCLI_AUTH": self.site.password}, check=False)
        assert not check or (ended.stdout and "(error)" not in ended.stdout), line + ended.stdout + ended.stderr
        return ended.stdout.strip()


class Site:
    """Servers, two candidates, a long job with its standby, and two loops of short jobs that wait for each other."""

    def __init__(self, directory: Path) -> None:
        self.directory, self.password, self.tls = directory, "a/b+c, d=", ""
        self.options = ""  #: More arguments of the servers.
        self.form = "redis://{}?password_env=LOCKS_PASSWORD"
        self.processes: list[subprocess.Popen[bytes]] = []
        self.clients: dict[tuple[str, int], subprocess.Popen[bytes]] = {}
        self.servers: list[ExampleServer] = []
        (directory / "config").write_text(json.dumps({"max_ttl": f"{MAX_TTL}s"}))

    def uris(self, servers: list[ExampleServer], form: str = "") -> str:
        return ",".join((form or self.form).format(f"{HOST}:{each.port}") for each in servers)

    def environment(self, nodes: str = "") -> dict[str, str]:
        return {"PATH": f"{BIN}:{os.environ['PATH']}", "LOCKS_PASSWORD": self.password,
                "QUORUMLOCK_CONFIG": str(self.directory / "config"), "QUORUMLOCK_NODES": nodes or self.uris(self.servers)}

    def start(self, *command: str, nodes: str = "") -> subprocess.Popen[bytes]:
        with (self.directory / "log").open("ab") as log:
            self.processes.append(subprocess.Popen(command, cwd=self.directory, env=self.environment(nodes), stdin=subprocess.DEVNULL,
                                                   stdout=subprocess.DEVNULL, stderr=log, start_new_session=True))
        return self.processes[-1]

    def run(self, script: str, nodes: str = "") -> subprocess.CompletedProcess[str]:
        return subprocess.run(["bash", "-c", script], cwd=self.directory, env=self.environment(nodes), text=True,
                              capture_output=True, check=False)

    def succeed(self, script: str, nodes: str = "") -> str:
        ended = self.run(script, nodes)
        assert ended.returncode == 0, script + ended.stdout + ended.stderr
        return ended.stdout

    def terms(self, name: str) -> list[int]:
        file = self.directory / f"{name}.terms"
        return [int(line) for line in file.read_text().split()] if file.exists() else []

    def is_at_work(self, name: str) -> bool:
        return self.run(f"kill -0 $(cat {name}.pid)").returncode == 0

    def restart_clients(self, nodes: str = "") -> None:
        """One after the other."""
        loop = f'trap "exit" TERM; while quorumlock run {SHORT} --wait 5m -- sh -c "$0" 0.5; do :; done'
        commands = {LEADER: ["quorumlock", "lead", LEADER, "--", "sh", "-c", WORK, "3600"],
                    JOB: ["quorumlock", "run", JOB, "--ttl", "1h", "--wait", "1h", "--", "sh", "-c", WORK, "3600"],
                    SHORT: ["bash", "-c", loop, WORK]}
        for number in range(2):
            for name, command in commands.items():
                self._stop_client((name, number))
                self.clients[name, number] = self.start(*command, nodes=nodes)
        until(lambda: all(self.is_at_work(name) for name in (LEADER, JOB)))
        self.check()

    def _stop_client(self, which: tuple[str, int]) -> None:
        if process := self.clients.pop(which, None):
            os.killpg(process.pid, signal.SIGTERM)
            process.wait()

    def stop_clients(self) -> None:
        for which in list(self.clients):
            self._stop_client(which)

    def holders(self) -> list[list[int]]:
        return [self.terms(LEADER), self.terms(JOB)]

    def check(self) -> None:
        """Waiters are served, no client has failed, and no two have ever held a lock."""
        served = len(self.terms(SHORT))
        until(lambda: len(self.terms(SHORT)) > served + 1)
        assert [which for which, process in self.clients.items() if process.poll() is not None] == []
        assert not (self.directory / "overlaps").exists()
        for name in (LEADER, JOB, SHORT):
            assert self.terms(name) == sorted(set(self.terms(name)))

    def close(self) -> None:
        for process in reversed(self.processes):
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)
                process.wait()
