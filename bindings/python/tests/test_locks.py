"""Threads, processes, signals, and the ways out of a `with` block."""

import copy
import gc
import multiprocessing
import os
import pickle
import signal
import subprocess
import sys
import threading
import time
from datetime import timedelta
from functools import partial

import pytest
from conftest import eventually

import quorumlock


def start_python(code, *arguments):
    """Runs the code in a new interpreter."""
    command = [
        sys.executable,
        "-W",
        "error",
        "-W",
        "ignore:This process:DeprecationWarning",  # About forks: see pyproject.toml.
        "-c",
        "import os, quorumlock, sys\n" + code,
        *arguments,
    ]
    return subprocess.Popen(
        command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
    )


# ---- with ----


def test_with_holds_the_lock_while_the_body_runs(locks, name):
    with locks.acquire(name, ttl=timedelta(seconds=20)) as lock:
        assert lock.held() and 10 < lock.remaining <= 20
        assert locks.try_acquire(name) is None
        with pytest.raises(quorumlock.Contended) as error:
            locks.acquire(name).get()
        assert 10 < error.value.holder_remaining <= 20
        assert "refused" in [report.vote for report in error.value.nodes]
    assert not lock.held()
    next_lock = locks.try_acquire(name)
    with next_lock:
        assert next_lock.fence > lock.fence
    with pytest.raises(quorumlock.NotHeld, match="acquire it again"), next_lock:
        pytest.fail("the lock was released above")


def test_an_error_in_the_body_releases_the_lock_and_passes_on(locks, name):
    with pytest.raises(ZeroDivisionError), locks.acquire(name):
        1 / 0
    assert locks.inspect(name).holder is None


def test_a_lock_that_was_lost_in_the_body_raises_at_its_end(locks, servers, name):
    with pytest.raises(quorumlock.LockLost, match=name) as lost, locks.acquire(name):
        servers.forget(name)
    assert len(lost.value.nodes) == 3
    assert "this token does not hold the lock here" in str(lost.value)


@pytest.mark.short_ttl
def test_a_lock_that_expired_in_the_body_raises_at_its_end(locks, name):
    with pytest.raises(quorumlock.LockLost), locks.acquire(name, ttl=1, renew=False) as lock:
        assert lock.wait_lost()


def test_an_error_in_the_body_hides_the_loss(locks, servers, name):
    with pytest.raises(ZeroDivisionError), locks.acquire(name):
        servers.forget(name)
        1 / 0


def test_the_body_may_release_the_lock(locks, name):
    with locks.acquire(name) as lock:
        lock.release()


def test_a_release_need_not_wait_for_the_servers(new_servers, name):
    with quorumlock.connect(new_servers.uris, node_timeout=60) as locks:
        with locks.acquire(name, ttl=60) as lock:
            new_servers.freeze(0, 1, 2)
            start = time.monotonic()
            lock.release(wait=False)
        new_servers.resume(0, 1, 2)
        assert time.monotonic() - start < 15 and not lock.held()
        with locks.acquire(name, wait=20) as next_lock:
            assert next_lock.fence > lock.fence


def test_servers_that_fail_at_the_end_of_the_body_do_no_harm(new_servers, name):
    with quorumlock.connect(new_servers.uris) as locks, locks.acquire(name):
        new_servers.freeze(0, 1, 2)
    new_servers.resume(0, 1, 2)


@pytest.mark.short_ttl
def test_a_lock_is_renewed_by_default(locks, name):
    with locks.acquire(name, ttl=1) as lock:
        assert not lock.wait_lost(-1)
        assert not lock.wait_lost(1.5)
        assert lock.held()


@pytest.mark.short_ttl
def test_max_hold_ends_the_renewal(locks, name):
    lock = locks.acquire(name, ttl=1, max_hold=0.1).get()
    assert lock.wait_lost(10)


# ---- wrong uses ----


def test_acquire_alone_warns(locks, name):
    with pytest.warns(RuntimeWarning, match="did not acquire"):
        unused = locks.acquire(name)
        del unused
        gc.collect()


def test_acquire_gives_one_lock(locks, name):
    acquire = locks.acquire(name)
    with acquire, pytest.raises(RuntimeError, match="used before"):
        acquire.get()


