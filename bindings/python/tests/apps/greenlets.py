"""Greenlets that take turns. Usage: greenlets.py gevent|unpatched|eventlet|no-descriptors"""

import importlib
import resource
import sys

kind = sys.argv[1]
green = importlib.import_module("eventlet" if kind == "eventlet" else "gevent")
if kind == "no-descriptors":
    # libev reopens its epoll descriptor after an event of a closed one, which the limit below forbids.
    green.config.libev_backend = "select"
if kind == "eventlet":
    green.monkey_patch()
elif kind != "unpatched":
    importlib.import_module("gevent.monkey").patch_all()
quorumlock = importlib.import_module("quorumlock")

locks = quorumlock.connect()
mutex, steps = locks.rlock("greenlets"), []


def work(who):
    with mutex, mutex:
        steps.append(who)
        green.sleep(0.01)
        steps.append(who)


def wait_for(greenlet):
    return greenlet.wait() if kind == "eventlet" else greenlet.get()


with locks.acquire("greenlets") as lock:
    assert not lock.wait_lost(0.01)
    with green.Timeout(0.05, False):
        locks.acquire("greenlets", wait=None).get()
    if kind == "no-descriptors":
        hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (3, hard))
for each in [green.spawn(work, who) for who in range(30)]:
    wait_for(each)
assert len(steps) == 60 and steps[::2] == steps[1::2], steps
print("done")
