#!/usr/bin/env python3
"""All our interfaces contend with redlock-py and node-redlock for one lock: contend.py [SECONDS]

Starts five Redis servers, and freezes one of them for the middle third of the time. A directory
outside Redis shows whether two clients held the lock at once: then the exit code is 1. Build the
packages first (bindings/*/build). Needs PyPI and npm."""
import collections
import pathlib
import subprocess
import sys
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parent.parent
SECONDS = float(sys.argv[1]) if len(sys.argv) > 1 else 60
sys.path.append(str(ROOT / "tests/support"))
from redis_servers import Servers  # noqa: E402

PYTHON = """
import os, sys, time
who, end, uris, hosts = sys.argv[1], float(sys.argv[2]), sys.argv[3], [h.split(':') for h in sys.argv[4].split(',')]
def inside():
    try:
        os.mkdir('inside')
    except FileExistsError:
        print(who, 'TWO', flush=True)
        return
    time.sleep(0.002)
    os.rmdir('inside')
    print(who, flush=True)
if who == 'quorumlock-python':
    import quorumlock
    locks = quorumlock.connect(uris)
    while time.time() < end:
        try:
            with locks.acquire('r', ttl=5, wait=1): inside()
        except (quorumlock.Contended, quorumlock.NoQuorum, quorumlock.TimedOut): pass
else:
    from redlock import Redlock
    dlm = Redlock([{'host': h, 'port': int(p), 'socket_timeout': 0.05} for h, p in hosts], retry_count=1)
    while time.time() < end:
        try:
            lock = dlm.lock('r', 5000)
            if lock:
                inside()
                dlm.unlock(lock)
        except Exception: pass  # It gives up when a server is frozen.
        time.sleep(0.001)
"""
NODE = """
const fs = require('fs'), { setTimeout: sleep } = require('timers/promises')
const [, , who, end, uris, hosts] = process.argv
async function inside() {
  try { fs.mkdirSync('inside') } catch { return console.log(who, 'TWO') }
  await sleep(2)
  fs.rmdirSync('inside')
  console.log(who)
}
async function main() {
  if (who === 'quorumlock-node') {
    const locks = require('quorumlock').connect(uris)
    while (Date.now() / 1000 < end) await locks.using('r', { ttl: 5000, wait: 1000 }, inside).catch((e) => { if (!e.code) throw e })
  } else {
    const Redis = require('ioredis'), { default: Redlock } = require('redlock')
    const redlock = new Redlock(hosts.split(',').map((h) => new Redis('redis://' + h, { commandTimeout: 50 })), { retryCount: 0 })
    redlock.on('error', () => {})
    while (Date.now() / 1000 < end) {
      let lock
      try { lock = await redlock.acquire(['r'], 5000) } catch { await sleep(1); continue }
      await inside()
      await lock.release().catch(() => {})
    }
  }
  process.exit(0)
}
main()
"""


def main():
    with tempfile.TemporaryDirectory() as folder:
        def run(*command):
            subprocess.run(command, cwd=folder, check=True, stdout=subprocess.DEVNULL)

        venv = pathlib.Path(folder) / "venv/bin/python"
        run(sys.executable, "-m", "venv", "--without-pip", "venv")
        run(sys.executable, "-m", "pip", "--python", str(venv), "install", "-q", "redlock-py",
            *map(str, (ROOT / "build/python").glob("*.whl")))
        pathlib.Path(folder, "package.json").write_text("{}")
        run("npm", "install", "--silent", "--no-audit", "--no-fund", "redlock@5.0.0-beta.2", "ioredis@5",
            *map(str, (ROOT / "build/node").glob("*.tgz")))
        pathlib.Path(folder, "client.py").write_text(PYTHON)
        pathlib.Path(folder, "client.js").write_text(NODE)
        with Servers(5) as servers:
            uris = servers.nodes
            hosts = uris.replace("redis://", "")
            start = time.time()
            end = str(start + SECONDS)
            shell = (f'while [ "$(date +%s)" -lt {int(start + SECONDS)} ]; do {ROOT}/build/release/bin/quorumlock run r '
                     '--ttl 5s --wait 1s --quiet -- sh -c "mkdir inside || { echo quorumlock-command TWO; exit; }; '
                     'sleep 0.002; rmdir inside; echo quorumlock-command" 2>/dev/null; done')
            clients = [subprocess.Popen([str(venv), "client.py", who, end, uris, hosts], cwd=folder,
                                        stdout=subprocess.PIPE, text=True)
                       for who in ("quorumlock-python", "redlock-py")]
            clients += [subprocess.Popen(["node", "client.js", who, end, uris, hosts], cwd=folder,
                                         stdout=subprocess.PIPE, text=True)
                        for who in ("quorumlock-node", "node-redlock")]
            clients.append(subprocess.Popen(["sh", "-c", shell], cwd=folder, stdout=subprocess.PIPE, text=True,
                                            env={"QUORUMLOCK_NODES": uris, "PATH": "/usr/bin:/bin"}))
            time.sleep(SECONDS / 3)
            servers[0].freeze()
            time.sleep(SECONDS / 3)
            servers[0].resume()
            lines = [line for client in clients for line in client.communicate()[0].splitlines()]
        for who, count in sorted(collections.Counter(lines).items()):
            print(f"{count:7} {who}")
        return 1 if any(line.endswith("TWO") for line in lines) else 0


if __name__ == "__main__":
    sys.exit(main())
