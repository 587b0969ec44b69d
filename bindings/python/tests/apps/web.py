"""A web application that connects at import, before its server forks."""

import os
import time

import quorumlock

locks = quorumlock.connect()
with locks.acquire("migration", wait=30):
    pass


def app(environment, start):
    with locks.acquire("web", wait=30) as lock:
        began = time.monotonic_ns()
        time.sleep(0.02)
        body = f"{lock.fence} {began} {time.monotonic_ns()} {os.getpid()}"
    start("200 OK", [("Content-Length", str(len(body)))])
    return [body.encode()]
