"""Runs programs as a container engine would, in namespaces that reach nothing outside. Needs no root."""

import itertools
import os
import re
import signal
import subprocess
from pathlib import Path

from project import COMMAND, lacks, output_of, until

PATH = "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
HTTP_STATUS = """import http.client, sys
connection = http.client.HTTPConnection(sys.argv[1], timeout=int(sys.argv[3]))
connection.request("GET", sys.argv[2])
print(connection.getresponse().status)"""


class Network:
    """A bridge and its names. Closing it kills all that was started in it."""

    def __init__(self, directory):
        if subprocess.run(["unshare", "-Urnmpf", "--mount-proc", "true"], check=False).returncode != 0:
            lacks("user namespaces")
        self.directory, self.hosts, self.names = directory, directory / "hosts", {"localhost": "127.0.0.1"}
        self.numbers = itertools.count(2)
        self._started = [subprocess.Popen(["unshare", "-Urn", "sh", "-c", "echo; exec cat"],
                                          stdin=subprocess.PIPE, stdout=subprocess.PIPE)]
        self._started[0].stdout.readline()
        self.enter = ["nsenter", "--preserve-credentials", "-U", "-n", "-t", str(self._started[0].pid)]
        self.shell("ip link set lo up; ip link add name br0 address 02:00:00:00:00:01 type bridge;"
                   "ip address add 192.0.2.1/24 dev br0; ip link set br0 up")
        self.hosts.touch()
        self.publish()

    def shell(self, script):
        output_of(*self.enter, "sh", "-ec", script, env={"PATH": PATH})

    def run(self, *command, **options):
        return subprocess.run([*self.enter, *command], env={"PATH": PATH, "HOME": str(self.directory)},
                              text=True, capture_output=True, check=False, **options)

    def start(self, *command, log, **options):
        with log.open("ab") as file:
            self._started.append(subprocess.Popen([*self.enter, *command], stdout=file, stderr=file,
                                                  env={"PATH": PATH}, **options))
        return self._started[-1]

    def publish(self):
        with self.hosts.open("r+") as file:  # In place, because it is mounted.
            file.write("".join(f"{address} {name}\n" for name, address in self.names.items()).ljust(1000))

    def close(self):
        for process in reversed(self._started):
            process.kill()
            process.wait()


class Container:
    """Process 1, without privileges, at a new address. `root` is read-only, and gets the built command.

    `volumes` are paths, which start empty.
    """

    def __init__(self, network, name, root, command, environment, volumes=()):
        number = next(network.numbers)
        self.network, self.name, self.address = network, name, f"192.0.2.{number}"
        self.log = network.directory / f"{name}-{number}.log"
        files = {"etc/hosts": network.hosts, "usr/local/bin/quorumlock": COMMAND,
                 "dev/null": "/dev/null", "dev/urandom": "/dev/urandom"}
        # An image's command contains its C++ runtime, but this one needs that of our compiler.
        for library, path in re.findall(r"(lib(?:stdc\+\+|gcc_s)\S+) => (\S+)", output_of("ldd", COMMAND)):
            files[f"usr/local/lib/{library}"] = path
        environment = {"LD_LIBRARY_PATH": "/usr/local/lib", **environment}
        for path in ("etc", "usr/local/bin", "usr/local/lib", "dev", "proc", *volumes):
            (root / path.lstrip("/")).mkdir(parents=True, exist_ok=True)
        for path in files:
            (root / path).touch()
        script = [f"mount --bind -o ro {root} {root}", f"mount -t proc proc {root}/proc",
                  *(f"mount --bind {source} {root}/{path}" for path, source in files.items()),
                  *(f"mount -t tmpfs tmpfs {root}{path}" for path in volumes),
                  "read connected", "ip link set lo up", f"ip address add {self.address}/24 dev eth0",
                  "ip link set eth0 up", "echo container started", 'exec "$@"']
        self._confined = ["env", *(f"{key}={value}" for key, value in environment.items()),
                          "unshare", "--map-user=10001", "--map-group=10001", f"--root={root}"]
        self.process = network.start("unshare", "-nmpf", "--kill-child", "--mount-proc", "sh", "-ec", "\n".join(script),
                                     "sh", *self._confined, *command, log=self.log, stdin=subprocess.PIPE)
        self._pid = int(until(Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children").read_text))
        network.shell(f"ip link add name v{number} type veth peer name eth0 netns {self._pid};"
                      f"ip link set v{number} master br0 up")
        self.process.stdin.write(b"\n")
        self.process.stdin.close()
        until(lambda: "container started" in self.log.read_text() or self.process.poll() is not None)
        assert self.process.poll() is None, self.log.read_text()
        network.names[name] = self.address
        network.publish()

    def execute(self, *command, timeout=60):
        return self.network.run("nsenter", "-n", "-m", "-p", "-t", str(self._pid), *self._confined, *command,
                                timeout=timeout)

    def passes(self, probe):
        """Runs a probe of Kubernetes."""
        assert self.process.poll() is None, self.log.read_text()
        timeout = probe.get("timeoutSeconds", 1)
        if "exec" in probe:
            return self.execute(*probe["exec"]["command"], timeout=timeout).returncode == 0
        get = probe["httpGet"]
        asked = self.network.run("python3", "-Sc", HTTP_STATUS, f"{self.address}:{get['port']}", get["path"], str(timeout))
        return asked.stdout == "200\n"

    def stop(self):
        os.kill(self._pid, signal.SIGTERM)
        self.process.wait(30)
        del self.network.names[self.name]
        self.network.publish()
