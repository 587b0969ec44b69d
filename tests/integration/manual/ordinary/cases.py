"""Programs for the Python package. Usage: cases.py CASE, with servers in QUORUMLOCK_NODES."""

import asyncio
import concurrent.futures
import gc
import sys
import threading
import time

import quorumlock

locks, others = quorumlock.connect(), quorumlock.connect()
TTL = 2


def stays_held(name):
    gc.collect()
    time.sleep(1.5 * TTL)
    return others.try_acquire(name) is None


def in_a_thread(function):
    thread = threading.Thread(target=function)
    thread.start()
    thread.join()


def case_a_request_acquires_and_a_worker_releases():
    mutex = locks.lock("import", ttl=TTL)
    in_a_thread(mutex.acquire)
    assert stays_held("import")
    mutex.release()
    assert others.inspect("import").holder is None


def case_a_service_acquires_in_start_and_releases_in_stop():
    mutex = locks.lock("service", ttl=TTL)

    async def start():
        await mutex.__aenter__()

    async def main():
        await asyncio.gather(start())
        assert await asyncio.to_thread(stays_held, "service")
        await mutex.__aexit__(None, None, None)

    asyncio.run(main())


def case_an_rlock_spans_the_jobs_of_one_thread():
    mutex = locks.rlock("session", ttl=TTL)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        assert pool.submit(mutex.acquire).result()
        assert stays_held("session")
        assert pool.submit(mutex.acquire, timeout=20).result()
        for _ in range(2):
            pool.submit(mutex.release).result()
    assert others.inspect("session").holder is None


def case_a_job_queues_work_on_its_own_pool():
    ran = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        assert pool.submit(locks.once, "report", 3600, lambda: pool.submit(ran.set)).result(60)
        assert ran.wait(60)


def case_a_sender_extends_and_cancels():
    lock = locks.acquire("video", wait=20).get()
    token = lock.token
    adopted = others.adopt(lock.hand_over(), ttl=TTL).get()
    locks.extend("video", token, TTL)
    locks.break_lock("video", token, by="cancel button")
    assert adopted.wait_lost(20)


def case_a_drift_factor_of_zero_is_accepted():
    with quorumlock.connect(drift_factor=0).acquire("a", ttl=30, wait=20) as lock:
        assert 0 < lock.remaining < 30


def case_a_leader_is_told_its_term():
    terms = concurrent.futures.Future()
    with locks.elect("scheduler", on_elected=terms.set_result) as election:
        assert terms.result(60) == election.term


globals()[f"case_{sys.argv[1]}"]()
