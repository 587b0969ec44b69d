"""Runs a lock library for Python as `peers` asks; its beginning says how."""

import contextlib
import itertools
import sys
import threading
import time


def quorumlock(uris, _limit):
    import quorumlock

    locks = quorumlock.connect(uris)
    return lambda name: locks.acquire(name, wait=5)


def clients(uris, limit):
    """By default redis-py waits 5 s for a reply, and tries ten more times."""
    import redis
    from redis.backoff import NoBackoff
    from redis.retry import Retry

    return [redis.Redis.from_url(uri, socket_timeout=limit, retry=Retry(NoBackoff(), 0))
            for uri in uris]


def redlock_py(uris, limit):
    import redlock

    manager = redlock.Redlock(clients(uris, limit))

    @contextlib.contextmanager
    def new_lock(name):
        lock = manager.lock(name, 10000)
        if not lock:
            raise TimeoutError("gave up after 3 tries")
        yield
        manager.unlock(lock)

    return new_lock


def pottery(uris, limit):
    import pottery

    masters = set(clients(uris, limit))
    return lambda name: pottery.Redlock(key=name, masters=masters)


def redis_py(uris, limit):
    (client,) = clients(uris, limit)
    return lambda name: client.lock(name, timeout=10)


def work(new_lock, names, start, seconds, hold, pause, locks, errors):
    wanted = 0.0
    while time.perf_counter() - start < seconds:
        left = None
        try:
            with new_lock(next(names)):
                held = time.perf_counter() - start
                if hold or pause:
                    time.sleep(hold + pause)
                left = time.perf_counter() - start
        except Exception as error:
            errors.append(error)
            if left is None:
                continue
        ended = time.perf_counter() - start
        locks.append((wanted, held, left, ended))
        if pause:
            time.sleep(pause)
        wanted = time.perf_counter() - start


def names_of(stem, new_names, pause):
    for cycle in itertools.count():
        yield f"{stem}:{cycle}" if new_names and not (pause and cycle % 10 == 9) else stem


def main():
    library, limit, uris = sys.argv[1], float(sys.argv[2]) / 1000, sys.argv[3:]
    libraries = {"quorumlock": quorumlock, "redlock-py": redlock_py, "pottery": pottery, "redis": redis_py}
    new_lock = libraries[library](uris, limit)
    print("ready", flush=True)
    for line in sys.stdin:
        name, workers, seconds, hold_ms, new_names, pause_ms = line.split()
        hold, pause = int(hold_ms) / 1000, int(pause_ms) / 1000
        locks = [[] for _ in range(int(workers))]
        errors = []
        start = time.perf_counter()
        threads = [
            threading.Thread(target=work, args=(
                new_lock, names_of(name if hold else f"{name}{i}", new_names == "1", pause), start, float(seconds),
                hold, pause, mine, errors))
            for i, mine in enumerate(locks)
        ]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        for i, mine in enumerate(locks):
            for times in mine:
                print("lock", i, *(int(t * 1e6) for t in times))
        for error in errors:
            print("error", type(error).__name__, *str(error).splitlines()[:1])
        print("done", flush=True)


main()
