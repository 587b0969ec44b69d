"""The servers of bindings/python/tests/conftest.py, started by binding_tests.py and reached over TCP."""

import json
import pathlib
import socket
import types

PORT = int(pathlib.Path("launcher.port").read_text())


class Servers:
    def __init__(self, count=3, *options):
        self._launcher = socket.create_connection(("127.0.0.1", PORT))
        self._lines = self._launcher.makefile("rw")
        self.sockets = self._ask("start", count, *options)
        self.uris = ",".join(f"redis://{address}" for address in self.sockets)
        self.started = types.SimpleNamespace(command=lambda *words: self._ask("command", *words))
        self.processes = [types.SimpleNamespace(poll=lambda i=i: self._ask("poll", i)) for i in range(count)]

    def _ask(self, *words):
        print(json.dumps(words), file=self._lines, flush=True)
        return json.loads(self._lines.readline())

    def freeze(self, *servers):
        self._ask("signal", "SIGSTOP", servers)

    def resume(self, *servers):
        self._ask("signal", "SIGCONT", servers)

    def kill(self, *servers):
        self._ask("signal", "SIGKILL", servers)

    def command(self, servers, *words):
        text = f"*{len(words)}\r\n" + "".join(f"${len(word.encode())}\r\n{word}\r\n" for word in words)
        return [reply.splitlines()[0] for reply in self._ask("send", text, list(servers))]

    def forget(self, key):
        self.command(range(len(self.sockets)), "DEL", key)

    def close(self):
        self._lines.close()
        self._launcher.close()
