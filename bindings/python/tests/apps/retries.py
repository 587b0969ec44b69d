"""The README's Celery task, with work that fails. As a program, it sends that task two locks."""

import os
import pathlib
import re

import celery
import pytest
import redis

import quorumlock

broker = f"redis+socket://{os.environ['BROKER']}"
app = celery.Celery("retries", broker=broker, backend=broker)
locks = quorumlock.connect()
store = redis.Redis(unix_socket_path=os.environ["BROKER"])


def write_video(fence):
    store.rpush("tries", fence)
    if store.decr("failures") >= 0:
        raise ConnectionError("the store is down")


readme = (pathlib.Path(__file__).parents[2] / "README.md").read_text("utf-8")
example = re.search(r"```python\n(@app.task.*?)```", readme, re.DOTALL)[1]
names = {"__name__": "retries", "app": app, "locks": locks, "write_video": write_video}
exec(example.replace("countdown=10", "countdown=0.1"), names)


def send(failures, tries):
    store.set("failures", failures)
    store.delete("tries")
    lock = locks.acquire("video:7", ttl=60, wait=30).get()
    try:
        names["encode"].delay(lock.hand_over()).get(timeout=60)
    finally:
        assert [int(fence) for fence in store.lrange("tries", 0, -1)] == [lock.fence] * tries
        locks.acquire("video:7", wait=30).get().release()  # Less than the TTL of a retry.


if __name__ == "__main__":
    send(failures=2, tries=3)
    with pytest.raises(ConnectionError):
        send(failures=9, tries=4)