def test_wrong_arguments(locks):
    for wrong in (
        {"ttl": 0},
        {"ttl": 90_000},
        {"wait": -1},
        {"ttl": 1e300},
        {"slots": 2**32},
        {"name": "a\0b"},
        {"name": "a\ud800"},
    ):
        with pytest.raises(quorumlock.InvalidArgument):
            locks.acquire(**{"name": "a", **wrong}).get()
    for wrong in (
        {"name": b"a"},
        {"name": ["a", 42]},
        {"ttl": "30"},
        {"ttl": [1]},
        {"slots": 2.5},
        {"shared": "no"},
    ):
        with pytest.raises(TypeError, match=f"{next(iter(wrong))} must be"):
            locks.acquire(**{"name": "a", **wrong}).get()
    with pytest.raises(ZeroDivisionError):
        locks.acquire(1 / zero for zero in [0])
    with pytest.raises(quorumlock.InvalidArgument, match="automatic"):
        quorumlock.connect(restart_guard="never")
    quorumlock.connect("memory:", restart_guard="auto").close()
    with pytest.raises(quorumlock.InvalidArgument, match="is empty"):
        quorumlock.connect([""])
    with pytest.raises(ValueError, match="http"):
        quorumlock.connect("http://localhost")
    with pytest.raises(quorumlock.DuplicateNode):
        quorumlock.connect(["redis://localhost", "redis://localhost"])


def test_a_lock_is_in_one_block_at_a_time(locks, name):
    with locks.acquire(name) as lock:
        with pytest.raises(RuntimeError, match="already"), lock:
            pytest.fail("the end of this block would release the lock")
        assert lock.held()


def test_locks_cannot_be_copied(locks, name):
    with locks.acquire(name, wait=float("inf")) as lock:
        for wrong in (locks, lock, lock._lock):
            for copy_it in (copy.copy, copy.deepcopy, pickle.dumps):
                with pytest.raises(TypeError, match="cannot be copied"):
                    copy_it(wrong)
        assert lock.held()


def test_errors_can_be_sent_to_other_processes(locks, name):
    with locks.acquire(name), pytest.raises(quorumlock.Contended) as error:
        locks.acquire(name).get()
    received = pickle.loads(pickle.dumps(error.value))
    assert (str(received), received.nodes) == (str(error.value), error.value.nodes)


# ---- objects ----


def test_a_deleted_lock_is_released(locks, name):
    lock = locks.acquire(name).get()
    assert locks.try_acquire(name) is None
    del lock
    locks.acquire(name, wait=10).get().release()


def test_a_lock_keeps_its_service(servers, name):
    lock = quorumlock.connect().acquire(name).get()
    gc.collect()
    assert lock.held()


def test_another_process_can_release_a_detached_lock(locks, servers, name):
    lock = locks.acquire(name).get()
    token = lock.token
    lock.detach()
    del lock
    with quorumlock.connect() as others:
        assert others.inspect(name).holder == token
        others.extend(name, token, 20)
        others.release(name, token)
    assert locks.inspect(name).holder is None


def test_a_redis_client_in_place_of_a_uri_gets_an_example():
    class Redis:
        def __repr__(self):
            return "Redis(password=secret)"

    for nodes in Redis(), [Redis(), Redis(), Redis()]:
        with pytest.raises(TypeError, match=r'not Redis\..*connect\("redis://') as refused:
            quorumlock.connect(nodes)
        assert "secret" not in str(refused.value)


def test_nodes(locks, servers):
    eventually(lambda: [node.name for node in locks.nodes() if node.ready] == servers.sockets)


def test_inspect_needs_a_majority(name):
    with quorumlock.connect("unix:///none/1,unix:///none/2") as locks:
        with pytest.raises(quorumlock.NoQuorum):
            locks.inspect(name)


# ---- threads ----


