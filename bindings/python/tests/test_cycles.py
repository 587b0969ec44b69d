"""The garbage collector finalizes all objects of a reference cycle, oldest first, and only then deletes them."""

import pytest
from conftest import run_python

START = """
import gc, sys, threading, quorumlock
gc.disable()
rival = quorumlock.connect(sys.argv[1], restart_guard="off")
name = sys.argv[2]
class Cycle:
    def __init__(self, *kept, last_words=lambda *_: None):
        self.cycle, self.kept, self.last_words = self, kept, last_words
    def __del__(self):
        self.last_words(*self.kept)
def connect():
    return quorumlock.connect(sys.argv[1], restart_guard="off")
"""

FINALIZERS = {
    "of an object": """
def stop(locks, lock):
    print(lock.held() and rival.try_acquire(name) is None)
    lock.release()
    locks.close()
locks = connect()
Cycle(locks, locks.acquire(name).get(), last_words=stop)
del locks
""",
    "with a mutex": """
def stop(mutex):
    print(mutex.held() and rival.try_acquire(name) is None)
    mutex.release()
mutex = connect().lock(name)
Cycle(mutex, last_words=lambda mutex: mutex.acquire() and stop(mutex))
del mutex
""",
    "of a generator": """
def rows(lock):
    with lock:
        try:
            yield
        finally:
            print(lock.held() and rival.try_acquire(name) is None)
next(Cycle(rows(rival.acquire(name).get())).kept[0])
""",
}


@pytest.mark.parametrize("finalizer", FINALIZERS)
def test_a_finalizer_can_use_the_locks_of_its_cycle(servers, name, finalizer):
    end = "gc.collect(); rival.acquire(name, wait=10).get().release()"
    assert run_python(START + FINALIZERS[finalizer] + end, servers.uris, name) == ("True\n", "")


def test_a_service_stays_open_while_its_log_thread_can_reach_it(servers, name):
    """Python 3.15 clears that thread's weak reference only after the finalizers."""
    program = """
before = set(threading.enumerate())
locks = connect()
lock = locks.acquire(name, ttl=60).get()
[thread] = set(threading.enumerate()) - before
Cycle(locks, lock, last_words=lambda *_: print(rival.inspect(name).holder is not None and thread.is_alive()))
del locks, lock
gc.collect()
thread.join(30)
rival.acquire(name, wait=10).get().release()  # The lock may be freed after its service.
print(not thread.is_alive())
"""
    assert run_python(START + program, servers.uris, name) == ("True\nTrue\n", "")
