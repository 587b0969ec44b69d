"""The servers that `peers` measures with: Redis, Redis behind a network delay, and etcd."""

import contextlib
import os
import shutil
import signal
import subprocess
import tempfile
import time
import urllib.request

from measuring import MeasuredServers, RunFailed
from redis_servers import free_port


def cpu_seconds(processes):
    """What they have used until now. The clock's number is made as by clock_getcpuclockid(3)."""
    return sum(time.clock_gettime(~process.pid << 3 | 2) for process in processes)


class Group:
    def freeze(self, index):
        self.processes[index].send_signal(signal.SIGSTOP)

    def thaw(self, index):
        self.processes[index].send_signal(signal.SIGCONT)


class Redis(MeasuredServers, Group):
    @property
    def processes(self):
        return [server.process for server in self]

    def uris(self):
        return [server.uri for server in self]

    def minority(self):
        """The server to freeze."""
        return 4


class DelayedRedis(Redis):
    """Servers behind quorumlock_delay, which also counts the round trips."""

    def __init__(self, program, microseconds, count=5):
        self.microseconds = microseconds
        self.proxy = None
        super().__init__(count)
        try:
            self.proxy = subprocess.Popen([program, str(microseconds), *super().uris()], text=True,
                                          stdin=subprocess.PIPE, stdout=subprocess.PIPE)
            self.proxy_ports = self._line().split()
        except BaseException:
            self.close()
            raise

    def _line(self):
        line = self.proxy.stdout.readline()
        if not line:
            raise RunFailed("quorumlock_delay has exited")
        return line

    def uris(self):
        return ["redis://127.0.0.1:" + port for port in self.proxy_ports]

    def round_trips(self):
        print(file=self.proxy.stdin, flush=True)
        return int(self._line())

    def close(self):
        if self.proxy:
            self.proxy.kill()
            self.proxy.wait()
        super().close()


class Etcd(Group):
    """A cluster with etcd's defaults, so it writes to the disk."""

    def __init__(self, program):
        self.program = program
        self.peer_ports = [free_port() for _ in range(3)]
        self.ports = [free_port() for _ in range(3)]
        self.directory = tempfile.mkdtemp(prefix="etcd-")
        self.processes = [self._start(port) for port in self.ports]
        for _ in range(600):
            with contextlib.suppress(OSError):
                if all(map(self._answers, self.ports)):
                    return
            time.sleep(0.05)
        self.close()
        raise RunFailed("etcd does not answer")

    def close(self):
        for process in self.processes:
            process.kill()
            process.wait()
        shutil.rmtree(self.directory)

    def _start(self, port):
        number = self.ports.index(port)
        client = "http://127.0.0.1:%d" % port
        peers = ["http://127.0.0.1:%d" % port for port in self.peer_ports]
        cluster = ",".join("m%d=%s" % member for member in enumerate(peers))
        with open(os.path.join(self.directory, "%d.log" % port), "wb") as log:
            return subprocess.Popen(
                [self.program, "--name", "m%d" % number, "--data-dir",
                 os.path.join(self.directory, str(number)), "--listen-client-urls", client,
                 "--advertise-client-urls", client, "--listen-peer-urls", peers[number],
                 "--initial-advertise-peer-urls", peers[number], "--initial-cluster", cluster],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def _read(self, port, page):
        with urllib.request.urlopen("http://127.0.0.1:%d/%s" % (port, page), timeout=1) as reply:
            return reply.read().decode()

    def _answers(self, port):
        return "true" in self._read(port, "health")

    def uris(self):
        return ["http://127.0.0.1:%d" % port for port in self.ports]

    def delete_counters(self):
        """etcd has none."""

    def minority(self):
        """A member that does not lead."""
        return next(i for i, port in enumerate(self.ports)
                    if "etcd_server_is_leader 0" in self._read(port, "metrics"))