def test_threads_exclude_each_other(locks, name):
    inside, most = [], []

    def work():
        for _ in range(20):
            with locks.acquire(name, wait=None):
                inside.append(1)
                most.append(len(inside))
                inside.pop()

    threads = [threading.Thread(target=work) for _ in range(8)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert len(most) == 160 and max(most) == 1


def test_close_ends_a_wait(locks, name):
    errors = []

    def work():
        try:
            locks.acquire(name, wait=None).get()
        except quorumlock.Closed as error:
            errors.append(error)

    with locks.acquire(name) as lock:
        thread = threading.Thread(target=work)
        thread.start()
        time.sleep(0.1)
        lock.detach()
        locks.close()
        thread.join()
    assert errors


# ---- processes ----


def test_a_forked_child_has_its_own_service(locks, name):
    with locks.acquire(name) as lock:
        child = os.fork()
        if child == 0:
            try:
                assert not lock.held()
                with pytest.raises(quorumlock.Closed):
                    lock.extend(10)
                assert locks.try_acquire(name) is None
                with locks.acquire(name + " 2") as own:
                    assert own.held()
                del lock, own
                locks.close()
                os._exit(0)
            finally:
                os._exit(1)
        assert os.waitpid(child, 0)[1] == 0
        assert lock.held()


def test_multiprocessing(locks, name):
    def work(results):
        with locks.acquire(name, wait=None):
            results.put(os.getpid())

    fork = multiprocessing.get_context("fork")
    results = fork.SimpleQueue()
    with locks.acquire(name):
        children = [fork.Process(target=work, args=(results,)) for _ in range(3)]
        for child in children:
            child.start()
    assert {results.get() for _ in children} == {child.pid for child in children}
    for child in children:
        child.join()
        assert child.exitcode == 0


def test_a_forked_child_may_leave_the_block_of_its_parent(locks, name):
    child = None
    try:
        with locks.acquire(name):
            child = os.fork()
    except quorumlock.Closed:
        os._exit(child)  # 0 in the child.
    finally:
        if child == 0:
            os._exit(1)
    assert os.waitpid(child, 0)[1] == 0


def test_the_end_of_a_multiprocessing_child_releases_its_locks(locks, name):
    def work():
        global kept
        kept = locks.acquire(name).get()
        threading.Thread(target=work_on).start()

    def work_on():
        time.sleep(0.3)
        with locks.acquire(name + " 2") as lock:
            time.sleep(0.1)
            assert kept.held() and lock.held()
        os.write(written, b"done")

    read, written = os.pipe()
    child = multiprocessing.get_context("fork").Process(target=work)
    child.start()
    child.join()
    os.close(written)
    with open(read) as pipe:
        assert pipe.read() == "done"
    assert locks.inspect(name).holder is None


@pytest.mark.parametrize("method", multiprocessing.get_all_start_methods())
def test_a_multiprocessing_child_releases_the_locks_of_a_service_from_an_import(locks, name, method, tmp_path):
    (tmp_path / "jobs.py").write_text("""
import quorumlock
locks = quorumlock.connect()
kept = []
def work(name):
    kept.append(locks.acquire(name).get())
""")
    process = start_python("""
sys.path.append(sys.argv[1])
import jobs, multiprocessing
child = multiprocessing.get_context(sys.argv[2]).Process(target=jobs.work, args=sys.argv[3:])
child.start()
child.join()
sys.exit(child.exitcode)
""", str(tmp_path), method, name)
    output = process.communicate()
    assert process.returncode == 0, output
    assert locks.inspect(name).holder is None


@pytest.mark.parametrize("method", sorted({"spawn", "forkserver"} & set(multiprocessing.get_all_start_methods())))
def test_a_multiprocessing_child_leads_only_in_its_own_election(method, tmp_path):
    """Each process has its own `memory:` server, so every candidate wins."""
    elects = """
import concurrent.futures, multiprocessing, sys, threading, quorumlock
locks = quorumlock.connect("memory:")
election = locks.elect("scheduler")
has_thread = any(each.name == "quorumlock-election" for each in threading.enumerate())
def stands():
    return has_thread, election.wait_elected(30 if has_thread else 0)
"""
    (tmp_path / "preloaded.py").write_text(elects)
    (tmp_path / "imported_late.py").write_text(elects)
    (tmp_path / "main.py").write_text(elects + """
def leads_its_own():
    with locks.elect("own") as own:
        return own.wait_elected(30)
if __name__ == "__main__":
    import imported_late, preloaded
    context = multiprocessing.get_context(sys.argv[1])
    context.set_forkserver_preload(["__main__", "preloaded"])
    with concurrent.futures.ProcessPoolExecutor(1, context) as pool:
        print(stands(), *(pool.submit(each).result() for each in (stands, preloaded.stands, imported_late.stands, leads_its_own)))
""")
    ended = subprocess.run([sys.executable, tmp_path / "main.py", method], capture_output=True, text=True, timeout=120, check=True)
    assert ended.stdout == "(True, True) " + "(False, False) " * 3 + "True\n"
    assert ended.stderr.count("can never lead 'scheduler'") == 3


@pytest.fixture
def interrupt():
    """interrupt(seconds) raises an InterruptedError after that time."""

    def on_alarm(*_):
        raise InterruptedError

    before = signal.signal(signal.SIGALRM, on_alarm)
    yield partial(signal.setitimer, signal.ITIMER_REAL)
    signal.signal(signal.SIGALRM, before)


@pytest.mark.filterwarnings("ignore:acquire")  # The exception may come before its use.
@pytest.mark.filterwarnings("ignore:the lock .* was released at once")
def test_an_exception_from_a_signal_handler_leaves_no_lock(interrupt, name):
    """Also where the lock is deleted."""
    def acquire():
        return locks.acquire(name, wait=5).get()

    locks = quorumlock.connect("memory:")
    # Starts the thread for the log. CPython may print a KeyError if Thread.start() is interrupted.
    locks.acquire(name).get().release()
    for i in range(200):
        with pytest.raises(InterruptedError):
            interrupt(0.0005 + i * 1e-6)
            for _ in range(10000):
                acquire()
        locks.acquire(name, wait=5).get().release()


@pytest.mark.filterwarnings("ignore:you hold the lock")
def test_an_interrupted_wait_ends_although_its_exception_is_kept(interrupt, locks, name):
    with locks.acquire(name), pytest.raises(InterruptedError) as kept:
        interrupt(0.1)
        locks.acquire(name, wait=None).get()
    locks.acquire(name, wait=1).get().release()
    assert kept.traceback


def test_the_main_thread_never_blocks_a_signal(locks, name):
    """Another thread would get it, and the main thread's next sleep would not be interrupted."""
    locks.acquire(name).get().release()  # Starting a thread blocks signals for a moment.
    look = f"for i in $(seq 300); do grep SigBlk /proc/{os.getpid()}/status; done"
    with subprocess.Popen(["sh", "-c", f"sleep 0.2; {look}"], stdout=subprocess.PIPE) as watcher:
        while watcher.poll() is None:
            locks.acquire(name).get().release()
        assert len(set(watcher.stdout)) == 1


@pytest.mark.parametrize("end", ["", "locks.close()"])
def test_only_a_close_warns_of_one_server_that_confirms_no_release(new_servers, end):
    process = start_python(
        "locks = quorumlock.connect(sys.argv[1], restart_guard='off', node_timeout=5)\n"
        "while not all(node.ready for node in locks.nodes()): pass\n"
        "lock = locks.acquire('r').get(); print(flush=True); input(); lock.release()\n" + end,
        new_servers.uris,
    )
    process.stdout.readline()
    new_servers.freeze(2)
    _, errors = process.communicate("\n", timeout=20)
    assert "had not confirmed" in errors if end else errors == ""


def test_ctrl_c_ends_a_wait(locks, name):
    with locks.acquire(name):
        waiting = start_python(
            "locks = quorumlock.connect(); locks.nodes(); print(flush=True)\n"
            "locks.acquire(sys.argv[1], wait=None).get()",
            name,
        )
        waiting.stdout.readline()
        time.sleep(0.2)
        waiting.send_signal(signal.SIGINT)
        _, errors = waiting.communicate(timeout=10)
        assert "KeyboardInterrupt" in errors


@pytest.mark.parametrize("end", ["", "sys.exit(0)", "import gc; gc.disable()"])
def test_the_end_of_a_process_releases_its_locks(locks, name, end):
    """While daemon threads still wait, and others end only now."""
    process = start_python(
        """
import asyncio, threading, time
from multiprocessing.util import Finalize
locks = quorumlock.connect()
lock = locks.acquire(sys.argv[1]).get()
def wait():
    locks.acquire(sys.argv[1], wait=None).get()
def work():
    while True:
        with locks.acquire("other"):
            pass
def late():
    time.sleep(0.2)
    with locks.acquire("late"):
        pass
for _ in range(3):
    threading.Thread(target=wait, daemon=True).start()
async def awork():
    while True:
        async with locks.acquire("another", wait=None):
            await asyncio.sleep(0)
loop = asyncio.new_event_loop()
loop.create_task(awork())
for target in work, loop.run_forever, lambda: asyncio.run(awork()):
    worker = threading.Thread(target=target, daemon=True)
    worker.start()
    Finalize(None, worker.join, exitpriority=0)  # Runs after the service was closed.
threading.Thread(target=late).start()
time.sleep(0.1)
"""
        + end,
        name,
    )
    printed = "".join(process.communicate(timeout=20)).splitlines()
    assert [line for line in printed if " cannot vote: " not in line] == []  # One server may lag.
    assert process.returncode == 0
    assert locks.inspect(name).holder is None


# ---- jobs ----


def test_once(locks, name):
    calls = []
    with pytest.raises(ZeroDivisionError):
        locks.once(name, 60, lambda: 1 / 0)
    first = locks.once(name, timedelta(minutes=1), lambda: calls.append(1))
    second = locks.once(name, 60, lambda: calls.append(2))
    assert calls == [1]
    assert (first.ran, second.ran) == (True, False)
    assert first.by == second.by and str(os.getpid()) in first.by
    assert first.started == second.started


def test_once_refuses_coroutines(locks, name):
    async def job():
        pytest.fail("nobody awaits it")

    class Awaitable:
        __await__ = iter

    with pytest.raises(TypeError, match="aonce"):
        locks.once(name, 60, job)
    with pytest.raises(TypeError, match="aonce"):
        locks.once(name, 60, Awaitable)
    assert locks.once(name, 60, lambda: None).ran
